import { setImmediate } from 'node:timers/promises'
import { expect, test } from 'vitest'
import { RecoveryPoint } from '../../../../src/health/status/member/recovery-point.ts'
import { encodeEntry } from '../../../../src/broker/machine/codec/entry-codec.ts'
import { ManualClock } from '../../../support/simulated/manual-clock.ts'

const EMPTY = Buffer.alloc(0)
const STANDBY = { id: 4, role: 'learner', goal: 'standby' }

/** Voters 1 and 2 share a log, and member 4 is a standby that has its first entry. */
function world(members = [STANDBY]) {
  const clock = new ManualClock()
  const state = { leader: 1, matchIndex: 1, setBackMs: 0, base: { index: 0 }, entries: [EMPTY] }
  const now = (): number => 1e9 + clock.mono() - state.setBackMs
  const points = new Map<number, RecoveryPoint>()
  const handlers = new Map()
  const restart = (ownId: number): void => {
    points.get(ownId)?.rounds.stop()
    const point = new RecoveryPoint({
      group: 'g',
      ownId,
      clock,
      members: { members },
      broker: {
        get time() {
          return { now, setBackMs: state.setBackMs }
        },
        get log() {
          const status = {
            commitIndex: state.entries.length,
            peers: [{ peer: 4, matchIndex: state.matchIndex }],
          }
          return { leading: state.leader === ownId, role: state, status }
        },
      },
      store: { base: state.base, readBody: async (index) => state.entries[index - 1] },
      calls: {
        serve: (_, handler) => handlers.set(ownId, handler),
        toMember: async (_, id, request) => handlers.get(id)(request, undefined, { group: 'g' }),
      },
    })
    points.set(ownId, point)
    point.rounds.start()
  }
  for (const id of [1, 2]) restart(id)
  return {
    state,
    clock,
    restart,
    wake: () => points.forEach(({ rounds }) => rounds.wake()),
    send: () => state.entries.push(Buffer.concat(encodeEntry(now(), [], 0, state.setBackMs).chunks)),
    elect: (leader: number) => Object.assign(state, { leader, matchIndex: 0 }).entries.push(EMPTY),
    after: async (ms: number) => {
      for (let passed = 0; passed < ms; passed += 500) {
        clock.advance(500)
        await setImmediate()
      }
      return points.get(state.leader)?.behindMs(4)
    },
  }
}

test('idle time does not count, before or after a send', async () => {
  const { state, send, after } = world()
  state.matchIndex = send()
  expect(await after(60_000)).toBe(0)
  send()
  expect(await after(500)).toBe(500)
  state.matchIndex++
  expect(await after(500)).toBe(0)
})

test('an absent standby of an idle group lacks nothing after an election', async () => {
  const { elect, after } = world()
  await after(1_000)
  elect(2)
  expect(await after(5_000)).toBe(0)
})

test('the age survives retention, an election, a restart of the leader and a step back of log time', async () => {
  const { state, send, elect, restart, after } = world()
  send()
  expect(await after(2_000)).toBe(2_000)
  state.base.index = send()
  elect(2)
  expect(await after(2_000)).toBe(4_000)
  restart(2)
  state.setBackMs = 50_000
  expect(await after(2_000)).toBe(6_000)
})

test('a position that no voter remembers is unknown until the standby answers', async () => {
  const { state, elect, restart, after } = world()
  await after(1_000)
  for (const id of [1, 2]) restart(id)
  elect(2)
  expect(await after(2_000)).toBeUndefined()
  state.matchIndex = 2
  expect(await after(500)).toBe(0)
})

test('a group has rounds only while it has a standby', async () => {
  const members: (typeof STANDBY)[] = []
  const { clock, wake, after } = world(members)
  expect(clock.timers).toBe(0)
  members.push(STANDBY)
  wake()
  expect(await after(500)).toBe(0)
  members.pop()
  expect([await after(500), clock.timers]).toEqual([undefined, 0])
})
