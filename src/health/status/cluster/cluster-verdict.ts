/** Judges every broker group by itself and, where groups have joined, against the others. Pure. */
import type { Commands } from '../../findings/declaration.ts'
import { adviceOf, type Finding, reported, textsOf } from '../../findings/finding.ts'
import { activeSiteFindings } from './active-sites.ts'
import { awaitsRejoin, clusterFindings, newestState, recordersOf } from './cluster-findings.ts'
import { removedAmong } from './removed-groups.ts'
import type { GroupFacts, GroupVerdict, MemberFacts } from '../status-facts.ts'
import { judgeGroup } from '../verdict/status-verdict.ts'

/**
 * The verdicts over what `gather` has found. A group that has not joined gets the verdict of `judgeGroup`,
 * and one that was removed or replaced gets none.
 */
export function judgeCluster(
  facts: readonly GroupFacts[],
  commands: Commands = { cli: 'dledger-cli' },
): GroupVerdict[] {
  const othersOf = (own: GroupFacts): MemberFacts[] =>
    facts.flatMap((one) => (one === own ? [] : one.members))
  const found = facts.map((one) => judgeGroup({ ...one, others: othersOf(one) }, commands))
  const removed = removedAmong(found.flatMap((group) => newestState(group) ?? []))
  const all = found.filter(
    (group) => !removed.some((state) => state === newestState(group)) && !isReplaced(group, found),
  )
  return all.map((group) => {
    const recorders = recordersOf(group, all)
    const recorder = recorders.includes(group) ? group : recorders[0]
    if (recorder === undefined) return group
    const { faults, warnings: own } = clusterFindings(group, all)
    const leftovers = removed
      .filter(({ brokerGroups }) => brokerGroups.some(({ name }) => name === group.group))
      .map(({ group: otherGroup }): Finding => ({ code: 'removed-group-runs', otherGroup }))
    const findings = [
      ...group.findings,
      ...reported('fault', faults, commands),
      ...reported('warning', [...own, ...leftovers, ...activeSiteFindings(group, all)], commands),
    ]
    return {
      ...group,
      state: newestState(recorder)?.brokerGroups.find(({ name }) => name === group.group)?.state ?? 'active',
      verdict: group.verdict === 'healthy' && faults.length > 0 ? 'degraded' : group.verdict,
      findings,
      reasons: textsOf(findings, 'fault'),
      warnings: textsOf(findings, 'warning'),
      advice: adviceOf(findings.filter(({ severity }) => severity !== 'standby')),
    }
  })
}

/**
 * Whether an unreachable group is only a stale listing of a restored one. The cluster records the former addresses of a
 * restored group until it has rejoined, and name servers list them until their entries expire.
 */
function isReplaced(group: GroupVerdict, all: readonly GroupVerdict[]): boolean {
  if (newestState(group) !== undefined || group.members.some(({ denied }) => denied !== undefined))
    return false
  const records = all
    .flatMap((other) => newestState(other)?.brokerGroups ?? [])
    .filter(({ name }) => name === group.group)
  const successor = all.find((other) => other.group === group.group && newestState(other) !== undefined)
  if (successor !== undefined && awaitsRejoin(successor)) return true
  return records.length > 1 && records.every(({ clusterId }) => clusterId === successor?.clusterId)
}
