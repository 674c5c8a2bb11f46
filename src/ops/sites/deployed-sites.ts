/** Runs `site failover` and `site return` on the hosts of a deployment. */
import { join } from 'node:path'
import { BrokerError, messageOf } from '../../base/errors.ts'
import { pollUntil } from '../clients/status-wait.ts'
import { checkCredentials, type DeployedCluster } from '../deploy/deployed-cluster.ts'
import type { DeploymentPorts } from '../deploy/deployment-ports.ts'
import { openDeployment } from '../deploy/open-deployment.ts'
import { brokerUnitOf, endpointOf, memberConfigPathOf, siteOf } from '../deployment/host-set.ts'
import { UsageError } from '../exit-codes.ts'
import { lockHosts } from '../hosts/host-locks.ts'
import type { Hosts } from '../hosts/hosts.ts'
import type { Operator } from '../operator.ts'
import { type FailoverRequest, type FailoverResult, failOver } from './fail-over.ts'
import { type GroupReturn, type ReturnRequest, returnSite } from './return-site.ts'
import type { SiteMembers } from './site-members.ts'

/** An export may replay the whole log. */
const STEP_MS_MAX = 86_400_000

interface Selection {
  /** The output directory of `init`. */
  readonly directory: string
  /** Default: all groups. */
  readonly brokerGroup?: string
}

export interface DeployedFailoverRequest extends Selection, FailoverRequest {
  /** The limit on the wait for leaders. */
  readonly waitMs: number
}

export type DeployedReturnRequest = Selection & Partial<ReturnRequest>

interface Deployed extends SiteMembers, Disposable {
  readonly cluster: DeployedCluster
  /** The client addresses of each group of the cluster, at its active site if it has one. */
  readonly targets: (leaderSites: ReadonlyMap<string, string>) => (readonly string[])[]
}

/** If the result is `done`, every group has a leader at the site. Otherwise, consent is missing and no data has changed. */
export async function failOverDeployment(
  request: DeployedFailoverRequest,
  ports: DeploymentPorts,
): Promise<FailoverResult> {
  using deployed = await openDeployed(request, ports, request.to)
  const result = await failOver(deployed, request)
  if (result.done) await rejoin(deployed, request, ports.operator)
  return result
}

/** The return is unfinished while a group of the result has absent members. */
export async function returnDeployment(
  request: DeployedReturnRequest,
  ports: DeploymentPorts,
): Promise<GroupReturn[]> {
  using deployed = await openDeployed(request, ports)
  return await returnSite(deployed, { ...request, output: request.output ?? join(request.directory, 'LOST') })
}

/** Waits for a leader in each group, and then records the new cluster ids in all groups. */
async function rejoin(
  { members, leaderSites, targets, cluster, clock }: Deployed,
  { to, waitMs }: DeployedFailoverRequest,
  operator: Operator,
): Promise<void> {
  using progress = operator.startProgress()
  const attempt = async (): Promise<string | undefined> => {
    try {
      const leaders = await leaderSites()
      const waiting = members.find(({ group }) => leaders.get(group) !== to)
      if (waiting !== undefined) throw new Error(`${waiting.group} has no leader at ${to}`)
      if (targets(leaders).length > 1)
        for (const warning of await cluster.rejoin(targets(leaders))) operator.note(`note: ${warning}`)
      return undefined
    } catch (error) {
      progress.update(`Waiting: ${messageOf(error)}`)
      return messageOf(error)
    }
  }
  const obstacle = await pollUntil(attempt, (one) => one === undefined, waitMs, clock)
  if (obstacle !== undefined)
    throw new BrokerError(
      'INCOMPLETE',
      `${obstacle}\nThe failover is unfinished. Fix the cause, and repeat the command.`,
    )
}

/** Contacts no host outside `onlySite` over ssh. */
async function openDeployed(
  { directory, brokerGroup }: Selection,
  ports: DeploymentPorts,
  onlySite?: string,
): Promise<Deployed> {
  const { deployment, security } = await openDeployment({ directory, dryRun: true }, ports)
  const places = deployment.sets.flatMap((set) =>
    set.groups.flatMap(({ name: group, ports: { client } }) =>
      set.hosts.map((host) => ({
        set,
        group,
        host,
        site: siteOf(set, host) ?? '',
        endpoint: endpointOf(host, client),
      })),
    ),
  )
  const chosen = places.filter(
    ({ group, site }) => site !== '' && site === (onlySite ?? site) && group === (brokerGroup ?? group),
  )
  if (chosen.length === 0) {
    const known = new Set(places.flatMap(({ group, site }) => (site === '' ? [] : `${group} at ${site}`)))
    throw new UsageError(
      known.size === 0
        ? `the deployment in ${directory} has no sites`
        : `the deployment has only ${[...known].join(', ')}`,
    )
  }
  const hosts = await lockReachable(ports, [...new Set(chosen.map(({ host }) => host))])
  const cluster = ports.openCluster(deployment, security)
  const [{ joins }] = deployment.sets
  return {
    cluster,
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
    report: (line) => ports.operator.report(line),
    clock: ports.clock,
    [Symbol.dispose]() {
      hosts[Symbol.dispose]()
      cluster[Symbol.dispose]()
    },
  }
}

/** Every script for a host that does not answer now fails at once, with the same reason. */
async function lockReachable(ports: DeploymentPorts, names: readonly string[]): Promise<Hosts & Disposable> {
  const failures = new Map<string, unknown>()
  await Promise.all(
    names.map((host) => ports.hosts.run(host, 'true').catch((error: unknown) => failures.set(host, error))),
  )
  const locked = await lockHosts(
    ports,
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
