/** Restores the groups of a deployment from a backup directory. */
import type { SecretsChoice } from '../../backup/unsealing.ts'
import { BrokerError, messageOf } from '../../base/errors.ts'
import { accessFailureOf } from '../../client/errors/access-failure.ts'
import { rootOf } from '../../dledger/membership/cluster-lineage.ts'
import type { ClientSecurity } from '../../rpc/client-security.ts'
import { blankSecretsText } from '../backup/restore-directory.ts'
import { resolveSecurity } from '../clients/security.ts'
import { obstacleTo, pollUntil } from '../clients/status-wait.ts'
import { isOnHosts, obstacleWithout } from '../deploy/absent-hosts.ts'
import { checkHosts } from '../deploy/release/check-hosts.ts'
import { confirmPlan } from '../deploy/confirm-plan.ts'
import { hasSteps } from '../deploy/deploy.ts'
import {
  checkCredentials,
  type DeployedCluster,
  refusalsOn,
  withoutReplaced,
} from '../deploy/deployed-cluster.ts'
import { refreshDirectory } from '../deploy/deployment-directory.ts'
import type { DeploymentPorts } from '../deploy/deployment-ports.ts'
import { readFounded, recordFounded } from '../deploy/founded-record.ts'
import { openDeployment, type OpenedDeployment, scopeOf } from '../deploy/open-deployment.ts'
import { confirmMarks, type DescribedMark, describedMarks, reportMarks } from '../deploy/plan/plan-marks.ts'
import { stepText } from '../deploy/plan/plan-text.ts'
import { hostsOf, siteNamesOf } from '../deployment/deployment.ts'
import { endpointsOf, SECRETS_DIRECTORY } from '../deployment/host-set.ts'
import { onAll } from '../hosts/hosts.ts'
import { clusterText } from '../record/own-record.ts'
import { type Claim, claimHosts } from '../record/claim-hosts.ts'
import type { ClusterChanges } from '../../rpc/generated/cluster-types.ts'
import { RejoinReport } from '../deploy/rejoin-report.ts'
import type { DeploymentRecord } from '../record/deployment-record.ts'
import { formerHosts, informFormerHosts } from './former-hosts.ts'
import { observeOtherMembers } from './other-members.ts'
import { enablingSteps, type Installation, planInstallations } from './restore-hosts.ts'
import { planJobs } from './restore-jobs.ts'
import { type Journal, removeDirectoryJournal, unfinishedRestore } from './restore-journal.ts'
import { restoreMarks } from './restore-marks.ts'
import { type Job, pendingHosts, restoreMembers, type RestorePorts } from './restore-members.ts'
import { expiryWarnings, planText, type Target } from './restore-plan.ts'
import { optionFlags, optionsText, type RestoreRequest, targetsOf } from './restore-request.ts'
import type { Advice } from '../../health/advice/next-step.ts'
import { disable, provided } from '../../health/advice/options.ts'
import {
  admit,
  adviceText,
  failure,
  type Intent,
  intentOf,
  StalledError,
  unfinished as unfinishedError,
} from '../situation/admit.ts'
import { advising } from '../situation/advising.ts'
import { classifyLeaderless } from '../situation/classify-deployment.ts'
import { classifyUnits } from '../situation/classify-hosts.ts'
import { unitsOf } from '../situation/places.ts'
import { observeDeployment } from '../deploy/prepare-plan.ts'
import { currentRecord } from '../deploy/deploy-run.ts'
import { observeHosts } from '../deploy/observe.ts'
import type { Situation } from '../../health/advice/situation.ts'
import { rethrowInvariant } from '../../base/assert.ts'
import { knownRevoked, recordRevoked } from '../deploy/revoked-files.ts'

const OTHER_GROUPS_HINT = '\nThe restored group rejoins only while every other group has a leader.'

export interface RestoreResult {
  readonly groups: Journal['groups']
  readonly marks: readonly DescribedMark[]
  readonly dryRun: boolean
  /** Whether the hosts still differ from the deployment file. `undefined` after a dry run. */
  readonly needsDeploy: boolean | undefined
  /** Whether the deployment has standbys, which only `deploy` adds again. */
  readonly hasStandbySite: boolean
  /** The hosts on which a restored group lacks its member until the next `deploy`. */
  readonly leftOut: readonly string[]
  readonly rejoin: ClusterChanges
  /** What to do about hosts that may return as a second cluster. */
  readonly warnings: readonly Advice[]
}

interface Run extends RestorePorts, OpenedDeployment {
  readonly request: RestoreRequest
  readonly ports: DeploymentPorts
  readonly claim: Claim
  readonly cluster: DeployedCluster
  readonly release: ReturnType<DeploymentPorts['readRelease']>
  /** The hosts of the restored groups and of the backups. */
  readonly involved: readonly string[]
  readonly otherSecurity: ClientSecurity | undefined
  readonly rejoinReport: RejoinReport
}

/** Unless the run is dry, resolves only when the restored groups serve. A repeat continues with the same backups. */
export function restore(request: RestoreRequest, ports: DeploymentPorts): Promise<RestoreResult> {
  const intent = intentOf('restore', request)
  return advising(intent, () => runRestore(intent, request, ports))
}

async function runRestore(
  intent: Intent,
  request: RestoreRequest,
  ports: DeploymentPorts,
): Promise<RestoreResult> {
  const { directory, dryRun = false, from, groupProfile: profile } = request
  const { operator, clock } = ports
  const opened = await openDeployment(intent, request, ports)
  const { deployment, absentHosts } = opened
  const requested = targetsOf(deployment, request)
  const isInvolved = (host: string): boolean =>
    host === from.host ||
    requested.some(({ set, standbyHosts }) => [...set.hosts, ...standbyHosts].includes(host))
  const involved = hostsOf(deployment).filter((host) => isInvolved(host) && !absentHosts.includes(host))
  const release = ports.readRelease()
  using claim = await claimHosts(opened, request, scopeOf(opened, involved), ports)
  using cluster = ports.openCluster(deployment, opened.security)
  const targets = targetsOf(claim.deployment, request)
  const otherSecurity = profile === undefined ? undefined : await resolveSecurity({ profile }, {})
  const secretsOf = secretsChoice(request, [opened.security, otherSecurity], operator)
  const run: Run = {
    ...opened,
    deployment: claim.deployment,
    request,
    ports,
    claim,
    cluster,
    involved,
    agent: claim.agent,
    source: ports.openBackups(from, request, secretsOf),
    release,
    program: release.program,
    otherSecurity,
    report: (line) => operator.report(line),
    rejoinReport: new RejoinReport(operator, 'warning:'),
  }
  admit(intent, ...claim.deployment.sets.map((set) => classifyUnits(set, claim.facts)))
  const warnings = await admitOtherMembers(run, targets)
  const installations = await planInstallations(
    {
      ...run,
      facts: claim.facts,
      formerHosts: claim.formerHosts,
      replacesFirstUser: request.withoutSecrets === true,
    },
    targets,
    clock.wall(),
  )
  const unfinished = unfinishedRestore(directory, claim.keeper.record?.unfinished.restore, claim.facts)
  const jobs = await planJobs(targets, {
    ...run,
    facts: claim.facts,
    unfinished,
    leaderless: () => leaderlessGroups(run),
  })
  run.report(`Plan for ${clusterText(withObservedIds(run, jobs))}, revision ${claim.proposed.revision}:`)
  for (const { before } of installations) if (before.files.length > 0) run.report(stepText(before))
  for (const { set, plan } of jobs) run.report(planText(set, plan))
  for (const job of jobs)
    for (const text of expiryWarnings(job, job.plan, clock.wall())) operator.note(`warning: ${text}`)
  const marks = restoreMarks(jobs, installations, claim.facts)
  reportMarks(operator, marks)
  for (const { fact, advice } of warnings) operator.note(`warning: ${fact}\n${adviceText(advice)}`, advice)
  if (dryRun) {
    await checkHosts(jobs.flatMap(pendingHosts), { facts: claim.facts, operator, upload: undefined })
    await verify(run, jobs)
  } else {
    if (request.yes !== true)
      await confirmPlan(operator, 'Stop these groups, and drop everything after these times?')
    if (request.yes !== true) await confirmMarks(operator, marks)
    recordRevoked(directory, knownRevoked(directory, claim.facts.values()))
    await prepare(run, jobs, installations)
    await replace(run, jobs, installations).catch(async (cause: unknown) => {
      const isRestored = ({ quorum }: Situation): boolean =>
        jobs.some(({ group }) => group.name === quorum?.group)
      const others =
        cause instanceof BrokerError && cause.code === 'TIMEOUT' ? await leaderlessGroups(run) : []
      const situations =
        cause instanceof StalledError ? [cause.situation] : others.filter((one) => !isRestored(one))
      throw failure(intent, unfinishedError('The restore', cause), situations)
    })
  }
  // The restore has succeeded even if `deploy` cannot plan, and `deploy` then reports why.
  const needsDeploy = dryRun ? undefined : await hasSteps(run).catch(() => true)
  const groups = jobs.map(({ plan }) => plan)
  return {
    groups,
    marks: describedMarks(marks),
    dryRun,
    needsDeploy,
    hasStandbySite: siteNamesOf(deployment).length > 1,
    leftOut: leftOutBy(jobs),
    rejoin: run.rejoinReport.result,
    warnings: warnings.map(({ advice }) => advice),
  }
}

/** Each host's export ends with the users that have no secret, and the operator hears of them once for a group. */
function secretsChoice(
  { withoutSecrets }: RestoreRequest,
  profiles: readonly (ClientSecurity | undefined)[],
  operator: DeploymentPorts['operator'],
): (group: string) => SecretsChoice {
  const reported = new Set<string>()
  return (group) => ({
    holders: withoutSecrets === true ? undefined : profiles.flatMap((one) => one?.credentials ?? []),
    onBlank(users) {
      if (!reported.has(group)) operator.note(`warning: ${blankSecretsText(group, users)}`)
      reported.add(group)
    },
  })
}

/**
 * The situations of the groups without a leader, which a restored group waits for. While this restore is unfinished, a restore
 * of another group must include its groups.
 */
async function leaderlessGroups(run: Run): Promise<Situation[]> {
  try {
    const { request, claim, deployment, involved } = run
    const cluster = withoutReplaced(run.cluster, currentRecord(run).replacedClusterIds)
    const hosts = await observeHosts(deployment.sets, claim.agent, involved)
    const moves = [...claim.formerHosts].map(([host, former]) => ({ host, former, hasBoth: false }))
    // Only a deploy gives members their new addresses, and it waits for this restore.
    const unstartable = moves.length > 0 && { hosts: [], survivors: [] }
    const observation = await observeDeployment({ ...run, request, cluster, moves }, hosts)
    return classifyLeaderless(observation, 'a restored group needs a leader of every other group').map(
      ({ need, quorum }) => {
        const { 'broker-group': _group, backup: _backup, ...whole } = optionFlags(request)
        return {
          need,
          quorum: quorum && {
            ...quorum,
            ...unstartable,
            failovers: [],
            restore: { ...whole, ...run.intent.absences },
          },
        }
      },
    )
  } catch (error) {
    rethrowInvariant(error)
    return []
  }
}

/** Asks the table about the members on other hosts, and returns the warnings about the silent ones. */
async function admitOtherMembers(
  {
    intent,
    directory,
    claim,
    cluster,
    ports,
    deployment,
    security,
    unlistedHosts,
    absentHosts,
    goneHosts,
  }: Run,
  targets: readonly Target[],
): Promise<{ readonly fact: string; readonly advice: Advice }[]> {
  const verdicts = await cluster.check()
  const warnings = []
  for (const target of targets) {
    const touched = [...target.set.hosts, ...target.standbyHosts]
    const facts = new Map([...claim.facts].filter(([host]) => touched.includes(host)))
    const sources = {
      directory,
      record: claim.keeper.record,
      facts,
      verdicts,
      absent: [...unlistedHosts, ...absentHosts, ...goneHosts],
      async checkAt(hosts: readonly string[]) {
        const asked = hosts.filter((host) => !goneHosts.includes(host))
        const set = {
          ...target.set,
          hosts: asked,
          groups: [target.group],
          sites: undefined,
          joins: undefined,
        } as const
        using others = ports.openCluster({ ...deployment, sets: [set] }, security)
        return await others.check()
      },
      refusalsOn: (hosts: readonly string[]) =>
        refusalsOn(
          hosts.flatMap((host) => (goneHosts.includes(host) ? [] : { host, group: target.group })),
          cluster,
        ),
    }
    const { situation, silent: hosts } = await observeOtherMembers(target, sources, ports.agent)
    admit(intent, situation)
    const fact = `${target.group.name} also had members on ${hosts.join(', ')}. If those hosts return, they form a second cluster: keep clients away from them.`
    const option = provided(
      'they return',
      ...disable({ fact, hosts, units: unitsOf(target.set, target.group.name) }),
    )
    if (option !== undefined) warnings.push({ fact, advice: { code: 'second-cluster', options: [option] } })
  }
  return warnings
}

/** The proposed record, with the cluster ids that the hosts have now. */
function withObservedIds({ claim }: Run, jobs: readonly Job[]): DeploymentRecord {
  const observed = [...claim.facts.values()]
    .flatMap(({ identities }) => [...identities.values()])
    .filter(({ group }) => jobs.some(({ plan }) => plan.group === group))
    .map(({ group, clusterId }) => [group, { clusterId, state: 'founded' }] as const)
  const { groups } = claim.proposed
  // A host that missed a restore has an older id. An abandoned restore has recorded an id that no host has.
  const recorded = observed.filter(([group, { clusterId }]) => groups[group]?.clusterId === clusterId)
  return { ...claim.proposed, groups: { ...groups, ...Object.fromEntries([...observed, ...recorded]) } }
}

/** The record for the start of the restore. It marks every other cluster of the restored groups as replaced. */
function recordOf({ request, claim, involved }: Run, jobs: readonly Job[]): DeploymentRecord {
  const { proposed, facts } = claim
  const plans = jobs.map(({ plan }) => plan)
  const replaced = plans.flatMap(({ group, clusterId }) =>
    [proposed.groups[group], ...[...facts.values()].map(({ identities }) => identities.get(group))]
      .flatMap((old) => (old === undefined ? [] : rootOf(old.clusterId)))
      .filter((id) => id !== clusterId),
  )
  const groups = plans.map(({ group, clusterId }) => [group, { clusterId, state: 'founded' }] as const)
  const journal: Journal = {
    version: 1,
    options: optionsText(request),
    hosts: involved.join(','),
    groups: plans,
  }
  return {
    ...proposed,
    groups: { ...proposed.groups, ...Object.fromEntries(groups) },
    replacedClusterIds: [...new Set([...proposed.replacedClusterIds, ...replaced])],
    unfinished: { restore: journal },
  }
}

async function verify({ source, report }: Run, jobs: readonly Job[]): Promise<void> {
  for (const job of jobs.filter((one) => pendingHosts(one).length > 0)) {
    report(`Verifying the backup of ${job.plan.group}`)
    await source.verify(job.plan)
  }
}

/** Everything that can fail while the old members still run. */
async function prepare(
  run: Run,
  jobs: readonly Job[],
  installations: readonly Installation[],
): Promise<void> {
  const { agent, involved, release, claim } = run
  try {
    await onAll(involved, (host) => agent.setBackups(host, 'paused'))
    await verify(run, jobs)
    const bare = installations
      .filter(({ before }) => before.program !== undefined)
      .map(({ before }) => before.host)
    const upload = (host: string): Promise<void> => {
      if (claim.facts.get(host)?.program !== release.program)
        run.report(
          `${bare.includes(host) ? 'Installing' : 'Uploading'} version ${release.version} on ${host}`,
        )
      return agent.upload(host, release)
    }
    const { operator } = run.ports
    await checkHosts([...bare, ...jobs.flatMap(pendingHosts)], { facts: claim.facts, operator, upload })
    for (const { before } of installations) await agent.run(before)
    for (const job of jobs) await onAll(job.restoredHosts, (host) => agent.checkConfig({ ...job, host }))
  } catch (cause) {
    await onAll(involved, (host) => agent.setBackups(host, 'resumed')).catch((error: unknown) =>
      run.ports.operator.note(`warning: a backup timer may still be stopped: ${messageOf(error)}`),
    )
    throw failure(
      run.intent,
      new BrokerError('ILLEGAL_OPERATION', `no data was changed: ${messageOf(cause)}`, { cause }),
    )
  }
}

async function replace(
  run: Run,
  jobs: readonly Job[],
  installations: readonly Installation[],
): Promise<void> {
  const { directory, deployment, agent, claim } = run
  const secrets = installations.map(
    ({ before: { host, files } }) =>
      [host, files.filter(({ path }) => path.startsWith(SECRETS_DIRECTORY))] as const,
  )
  const former = formerHosts(directory, claim.keeper.record, claim.proposed)
  if (secrets.some(([, files]) => files.length > 0))
    refreshDirectory(directory, deployment.sets, new Map(secrets), run.ports.clock.wall())
  for (const { group } of jobs) recordFounded(directory, group.name, 'founded')
  await claim.keeper.write(recordOf(run, jobs))
  await informFormerHosts(former, claim.keeper.record ?? claim.proposed, run.ports.agent)
  removeDirectoryJournal(directory)
  await restoreMembers(jobs, run)
  for (const step of enablingSteps(installations, jobs)) await agent.run(step)
  await rejoin(run, jobs)
  await onAll(run.involved, (host) =>
    deployment.backupHosts.includes(host) && !jobs.some(({ standbyHosts }) => standbyHosts.includes(host))
      ? agent.run({ type: 'backup', host, isEnabled: true })
      : agent.setBackups(host, 'resumed'),
  )
  await claim.keeper.setUnfinished({ restore: undefined })
}

/** Repeats the join until every group has a leader to take it, and then waits for the restored groups' health. */
async function rejoin(run: Run, jobs: readonly Job[]): Promise<void> {
  const { deployment, request, ports, cluster, otherSecurity, report } = run
  using progress = ports.operator.startProgress()
  const leftOut = leftOutBy(jobs)
  const [{ joins }] = deployment.sets
  // A host that was left out may have a member of the replaced cluster.
  const own = deployment.sets.flatMap((set) =>
    set.groups
      .filter(({ name }) => isFounded(run, name))
      .map((group) =>
        endpointsOf(set, group).filter(
          (endpoint) =>
            !isOnHosts(
              [
                ...leftOutBy(jobs.filter(({ plan }) => plan.group === group.name)),
                ...run.absentHosts,
                ...run.unlistedHosts,
              ],
              endpoint,
            ),
        ),
      ),
  )
  const targets = joins === undefined ? own : [joins, ...own]
  let needsJoin = targets.length > 1
  // A group without secrets refuses the administrator until its leader has stored the first user.
  const hasSecrets = request.withoutSecrets !== true
  report(needsJoin ? 'Rejoining the groups' : 'Waiting for the group')
  const attempt = async (): Promise<string | undefined> => {
    try {
      if (needsJoin) await run.rejoinReport.add(cluster.rejoin(targets, otherSecurity))
    } catch (error) {
      if (hasSecrets && accessFailureOf(error) === 'unauthenticated') throw error
      return messageOf(error) + (request.brokerGroup === undefined ? '' : OTHER_GROUPS_HINT)
    }
    needsJoin = false
    const all = await cluster.check()
    if (hasSecrets) checkCredentials(all)
    const restored = all.filter(({ clusterId }) =>
      jobs.some(({ plan }) => plan.clusterId === rootOf(clusterId)),
    )
    if (restored.length === jobs.length)
      return restored.flatMap((group) => obstacleWithout(leftOut, group) ?? [])[0]
    return obstacleTo('healthy', all) ?? 'a restored group does not answer'
  }
  const check = async (): Promise<string | undefined> => {
    const obstacle = await attempt()
    if (obstacle !== undefined) progress.update(`Waiting: ${obstacle}`)
    return obstacle
  }
  const last = await pollUntil(check, (obstacle) => obstacle === undefined, request.waitMs, ports.clock)
  if (last !== undefined) throw new BrokerError('TIMEOUT', last)
}

/** The file may list a group that no deploy has founded yet. */
function isFounded({ claim: { keeper, facts }, directory }: Run, group: string): boolean {
  return (
    keeper.record?.groups[group] !== undefined ||
    readFounded(directory).has(group) ||
    facts.values().some(({ identities }) => (identities.get(group)?.startCount ?? 0) > 1)
  )
}

function leftOutBy(jobs: readonly Job[]): string[] {
  return [
    ...new Set(
      jobs.flatMap(({ set, restoredHosts }) => set.hosts.filter((host) => !restoredHosts.includes(host))),
    ),
  ]
}
