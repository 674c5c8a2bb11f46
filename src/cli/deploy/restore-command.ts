/** `restore DIR`: restores the groups of a deployment from a backup directory, over ssh. */
import { type Command, Option } from 'commander'
import type { PointChoice } from '../../backup/backup-reader.ts'
import { BrokerError, messageOf } from '../../base/errors.ts'
import { shellWord } from '../../base/text/shell-word.ts'
import { accessFailureOf } from '../../client/access-failure.ts'
import type { ClientSecurity } from '../../rpc/client-security.ts'
import { RealClock } from '../../store/real-clock.ts'
import { type StoreOptions } from '../../ops/backup/store-options.ts'
import { withStoreOptions } from '../backup/backup-flags.ts'
import { joinGroups } from '../../cluster/growth/join.ts'
import { UsageError } from '../../ops/exit-codes.ts'
import {
  atSite,
  bracketed,
  dataDirectoryOf,
  endpointsOf,
  SECRETS_DIRECTORY,
} from '../../ops/deployment/host-set.ts'
import { newClusterId } from '../../ops/deployment/groups.ts'
import { hostsOf, type Deployment, siteNamesOf, withoutSite } from '../../ops/deployment/deployment.ts'
import { isConfirmed } from '../input/confirmation.ts'
import { wholeSeconds } from '../options/duration-option.ts'
import { resolveSecurity } from '../../ops/clients/security.ts'
import { parsedBy } from '../options/parsed-option.ts'
import { timeOption } from '../options/time-option.ts'
import { progressFor } from '../output/progress.ts'
import { note, say } from '../output/terminal.ts'
import { serverCommand } from '../../ops/program-path.ts'
import { obstacleTo, pollUntil } from '../../ops/clients/status-wait.ts'
import { absenceHint, hasSteps, openDeployment } from './deploy-command.ts'
import { recordFounded } from '../../ops/deploy/founded-record.ts'
import { lockHosts } from '../../ops/hosts/host-locks.ts'
import { scriptOf } from '../../ops/deploy/host-scripts.ts'
import { type Hosts, onAll, sshHosts } from '../../ops/hosts/hosts.ts'
import { refuse } from '../../ops/deploy/plan-group.ts'
import { stepText } from '../../ops/deploy/plan-text.ts'
import { archiveRelease, ownRelease, type Release } from '../../ops/deploy/release.ts'
import { checkCredentials, openDeployedCluster } from '../../ops/deploy/deployed-cluster.ts'
import { refreshDirectory } from '../../ops/deploy/deployment-directory.ts'
import { type BackupLocation, backupSource, parseLocation } from '../../ops/restore/backup-source.ts'
import { parseRoom, roomScript } from '../../ops/restore/data-scripts.ts'
import {
  type Installation,
  PAUSE_BACKUPS,
  planInstallations,
  RESUME_BACKUPS,
} from '../../ops/restore/restore-hosts.ts'
import { type Journal, readJournal, removeJournal, writeJournal } from '../../ops/restore/restore-journal.ts'
import {
  checkConfigurations,
  type Job,
  restoreMembers,
  type RestorePorts,
} from '../../ops/restore/restore-members.ts'
import { planRestore, planText, type Survey, type Target } from '../../ops/restore/restore-plan.ts'

const WAIT_SECONDS = 900

interface RestoreFlags extends PointChoice, StoreOptions {
  readonly from: BackupLocation
  readonly brokerGroup?: string
  readonly site?: string
  readonly withoutSite?: string
  readonly scratch: string
  readonly groupProfile?: string
  readonly package?: string
  readonly ssh?: string
  readonly wait: number
  readonly dryRun?: true
  readonly yes?: true
  readonly json?: true
}

interface Run extends RestorePorts {
  readonly directory: string
  readonly flags: RestoreFlags
  readonly deployment: Deployment
  readonly release: Release
  /** The hosts of the restored groups and of the backups. */
  readonly involved: readonly string[]
  readonly otherSecurity: ClientSecurity | undefined
}

/** Adds the command. */
export function addRestoreCommand(program: Command): void {
  const examples = `Examples:
  ${serverCommand()} restore conf --from vm1:/var/lib/dledger-backups --time 2026-11-01T12:00:00Z
  ${serverCommand()} restore conf --from /srv/backups --broker-group broker-1 --dry-run
`
  withStoreOptions(program.command('restore'))
    .description('replace the data of a cluster with verified backups, over ssh')
    .argument('<DIR>', 'output directory of init')
    .requiredOption(
      '--from <[HOST:]DIR>',
      'directory or s3:// URL of "snapshot backup", read here or on a host',
      parsedBy(parseLocation),
    )
    .option('--time <TIME>', 'restore everything up to this time (default: the newest backups)', timeOption)
    .addOption(new Option('--backup <ID>', 'restore this backup of one group').conflicts('time'))
    .option('--broker-group <NAME>', 'restore only this broker group')
    .option('--site <NAME>', 'with two sites: restore at this one, and empty the other')
    .option(
      '--without-site <NAME>',
      'with two sites: leave this unreachable one alone, and restore at the other',
    )
    .option('--scratch <DIR>', 'where the machine of the backups verifies them', '/var/tmp')
    .option('--group-profile <FILE>', 'profile for a restored group that refuses the present credentials')
    .option('--package <FILE>', 'install this archive on new hosts instead of the running program')
    .option('--ssh <COMMAND>', 'as for deploy')
    .option(
      '--wait <DURATION>',
      'maximum time to wait for health, in seconds or as in 10m',
      wholeSeconds(1, 86_400),
      WAIT_SECONDS,
    )
    .option('--dry-run', 'only print the plan and verify the backups')
    .option('-y, --yes', 'do not ask for confirmation')
    .option('--json', 'print the result as JSON')
    .addHelpText('before', examples)
    .action(restore)
}

async function restore(directory: string, flags: RestoreFlags): Promise<void> {
  const { dryRun = false, json = false, from, groupProfile: profile } = flags
  const ssh = sshHosts(flags.ssh)
  const deployment = withoutSite(await openDeployment(directory, ssh, dryRun), flags.withoutSite)
  const targets = targetsOf(deployment, flags)
  const involved = hostsOf(deployment).filter(
    (host) =>
      host === from.host ||
      targets.some(({ set, standbyHosts }) => [...set.hosts, ...standbyHosts].includes(host)),
  )
  using locked = dryRun ? undefined : await lockHosts(ssh, involved, absenceHint(deployment, flags))
  const run: Run = {
    directory,
    flags,
    deployment,
    involved,
    hosts: locked ?? ssh,
    source: backupSource(from, flags, ssh),
    release: flags.package === undefined ? ownRelease() : archiveRelease(flags.package),
    otherSecurity: profile === undefined ? undefined : await resolveSecurity({ profile }, {}),
    report: json ? note : say,
  }
  const installations = await planInstallations(run, targets, run.release.program)
  const journal = await journalFor(run, targets)
  const jobs = targets.flatMap((target) =>
    journal.groups.filter(({ group }) => group === target.group.name).map((plan) => ({ ...target, plan })),
  )
  for (const { before } of installations) if (before.files.length > 0) run.report(stepText(before))
  for (const { set, plan } of jobs) run.report(planText(set, plan))
  if (dryRun) await verify(run, jobs)
  else {
    if (flags.yes !== true) await confirm()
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
  if (json) say(JSON.stringify({ groups: journal.groups, dryRun, needsDeploy }))
  else
    say(
      dryRun ? 'Dry run: the backups restore, and nothing was changed.' : 'The restored groups are healthy.',
    )
  if (needsDeploy === true)
    run.report(
      `Next, run "${serverCommand()} deploy ${shellWord(directory)}${flags.withoutSite === undefined ? '' : ` --without-site ${flags.withoutSite}`}": a restore does not ${siteNamesOf(deployment).length > 1 ? 'add the standbys or ' : ''}update the other units and files of the hosts.`,
    )
}

/** The file does not say which site is active, and the groups may be unable to, so the operator chooses. */
function restoredSite(deployment: Deployment, flags: RestoreFlags): string | undefined {
  const names = siteNamesOf(deployment).filter((name) => name !== flags.withoutSite)
  if (flags.site === undefined ? names.length < 2 : names.includes(flags.site)) return flags.site ?? names[0]
  throw new UsageError(
    names.length === 0
      ? 'the deployment names no sites: omit --site'
      : `give the site that is to be active: --site ${names.join(' or --site ')}`,
  )
}

function targetsOf(deployment: Deployment, flags: RestoreFlags): Target[] {
  const { brokerGroup, backup } = flags
  const all = deployment.sets.flatMap((whole) => {
    const set = atSite(whole, restoredSite(deployment, flags))
    const standbyHosts = whole.hosts.filter((host) => !set.hosts.includes(host))
    return set.groups.map((group) => ({ set, group, standbyHosts }))
  })
  const targets = all.filter(({ group }) => group.name === (brokerGroup ?? group.name))
  if (targets.length === 0)
    throw new UsageError(
      `the deployment has no broker group ${brokerGroup}, only ${all.map(({ group }) => group.name).join(', ')}`,
    )
  if (backup !== undefined && targets.length > 1)
    throw new UsageError('--backup names a backup of one group: add --broker-group, or use --time')
  return targets
}

/** The plan of the unfinished restore if this command repeats it, and otherwise a new plan. */
async function journalFor(run: Run, targets: readonly Target[]): Promise<Journal> {
  const [options, hosts] = [optionsText(run.flags), run.involved.join(',')]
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
    const point = await run.source.find(name, run.flags).catch((error: unknown) => refuse(messageOf(error)))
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

function optionsText({
  from: { host, path },
  time,
  backup,
  brokerGroup,
  site,
  withoutSite: absent,
}: RestoreFlags): string {
  return Object.entries({
    from: host === undefined ? path : `${bracketed(host)}:${path}`,
    time: time === undefined ? undefined : new Date(time).toISOString(),
    backup,
    'broker-group': brokerGroup,
    site,
    'without-site': absent,
  })
    .flatMap(([name, value]) => (value === undefined ? [] : `--${name} ${shellWord(value)}`))
    .join(' ')
}

async function confirm(): Promise<void> {
  if (!process.stdin.isTTY)
    throw new UsageError('no host was changed: add --yes to confirm without a terminal')
  if (
    !(await isConfirmed(
      'Stop these groups, and drop everything after these times?',
      process.stdin,
      process.stderr,
    ))
  )
    refuse('the plan was not confirmed')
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
      note(`warning: a backup timer may still be stopped: ${messageOf(error)}`),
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
    refreshDirectory(directory, deployment.sets, new Map(secrets))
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
async function rejoin(
  { deployment, flags, otherSecurity, report }: Run,
  jobs: readonly Job[],
): Promise<void> {
  using progress = progressFor(flags)
  using cluster = openDeployedCluster(deployment)
  const [{ joins }] = deployment.sets
  const own = deployment.sets.flatMap((set) => set.groups.map((group) => endpointsOf(set, group)))
  const targets = joins === undefined ? own : [joins, ...own]
  let needsJoin = targets.length > 1
  report(needsJoin ? 'Rejoining the groups' : 'Waiting for the group')
  const attempt = async (): Promise<string | undefined> => {
    try {
      if (needsJoin)
        for (const warning of (await joinGroups({ targets, otherSecurity })).warnings)
          note(`warning: ${warning}`)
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
  const last = await pollUntil(
    check,
    (obstacle) => obstacle === undefined,
    flags.wait * 1_000,
    new RealClock(),
  )
  if (last !== undefined) throw new BrokerError('TIMEOUT', last)
}
