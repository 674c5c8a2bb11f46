import { expect, test } from 'vitest'
import { MEMORY_LIMIT_BYTES_MIN } from '../../src/base/limits.ts'
import { planMemory } from '../../src/base/memory/memory-plan.ts'
import { budgetWarnings } from '../../src/broker/memory-budgets.ts'
import { groupRequest, half, message } from '../support/sim-broker.ts'
import { AmqpWorld, attachOf } from './support/amqp-world.ts'
import { GROUP, RetentionWorld } from './support/retention-world.ts'

const PLAN = planMemory(MEMORY_LIMIT_BYTES_MIN)

test('a full catalog refuses only new names, until one is deleted', async () => {
  const world = await RetentionWorld.start()
  const { sim, machine } = world
  machine.memory.plan = { ...PLAN, catalogBytes: 100_000 }
  await sim.finish(sim.admin.createTopic('wide', 1, 32))
  await expect(sim.finish(sim.admin.createTopic('new', 1, 1))).rejects.toThrow('memory limit')
  await expect(sim.finish(sim.admin.createGroup(groupRequest('h', 'earliest', 0, 9)))).rejects.toThrow(
    'memory limit',
  )
  expect(budgetWarnings(machine)).toEqual([expect.stringContaining('consumer groups use')])
  await world.send([message('t', 'm')])
  expect(await world.consume()).toEqual(['m'])
  await sim.finish(sim.admin.deleteTopic('wide'))
  await sim.finish(sim.admin.createTopic('new', 1, 1))
  expect(budgetWarnings(machine)).toEqual([])
})

test.each(['delayed', 'transactional'] as const)(
  '%s messages beyond their budget stop no other send',
  async (kind) => {
    const world = await RetentionWorld.start()
    world.machine.memory.plan = { ...PLAN, pendingBytes: 100 }
    const enqueue = await world.sendLate(kind, ['first'])
    await expect(world.sendLate(kind, ['second'])).rejects.toThrow('memory limit')
    await world.send([message('t', 'plain')])
    await enqueue()
    await world.sendLate(kind, ['third'])
    expect(await world.consume()).toEqual(['plain', 'first'])
  },
)

test('no more messages are parked than can have a moved row', async () => {
  const { machine } = await RetentionWorld.start()
  machine.memory.plan = PLAN
  expect(machine.parkedRoom(GROUP)).toBe(Math.floor(PLAN.movedRows / 2))
})

test('one topic cannot use all memory for open transactions', async () => {
  const world = await RetentionWorld.start()
  world.machine.memory.plan = { ...PLAN, pendingBytes: 12_000 }
  const flood = async (): Promise<void> => {
    for (let sent = 0; sent < 100; sent++) await world.send([half('t', `m${sent}`)])
  }
  await expect(flood()).rejects.toThrow('memory limit')
  expect(await world.send([half('fill', 'other')])).toHaveLength(1)
})

test('a full catalog refuses only the JMS consumers that need a new group', async () => {
  const world = await AmqpWorld.start()
  const { sim } = world
  const { connection } = await world.attach()
  await sim.finish(sim.admin.createTopic('t', 1, 1))
  sim.broker.machine.memory.plan = { ...PLAN, catalogBytes: 1 }
  const subscription = { name: 's', isDurable: true, isGlobal: true }
  const refused = expect.stringMatching(/^limit: .*memory limit/)
  expect(
    await world.outcomes(
      attachOf(connection, { address: 't' }),
      attachOf(connection, { address: 't', mode: 'subscription', subscription }),
      attachOf(connection, { address: 'a.*', mode: 'subscription', subscription }),
      attachOf(connection, { address: 't', mode: 'topic' }),
      attachOf(connection),
    ),
  ).toEqual([refused, refused, refused, 'attached', 'attached'])
})
