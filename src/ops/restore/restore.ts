/** Restores the groups of a deployment from a backup directory. */
import { BrokerError, messageOf } from '../../base/errors.ts'
import { accessFailureOf } from '../../client/access-failure.ts'
import type { ClientSecurity } from '../../rpc/client-security.ts'
import { resolveSecurity } from '../clients/security.ts'
import { obstacleTo, pollUntil } from '../clients/status-wait.ts'
import { confirmPlan } from '../deploy/confirm-plan.ts'
import { hasSteps } from '../deploy/deploy.ts'
import { checkCredentials } from '../deploy/deployed-cluster.ts'
import { refreshDirectory } from '../deploy/deployment-directory.ts'
import type { DeploymentPorts } from '../deploy/deployment-ports.ts'
import { recordFounded } from '../deploy/founded-record.ts'
import { scriptOf } from '../deploy/host-scripts.ts'
import { absenceHint, openDeployment, type OpenedDeployment } from '../deploy/open-deployment.ts'
import { refuse } from '../deploy/plan-group.ts'
import { stepText } from '../deploy/plan-text.ts'
import type { Release } from '../deploy/release.ts'
import { hostsOf, siteNamesOf } from '../deployment/deployment.ts'
import { newClusterId } from '../deployment/groups.ts'
import { dataDirectoryOf, endpointsOf, SECRETS_DIRECTORY } from '../deployment/host-set.ts'
import { lockHosts } from '../hosts/host-locks.ts'
import { type Hosts, onAll } from '../hosts/hosts.ts'
import { backupSource } from './backup-source.ts'
import { parseRoom, roomScript } from './data-scripts.ts'
import { type Installation, PAUSE_BACKUPS, planInstallations, RESUME_BACKUPS } from './restore-hosts.ts'
import { type Journal, readJournal, removeJournal, writeJournal } from './restore-journal.ts'
import { checkConfigurations, type Job, restoreMembers, type RestorePorts } from './restore-members.ts'
import { planRestore, planText, type Survey, type Target } from './restore-plan.ts'
import { optionsText, type RestoreRequest, targetsOf } from './restore-request.ts'

export interface RestoreResult {
  readonly groups: Journal['groups']
  readonly dryRun: boolean
  /** Whether the hosts still differ from the deployment file. `undefined` after a dry run. */
  readonly needsDeploy: boolean | undefined
  /** Whether the deployment has standbys, which only `deploy` adds again. */
  readonly hasStandbySite: boolean
}

interface Run extends RestorePorts, OpenedDeployment {
  readonly request: RestoreRequest
  readonly ports: DeploymentPorts
  readonly release: Release
  /** The hosts of the restored groups and of the backups. */
  readonly involved: readonly string[]
  readonly otherSecurity: ClientSecurity | undefined
}

/** Unless the run is dry, resolves only when the restored groups are healthy. A repeat continues with the same plan. */
export async function restore(request: RestoreRequest, ports: DeploymentPorts): Promise<RestoreResult> {
  const { directory, dryRun = false, from, groupProfile: profile } = request
  const { operator, clock } = ports
  const opened = await openDeployment(request, ports)
  const { deployment } = opened
  const targets = targetsOf(deployment, request)
  const involved = hostsOf(deployment).filter(
    (host) =>
      host === from.host ||
      targets.some(({ set, standbyHosts }) => [...set.hosts, ...standbyHosts].includes(host)),
  )
  using locked = dryRun ? undefined : await lockHosts(ports, involved, absenceHint(deployment, request))
  const run: Run = {
    ...opened,
    request,
    ports,
    involved,
    hosts: locked ?? ports.hosts,
    source: backupSource(from, request, ports),
    release: ports.readRelease(),
    otherSecurity: profile === undefined ? undefined : await resolveSecurity({ profile }, {}),
    report: (line) => operator.report(line),
  }
  const installations = await planInstallations(run, targets, run.release.program, clock.wall())
  const journal = await journalFor(run, targets)
  const jobs = targets.flatMap((target) =>
    journal.groups.filter(({ group }) => group === target.group.name).map((plan) => ({ ...target, plan })),
  )
  for (const { before } of installations) if (before.files.length > 0) run.report(stepText(before))
  for (const { set, plan } of jobs) run.report(planText(set, plan))
  if (dryRun) await verify(run, jobs)
  else {
    if (request.yes !== true)
      await confirmPlan(operator, 'Stop these groups, and drop everything after these times?')
    await prepare(run, jobs, installations)
    await writeJournal(directory, journal)
    await replace(run, jobs, installations).catch((cause: unknown) => {
      const message = `${messageOf(cause)}\nThe restore is unfinished. Fix the cause, and repeat the command.`
      throw new BrokerError('INCOMPLETE', message, { cause })
    })
    await removeJournal(directory)
  }
  // The restore has succeeded even if `deploy` cannot plan, and `deploy` then reports why.
  const needsDeploy = dryRun ? undefined : await hasSteps(run).catch(() => true)
  return { groups: journal.groups, dryRun, needsDeploy, hasStandbySite: siteNamesOf(deployment).length > 1 }
}

/** The plan of the unfinished restore if this command repeats it, and otherwise a new plan. */
async function journalFor(run: Run, targets: readonly Target[]): Promise<Journal> {
  const [options, hosts] = [optionsText(run.request), run.involved.join(',')]
  const unfinished = await readJournal(run.directory)
  const left = unfinished?.groups.find((plan) => !targets.some(({ group }) => group.name === plan.group))
  if (left !== undefined)
    refuse(`the restore of ${left.group} is unfinished: repeat it with ${unfinished?.options}`)
  if (
    unfinished?.options === options &&
    unfinished.hosts === hosts &&
    unfinished.groups.length === targets.length
  ) {
    run.report('Continuing an unfinished restore.')
    return unfinished
  }
  const surveys: Survey[] = []
  for (const target of targets) {
    const { name } = target.group
    const point = await run.source.find(name, run.request).catch((error: unknown) => refuse(messageOf(error)))
    surveys.push({ ...target, point, clusterId: newClusterId(name), rooms: await roomsOf(target, run.hosts) })
  }
  return { version: 1, options, hosts, groups: planRestore(surveys) }
}

async function roomsOf({ set, group, standbyHosts }: Target, hosts: Hosts): Promise<Survey['rooms']> {
  const script = roomScript(dataDirectoryOf(set, group.name))
  return new Map(
    await onAll(
      [...set.hosts, ...standbyHosts],
      async (host) => [host, parseRoom(await hosts.run(host, script))] as const,
    ),
  )
}

async function verify({ source, report }: Run, jobs: readonly Job[]): Promise<void> {
  for (const { plan } of jobs) {
    report(`Verifying the backup of ${plan.group}`)
    await source.verify(plan)
  }
}

/** Everything that can fail while the old members still run. */
async function prepare(
  run: Run,
  jobs: readonly Job[],
  installations: readonly Installation[],
): Promise<void> {
  const { hosts, involved, release } = run
  try {
    await onAll(involved, (host) => hosts.run(host, PAUSE_BACKUPS))
    await verify(run, jobs)
    for (const { before } of installations) {
      if (before.program !== undefined) {
        run.report(`Installing version ${release.version} on ${before.host}`)
        await release.upload(hosts, before.host)
      }
      await hosts.run(before.host, scriptOf(before))
    }
    for (const job of jobs) await checkConfigurations(job, hosts)
  } catch (cause) {
    await onAll(involved, (host) => hosts.run(host, RESUME_BACKUPS)).catch((error: unknown) =>
      run.ports.operator.note(`warning: a backup timer may still be stopped: ${messageOf(error)}`),
    )
    throw new BrokerError('ILLEGAL_OPERATION', `no data was changed: ${messageOf(cause)}`, { cause })
  }
}

async function replace(
  run: Run,
  jobs: readonly Job[],
  installations: readonly Installation[],
): Promise<void> {
  const { directory, deployment, hosts } = run
  const secrets = installations.map(
    ({ before: { host, files } }) =>
      [host, files.filter(({ path }) => path.startsWith(SECRETS_DIRECTORY))] as const,
  )
  if (secrets.some(([, files]) => files.length > 0))
    refreshDirectory(directory, deployment.sets, new Map(secrets), run.ports.clock.wall())
  for (const { group } of jobs) recordFounded(directory, group.name, 'founded')
  await restoreMembers(jobs, run)
  for (const { after } of installations)
    if (after.enables.length > 0) await hosts.run(after.host, scriptOf(after))
  await rejoin(run, jobs)
  await onAll(run.involved, (host) =>
    hosts.run(
      host,
      deployment.backupHosts.includes(host) && !jobs.some(({ standbyHosts }) => standbyHosts.includes(host))
        ? scriptOf({ type: 'backup', host, isEnabled: true })
        : RESUME_BACKUPS,
    ),
  )
}

/** Repeats the join until every group has a leader to take it, and then waits for the restored groups' health. */
async function rejoin(run: Run, jobs: readonly Job[]): Promise<void> {
  const { deployment, request, ports, otherSecurity, report } = run
  using progress = ports.operator.startProgress()
  using cluster = ports.openCluster(deployment, run.security)
  const [{ joins }] = deployment.sets
  const own = deployment.sets.flatMap((set) => set.groups.map((group) => endpointsOf(set, group)))
  const targets = joins === undefined ? own : [joins, ...own]
  let needsJoin = targets.length > 1
  report(needsJoin ? 'Rejoining the groups' : 'Waiting for the group')
  const attempt = async (): Promise<string | undefined> => {
    try {
      if (needsJoin)
        for (const warning of await cluster.rejoin(targets, otherSecurity))
          ports.operator.note(`warning: ${warning}`)
    } catch (error) {
      if (accessFailureOf(error) === 'unauthenticated') throw error
      return messageOf(error)
    }
    needsJoin = false
    const all = await cluster.check()
    checkCredentials(all)
    const restored = all.filter(({ clusterId }) => jobs.some(({ plan }) => plan.clusterId === clusterId))
    if (restored.length === jobs.length) return obstacleTo('healthy', restored)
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
