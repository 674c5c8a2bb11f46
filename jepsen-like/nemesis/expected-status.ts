/** The expected `status` report for a group of three while each fault is in effect. Pure. */
import { type GroupVerdict, type Verdict, VERDICTS } from '../../src/health/status/status-facts.ts'

/** The best that `status` may report. Load and overlapping faults can only make the verdict worse. */
export interface ExpectedStatus {
  readonly verdict: Verdict
  readonly margin: number
}

/** The states that faults leave a group in, after it has elected a leader where it can. */
export const EFFECTS = {
  /** All members replicate. One may still report a problem of its own, such as a slow disk or a wrong clock. */
  'all replicate': { verdict: 'healthy', margin: 1 },
  'name servers down': { verdict: 'healthy', margin: 1 },
  'member removed': { verdict: 'healthy', margin: 0 },
  'member down': { verdict: 'degraded', margin: 0 },
  'member split from its peers': { verdict: 'degraded', margin: 0 },
  'followers split from each other': { verdict: 'degraded', margin: 0 },
  'follower split from the leader': { verdict: 'degraded', margin: 0 },
  'majority down': { verdict: 'no leader', margin: 0 },
  'all split': { verdict: 'no leader', margin: 0 },
  'all down': { verdict: 'unreachable', margin: 0 },
} as const satisfies Record<string, ExpectedStatus>

export type Effect = keyof typeof EFFECTS

/** Every fault is listed exactly once. One that completes in `begin`, such as a replacement, is `all replicate`. */
export const FAULTS_BY_EFFECT: Readonly<Record<Effect, readonly string[]>> = {
  'all replicate': [
    'rolling-restart',
    'rolling-upgrade',
    'slow-leader',
    'slow-follower',
    'flaky-leader',
    'flaky-follower',
    'slow-all',
    'black-hole-clients',
    'lossy-leader',
    'lossy-follower',
    'lossy-clients',
    'trickle-leader',
    'trickle-follower',
    'trickle-clients',
    'stall-leader',
    'stall-follower',
    'stall-clients',
    'connection-flood',
    'disk-full',
    'purge',
    'compact',
    'reserve-reached-all',
    'reserve-reached-follower',
    'disk-error-leader',
    'disk-error-follower',
    'slow-disk-leader',
    'slow-disk-follower',
    'bit-rot-leader',
    'transfer-leader',
    'replace-leader',
    'replace-follower',
    'bit-rot-both-copies',
    'clock-jump-leader',
    'clock-jump-follower',
    'clocks-apart',
    'leader-oversleeps',
    'clone-leader',
    'clone-follower',
    'rollback-leader',
    'rollback-follower',
    'table-rot-leader',
  ],
  'name servers down': ['name-servers-dead'],
  'member removed': ['remove-leader', 'remove-follower'],
  'member down': [
    'kill-leader',
    'kill-follower',
    'restart-leader',
    'pause-leader',
    'pause-follower',
    'isolate-leader',
    'isolate-follower',
    'power-cut-leader',
    'bit-rot-stopped',
    'bit-rot-copies',
    'voters-die',
    'table-rot-follower',
    'index-rot-follower',
    'tables-deleted-follower',
    'slow-disk-all',
  ],
  // TCP needs both directions, so a one-way fault ends the connections of both sides.
  'member split from its peers': ['split-leader', 'one-way-from-leader', 'one-way-to-leader'],
  'followers split from each other': ['bridge-leader'],
  'follower split from the leader': ['bridge-follower', 'black-hole-leader', 'black-hole-follower'],
  'majority down': ['kill-majority', 'pause-majority'],
  'all split': ['isolate-all', 'ring'],
  'all down': [
    'kill-all',
    'power-cut-all',
    'table-rot-all',
    'index-rot-all',
    'tables-deleted-all',
    'backup-restore',
  ],
}

/** The expectation while all of these faults are in effect. */
export function expectedStatus(faults: readonly string[]): ExpectedStatus {
  const all = (Object.keys(EFFECTS) as Effect[])
    .filter(
      (effect) =>
        effect === 'all replicate' || FAULTS_BY_EFFECT[effect].some((name) => faults.includes(name)),
    )
    .map((effect) => EFFECTS[effect])
  const worst = Math.max(...all.map(({ verdict }) => VERDICTS.indexOf(verdict)))
  return { verdict: VERDICTS[worst] ?? 'healthy', margin: Math.min(...all.map(({ margin }) => margin)) }
}

/** Whether `status` reports a better state than the faults allow. */
export function isOptimistic(actual: ExpectedStatus, expected: ExpectedStatus): boolean {
  return (
    VERDICTS.indexOf(actual.verdict) < VERDICTS.indexOf(expected.verdict) || actual.margin > expected.margin
  )
}

/** Whether nothing is left of a fault. Reports that expire later, such as that of a slow disk, may remain. */
export function hasRecovered({ leaderId, brokenLinks, members }: GroupVerdict): boolean {
  return leaderId !== 0 && brokenLinks.length === 0 && members.every(({ status }) => status !== undefined)
}
