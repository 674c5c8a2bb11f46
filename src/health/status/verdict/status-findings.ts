/** Finds why members are missing from a group or from its quorum, and selects the remedy. Pure. */
import { storedSuccessor } from '../../../dledger/membership/cluster-lineage.ts'
import type { MemberStatus, PeerStatus } from '../../../rpc/generated/admin-types.ts'
import type { Finding, FindingOf } from '../../findings/finding.ts'
import { impairedLinkFindings, probationFindings } from './impaired-links.ts'
import { interruptedSwitch } from './interrupted-switch.ts'
import { hasProblem, problemsIn, refusalIn } from '../member/member-problems.ts'
import { nameServerFindings } from './name-server-findings.ts'
import { type GroupFacts, type MemberFacts, subjectOf, type SupersededMember } from '../status-facts.ts'
import { canElect, isConnected, majorityOf, mayBeReconnecting, type Quorum } from './status-quorum.ts'

/** The findings about availability, the most urgent first. */
export function availabilityFindings(facts: GroupFacts, quorum: Quorum): Finding[] {
  const { members } = facts
  // A link to a standby counts only if `facts` includes that standby.
  const omitted = quorum.standbys.filter((one) => !members.includes(one)).map(({ id }) => id)
  const linked = members.map(({ status, ...member }) => ({
    ...member,
    status: status && { ...status, peers: status.peers.filter(({ id }) => !omitted.includes(id)) },
  }))
  return [
    ...electionFindings(facts, quorum),
    ...members.flatMap((member) => memberFindings(member, facts, quorum)),
    ...fenceFindings(quorum),
    ...impairedLinkFindings(members),
    ...linkFindings(members, quorum),
    ...linked.flatMap(tlsFindings),
    ...refusals(linked),
    ...unfencedFindings(facts),
  ]
}

/** The members of superseded epochs that may still accept messages. */
export function unfencedFindings({ superseded = [] }: GroupFacts): Finding[] {
  return superseded.filter((member) => member.status?.role !== 'refused').map(supersededFinding)
}

/** One fenced member, even a standby, proves that the whole group is superseded. */
function fenceFindings(quorum: Quorum): Finding[] {
  const state = fencedAmong(quorum)
  if (state === undefined) return []
  const fence = problemsIn(state).find(({ code }) => code === 'superseded')
  const successorId = storedSuccessor(fence?.text ?? '')
  return [{ code: 'epoch-superseded', clusterId: state.clusterId, successorId, hasSites: hasSites(state) }]
}

function fencedAmong({ members }: Quorum): MemberStatus | undefined {
  return members.find(({ status }) => hasProblem(status, 'superseded'))?.status
}

function hasSites(state: MemberStatus | undefined): boolean {
  return state?.members.some(({ site }) => site) === true
}

/** Problems that do not affect the verdict of the group. */
export function warningsOf(facts: GroupFacts, quorum: Quorum): Finding[] {
  const fenced = (facts.superseded ?? []).filter((member) => member.status?.role === 'refused')
  const nameServers = nameServerFindings(facts.members.flatMap(({ status }) => status ?? []))
  const reported = facts.members.flatMap(({ status }) => status?.nameServerFailures ?? [])
  const endpoints = (facts.failedEndpoints ?? [])
    .filter(({ endpoint }) => !reported.some(({ address }) => address === endpoint))
    .map(
      ({ endpoint, error, denied }): Finding =>
        denied === undefined
          ? { code: 'endpoint-unreachable', endpoint, error }
          : { code: 'access-denied', endpoint, denied, error },
    )
  return [
    ...nameServers,
    ...endpoints,
    ...fenced.map(supersededFinding),
    ...probationFindings(facts.members),
    ...facts.members.flatMap((member) => upgradeWarnings(member, facts.members, quorum)),
    ...facts.members.flatMap(reportedWarnings),
  ]
}

type NoLeader = FindingOf<'no-leader'>

function electionFindings({ others }: GroupFacts, quorum: Quorum): Finding[] {
  const { missing, voters, standbys } = quorum
  if (missing === undefined) return []
  const voting = voters.filter(({ status }) => status !== undefined && status.role !== 'refused')
  const needed = majorityOf(voters.length)
  const counts = { ...missing, voters: voters.length, needed, running: voting.length }
  const remedy = electionRemedy(quorum, voting, needed)
  const interrupted =
    fencedAmong(quorum) === undefined ? interruptedSwitch(quorum.members, others) : undefined
  if (interrupted !== undefined) return [{ code: 'no-leader', ...counts, remedy: 'end-switch' }, interrupted]
  if (remedy === 'start-members' && standbys.length > 0)
    return [{ code: 'no-leader', ...counts, remedy, standbys: standbys.length }]
  if (remedy !== undefined) return [{ code: 'no-leader', ...counts, remedy }]
  const inDoubt = voting.filter(({ status }) => status?.logCondition?.inDoubt === true)
  const lacking = needed - (voting.length - inDoubt.length)
  if (lacking <= 0 || voting.length === voters.length)
    return [{ code: 'no-leader', ...counts, remedy: 'wait' }]
  const absent = voters.filter((member) => !voting.includes(member))
  const cleared = inDoubt.slice(0, lacking)
  return [
    {
      code: 'no-leader',
      ...counts,
      remedy: 'clear-doubt',
      absentIds: absent.map(({ id }) => id),
      absentEndpoints: absent.map(({ endpoint }) => endpoint),
      doubtIds: cleared.map(({ id }) => id),
      doubtEndpoints: cleared.map(({ endpoint }) => endpoint),
    },
  ]
}

/** `undefined` if enough voters run and reach each other. */
function electionRemedy(
  quorum: Quorum,
  voting: readonly MemberFacts[],
  needed: number,
): NoLeader['remedy'] | undefined {
  const { voters, standbys, brokenLinks } = quorum
  const fenced = fencedAmong(quorum)
  if (fenced !== undefined) return hasSites(fenced) ? 'return-site' : 'use-successor'
  if (quorum.missing?.commitStallMs !== undefined) return 'restore-progress'
  if (voters.some(({ occupant }) => occupant !== undefined && occupant.isForeign)) return 'check-addresses'
  if (voters.some(({ denied }) => denied !== undefined)) return 'get-access'
  if (voting.length === 0 && standbys.some(({ status }) => status !== undefined)) return 'start-active-site'
  if (voting.length < needed) return 'start-members'
  if (canElect(voting, needed, [...brokenLinks, ...quorum.impairedLinks])) return undefined
  if (voting.some(({ status }) => status?.peers.some(isTlsBlocked))) return 'correct-tls'
  const states = voting.flatMap(({ status }) => status ?? [])
  const lasting = brokenLinks.filter((link) => !mayBeReconnecting(link, states))
  return canElect(voting, needed, [...lasting, ...quorum.impairedLinks]) ? 'wait' : 'restore-network'
}

function memberFindings(member: MemberFacts, facts: GroupFacts, quorum: Quorum): Finding[] {
  const { members } = facts
  const state = member.status
  if (state === undefined) return [absence(member, facts, quorum)]
  const found = problemFindings(member, members, quorum)
  if (state.role === 'refused')
    return found.length > 0 ? found : [{ code: 'member-refused', ...changeOf(member, members, quorum) }]
  const isCutOff = quorum.brokenLinks.some(({ from, to }) =>
    [member.id, quorum.leaderId].every((id) => id === from || id === to),
  )
  if (quorum.missing !== undefined || quorum.replicating.includes(member) || isCutOff) return found
  const { leaderId, term } = quorum
  const own = { ownLeaderId: state.leaderId, ownTerm: state.term }
  return [...found, { code: 'member-not-replicating', ...subjectOf(member), leaderId, term, ...own }]
}

function problemFindings(member: MemberFacts, members: readonly MemberFacts[], quorum: Quorum): Finding[] {
  const problems = problemsIn(member.status)
  const isRefused = member.status?.role === 'refused'
  const fencedRemedy = hasSites(member.status) ? 'return-site' : 'stop'
  const refusedRemedy = hasProblem(member.status, 'superseded') ? fencedRemedy : 'restore-data-directory'
  const remedyDetail = problems.find(({ code }) => code === 'disk-remedy')?.text
  return problems.flatMap(({ code: problem, text: detail }): Finding[] => {
    if (problem === 'disk-remedy' || problem === 'upgrade-pending') return []
    const finding = { code: 'member-problem', ...changeOf(member, members, quorum), problem, detail } as const
    if (hasProblem(member.status, 'history-diverged')) return [{ ...finding, remedy: 'resend-lost-messages' }]
    if (problem === 'rejoin-pending' && !isRefused) return [{ ...finding, remedy: 'rejoin' }]
    if (problem === 'disk-refuses-sends' && remedyDetail !== undefined)
      return [{ ...finding, remedy: 'free-disk-space', remedyDetail }]
    return [{ ...finding, remedy: isRefused ? refusedRemedy : 'see-runbook' }]
  })
}

function absence(member: MemberFacts, facts: GroupFacts, quorum: Quorum): Finding {
  const { members, superseded = [] } = facts
  const { denied, error, occupant } = member
  if (denied !== undefined) return { code: 'access-denied', ...subjectOf(member), denied, error }
  const outdated =
    superseded.find(({ endpoint }) => endpoint === member.endpoint)?.status ?? fencedAmong(quorum)
  return {
    code: 'member-absent',
    ...changeOf(member, members, quorum),
    error,
    remedy: hasSites(outdated) ? 'return-site' : absenceRemedy(member, members, quorum),
    ...(occupant !== undefined && { occupantId: occupant.id }),
  }
}

function absenceRemedy(
  member: MemberFacts,
  members: readonly MemberFacts[],
  quorum: Quorum,
): FindingOf<'member-absent'>['remedy'] {
  if (quorum.impairedLinks.some(({ from, to }) => from === member.id || to === member.id))
    return 'repair-link'
  if (quorum.replicating.includes(member)) return 'check-client-network'
  if (members.some(({ status }) => isConnected(status, member.id))) return 'read-log'
  if (quorum.standbys.includes(member)) return 'start-standby'
  if (member.occupant === undefined) return 'start-member'
  const isNamesake = ({ occupant }: MemberFacts): boolean => occupant?.isNamesake === true
  const isOutvoted = quorum.voters.filter(isNamesake).length >= majorityOf(quorum.voters.length)
  if (isNamesake(member) && isOutvoted) return 'keep-occupant'
  if (isNamesake(member) && quorum.missing === undefined) return 'set-occupant-aside'
  // Ids only increase, so a member with a lower id cannot be a successor: it was removed, or has the wrong address.
  const { id: occupantId, isForeign } = member.occupant
  return isForeign || members.some(({ id }) => id >= occupantId) ? 'stop-occupant' : 'replace-by-occupant'
}

/** The fields on which advice to replace or move `member` depends. */
function changeOf(
  member: MemberFacts,
  members: readonly MemberFacts[],
  quorum: Quorum,
): Omit<FindingOf<'member-refused'>, 'code'> {
  const joined = members.find(({ status }) => status !== undefined && status.brokerGroups.length > 1)?.status
  return {
    ...subjectOf(member),
    hasQuorum: quorum.missing === undefined,
    ...(joined !== undefined && { brokerGroup: joined.group }),
  }
}

/** One finding for each member that cannot reach a running member. Links to a member that is down explain nothing more. */
function linkFindings(members: readonly MemberFacts[], { brokenLinks }: Quorum): Finding[] {
  const isRunning = ({ id, status }: MemberFacts): boolean =>
    status === undefined ? members.some((other) => isConnected(other.status, id)) : status.role !== 'refused'
  return members.flatMap(({ id, status }): Finding[] => {
    const peerIds = members
      .filter((to) => isRunning(to) && brokenLinks.some((link) => link.from === id && link.to === to.id))
      .filter((to) =>
        status?.peers.some((peer) => peer.id === to.id && peer.refusal === '' && !isTlsBlocked(peer)),
      )
      .map((to) => to.id)
    if (peerIds.length === 0) return []
    const peerEndpoints = peerIds.map(
      (to) => status?.members.find((one) => one.id === to)?.peerEndpoint ?? '',
    )
    return [{ code: 'link-down', memberId: id, peerIds, peerEndpoints }]
  })
}

function isTlsBlocked(peer: PeerStatus): boolean {
  return !peer.connected && (peer.tlsError !== undefined || refusalIn(peer)?.code === 'tls-required')
}

function tlsFindings({ id, status }: MemberFacts): Finding[] {
  return (status?.peers ?? []).filter(isTlsBlocked).map((peer) => ({
    code: 'link-tls-failed',
    memberId: id,
    peerId: peer.id,
    error: peer.tlsError ?? peer.refusal,
  }))
}

/**
 * The refused peer connections. Each is reported once, although both sides know it and a refused member also lists it as a
 * problem. All of them repeat the sentence of the member that refused.
 */
function refusals(members: readonly MemberFacts[]): Finding[] {
  const reported = new Set(members.flatMap(({ status }) => status?.problems ?? []))
  return members.flatMap((member) =>
    (member.status?.peers ?? []).flatMap((peer): Finding[] => {
      const refusal = refusalIn(peer)
      if (refusal === undefined || isTlsBlocked(peer) || reported.has(refusal.text)) return []
      // A member that took over an address remembers, for a while, the connections that were meant for its predecessor.
      const isForFormer =
        refusal.code === 'misaddressed' && !members.some(({ id }) => id === refusal.memberId)
      if (peer.connected && isForFormer) return []
      reported.add(refusal.text)
      const { code: problem, text: detail } = refusal
      return [{ code: 'link-refused', ...subjectOf(member), peerId: peer.id, problem, detail }]
    }),
  )
}

export function supersededFinding(member: SupersededMember): Finding {
  const { clusterId = '', role } = member.status ?? {}
  return {
    code: 'member-superseded',
    ...subjectOf(member),
    clusterId,
    isFenced: role === 'refused',
    successorId: member.successorId,
    isLeader: role === 'leader',
    hasSites: hasSites(member.status),
  }
}

/** Only the end of a rolling upgrade resolves these problems. They are warnings, because each step waits for a healthy group. */
function upgradeWarnings(member: MemberFacts, members: readonly MemberFacts[], quorum: Quorum): Finding[] {
  return problemsIn(member.status)
    .filter(({ code }) => code === 'upgrade-pending')
    .map(({ code: problem, text: detail }) => ({
      code: 'member-problem',
      ...changeOf(member, members, quorum),
      problem,
      detail,
      remedy: 'upgrade',
    }))
}

function reportedWarnings(member: MemberFacts): Finding[] {
  return problemsIn(member.status, 'warnings').map(({ code: problem, text: detail }) => ({
    code: 'member-warning',
    ...subjectOf(member),
    problem,
    detail,
  }))
}
