/** Runs `site failover` and `site return` on the hosts of a deployment, over ssh. */
import { join } from 'node:path'
import { BrokerError, messageOf } from '../../base/errors.ts'
import { shellWord } from '../../base/text/shell-word.ts'
import { RealClock } from '../../store/real-clock.ts'
import { joinGroups } from '../../cluster/growth/join.ts'
import { openDeployment } from '../../cli/deploy/deploy-command.ts'
import { lockHosts } from '../hosts/host-locks.ts'
import { type Hosts, sshHosts } from '../hosts/hosts.ts'
import { checkCredentials, openDeployedCluster } from '../deploy/deployed-cluster.ts'
import { UsageError } from '../exit-codes.ts'
import { brokerUnitOf, endpointOf, memberConfigPathOf, siteOf } from '../deployment/host-set.ts'
import { progressFor } from '../../cli/output/progress.ts'
import { note, say } from '../../cli/output/terminal.ts'
import { cliCommand } from '../program-path.ts'
import { pollUntil } from '../clients/status-wait.ts'
import { type FailoverRequest, failOver } from './fail-over.ts'
import { type ReturnRequest, returnSite } from './return-site.ts'
import type { SiteMembers } from './site-members.ts'

/** An export may replay the whole log. */
const STEP_MS_MAX = 86_400_000

interface DeploymentFlags {
  readonly brokerGroup?: string
  readonly ssh?: string
  readonly json?: true
}
export type FailoverFlags = DeploymentFlags & FailoverRequest & { readonly wait: number }
export type ReturnFlags = DeploymentFlags & Partial<ReturnRequest>

interface Deployed extends SiteMembers, Disposable {
  /** The client addresses of each group of the cluster, at its active site if it has one. */
  readonly targets: (leaderSites: ReadonlyMap<string, string>) => (readonly string[])[]
}

export async function failOverDeployment(directory: string, flags: FailoverFlags): Promise<void> {
  using cluster = await openDeployed(directory, flags, flags.to)
  const result = await failOver(cluster, flags)
  if (result.done) await rejoin(cluster, flags)
  if (flags.json === true) say(JSON.stringify({ site: flags.to, ...result }))
  if (!result.done)
    throw new UsageError('no data was changed: repeat the command with --accept-data-loss to fail over')
  cluster.report(
    `Site ${flags.to} is active. When the other site is back, run "${cliCommand()} site return ${shellWord(directory)}".`,
  )
}

export async function returnDeployment(directory: string, flags: ReturnFlags): Promise<void> {
  using cluster = await openDeployed(directory, flags)
  const groups = await returnSite(cluster, { ...flags, output: flags.output ?? join(directory, 'LOST') })
  if (flags.json === true) say(JSON.stringify({ groups }))
  for (const { path, messages } of groups.flatMap(({ files }) => files))
    if (messages > 0)
      cluster.report(`To send the saved messages: ${cliCommand()} produce --resend ${shellWord(path)}`)
  const absent = new Set(groups.flatMap((group) => group.absent.map(({ host }) => host)))
  if (absent.size > 0)
    throw new BrokerError('INCOMPLETE', `the return is unfinished on ${[...absent].join(', ')}`)
  cluster.report(`"${cliCommand()} site status" shows when the standbys have caught up.`)
}

/** Waits for a leader in each group, and then records the new cluster ids in all groups. */
async function rejoin(
  { members, leaderSites, targets, clock }: Deployed,
  flags: FailoverFlags,
): Promise<void> {
  using progress = progressFor(flags)
  const attempt = async (): Promise<string | undefined> => {
    try {
      const leaders = await leaderSites()
      const waiting = members.find(({ group }) => leaders.get(group) !== flags.to)
      if (waiting !== undefined) throw new Error(`${waiting.group} has no leader at ${flags.to}`)
      if (targets(leaders).length > 1)
        for (const warning of (await joinGroups({ targets: targets(leaders) })).warnings)
          note(`note: ${warning}`)
      return undefined
    } catch (error) {
      progress.update(`Waiting: ${messageOf(error)}`)
      return messageOf(error)
    }
  }
  const obstacle = await pollUntil(attempt, (one) => one === undefined, flags.wait * 1_000, clock)
  if (obstacle !== undefined)
    throw new BrokerError(
      'INCOMPLETE',
      `${obstacle}\nThe failover is unfinished. Fix the cause, and repeat the command.`,
    )
}

/** Contacts no host outside `onlySite` over ssh. */
async function openDeployed(directory: string, flags: DeploymentFlags, onlySite?: string): Promise<Deployed> {
  const ssh = sshHosts(flags.ssh)
  const set = await openDeployment(directory, ssh, true)
  const places = set.sets.flatMap((set) =>
    set.groups.flatMap(({ name: group, ports }) =>
      set.hosts.map((host) => ({
        set,
        group,
        host,
        site: siteOf(set, host) ?? '',
        endpoint: endpointOf(host, ports.client),
      })),
    ),
  )
  const chosen = places.filter(
    ({ group, site }) => site !== '' && site === (onlySite ?? site) && group === (flags.brokerGroup ?? group),
  )
  if (chosen.length === 0) {
    const known = new Set(places.flatMap(({ group, site }) => (site === '' ? [] : `${group} at ${site}`)))
    throw new UsageError(
      known.size === 0
        ? `the deployment in ${directory} has no sites`
        : `the deployment has only ${[...known].join(', ')}`,
    )
  }
  const hosts = await lockReachable(ssh, [...new Set(chosen.map(({ host }) => host))])
  const cluster = openDeployedCluster(set)
  const [{ joins }] = set.sets
  return {
    members: chosen.map(({ set, group, host, site }) => ({
      group,
      host,
      site,
      stop: async () => void (await hosts.run(host, `systemctl stop ${brokerUnitOf(set, group)}`)),
      start: async () => {
        const unit = brokerUnitOf(set, group)
        await hosts.run(host, `systemctl reset-failed ${unit} || true\nsystemctl start --no-block ${unit}`)
      },
      run: (words, streams) =>
        hosts.run(host, `dledger-cli ${words.join(' ')} -c ${memberConfigPathOf(set, group)}`, {
          ...streams,
          timeoutMs: STEP_MS_MAX,
        }),
    })),
    async leaderSites() {
      const verdicts = await cluster.check()
      checkCredentials(verdicts)
      const leaders = verdicts.flatMap(({ group, members }) =>
        members
          .filter(({ status }) => status?.role === 'leader')
          .map(({ endpoint }) => ({ group, endpoint })),
      )
      return new Map(
        leaders.map(({ group, endpoint }) => [
          group,
          places.find((one) => one.endpoint === endpoint)?.site ?? endpoint,
        ]),
      )
    },
    targets: (leaders) => [
      ...(joins === undefined ? [] : [joins]),
      ...[...new Set(places.map(({ group }) => group))].map((name) =>
        places
          .filter(({ group, site }) => group === name && site === (leaders.get(name) ?? site))
          .map(({ endpoint }) => endpoint),
      ),
    ],
    report: flags.json === true ? note : say,
    clock: new RealClock(),
    [Symbol.dispose]() {
      hosts[Symbol.dispose]()
      cluster[Symbol.dispose]()
    },
  }
}

/** Every script for a host that does not answer now fails at once, with the same reason. */
async function lockReachable(ssh: Hosts, names: readonly string[]): Promise<Hosts & Disposable> {
  const failures = new Map<string, unknown>()
  await Promise.all(
    names.map((host) => ssh.run(host, 'true').catch((error: unknown) => failures.set(host, error))),
  )
  const locked = await lockHosts(
    ssh,
    names.filter((host) => !failures.has(host)),
  )
  return {
    ...locked,
    async run(host, script, options) {
      if (failures.has(host)) throw failures.get(host)
      return locked.run(host, script, options)
    },
  }
}
