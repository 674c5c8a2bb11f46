/** `status --wait`: checks the cluster repeatedly until it reaches a verdict or the time is up. */
import { type GroupVerdict, type Verdict, VERDICTS, worstOf } from '../../admin/status/status-facts.ts'
import type { Clock } from '../../base/ports.ts'

const POLL_MS = 250

/** Whether every group has the verdict `goal` or a better one. */
export function hasReached(groups: readonly GroupVerdict[], goal: Verdict): boolean {
  return VERDICTS.indexOf(worstOf(groups.map(({ verdict }) => verdict))) <= VERDICTS.indexOf(goal)
}

/** Returns the first result of `check` that reaches `goal`, or the first that completes after `timeoutMs`. */
export async function waitForVerdict(
  check: () => Promise<readonly GroupVerdict[]>,
  goal: Verdict,
  timeoutMs: number,
  clock: Pick<Clock, 'mono' | 'timer'>,
): Promise<readonly GroupVerdict[]> {
  const deadline = clock.mono() + timeoutMs
  for (;;) {
    const groups = await check()
    const remainingMs = deadline - clock.mono()
    if (hasReached(groups, goal) || remainingMs <= 0) return groups
    await new Promise<void>((resolve) => clock.timer(Math.min(POLL_MS, remainingMs), resolve))
  }
}
