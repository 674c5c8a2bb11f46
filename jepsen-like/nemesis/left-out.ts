/** Reports requested faults that were not injected, with the reasons. Pure. */
import type { Judgement } from '../verdict.ts'
import type { Fault, Need } from './fault.ts'
import { partsOf } from './schedule.ts'

export const LEFT_OUT_JUDGE = 'requested faults'

const MISSING: Readonly<Record<Need, string>> = {
  nothing: 'there are no such faults',
  'own members': 'the members were not started from here',
  hosts: 'there are neither network namespaces nor hosts',
  'slow ways': 'the kernel of a host has no netem, or there are no hosts',
  'packet filter': 'a host has no nftables, or there are no hosts',
  disks: 'the members have no disks of their own',
  'control groups': 'control groups cannot slow disks here',
  'name server': 'the run has no name server',
  'purge workload': 'the run lacks the workload purge, or disks of its own',
  'two sites': 'the run lacks --sites 2',
  'three sites': 'the run lacks --sites 3, or network namespaces',
  'failover workload': 'the run lacks the workload failover, or network namespaces',
  'older build': 'git lacks the last release, or the run has --secure, --nodes, mqtt or jms',
}

/** A sentence for each missing prerequisite. A name may join several faults with `+`. */
export function leftOut(
  names: readonly string[],
  faults: readonly Fault[],
  isPossible: (fault: Fault) => boolean,
): readonly string[] {
  const missing = new Map<string, Set<string>>()
  for (const name of names) {
    const parts = partsOf(name).flatMap((part) => faults.find((fault) => fault.name === part) ?? [])
    const lacking = parts.find((fault) => !isPossible(fault))
    if (lacking === undefined) continue
    const why = MISSING[lacking.needs]
    missing.set(why, (missing.get(why) ?? new Set()).add(name))
  }
  return [...missing].map(([why, left]) => `left out, because ${why}: ${[...left].join(', ')}`)
}

/** A sentence that names the possible faults that no window of the history shows, if there are any. */
export function notInjected(
  names: readonly string[],
  windows: readonly { readonly fault: string }[],
): readonly string[] {
  const missing = new Set(names.flatMap(partsOf))
  for (const { fault } of windows) missing.delete(fault)
  return missing.size === 0 ? [] : [`not injected before the run ended: ${[...missing].join(', ')}`]
}

/** A run that lacks a required fault is inconclusive. `details` come from `leftOut` and `notInjected`. */
export function checkLeftOut(details: readonly string[], areRequired: boolean): Judgement {
  return { judge: LEFT_OUT_JUDGE, verdict: details.length === 0 || !areRequired || 'unknown', details }
}
