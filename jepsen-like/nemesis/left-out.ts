/** Reports requested faults that cannot run, with their missing prerequisites. Pure. */
import type { Fault, Need } from './fault.ts'
import { partsOf } from './schedule.ts'

const MISSING: Readonly<Record<Need, string>> = {
  nothing: 'there are no such faults',
  'own members': 'the members were not started from here',
  hosts: 'there are neither network namespaces nor hosts',
  'slow ways': 'the kernel of a host has no netem, or there are no hosts',
  disks: 'the members have no disks of their own',
  'control groups': 'control groups cannot slow disks here',
  'name server': 'the run has no name server',
  'older build': 'no earlier release is tagged or the run is secure, and --upgrade-from names none',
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
