/** Decides whether the groups can spare the members on revoked hosts, and which members lack the list. Pure. */
import type { GroupVerdict, MemberFacts } from '../../health/status/status-facts.ts'
import { canElect, isConnected, majorityOf, quorumOf } from '../../health/status/verdict/status-quorum.ts'
import type { RevocationReport } from '../../rpc/tls/revocation-list.ts'
import type { HostSet } from '../deployment/host-set.ts'
import { countText } from '../format.ts'
import { hostOf } from '../hosts/ssh-template.ts'

/** The hosts that have a revoked key. */
export interface CutHosts {
  readonly all: readonly string[]
  /** Those that some other host does not refuse yet. */
  readonly fresh: readonly string[]
}

/** A sentence for each group that would lose a voter, and whose other voters cannot elect a leader. */
export function majorityFaults(
  sets: readonly HostSet[],
  verdicts: readonly GroupVerdict[],
  cut: CutHosts,
): string[] {
  const affected = sets.filter(({ hosts }) => hosts.some((host) => cut.fresh.includes(host)))
  return affected
    .flatMap(({ groups }) => groups)
    .flatMap(({ name }) => {
      const views = trustedViews(verdicts, cut).filter(({ group }) => group === name)
      if (views.length === 0) return [`no other member of ${name} answers`]
      return views.flatMap(({ members }) => majorityFault(name, members, cut) ?? [])
    })
}

/** A sentence for each member that does not enforce the list with `digest`, and for each group that is still electing. */
export function memberFaults(
  sets: readonly HostSet[],
  verdicts: readonly GroupVerdict[],
  cut: CutHosts,
  digest: string,
): string[] {
  const views = trustedViews(verdicts, cut)
  const names = [...sets.flatMap(({ groups }) => groups.map(({ name }) => name)), ...verdicts.map(groupOf)]
  const silent = [...new Set(names)].filter((name) => name !== '' && !views.map(groupOf).includes(name))
  return [
    ...silent.map((name) => `no member of ${name} answers`),
    ...views.flatMap(({ group, members }) => {
      const revoked = members.filter((member) => isOn(cut.all, member))
      const faults = members
        .filter((member) => !revoked.includes(member))
        .flatMap((member) => {
          const fault = memberFault(member, revoked, digest)
          return fault === undefined ? [] : `member ${member.id} of ${group} (${member.endpoint}) ${fault}`
        })
      const { leaderId, voters } = quorumOf(members)
      const isElecting = leaderId === 0 && voters.some((voter) => isOn(cut.fresh, voter))
      return faults.length === 0 && isElecting ? [`${group} has no leader yet`] : faults
    }),
  ]
}

/** Continues a sentence that starts with the server. */
export function listFault(report: Partial<RevocationReport>, digest: string): string | undefined {
  if (report.revokedKeysDigest === undefined) return 'runs a version that ignores the list: upgrade it'
  if (report.revokedKeysDigest === digest) return undefined
  return `has not loaded the list (it has ${countText(report.revokedKeyCount ?? 0, 'revoked key')})`
}

function majorityFault(group: string, members: readonly MemberFacts[], cut: CutHosts): string | undefined {
  const { voters, listed, brokenLinks } = quorumOf(members)
  if (!voters.some((voter) => isOn(cut.fresh, voter))) return undefined
  // A joint configuration needs two majorities, and the status does not list the former one.
  if (listed.some(({ role }) => role === 'leaving')) return `${group} is changing its voters`
  const remaining = voters.filter(({ status }) => status !== undefined && status.role !== 'refused')
  const needed = majorityOf(voters.length)
  if (canElect(remaining, needed, brokenLinks)) return undefined
  const lost = voters
    .filter((voter) => !remaining.includes(voter))
    .map((voter) => `${hostOf(voter.endpoint)} ${isOn(cut.all, voter) ? 'has a revoked key' : 'is down'}`)
  const causes = remaining.length < needed ? lost : [...lost, 'the others are not connected']
  return `${group} needs ${needed} of its ${countText(voters.length, 'voter')}, but ${causes.join(', and ')}`
}

function memberFault(
  { status, error }: MemberFacts,
  revoked: readonly MemberFacts[],
  digest: string,
): string | undefined {
  if (status === undefined) return `does not answer: ${error}`
  const fault = listFault(status, digest)
  if (fault !== undefined) return fault
  if (revoked.length === 0) return undefined
  if (status.peerTlsMode !== 'required')
    return 'accepts peers without a certificate: set peerTls.mode to required'
  const peer = revoked.find(({ id }) => isConnected(status, id))
  return (
    peer &&
    `is still connected to ${hostOf(peer.endpoint)}, which may have a newer key than the directory: revoke its certificate`
  )
}

/** The groups in which a trusted member answers, without what the revoked members claim. */
function trustedViews(
  verdicts: readonly GroupVerdict[],
  cut: CutHosts,
): Pick<GroupVerdict, 'group' | 'members'>[] {
  return verdicts
    .map(({ group, members }) => ({
      group,
      members: members.map((member) => (isOn(cut.all, member) ? { ...member, status: undefined } : member)),
    }))
    .filter(({ members }) => members.some(({ status }) => status !== undefined))
}

function groupOf({ group }: Pick<GroupVerdict, 'group'>): string {
  return group
}

function isOn(hosts: readonly string[], { endpoint }: MemberFacts): boolean {
  return hosts.includes(hostOf(endpoint))
}
