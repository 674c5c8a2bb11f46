/** When `status --wait` stops checking. */
import { expect, test } from 'vitest'
import type { GroupVerdict, Verdict } from '../../../src/health/status/status-facts.ts'
import { judgeGroup } from '../../../src/health/status/verdict/status-verdict.ts'
import { obstacleTo, waitForVerdict } from '../../../src/ops/clients/status-wait.ts'
import { up } from '../../cli/made-up.ts'

/** Each check returns the next row, one verdict for each group. The last row repeats, and timers fire at once. */
async function wait(goal: Verdict, timeoutMs: number, ...rows: readonly (readonly Verdict[])[]) {
  const healthy = judgeGroup({ group: 'broker-0', members: [up(1), up(2), up(3)] })
  let nowMs = 0
  let checks = 0
  const check = (): Promise<GroupVerdict[]> =>
    Promise.resolve((rows[checks++] ?? rows.at(-1) ?? []).map((verdict) => ({ ...healthy, verdict })))
  const timer = (ms: number, run: () => void): (() => void) => {
    nowMs += ms
    run()
    return () => {}
  }
  const groups = await waitForVerdict(check, goal, timeoutMs, { mono: () => nowMs, timer })
  return { verdicts: groups.map(({ verdict }) => verdict), checks, nowMs }
}

test('the wait ends when every group has the verdict', async () => {
  const result = await wait(
    'healthy',
    60_000,
    ['unreachable'],
    ['healthy', 'degraded'],
    ['healthy', 'healthy'],
  )
  expect(result).toMatchObject({ verdicts: ['healthy', 'healthy'], checks: 3 })
})

test('a better verdict also ends the wait', async () => {
  expect(await wait('degraded', 60_000, ['no leader'], ['healthy'])).toMatchObject({ checks: 2 })
})

test('a wait that times out returns the verdict at the deadline', async () => {
  const result = await wait('healthy', 1_100, ['no leader'], ['degraded'])
  expect(result).toMatchObject({ verdicts: ['degraded'], nowMs: 1_100 })
})

const NEW = { formatLevel: 9, formatLevelKnown: 9 }
const STORED = { ...NEW, firstUser: 'stored' }
const PENDING = { ...NEW, firstUser: 'pending' }

test.each([
  ['a member below the common format level', [NEW, NEW, { ...NEW, formatLevel: 1 }], 'format level 9'],
  ['a leader that has not stored its first user', [PENDING, NEW, NEW], 'first user'],
  ['a follower that has not applied the first user', [STORED, STORED, PENDING], 'first user'],
  ['a leader without a first user to store', [NEW, PENDING, PENDING], undefined],
  ['mixed versions', [9, 9, 8].map((formatLevelKnown) => ({ formatLevel: 8, formatLevelKnown })), undefined],
  ['a finished setup', [STORED, STORED, STORED], undefined],
])('the wait for a healthy group with %s', (_, states, expected) => {
  const groups = [judgeGroup({ group: 'broker-0', members: states.map((state, at) => up(at + 1, state)) })]
  expect(obstacleTo('healthy', groups)).toEqual(expected && expect.stringContaining(expected))
  expect(obstacleTo('degraded', groups)).toBeUndefined()
})

test('the wait for joined groups lasts until each records all of them', () => {
  const groupOf = (group: string, recorded: string[]): GroupVerdict => {
    const brokerGroups = recorded.map((name) => ({ name, clusterId: name, state: 'active', members: [] }))
    const members = [1, 2, 3].map((id) => up(id, { group, clusterId: group, brokerGroups }))
    return judgeGroup({ group, members })
  }
  const obstacle = (a: string[], b: string[]) => obstacleTo('joined', [groupOf('a', a), groupOf('b', b)])
  expect(obstacle([], [])).toBe('a has not joined the other groups yet')
  expect(obstacle(['a', 'b'], [])).toBe('a has not joined the other groups yet')
  expect(obstacle(['a', 'b'], ['a', 'b'])).toBeUndefined()
})
