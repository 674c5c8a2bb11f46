/**
 * Explains why members are missing from a group or from its quorum, and what to do about it. Advice names only commands
 * that can succeed in the current state: a membership change needs a quorum. Pure.
 */
import { isRejoinReason } from '../../broker/groups/directory-watch.ts'
import { isSupersededReason } from '../../dledger/membership/cluster-lineage.ts'
import type { PeerStatus } from '../../rpc/generated/admin-types.ts'
import { nameServerFindings } from './name-server-findings.ts'
import { type Finding, type GroupFacts, type MemberFacts, memberName, runbook } from './status-facts.ts'
import { canElect, isConnected, majorityOf, type Quorum } from './status-quorum.ts'
import { denialFinding } from './status-security.ts'

/** The peer protocol's refusal of a connection that was meant for another member. */
const MISADDRESSED = /^This is member \d+, not (\d+):/

/**
 * Problems that only the end of a rolling upgrade resolves. They are warnings, because each step of the upgrade waits for
 * a healthy group. They are recognized by their text, which members of older versions send too.
 */
const UPGRADE_PENDING =
  /^(the group uses formats of level \d+ and could use|old entries of ledgers keep segments)/

const SITES_PAGE = 'docs/operating/second-site.md'

const TLS_LINK_ADVICE = `correct peerTls.mode or the certificates of these members, and send them SIGHUP (${runbook('peer-tls-fails')})`

/** The findings about availability, the most urgent first. `cli` is the command that starts the CLI. */
export function availabilityFindings(facts: GroupFacts, quorum: Quorum, cli: string): Finding[] {
  const { members } = facts
  // A link to a standby counts only if `facts` includes that standby.
  const omitted = quorum.standbys.filter((one) => !members.includes(one)).map(({ id }) => id)
  const linked = members.map(({ status, ...member }) => ({
    ...member,
    status: status && { ...status, peers: status.peers.filter(({ id }) => !omitted.includes(id)) },
  }))
  return [
    ...(quorum.missing === ''
      ? []
      : [{ reason: `${quorum.missing}: writes are unavailable`, advice: electionAdvice(quorum, cli) }]),
    ...members.flatMap((member) => memberFindings(member, members, quorum, cli)),
    ...linkFindings(members, quorum),
    ...linked.flatMap(tlsFindings),
    ...refusals(linked),
    ...(facts.superseded ?? []).filter((member) => member.status?.role !== 'refused').map(supersededFinding),
  ]
}

/** Problems that do not affect the verdict of the group. */
export function warningsOf(facts: GroupFacts): Finding[] {
  const fenced = (facts.superseded ?? []).filter((member) => member.status?.role === 'refused')
  const nameServers = nameServerFindings(facts.members.flatMap(({ status }) => status ?? []))
  const reported = facts.members.flatMap(({ status }) => status?.nameServerFailures ?? [])
  const endpoints = (facts.failedEndpoints ?? [])
    .filter(({ endpoint }) => !reported.some(({ address }) => address === endpoint))
    .map(({ endpoint, error, denied }) =>
      denied === undefined
        ? {
            reason: `endpoint ${endpoint} does not answer: ${error}`,
            advice: `if ${endpoint} is a name server, start it; if it was a member, remove it from the list of endpoints`,
          }
        : denialFinding(`endpoint ${endpoint}`, denied, error),
    )
  return [
    ...nameServers,
    ...endpoints,
    ...fenced.map(supersededFinding),
    ...facts.members.flatMap(upgradeWarnings),
    ...facts.members.flatMap(reportedWarnings),
  ]
}

function electionAdvice({ voters, standbys, brokenLinks }: Quorum, cli: string): string {
  if (voters.some(({ status }) => status?.problems.some(isSupersededReason) === true)) {
    return `a recovery has superseded this cluster: stop its members, and give --endpoints a member of the new cluster (${runbook('fenced-member')})`
  }
  if (voters.some(({ occupant }) => occupant !== undefined && occupant.isForeign)) {
    return `another cluster answers at addresses of this one: check the cluster id and the addresses in each configuration (${runbook('wrong-process-at-an-address')})`
  }
  if (voters.some(({ denied }) => denied !== undefined)) {
    return 'first get access to all members that are running: without their answers, this verdict may be wrong'
  }
  const count = voters.length
  const needed = majorityOf(count)
  const voting = voters.filter(({ status }) => status !== undefined && status.role !== 'refused')
  if (voting.length === 0 && standbys.some(({ status }) => status !== undefined)) {
    return `start the members of the active site, or restore the network to them. Only if that site is lost, see what a failover may lose: ${cli} site failover (${SITES_PAGE}#failing-over)`
  }
  if (voting.length < needed) {
    return `start at least ${needed - voting.length} more of the ${count} members, or restore the network to them: an election needs ${needed}. Only if the data of a majority is permanently lost, stop a survivor and run: ${cli} member recover -c FILE (${runbook('no-leader')})`
  }
  if (!canElect(voting, needed, brokenLinks)) {
    if (voting.some(({ status }) => status?.peers.some(isTlsBlocked))) return TLS_LINK_ADVICE
    return `restore the network between the members: enough of them are running, but none reaches a majority (${runbook('network-partition')})`
  }
  const inDoubt = voting.filter(({ status }) => status?.logCondition?.inDoubt === true)
  const lacking = needed - (voting.length - inDoubt.length)
  if (lacking <= 0 || voting.length === count) {
    return 'wait: an election takes about a second; if it takes longer, read the logs of the members'
  }
  const absent = voters.filter((member) => !voting.includes(member)).map(memberName)
  const cleared = inDoubt.slice(0, lacking).map(memberName)
  return `a vote in doubt counts only when all members vote, so the election needs ${absent.join(' and ')}. If that member is lost, or keeps logging "repair waits for a peer that has the record", stop ${cleared.join(' and ')} and run there: ${cli} member clear-doubt -c FILE. It first reports what may be lost (docs/operating/recovery.md)`
}

function memberFindings(
  member: MemberFacts,
  members: readonly MemberFacts[],
  quorum: Quorum,
  cli: string,
): Finding[] {
  const who = memberName(member)
  const state = member.status
  if (state === undefined) return [absence(member, members, quorum, cli)]
  const isRefused = state.role === 'refused'
  const advice = isRefused
    ? refusedAdvice(member, members, quorum, cli)
    : `see ${runbook('member-reports-a-problem')}`
  // Members cannot know how this user starts the CLI, and older ones assume a checkout.
  const problems = state.problems.map((problem) => problem.replaceAll(/npm run cli --|dledger-cli/g, cli))
  // A leader lists the remedy for full disks among its problems.
  const remedyIndex = problems.findIndex((problem) => problem.startsWith('to free disk space:'))
  const found = problems.flatMap((problem, index): Finding[] => {
    if (index === remedyIndex || UPGRADE_PENDING.test(problem)) return []
    const reason = `${who}: ${problem}`
    if (isRejoinReason(problem) && !isRefused) return [{ reason, advice: `see ${runbook('restored-group')}` }]
    const remedy = problem.includes('sends are refused') ? problems[remedyIndex] : undefined
    return [{ reason, advice: remedy ?? advice }]
  })
  if (isRefused) return found.length > 0 ? found : [{ reason: `${who} is refused by its group`, advice }]
  const isCutOff = quorum.brokenLinks.some(({ from, to }) =>
    [member.id, quorum.leaderId].every((id) => id === from || id === to),
  )
  if (quorum.missing !== '' || quorum.replicating.includes(member) || isCutOff) return found
  const view = state.leaderId === 0 ? 'knows no leader' : `follows member ${state.leaderId}`
  const agrees = state.leaderId === quorum.leaderId && state.term === quorum.term
  const cause = agrees ? 'the leader has no recent response from it' : `it ${view} in term ${state.term}`
  return [
    ...found,
    {
      reason: `${who} does not replicate from member ${quorum.leaderId}, the leader of term ${quorum.term}: ${cause}`,
      advice: `if this persists, read the log of ${who}, and check its disk and its peer port`,
    },
  ]
}

function absence(member: MemberFacts, members: readonly MemberFacts[], quorum: Quorum, cli: string): Finding {
  const who = memberName(member)
  if (member.denied !== undefined) return denialFinding(who, member.denied, member.error)
  const reason = `${who} does not answer: ${member.error}`
  if (quorum.replicating.includes(member)) {
    return {
      reason: `${reason}. It still replicates, and counts toward the quorum`,
      advice: `check the network from this host to ${member.endpoint}: clients may be affected too (${runbook('client-port-unreachable')})`,
    }
  }
  if (members.some(({ status }) => isConnected(status, member.id))) {
    const advice = `${who} is connected to its peers, so it is running: check the network from this host, and read its log. It opens its client port only after it has repaired its log`
    return { reason, advice }
  }
  if (quorum.standbys.includes(member)) {
    const advice = `after a failover, bring the old site back with: ${cli} site return (${SITES_PAGE}#returning-the-old-site). Otherwise start the standby, or restore the network to it (${runbook('standby-behind')})`
    return { reason, advice }
  }
  const replace = replaceAdvice(member, members, quorum, cli)
  if (member.occupant === undefined) {
    const moved =
      quorum.missing === ''
        ? ` If it already runs at a new address, run: ${cli} member update ${member.id}${groupFlag(members)} --peer HOST:PORT --client HOST:PORT.`
        : ''
    const advice = `start ${who}, or restore the network to it; it catches up automatically.${moved} If its data directory is lost, ${replace}`
    return { reason, advice }
  }
  // Ids only increase, so a member with a lower id cannot be a successor: it was removed, or has the wrong address.
  const { id: occupantId, isForeign } = member.occupant
  const advice =
    isForeign || members.some(({ id }) => id >= occupantId)
      ? `stop the process at ${member.endpoint}, and start member ${member.id} there with its own configuration and data directory (${runbook('wrong-process-at-an-address')})`
      : `if member ${occupantId} is to take the place of member ${member.id}, ${replace}`
  return { reason, advice }
}

function refusedAdvice(
  member: MemberFacts,
  members: readonly MemberFacts[],
  quorum: Quorum,
  cli: string,
): string {
  const who = memberName(member)
  if (member.status?.problems.some(isSupersededReason) === true) return `stop ${who}`
  return `stop ${who}, and start it with its own, most recent data directory. If that is lost, ${replaceAdvice(member, members, quorum, cli)}`
}

function replaceAdvice(
  { id }: MemberFacts,
  members: readonly MemberFacts[],
  quorum: Quorum,
  cli: string,
): string {
  if (quorum.missing !== '') return 'restore the quorum first: membership changes need a leader'
  return `start a new member and run: ${cli} member replace ${id}${groupFlag(members)} --peer HOST:PORT --client HOST:PORT (${runbook('lost-data-directory')})`
}

/**
 * The `--broker-group` flag for an advised command. The groups of a cluster have the same member ids, so the command must name
 * one.
 */
function groupFlag(members: readonly MemberFacts[]): string {
  const joined = members.find(({ status }) => status !== undefined && status.brokerGroups.length > 1)?.status
  return joined === undefined ? '' : ` --broker-group ${joined.group}`
}

/** One finding for each member that cannot reach a running member. Links to a member that is down explain nothing more. */
function linkFindings(members: readonly MemberFacts[], { brokenLinks }: Quorum): Finding[] {
  const isRunning = ({ id, status }: MemberFacts): boolean =>
    status === undefined ? members.some((other) => isConnected(other.status, id)) : status.role !== 'refused'
  return members.flatMap(({ id, status }) => {
    const targets = members
      .filter((to) => isRunning(to) && brokenLinks.some((link) => link.from === id && link.to === to.id))
      .filter((to) =>
        status?.peers.some((peer) => peer.id === to.id && peer.refusal === '' && !isTlsBlocked(peer)),
      )
      .map((to) => `member ${to.id} at ${status?.members.find((one) => one.id === to.id)?.peerEndpoint}`)
    if (targets.length === 0) return []
    const advice = `check firewalls, routes and name resolution between these peer addresses, in both directions; members reconnect automatically (${runbook('network-partition')})`
    return [{ reason: `member ${id} cannot reach ${targets.join(' or ')}`, advice }]
  })
}

function isTlsBlocked({ connected, tlsError, refusal }: PeerStatus): boolean {
  return !connected && (tlsError !== undefined || refusal.includes('peerTls.mode'))
}

function tlsFindings({ id, status }: MemberFacts): Finding[] {
  return (status?.peers ?? []).filter(isTlsBlocked).map((peer) => ({
    reason: `member ${id} cannot connect to member ${peer.id}: ${peer.tlsError ?? peer.refusal}`,
    advice: TLS_LINK_ADVICE,
  }))
}

/**
 * The refused peer connections. Each is reported once, although both sides know it and a refused member also lists it as a
 * problem.
 */
function refusals(members: readonly MemberFacts[]): Finding[] {
  const reported = new Set(members.flatMap(({ status }) => status?.problems ?? []))
  return members.flatMap((member) =>
    (member.status?.peers ?? []).flatMap((peer) => {
      const { id, refusal, connected } = peer
      if (refusal === '' || isTlsBlocked(peer) || reported.has(refusal)) return []
      // A member that took over an address remembers, for a while, the connections that were meant for its predecessor.
      const meantFor = MISADDRESSED.exec(refusal)?.[1]
      if (connected && meantFor !== undefined && !members.some((one) => one.id === Number(meantFor)))
        return []
      reported.add(refusal)
      return [{ reason: `${memberName(member)} and member ${id}: ${refusal}` }]
    }),
  )
}

function supersededFinding(member: MemberFacts): Finding {
  const state = member.status?.role === 'refused' ? 'is fenced' : 'is NOT fenced and may still serve clients'
  return {
    reason: `${memberName(member)} belongs to cluster "${member.status?.clusterId}", which a recovery has superseded, and ${state}`,
    advice: `stop the process at ${member.endpoint} and disable its service, or run "site return" after a site failover (${runbook('fenced-member')})`,
  }
}

function upgradeWarnings(member: MemberFacts): Finding[] {
  return (member.status?.problems ?? [])
    .filter((problem) => UPGRADE_PENDING.test(problem))
    .map((problem) => ({
      reason: `${memberName(member)}: ${problem}`,
      advice: 'upgrade the remaining members, one at a time (docs/operating/upgrade.md)',
    }))
}

function reportedWarnings(member: MemberFacts): Finding[] {
  return (member.status?.warnings ?? []).map((warning) => ({ reason: `${memberName(member)}: ${warning}` }))
}
