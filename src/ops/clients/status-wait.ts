/** `status --wait`: checks the cluster repeatedly until it reaches a verdict or the time is up. */
import { adviceOf } from '../../health/findings/finding.ts'
import { recordersOf } from '../../health/status/cluster/cluster-findings.ts'
import {
  type GroupVerdict,
  type Verdict,
  VERDICTS,
  activeMembers,
  operatingVerdict,
} from '../../health/status/status-facts.ts'
import type { Clock } from '../../base/ports.ts'

const POLL_MS = 250

/** `joined`: healthy, and all groups are in one cluster. */
export type Goal = Verdict | 'joined'

/**
 * Why a wait for `goal` continues; `undefined` when every group has that verdict or a better one. A wait for `healthy`
 * also covers the setup of a new or upgraded group, which refuses some commands until then.
 */
export function obstacleTo(goal: Goal, groups: readonly GroupVerdict[]): string | undefined {
  if (goal === 'joined') return obstacleTo('healthy', groups) ?? pendingJoin(groups)
  if (groups.length === 0) return 'no broker group was found'
  const worse = groups.find((group) => VERDICTS.indexOf(operatingVerdict(group)) > VERDICTS.indexOf(goal))
  if (worse !== undefined) {
    const { group, verdict, reasons, summary } = worse
    return `${group || 'the cluster'} ${verdict === 'no leader' ? 'has' : 'is'} ${verdict} (${reasons[0] ?? summary})`
  }
  return goal === 'healthy' ? groups.flatMap((group) => pendingSetup(group) ?? [])[0] : undefined
}

/** Adds the most urgent remedy that `status` has for the group. An endpoint that is no member comes last. */
export function withAdvice(obstacle: string, group: GroupVerdict): string {
  const unrelated = adviceOf(group.findings.filter(({ code }) => code === 'endpoint-unreachable'))
  const advice = group.advice.find((one) => !unrelated.includes(one)) ?? group.advice[0]
  return advice === undefined ? obstacle : `${obstacle}; ${advice}`
}

/** Returns the first result of `check` that reaches `goal`, or the first that completes after `timeoutMs`. */
export function waitForVerdict(
  check: () => Promise<readonly GroupVerdict[]>,
  goal: Goal,
  timeoutMs: number,
  clock: Pick<Clock, 'mono' | 'timer'>,
): Promise<readonly GroupVerdict[]> {
  return pollUntil(check, (groups) => obstacleTo(goal, groups) === undefined, timeoutMs, clock)
}

/** Returns the first result of `check` that `isDone` accepts, or the first that completes after `timeoutMs`. */
export async function pollUntil<Result>(
  check: () => Promise<Result>,
  isDone: (result: Result) => boolean,
  timeoutMs: number,
  clock: Pick<Clock, 'mono' | 'timer'>,
): Promise<Result> {
  const deadline = clock.mono() + timeoutMs
  for (;;) {
    const result = await check()
    const remainingMs = deadline - clock.mono()
    if (isDone(result) || remainingMs <= 0) return result
    await new Promise<void>((resolve) => clock.timer(Math.min(POLL_MS, remainingMs), resolve))
  }
}

function pendingJoin(groups: readonly GroupVerdict[]): string | undefined {
  const outsider = groups.find((group) => recordersOf(group, groups).length < groups.length)
  return outsider && `${outsider.group} has not joined the other groups yet`
}

/** Only what the leader does by itself counts, so a group of mixed versions has nothing pending. */
function pendingSetup(verdict: GroupVerdict): string | undefined {
  const { group, members, leaderId } = verdict
  const states = activeMembers(verdict).flatMap(({ status }) => status ?? [])
  // An absent standby holds the level back.
  const level = Math.min(...members.map(({ status }) => status?.formatLevelKnown ?? 0))
  if (states.some(({ formatLevel }) => formatLevel < level)) {
    return `${group} has not reached format level ${level} yet`
  }
  // Only the leader's file is stored.
  const isLeaderStoring = states.some(({ id, firstUser }) => id === leaderId && firstUser !== '')
  if (isLeaderStoring && states.some(({ firstUser }) => firstUser === 'pending')) {
    return `${group} has not stored its first user yet`
  }
  return undefined
}
