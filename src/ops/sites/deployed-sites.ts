/** Runs `site failover` and `site return` on the hosts of a deployment. */
import { join } from 'node:path'
import { BrokerError, messageOf } from '../../base/errors.ts'
import { shellWord } from '../../base/text/shell-word.ts'
import { rootOf, supersedes } from '../../dledger/membership/cluster-lineage.ts'
import { awaitsRejoin } from '../../health/status/cluster/cluster-findings.ts'
import type { GroupVerdict } from '../../health/status/status-facts.ts'
import type { ClusterChanges } from '../../rpc/generated/cluster-types.ts'
import { pollUntil } from '../clients/status-wait.ts'
import {
  checkCredentials,
  type DeployedCluster,
  observeGroups,
  refusalsOn,
  withoutReplaced,
} from '../deploy/deployed-cluster.ts'
import type { DeploymentPorts } from '../deploy/deployment-ports.ts'
import type { HostAgent, HostMember } from '../deploy/host-agent.ts'
import { openDeployment } from '../deploy/open-deployment.ts'
import { RejoinReport } from '../deploy/rejoin-report.ts'
import { type Deployment, hostsOf } from '../deployment/deployment.ts'
import { installedConfig } from '../deploy/installed-members.ts'
import { brokerUnitOf, endpointOf, type HostSet, memberConfigPathOf, siteOf } from '../deployment/host-set.ts'
import { UsageError } from '../exit-codes.ts'
import type { Operator } from '../operator.ts'
import { cliCommand } from '../program-path.ts'
import { clusterText, deploymentIn } from '../record/own-record.ts'
import { mountFault } from '../record/mounts.ts'
import { type Claim, claimHosts } from '../record/claim-hosts.ts'
import type { DeploymentRecord } from '../record/deployment-record.ts'
import type { RecordKeeper } from '../record/record-keeper.ts'
import { type FailoverRequest, type FailoverResult, failOver, LEADER_WAIT_MS_MAX } from './fail-over.ts'
import { withInstalledGroups } from './installed-groups.ts'
import { awaitStandbys, type Standby } from './live-site.ts'
import { clearPending, pendingFiles } from './lost-files.ts'
import { type GroupReturn, type ReturnRequest, returnSite } from './return-site.ts'
import type { GroupEvidence, SiteMember, SiteMembers } from './site-members.ts'
import { heardLeaderOf, type Refusal, refusalsIn } from '../probe.ts'
import { hostOf } from '../hosts/ssh-template.ts'
import { classifyJournal } from '../restore/classify-journal.ts'
import { admit, type Intent, intentOf, reject, unfinished } from '../situation/admit.ts'
import { advising } from '../situation/advising.ts'
import { classifyRefusals } from '../situation/classify-hosts.ts'
import { groupEvidence } from '../situation/observation.ts'
import { broken } from '../../base/assert.ts'
import { type HostFacts, observeHosts } from '../deploy/observe.ts'

interface Selection {
  /** The output directory of `init`. */
  readonly directory: string
  /** Default: all groups. */
  readonly brokerGroup?: string
  /** Takes the hosts and groups from the directory's file instead of the hosts' record. */
  readonly trustDirectory?: boolean
}

export interface DeployedFailoverRequest extends Selection, FailoverRequest {
  /** The limit on the wait for leaders. */
  readonly waitMs: number
}

export type DeployedReturnRequest = Selection & Partial<ReturnRequest>

/** What the rejoin of the groups has changed. */
interface Rejoined {
  readonly rejoin: ClusterChanges
}

interface Returned extends Rejoined {
  readonly groups: GroupReturn[]
  readonly resend: readonly string[]
}

interface Deployed extends SiteMembers, Disposable {
  readonly intent: Intent
  readonly cluster: DeployedCluster
  readonly keeper: RecordKeeper
  /** The refusals of the members' hosts to give this command a shell. */
  readonly hostRefusals: readonly (readonly [string, Refusal])[]
  /** The members whose units run. */
  readonly running: readonly Standby[]
  /** The client addresses of each group of the cluster, at its active site if it has one. */
  readonly targets: (leaderSites: ReadonlyMap<string, string>) => (readonly string[])[]
}

/** If the result is `done`, every group has a leader at the site. Otherwise, consent is missing and no data has changed. */
export function failOverDeployment(
  request: DeployedFailoverRequest,
  ports: DeploymentPorts,
): Promise<FailoverResult & Partial<Rejoined>> {
  const intent = intentOf('failover', request)
  return advising(intent, () => runFailover(intent, request, ports))
}

/** The return is unfinished while a group of the result has absent members. `resend` has the files of all its runs. */
export function returnDeployment(request: DeployedReturnRequest, ports: DeploymentPorts): Promise<Returned> {
  const intent = intentOf('return', request)
  return advising(intent, () => runReturn(intent, request, ports))
}

async function runFailover(
  intent: Intent,
  request: DeployedFailoverRequest,
  ports: DeploymentPorts,
): Promise<FailoverResult & Partial<Rejoined>> {
  using deployed = await openDeployed(intent, request, ports, request.to)
  const risk = 'the failover may leave out a running member that has more of the log'
  if (request.allowMinority !== true) {
    admit(intent, classifyRefusals(deployed.hostRefusals, risk, { flags: { 'allow-minority': true } }))
    admit(intent, await awaitStandbys(deployed.running, deployed.clock))
  }
  if (request.brokerGroup !== undefined && request.acceptDataLoss === true)
    await checkRejoin(deployed, request)
  const onChange = (): Promise<void> => deployed.keeper.setUnfinished({ failover: request.to })
  const result = await failOver({ ...deployed, onChange }, request)
  if (!result.done) return result
  const rejoined = await rejoin(deployed, request, ports.operator)
  await deployed.keeper.setUnfinished({ failover: undefined })
  if (request.brokerGroup === undefined) {
    warnOfUndeployedGroups(deployed, request, ports.operator)
    await checkOtherGroups(deployed, request)
  }
  return { ...result, rejoin: rejoined }
}

async function runReturn(
  intent: Intent,
  request: DeployedReturnRequest,
  ports: DeploymentPorts,
): Promise<Returned> {
  using deployed = await openDeployed(intent, request, ports)
  const onChange = (): Promise<void> => deployed.keeper.setUnfinished({ return: true })
  const output = request.output ?? join(request.directory, 'LOST')
  const groups = await returnSite({ ...deployed, onChange }, { ...request, output })
  const rejoined = await finishRejoin(deployed, ports.operator)
  const isFinished = groups.every(({ absent }) => absent.length === 0)
  if (isFinished) await deployed.keeper.setUnfinished({ return: undefined })
  const resend = await pendingFiles(output)
  const profile = `--profile ${shellWord(request.directory)}`
  for (const path of resend)
    ports.operator.report(
      `To send the saved messages: ${cliCommand()} produce --resend ${shellWord(path)} ${profile}`,
    )
  if (isFinished) await clearPending(resend)
  return { groups, resend, rejoin: rejoined }
}

/** A group refuses sends from its failover until its rejoin, which needs a leader of every other group. */
async function checkRejoin(
  { intent, answers, leaderSites, checkRefusals, clock }: Deployed,
  { to, brokerGroup }: DeployedFailoverRequest,
): Promise<void> {
  const others = new Set(
    (await answers()).flatMap(({ group, site }) => (site === to && group !== brokerGroup ? group : [])),
  )
  const leaderless = async (): Promise<string[]> => {
    const leaders = await leaderSites()
    return [...others].filter((group) => !leaders.has(group))
  }
  const missing = await pollUntil(leaderless, (groups) => groups.length === 0, LEADER_WAIT_MS_MAX, clock)
  await checkRefusals?.(missing)
  const fact = `${brokerGroup} would refuse sends until it reaches a leader of ${missing.join(', ')}. Nothing was changed.`
  if (missing.length > 0) reject(intent, { cluster: { is: 'leaderless', fact } })
}

/** A failover that was interrupted after its elections leaves groups that refuse sends. */
async function finishRejoin(
  { cluster, targets, leaderSites }: Deployed,
  operator: Operator,
): Promise<ClusterChanges> {
  const report = new RejoinReport(operator, 'note:')
  const all = await cluster.check()
  if (!all.some((group) => awaitsRejoin(group) || recordsFormerEpoch(group, all))) return report.result
  await report.add(cluster.rejoin(targets(await leaderSites()))).catch((cause: unknown) => {
    throw unfinished('The groups refuse sends, because their rejoin', cause)
  })
  return report.result
}

/** A group that was not failed over itself awaits no rejoin, but an interrupted one may have missed it. */
function recordsFormerEpoch({ members }: GroupVerdict, all: readonly GroupVerdict[]): boolean {
  const recorded = members.find(({ status }) => status?.role === 'leader')?.status?.brokerGroups ?? []
  return recorded.some((record) => all.some(({ clusterId }) => supersedes(clusterId, record.clusterId)))
}

/** Waits for a leader in each group, and then records the new cluster ids in all groups. */
async function rejoin(
  { members, leaderSites, targets, cluster, clock }: Deployed,
  { to, waitMs }: DeployedFailoverRequest,
  operator: Operator,
): Promise<ClusterChanges> {
  using progress = operator.startProgress()
  const report = new RejoinReport(operator, 'note:')
  const attempt = async (): Promise<string | undefined> => {
    try {
      const leaders = await leaderSites()
      const waiting = members.find(({ group }) => leaders.get(group) !== to)
      if (waiting !== undefined) throw new Error(`${waiting.group} has no leader at ${to}`)
      if (targets(leaders).length > 1) await report.add(cluster.rejoin(targets(leaders)))
      return undefined
    } catch (error) {
      progress.update(`Waiting: ${messageOf(error)}`)
      return messageOf(error)
    }
  }
  const obstacle = await pollUntil(attempt, (one) => one === undefined, waitMs, clock)
  if (obstacle !== undefined) throw unfinished('The failover', obstacle)
  return report.result
}

/** Only the directory's record has a group that a deploy has added with `--without-site`. */
function warnOfUndeployedGroups(
  { members, keeper: { record } }: Deployed,
  { to }: DeployedFailoverRequest,
  operator: Operator,
): void {
  const sets = record === undefined ? [] : deploymentIn(record).sets
  for (const { name } of sets.flatMap(({ sites, groups }) => (sites === undefined ? [] : groups)))
    if (!members.some(({ group }) => group === name))
      operator.note(
        `warning: ${name} has no member at ${to}, so it was not failed over. If the other site is lost, use "dledger restore" for it.`,
      )
}

/** Throws INCOMPLETE if the cluster has a group without a leader on hosts that the deployment does not list. */
async function checkOtherGroups(
  { members, cluster }: Deployed,
  { to, directory }: DeployedFailoverRequest,
): Promise<void> {
  const left = (await cluster.check())
    .filter(({ group }) => group !== '' && !members.some((member) => member.group === group))
    .filter(({ verdict }) => verdict === 'no leader' || verdict === 'unreachable')
    .map(({ group }) => group)
  if (left.length > 0)
    throw new BrokerError(
      'INCOMPLETE',
      `the groups of ${directory} are active at ${to}, but ${left.join(', ')} has no leader and is not on the hosts of that directory. Repeat the command with the directory that deployed it.`,
    )
}

/** Works on the deployment that the hosts have, whatever the directory's age. Contacts no host outside `onlySite` over ssh. */
async function openDeployed(
  intent: Intent,
  { directory, brokerGroup, trustDirectory = false }: Selection,
  ports: DeploymentPorts,
  onlySite?: string,
): Promise<Deployed> {
  const opened = await openDeployment(intent, { directory, dryRun: true }, ports)
  const isChosen = (set: HostSet, host: string): boolean => {
    const site = siteOf(set, host)
    return site !== undefined && site === (onlySite ?? site)
  }
  const hostsIn = ({ sets }: Deployment): string[] =>
    sets.flatMap((set) => set.hosts.filter((host) => isChosen(set, host)))
  // A copy from before the second site was added lists no host of that site, but its hosts' record does.
  const scope = {
    required: 'reachable',
    appliesFile: false,
    hostsIn: (one: Deployment) => (hostsIn(one).length > 0 ? hostsIn(one) : hostsOf(one)),
  } as const
  const claim = await claimHosts(opened, { trustDirectory }, scope, ports)
  try {
    if (intent.verb === 'return') admit(intent, classifyJournal(opened, claim))
    const deployment = withInstalledGroups(claim.deployment, claim.facts)
    const places = deployment.sets.flatMap((set) =>
      set.groups
        .filter(({ name }) => isFounded(name, claim))
        .flatMap((group) => set.hosts.map((host) => ({ set, group, host }))),
    )
    const returnable = onlySite === undefined ? withoutReplacedData(places, claim) : places
    const chosen = returnable.filter(
      ({ set, group, host }) => isChosen(set, host) && group.name === (brokerGroup ?? group.name),
    )
    if (chosen.length === 0) refuseSelection(directory, places)
    ports.operator.report(`This is ${clusterText(withIdsOf(claim))}.`)
    return deployedOf(
      { intent, deployment, claim, places, chosen, onlySite },
      ports.openCluster(deployment, opened.security),
      ports,
    )
  } catch (error) {
    claim[Symbol.dispose]()
    throw error
  }
}

/** An interrupted deploy can leave a group in the record's file before any of its members has run. */
function isFounded(group: string, { deployment, facts, keeper: { record } }: Claim): boolean {
  const isListed = deployment.sets.some(({ groups }) => groups.some(({ name }) => name === group))
  const hasRun = ({ identities }: HostFacts): boolean => {
    const identity = identities.get(group)
    return identity !== undefined && (identity.startCount > 1 || identity.members.length === 0)
  }
  const founded = Object.keys(record?.groups ?? {})
  return !isListed || founded.length === 0 || founded.includes(group) || facts.values().some(hasRun)
}

/** A member that has missed a restore has no failover to follow. `deploy` sets its data aside. */
function withoutReplacedData(places: readonly HostMember[], { facts, keeper }: Claim): HostMember[] {
  const idAt = ({ host, group }: HostMember): string | undefined =>
    facts.get(host)?.identities.get(group.name)?.clusterId
  const isReplaced = (place: HostMember): boolean =>
    keeper.record?.replacedClusterIds.includes(rootOf(idAt(place) ?? '')) === true
  const hasSuccessor = ({ group }: HostMember): boolean =>
    places.some((one) => one.group === group && idAt(one) !== undefined && !isReplaced(one))
  return places.filter((place) => !isReplaced(place) || !hasSuccessor(place))
}

function refuseSelection(directory: string, places: readonly HostMember[]): never {
  const known = new Set(
    places.flatMap(({ set, group, host }) =>
      set.sites === undefined ? [] : `${group.name} at ${siteOf(set, host)}`,
    ),
  )
  throw new UsageError(
    known.size === 0
      ? `the deployment in ${directory} has no sites`
      : `the deployment has only ${[...known].join(', ')}`,
  )
}

/** The record with the cluster ids that the hosts have, which a failover changes. */
function withIdsOf({ keeper, proposed, facts }: Claim): DeploymentRecord {
  const identities = [...facts.values()].flatMap((host) => [...host.identities.values()])
  const newest = identities.filter(
    (one) =>
      !identities.some((other) => other.group === one.group && supersedes(other.clusterId, one.clusterId)),
  )
  const groups = newest.map(({ group, clusterId }) => [group, { clusterId, state: 'founded' }] as const)
  return { ...(keeper.record ?? proposed), groups: Object.fromEntries(groups) }
}

interface Selected {
  readonly intent: Intent
  readonly deployment: Deployment
  readonly claim: Claim
  readonly places: readonly HostMember[]
  readonly chosen: readonly HostMember[]
  readonly onlySite: string | undefined
}

function deployedOf(
  { intent, deployment, claim, chosen, onlySite, places: all }: Selected,
  cluster: DeployedCluster & Disposable,
  ports: DeploymentPorts,
): Deployed {
  const placeOf = ({
    set,
    group,
    host,
  }: HostMember): Pick<SiteMember, 'group' | 'host' | 'site'> & { readonly endpoint: string } => ({
    group: group.name,
    host,
    site: siteOf(set, host) ?? '',
    endpoint: endpointOf(host, group.ports.client),
  })
  const places = all.map(placeOf)
  const siteAt = (endpoint: string): string =>
    places.find((one) => one.endpoint === endpoint)?.site ?? endpoint
  const [{ joins }] = deployment.sets
  /** All work on a host that did not answer fails at once, with the same reason. */
  const agentFor = ({ host }: HostMember): HostAgent => {
    const failure = claim.unreachable.get(host)
    if (failure !== undefined) throw new BrokerError('INCOMPLETE', failure)
    return claim.agent
  }
  return {
    intent,
    directory: intent.directory,
    evidenceOf: (group) => observeGroup(deployment, claim, cluster, group),
    cluster,
    keeper: claim.keeper,
    hostRefusals: [...claim.refusals].filter(([host]) => chosen.some((one) => one.host === host)),
    running: chosen
      .filter(({ set, group, host }) => claim.facts.get(host)?.active.has(brokerUnitOf(set, group.name)))
      .map(({ host, group }) => ({ host, group: group.name, probe: () => cluster.probe(host, group) })),
    members: chosen.map((member) => ({
      ...placeOf(member),
      isEmpty: isEmpty(member, claim),
      stop: async () => agentFor(member).stop(member),
      start: async () => (isUnused(member, claim) ? undefined : agentFor(member).start(member)),
      run: async (words, streams) => agentFor(member).runCli(member, words, streams),
    })),
    async leaderSites() {
      const verdicts = await cluster.check()
      checkCredentials(verdicts)
      const leaders = verdicts.flatMap(({ group, members }) =>
        members
          .filter(({ status }) => status?.role === 'leader')
          .map(({ endpoint }) => ({ group, endpoint })),
      )
      return new Map(leaders.map(({ group, endpoint }) => [group, siteAt(endpoint)]))
    },
    async checkRefusals(groups) {
      if (groups.length === 0) return
      const verdicts = await cluster.check()
      const refusals = refusalsIn(verdicts).filter(({ group, endpoint, cause }) => {
        const place = places.find((one) => one.endpoint === endpoint)
        // A failover stops and reads the members of its own site over ssh, so it needs only access to them afterwards.
        const isHarmless = cause === 'error' && onlySite !== undefined && place?.site === onlySite
        return groups.includes(place?.group ?? group) && !isHarmless
      })
      const byHost = refusals.map((one) => [hostOf(one.endpoint), one] as const)
      // If a member hears a leader, the failover has judged that one already.
      const unseen = all.filter(
        ({ set, group, host }) =>
          groups.includes(group.name) &&
          siteOf(set, host) !== (onlySite ?? siteOf(set, host)) &&
          !verdicts.some((one) => one.group === group.name && one.leaderId !== 0),
      )
      const found = byHost.length > 0 ? byHost : await refusalsOn(unseen, cluster)
      admit(
        intent,
        classifyRefusals(found, 'a group may still have a leader', {
          isTakenForLost: onlySite !== undefined,
        }),
      )
    },
    async answers() {
      const verdicts = await cluster.check()
      const clusterIds = new Map(verdicts.flatMap(clusterIdsByEndpoint))
      const asked = verdicts.flatMap(({ members }) => members)
      return places.map(({ group, site, endpoint }) => {
        const status = asked.find((one) => one.endpoint === endpoint && one.status !== undefined)?.status
        const leader = status && heardLeaderOf(status)
        return { group, site, clusterId: clusterIds.get(endpoint), leaderSite: leader && siteAt(leader) }
      })
    },
    targets: (leaders) => [
      ...(joins === undefined ? [] : [joins]),
      ...[...new Set(places.map(({ group }) => group))].map((name) =>
        places
          .filter(({ group, site }) => group === name && site === (leaders.get(name) ?? site))
          .map(({ endpoint }) => endpoint),
      ),
    ],
    report: (line) => ports.operator.report(line),
    clock: ports.clock,
    [Symbol.dispose]() {
      claim[Symbol.dispose]()
      cluster[Symbol.dispose]()
    },
  }
}

/** A host without its data disk is unseen, because it may still have the data. */
async function observeGroup(
  deployment: Deployment,
  { agent, facts: claimed, keeper: { record } }: Claim,
  cluster: DeployedCluster,
  group: string,
): Promise<GroupEvidence> {
  const set =
    deployment.sets.find(({ groups }) => groups.some(({ name }) => name === group)) ??
    broken('a set has the group')
  const { replacedClusterIds = [], mounts = {}, unfinished: journal = {} } = record ?? {}
  // The claim has observed only the groups in the file.
  const results = await Promise.allSettled(
    [...claimed.keys()].map((host) => observeHosts([set], agent, [host])),
  )
  const all = new Map(results.flatMap((one) => (one.status === 'fulfilled' ? [...one.value] : [])))
  const hosts = new Map([...all].filter(([host]) => mountFault(set, group, host, all, mounts) === undefined))
  const groups = await observeGroups(withoutReplaced(cluster, replacedClusterIds))
  const facts = { hosts, groups, founded: new Map(), replacedClusterIds, recordedGroups: record?.groups }
  return groupEvidence(
    { desired: { deployment }, facts, absences: {}, failoverSite: journal.failover },
    set,
    group,
  )
}

/** A damaged directory, or a disk that is not mounted, may still have messages. */
function isEmpty({ set, group: { name }, host }: HostMember, { facts, keeper }: Claim): boolean {
  const own = facts.get(host)
  if (own === undefined || own.identities.has(name) || own.damaged.has(name)) return false
  return mountFault(set, name, host, facts, keeper.record?.mounts ?? {}) === undefined
}

function clusterIdsByEndpoint({ members, findings }: GroupVerdict): [string, string | undefined][] {
  return [
    ...members.map(({ endpoint, status }): [string, string | undefined] => [endpoint, status?.clusterId]),
    ...findings.flatMap((one): [string, string][] =>
      one.code === 'member-superseded' ? [[one.endpoint, one.clusterId]] : [],
    ),
  ]
}

/** An interrupted deploy can leave the files of a new group. Its standbys must not start before it is founded. */
function isUnused({ set, group, host }: HostMember, { facts }: Claim): boolean {
  const [found, unit] = [facts.get(host), brokerUnitOf(set, group.name)]
  const config = installedConfig(found?.files.get(memberConfigPathOf(set, group.name)))
  if (found === undefined || config?.['join'] === undefined) return false
  return !found.identities.has(group.name) && !found.enabled.has(unit) && !found.active.has(unit)
}
