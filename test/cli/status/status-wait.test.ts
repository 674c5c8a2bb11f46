/** When `status --wait` stops checking. */
import { expect, test } from 'vitest'
import type { GroupVerdict, Verdict } from '../../../src/admin/status/status-facts.ts'
import { judgeGroup } from '../../../src/admin/status/status-verdict.ts'
import { waitForVerdict } from '../../../src/cli/status/status-wait.ts'
import { up } from '../made-up.ts'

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
