/** `deploy DIR`: compares `deployment.yaml` with the hosts, prints the plan and carries it out. */
import { existsSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import type { Command } from 'commander'
import { messageOf } from '../../base/errors.ts'
import { RealClock } from '../../store/real-clock.ts'
import { configureConnections, memberSecurity } from '../../ops/clients/connections.ts'
import { HOST_PLACEHOLDER } from '../../ops/hosts/ssh-template.ts'
import { UsageError } from '../../ops/exit-codes.ts'
import { type HostFile, SECRET_FILES } from '../../ops/deployment/host-set.ts'
import { DEPLOYMENT_FILE } from '../../ops/deployment/deployment-file.ts'
import {
  hostsOf,
  parseDeployment,
  type Deployment,
  siteNamesOf,
  withoutSite,
} from '../../ops/deployment/deployment.ts'
import { isConfirmed } from '../input/confirmation.ts'
import { wholeSeconds } from '../options/duration-option.ts'
import { resolveSecurity } from '../../ops/clients/security.ts'
import { progressFor } from '../output/progress.ts'
import { note, say } from '../output/terminal.ts'
import { serverCommand } from '../../ops/program-path.ts'
import { adoptedText, generatedHostSet } from '../../ops/deploy/adopt.ts'
import { neededSecrets } from '../../ops/deploy/certificates.ts'
import { execute } from '../../ops/deploy/execute.ts'
import { readFounded, recordFounded } from '../../ops/deploy/founded-record.ts'
import { lockHosts } from '../../ops/hosts/host-locks.ts'
import { scriptOf } from '../../ops/deploy/host-scripts.ts'
import { type Hosts, sshHosts } from '../../ops/hosts/hosts.ts'
import { observeHosts } from '../../ops/deploy/observe.ts'
import { type Plan, plan } from '../../ops/deploy/plan.ts'
import { factsOf, refuse } from '../../ops/deploy/plan-group.ts'
import { changedLines, stepText } from '../../ops/deploy/plan-text.ts'
import { archiveRelease, ownRelease, type Release } from '../../ops/deploy/release.ts'
import { refuseUnfinishedRestore } from '../../ops/restore/restore-journal.ts'
import {
  observeGroups,
  openDeployedCluster,
  type DeployedCluster,
} from '../../ops/deploy/deployed-cluster.ts'
import { refreshDirectory, replaceFile } from '../../ops/deploy/deployment-directory.ts'
import type { Desired } from '../../ops/deploy/steps.ts'

const WAIT_SECONDS = 900
/** The units bound each stop and start of a server. This bounds a script that has many of them. */
const SCRIPT_MS_MAX = 2_400_000

interface DeployFlags {
  readonly dryRun?: true
  readonly yes?: true
  readonly json?: true
  readonly ssh?: string
  readonly withoutSite?: string
  readonly wait: number
  readonly package?: string
  readonly renewCertificates?: true
  readonly allowDowntime?: true
  readonly allowDegraded?: true
  readonly allowDowngrade?: true
}

interface Run {
  readonly directory: string
  readonly flags: DeployFlags
  readonly deployment: Deployment
  readonly release: Release
  readonly hosts: Hosts
  readonly cluster: DeployedCluster
}

type Prepared = Plan & Pick<Desired, 'secrets'>

/** Adds the command. */
export function addDeployCommand(program: Command): void {
  const examples = `Examples:
  ${serverCommand()} deploy conf              apply conf/${DEPLOYMENT_FILE}, and install this version
  ${serverCommand()} deploy conf --dry-run
  ${serverCommand()} deploy conf --yes --ssh "ssh root@${HOST_PLACEHOLDER}"
`
  program
    .command('deploy')
    .description('install, change or upgrade a cluster over ssh, one host at a time')
    .argument('<DIR>', `output directory of init; one without ${DEPLOYMENT_FILE} is adopted`)
    .option('--dry-run', 'only print the plan')
    .option('-y, --yes', 'do not ask for confirmation')
    .option('--json', 'print the result as JSON')
    .option(
      '--ssh <COMMAND>',
      `runs its arguments as root on ${HOST_PLACEHOLDER} (default: DLEDGER_SSH, or ssh and sudo without a password)`,
    )
    .option(
      '--wait <DURATION>',
      'maximum time for each wait for health, in seconds or as in 10m',
      wholeSeconds(1, 86_400),
      WAIT_SECONDS,
    )
    .option('--package <FILE>', 'install this archive with Node instead of the running program')
    .option(
      '--without-site <NAME>',
      'leave the hosts and members of this site alone, because it is unreachable',
    )
    .option('--renew-certificates', 'give every server a new key and certificate')
    .option('--allow-downtime', 'restart a member even if its group cannot serve without it')
    .option('--allow-degraded', 'continue although an updated member reports a problem')
    .option('--allow-downgrade', 'install an older version than the hosts have')
    .addHelpText('before', examples)
    .action(async (directory: string, flags: DeployFlags) => {
      process.once('SIGINT', exitInterrupted)
      await deploy(directory, flags).finally(() => process.off('SIGINT', exitInterrupted))
    })
}

/** Raises the signal again, so that a calling shell stops too. */
function exitInterrupted(): void {
  note('Interrupted. Repeat the command to continue.')
  process.kill(process.pid, 'SIGINT')
}

async function deploy(directory: string, flags: DeployFlags): Promise<void> {
  const { dryRun = false, json = false } = flags
  const ssh = sshHosts(flags.ssh)
  const release = flags.package === undefined ? ownRelease() : archiveRelease(flags.package)
  const path = join(directory, DEPLOYMENT_FILE)
  await refuseUnfinishedRestore(directory)
  const deployment = withoutSite(await openDeployment(directory, ssh, dryRun), flags.withoutSite)
  using locked = dryRun
    ? undefined
    : await lockHosts(ssh, hostsOf(deployment), absenceHint(deployment, flags))
  using cluster = openDeployedCluster(deployment)
  const run: Run = { directory, flags, deployment, release, hosts: locked ?? ssh, cluster }

  const first = await planAndApply(run, ssh)
  const rest = first.isPartial && !dryRun ? (await planAndApply(run, ssh)).steps : []
  const steps = [...first.steps, ...rest].map((step) => ({
    type: step.type,
    host: 'host' in step ? step.host : undefined,
    description: stepText(step),
    changes: changedLines(step),
  }))
  if (json) say(JSON.stringify({ version: release.version, steps, dryRun }))
  else if (steps.length === 0) say(`Nothing to change: the hosts match ${path}.`)
  else
    say(
      dryRun
        ? 'Dry run: nothing was changed.'
        : `The cluster matches ${path}, runs version ${release.version} and is healthy.`,
    )
  if (flags.withoutSite !== undefined)
    note(`warning: ${flags.withoutSite} was left out. Deploy again when it is back.`)
}

async function planAndApply(run: Run, ssh: Hosts): Promise<Plan> {
  const { dryRun, json, yes } = run.flags
  const report = json ? note : say
  let prepared = await prepare(run)
  for (const [at, step] of prepared.steps.entries())
    report([`${at + 1}. ${stepText(step)}`, ...changedLines(step)].join('\n     '))
  if (prepared.isPartial) report('Changes of the standby site are planned when every group has a leader.')
  if (dryRun) return prepared
  if (prepared.steps.length > 0 && yes !== true) prepared = await confirm(run, prepared)
  await apply(run, prepared, ssh)
  return prepared
}

/** A line to follow the failure to reach a host. */
export function absenceHint(deployment: Deployment, flags: Pick<DeployFlags, 'withoutSite'>): string {
  return siteNamesOf(deployment).length > 1 && flags.withoutSite === undefined
    ? '\nIf a site is unreachable, add --without-site with its name.'
    : ''
}

/** Reads or adopts the deployment, and gives its credentials to all connections. */
export async function openDeployment(directory: string, ssh: Hosts, dryRun: boolean): Promise<Deployment> {
  const path = join(directory, DEPLOYMENT_FILE)
  const deployment = parseDeployment(
    existsSync(path) ? readFileSync(path, 'utf8') : await adopt(directory, ssh, dryRun),
    path,
  )
  if (deployment.sets[0].security !== 'open')
    configureConnections(await resolveSecurity({ profile: join(directory, SECRET_FILES.profile) }, {}))
  return deployment
}

/** Whether `deploy` has steps to run. Rejects if it cannot plan. */
export async function hasSteps(run: Omit<Run, 'flags' | 'cluster'>): Promise<boolean> {
  using cluster = openDeployedCluster(run.deployment)
  const { steps } = await prepare({ ...run, cluster, flags: { wait: 0, allowDowntime: true } })
  return steps.length > 0
}

/** The file is written even if a host is lost, so that the operator can replace that host in it. */
async function adopt(directory: string, hosts: Hosts, dryRun: boolean): Promise<string> {
  const generated = generatedHostSet(directory)
  const answers = await Promise.allSettled(
    generated.hosts.map((host) => observeHosts([{ ...generated, hosts: [host] }], hosts)),
  )
  for (const answer of answers)
    if (answer.status === 'rejected')
      note(`warning: the settings of a host are not adopted: ${messageOf(answer.reason)}`)
  const text = adoptedText(
    generated,
    new Map(answers.flatMap((answer) => (answer.status === 'fulfilled' ? [...answer.value] : []))),
  )
  const path = join(directory, DEPLOYMENT_FILE)
  if (!dryRun) {
    for (const { name } of generated.groups) recordFounded(directory, name, 'founded')
    replaceFile(path, text, 0o644)
  }
  note(dryRun ? `Would adopt the deployment as ${path}:\n${text}` : `Adopted the deployment as ${path}.`)
  return text
}

async function prepare({ directory, flags, deployment, release, hosts, cluster }: Run): Promise<Prepared> {
  const facts = {
    hosts: await observeHosts(deployment.sets, hosts),
    groups: await observeGroups(cluster),
    founded: readFounded(directory),
  }
  for (const [group, { reasons }] of facts.groups)
    for (const reason of reasons) note(`warning: ${group}: ${reason}`)
  const options = {
    directory,
    tlsNames: deployment.tlsNames,
    administrator: memberSecurity().credentials,
    replacesFirstUser:
      facts.groups.size > 0 || [...facts.hosts.values()].every(({ identities }) => identities.size === 0),
    renewsAll: flags.renewCertificates === true,
    nowMs: Date.now(),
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
    allowsDowntime: flags.allowDowntime === true,
    allowsDowngrade: flags.allowDowngrade === true,
  }
  return { ...plan(desired, facts), secrets }
}

/** The question can stay open for long, so the plan is derived again. Only its order may differ. */
async function confirm(run: Run, shown: Plan): Promise<Prepared> {
  if (!process.stdin.isTTY)
    throw new UsageError('no host was changed: add --yes to confirm without a terminal')
  if (!(await isConfirmed('Carry out this plan?', process.stdin, process.stderr)))
    refuse('the plan was not confirmed')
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

/** `unlocked` reaches replaced hosts, which are not locked. */
async function apply(
  { directory, flags, release, hosts, cluster }: Run,
  prepared: Prepared,
  unlocked: Hosts,
): Promise<void> {
  using progress = progressFor(flags)
  // The issued keys exist nowhere else, so they are saved before a step can fail.
  refreshDirectory(directory, prepared.sets, prepared.secrets)
  await execute(prepared, {
    cluster,
    clock: new RealClock(),
    waitMs: flags.wait * 1_000,
    allowsDowntime: flags.allowDowntime === true,
    allowsDegraded: flags.allowDegraded === true,
    run: (step) =>
      step.type === 'retire'
        ? unlocked.run(step.host, scriptOf(step))
        : hosts.run(step.host, scriptOf(step), { timeoutMs: SCRIPT_MS_MAX }),
    upload: (host) => release.upload(hosts, host),
    record: (group, state) => recordFounded(directory, group, state),
    report: flags.json ? note : say,
    waiting: (reason) => progress.update(`Waiting: ${reason}`),
  })
}
