/** Compares `deployment.yaml` with the hosts, reports the plan and carries it out. */
import { hostsOf } from '../deployment/deployment.ts'
import type { HostFile } from '../deployment/host-set.ts'
import { lockHosts } from '../hosts/host-locks.ts'
import type { Hosts } from '../hosts/hosts.ts'
import { refuseUnfinishedRestore } from '../restore/restore-journal.ts'
import { neededSecrets } from './certificates.ts'
import { confirmPlan } from './confirm-plan.ts'
import { type DeployedCluster, observeGroups } from './deployed-cluster.ts'
import { refreshDirectory } from './deployment-directory.ts'
import type { DeploymentPorts } from './deployment-ports.ts'
import { execute } from './execute.ts'
import { readFounded, recordFounded } from './founded-record.ts'
import { scriptOf } from './host-scripts.ts'
import { observeHosts } from './observe.ts'
import { absenceHint, openDeployment, type OpenedDeployment, type OpenRequest } from './open-deployment.ts'
import { type Plan, plan } from './plan.ts'
import { factsOf, refuse } from './plan-group.ts'
import { changedLines, stepText } from './plan-text.ts'
import type { Release } from './release.ts'
import type { Desired, Step } from './steps.ts'

/** The units bound each stop and start of a server. This bounds a script that has many of them. */
const SCRIPT_MS_MAX = 2_400_000

/** The optional fields have the names and the meanings of the options of `dledger deploy`. */
export interface DeployRequest extends OpenRequest {
  /** The limit on each wait for health. */
  readonly waitMs: number
  readonly yes?: boolean
  readonly renewCertificates?: boolean
  readonly allowDowntime?: boolean
  readonly allowDegraded?: boolean
  readonly allowDowngrade?: boolean
}

export interface DeployResult {
  readonly version: string
  /** The steps that ran, or that a dry run has planned. */
  readonly steps: readonly {
    readonly type: Step['type']
    readonly host: string | undefined
    readonly description: string
    readonly changes: readonly string[]
  }[]
  readonly dryRun: boolean
}

interface Run extends OpenedDeployment {
  readonly request: DeployRequest
  readonly ports: DeploymentPorts
  readonly release: Release
  /** Locked, except in a dry run. */
  readonly hosts: Hosts
  readonly cluster: DeployedCluster
}

type Prepared = Plan & Pick<Desired, 'secrets'>

/** Unless the run is dry, resolves only when the hosts match the file and the cluster is healthy. A repeat continues. */
export async function deploy(request: DeployRequest, ports: DeploymentPorts): Promise<DeployResult> {
  const { dryRun = false } = request
  const release = ports.readRelease()
  await refuseUnfinishedRestore(request.directory)
  const opened = await openDeployment(request, ports)
  const { deployment, security } = opened
  using locked = dryRun
    ? undefined
    : await lockHosts(ports, hostsOf(deployment), absenceHint(deployment, request))
  using cluster = ports.openCluster(deployment, security)
  const run: Run = { ...opened, request, ports, release, hosts: locked ?? ports.hosts, cluster }

  const first = await planAndApply(run)
  const rest = first.isPartial && !dryRun ? (await planAndApply(run)).steps : []
  const steps = [...first.steps, ...rest].map((step) => ({
    type: step.type,
    host: 'host' in step ? step.host : undefined,
    description: stepText(step),
    changes: changedLines(step),
  }))
  return { version: release.version, steps, dryRun }
}

/** Whether `deploy` has steps to run. Rejects if it cannot plan. */
export async function hasSteps(run: Omit<Run, 'request' | 'cluster'>): Promise<boolean> {
  using cluster = run.ports.openCluster(run.deployment, run.security)
  const request = { directory: run.directory, waitMs: 0, allowDowntime: true }
  const { steps } = await prepare({ ...run, cluster, request })
  return steps.length > 0
}

async function planAndApply(run: Run): Promise<Plan> {
  const { dryRun = false, yes = false } = run.request
  const { operator } = run.ports
  let prepared = await prepare(run)
  for (const [at, step] of prepared.steps.entries())
    operator.report([`${at + 1}. ${stepText(step)}`, ...changedLines(step)].join('\n     '))
  if (prepared.isPartial)
    operator.report('Changes of the standby site are planned when every group has a leader.')
  if (dryRun) return prepared
  if (prepared.steps.length > 0 && !yes) prepared = await confirm(run, prepared)
  await apply(run, prepared)
  return prepared
}

async function prepare(run: Run): Promise<Prepared> {
  const { directory, deployment, security, request, ports, release, hosts, cluster } = run
  const facts = {
    hosts: await observeHosts(deployment.sets, hosts),
    groups: await observeGroups(cluster),
    founded: readFounded(directory),
  }
  for (const [group, { reasons }] of facts.groups)
    for (const reason of reasons) ports.operator.note(`warning: ${group}: ${reason}`)
  const options = {
    directory,
    tlsNames: deployment.tlsNames,
    administrator: security?.credentials,
    replacesFirstUser:
      facts.groups.size > 0 || [...facts.hosts.values()].every(({ identities }) => identities.size === 0),
    renewsAll: request.renewCertificates === true,
    nowMs: ports.clock.wall(),
  }
  const secrets = new Map<string, HostFile[]>()
  for (const set of deployment.sets) {
    for (const host of set.hosts)
      secrets.set(host, await neededSecrets(set, host, factsOf(facts, host), options))
  }
  const desired = {
    deployment,
    release,
    secrets,
    allowsDowntime: request.allowDowntime === true,
    allowsDowngrade: request.allowDowngrade === true,
  }
  return { ...plan(desired, facts), secrets }
}

/** The question can stay open for long, so the plan is derived again. Only its order may differ. */
async function confirm(run: Run, shown: Plan): Promise<Prepared> {
  await confirmPlan(run.ports.operator, 'Carry out this plan?')
  const current = await prepare(run)
  const summary = ({ steps }: Plan): string =>
    steps
      .flatMap((step) => [stepText(step), ...changedLines(step)])
      .sort()
      .join('\n')
  if (summary(current) !== summary(shown))
    refuse('the hosts have changed since the plan was printed; repeat the command')
  return current
}

async function apply(
  { directory, request, ports, release, hosts, cluster }: Run,
  prepared: Prepared,
): Promise<void> {
  const { operator, clock } = ports
  using progress = operator.startProgress()
  // The issued keys exist nowhere else, so they are saved before a step can fail.
  refreshDirectory(directory, prepared.sets, prepared.secrets, clock.wall())
  await execute(prepared, {
    cluster,
    clock,
    waitMs: request.waitMs,
    allowsDowntime: request.allowDowntime === true,
    allowsDegraded: request.allowDegraded === true,
    // A replaced host is not in the file, so it is not locked.
    run: (step) =>
      step.type === 'retire'
        ? ports.hosts.run(step.host, scriptOf(step))
        : hosts.run(step.host, scriptOf(step), { timeoutMs: SCRIPT_MS_MAX }),
    upload: (host) => release.upload(hosts, host),
    record: (group, state) => recordFounded(directory, group, state),
    report: (line) => operator.report(line),
    waiting: (reason) => progress.update(`Waiting: ${reason}`),
  })
}
