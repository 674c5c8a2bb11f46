/** Judges every broker group by itself and, where groups have joined, against the others. Pure. */
import { clusterFindings, newestState, recordersOf } from './cluster-findings.ts'
import type { GroupFacts, GroupVerdict } from './status-facts.ts'
import { type Commands, judgeGroup } from './status-verdict.ts'

/** The verdicts over what `gather` has found. A group that has not joined gets the verdict of `judgeGroup`. */
export function judgeCluster(
  facts: readonly GroupFacts[],
  commands: Commands = { cli: 'dledger-cli' },
): GroupVerdict[] {
  const all = facts.map((one) => judgeGroup(one, commands))
  return all.map((group) => {
    const recorders = recordersOf(group, all)
    const recorder = recorders.includes(group) ? group : recorders[0]
    if (recorder === undefined) return group
    const { faults, warnings } = clusterFindings(group, all, commands.cli)
    return {
      ...group,
      state: newestState(recorder)?.brokerGroups.find(({ name }) => name === group.group)?.state ?? 'active',
      verdict: group.verdict === 'healthy' && faults.length > 0 ? 'degraded' : group.verdict,
      reasons: [...group.reasons, ...faults.map(({ reason }) => reason)],
      warnings: [...group.warnings, ...warnings.map(({ reason }) => reason)],
      advice: [
        ...new Set([...group.advice, ...[...faults, ...warnings].flatMap(({ advice }) => advice ?? [])]),
      ],
    }
  })
}
