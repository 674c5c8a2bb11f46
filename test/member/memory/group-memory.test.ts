import { expect, test } from 'vitest'
import { nodeId } from '../../../src/base/brand.ts'
import { BrokerError } from '../../../src/base/errors.ts'
import { IN_FLIGHT_SHARED } from '../../../src/base/limits.ts'
import { planMemory } from '../../../src/base/memory/memory-plan.ts'
import { ASK_EVERY_MS, GroupMemory, IN_FLIGHT_EXHAUSTED } from '../../../src/member/memory/group-memory.ts'
import type { MemoryReport } from '../../../src/member/memory/group-memory.ts'
import { ManualClock, QuietLogger, settle } from '../../support/simulated/manual-clock.ts'

const LIMITED = { limitBytes: 512 * 1024 * 1024, isExhausted: false }
const UNLIMITED = { limitBytes: Number.POSITIVE_INFINITY, isExhausted: false }
const PLAN = planMemory(LIMITED.limitBytes)

async function leading(own: MemoryReport, peer: MemoryReport | BrokerError) {
  const clock = new ManualClock()
  const world = { own, peer, peers: [nodeId(2)], capacity: 0 }
  const memory = new GroupMemory({
    ownId: nodeId(1),
    own: () => world.own,
    peers: () => world.peers,
    ask: () => (world.peer instanceof BrokerError ? Promise.reject(world.peer) : Promise.resolve(world.peer)),
    setInFlightCapacity: (messages) => void (world.capacity = messages),
    clock,
    logger: new QuietLogger(),
  })
  memory.start()
  await settle()
  const nextRound = async (changes: Partial<typeof world>): Promise<void> => {
    Object.assign(world, changes)
    clock.advance(ASK_EVERY_MS)
    await settle()
  }
  return { memory, world, clock, nextRound }
}

test('without a limit, everything is admitted', async () => {
  const { memory, world } = await leading(UNLIMITED, UNLIMITED)
  expect(memory.admit()).toBeNull()
  expect(world.capacity).toBe(IN_FLIGHT_SHARED)
})

test("a follower's limit bounds the messages in flight, but not sends", async () => {
  const { memory, world } = await leading(UNLIMITED, LIMITED)
  expect([world.capacity, memory.admit()]).toEqual([PLAN.inFlightMessages, null])
})

test('the state of MQTT gets its share of the smallest limit', async () => {
  const { memory, nextRound } = await leading(UNLIMITED, LIMITED)
  expect(memory.homeStateBytesMax).toBe(Math.floor(PLAN.workingBytes / 4))
  await nextRound({ peer: UNLIMITED })
  expect(memory.homeStateBytesMax).toBe(2 ** 30)
})

test('a silent follower keeps its limit but not its exhaustion, and a removed one keeps neither', async () => {
  const { memory, world, nextRound } = await leading(UNLIMITED, { ...LIMITED, isExhausted: true })
  expect(memory.admit()?.message).toMatch(/member 2 is near its memory limit/)
  expect(world.capacity).toBe(IN_FLIGHT_EXHAUSTED)
  await nextRound({ peer: new BrokerError('TIMEOUT', 'stalled') })
  expect(memory.admit()).toBeNull()
  expect(world.capacity).toBe(PLAN.inFlightMessages)
  await nextRound({ peers: [] })
  expect(world.capacity).toBe(IN_FLIGHT_SHARED)
})

test("the leader's own exhaustion takes effect at once, and ends at once", async () => {
  const { memory, world } = await leading(LIMITED, LIMITED)
  world.own = { ...LIMITED, isExhausted: true }
  expect(memory.admit()?.message).toMatch(/member 1 is near/)
  world.own = LIMITED
  expect(memory.admit()).toBeNull()
})

test('a round that is under way when leadership ends starts no other', async () => {
  const { memory, clock } = await leading(LIMITED, LIMITED)
  clock.advance(ASK_EVERY_MS)
  memory.stop()
  await settle()
  expect(clock.timers).toBe(0)
})

test('a group without limits is not polled until a member reconnects or joins', async () => {
  const { memory, world, clock, nextRound } = await leading(UNLIMITED, UNLIMITED)
  expect(clock.timers).toBe(0)
  world.peers = [nodeId(2), nodeId(3)]
  memory.membersChanged()
  expect(clock.timers).toBe(1)
  await nextRound({})
  expect(clock.timers).toBe(0)

  memory.peerConnected(nodeId(2))
  await nextRound({ peer: new BrokerError('NO_LEADER', 'still recovering') })
  await nextRound({ peer: LIMITED })
  expect(world.capacity).toBe(PLAN.inFlightMessages)
  await nextRound({ peer: { ...LIMITED, isExhausted: true } })
  expect(memory.admit()?.code).toBe('BUSY')

  await nextRound({ peer: UNLIMITED })
  expect([memory.admit(), world.capacity, clock.timers]).toEqual([null, IN_FLIGHT_SHARED, 0])
})
