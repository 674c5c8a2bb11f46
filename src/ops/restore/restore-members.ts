/** Replaces the data of the members with verified backups, and starts them. A repeat skips the restored members. */
import { PassThrough } from 'node:stream'
import { BrokerError, messageOf } from '../../base/errors.ts'
import { rootOf } from '../../dledger/membership/cluster-lineage.ts'
import type { HostAgent } from '../deploy/host-agent.ts'
import type { MemberIdentity } from '../deploy/observe.ts'
import { onAll } from '../hosts/hosts.ts'
import type { BackupSource } from './backup-point.ts'
import type { GroupPlan, Target } from './restore-plan.ts'

export interface Job extends Target {
  readonly plan: GroupPlan
  /** The hosts of `set` that have the restored data afterwards. */
  readonly restoredHosts: readonly string[]
}

export interface RestorePorts {
  readonly agent: HostAgent
  readonly source: BackupSource
  /** The `dledger` of this version on the hosts. An installed one may be too old to set data aside. */
  readonly program: string
  readonly report: (line: string) => void
}

/** Rule: every old member stops before any data changes, so no group accepts messages that the restore then drops. */
export async function restoreMembers(jobs: readonly Job[], ports: RestorePorts): Promise<void> {
  const { agent, report } = ports
  const pending = jobs.filter((job) => pendingHosts(job).length > 0)
  for (const job of pending) {
    report(`Stopping ${job.group.name} on ${pendingHosts(job).join(', ')}`)
    await onAll(pendingHosts(job), (host) => agent.stop({ ...job, host }))
  }
  for (const job of pending) await onAll(pendingHosts(job), (host) => emptyMember(job, host, ports))
  for (const job of pending) {
    const hosts = pendingHosts(job).filter((host) => job.restoredHosts.includes(host))
    if (hosts.length > 0) report(`Restoring ${job.group.name} on ${hosts.join(', ')}`)
    await onAll(hosts, (host) => restoreMember(job, host, ports))
  }
  for (const job of jobs) {
    report(`Starting ${job.group.name}`)
    await startGroup(job, agent)
  }
}

/** The hosts whose data this run replaces. */
export function pendingHosts({ plan }: Job): string[] {
  return Object.keys(plan.oldData)
}

/** The plan only predicts what the directory holds, so even one that was empty is looked at again. */
async function emptyMember(
  { set, plan }: Job,
  host: string,
  { agent, program, report }: RestorePorts,
): Promise<void> {
  const { group, clusterId } = plan
  const path = await agent.setAside({ type: 'setAside', host, set, group, program, clusterId })
  if (path === undefined) return
  if (plan.oldData[host] === 'deleted') await agent.deleteSetAside(host, program, path)
  else report(`${host}: the former data of ${group} is in ${path}`)
}

async function restoreMember(job: Job, host: string, { agent, source }: RestorePorts): Promise<void> {
  const input = new PassThrough()
  const results = await Promise.allSettled([
    source.export(job.plan, input).finally(() => input.end()),
    agent.restore({ ...job, host }, job.plan.clusterId, input).catch((error: unknown) => {
      input.on('error', () => {}).destroy(new Error(`${host} stopped reading the backup`))
      throw error
    }),
  ])
  const failures = results.flatMap((one) => (one.status === 'rejected' ? messageOf(one.reason) : []))
  if (failures.length > 0) throw new BrokerError('INCOMPLETE', failures.join('\n'))
}

/** A group that is restored at its saved addresses has its saved member ids, so the configuration follows the data. */
async function startGroup({ set, group, plan, restoredHosts }: Job, agent: HostAgent): Promise<void> {
  const restoredOn = async (host: string): Promise<[string, MemberIdentity]> => {
    const identity = (await agent.observe(set, host)).identities.get(group.name)
    // A `member recover` since the last run has continued the restored cluster under a later id.
    if (identity !== undefined && rootOf(identity.clusterId) === plan.clusterId) return [host, identity]
    throw new BrokerError('INCOMPLETE', `${host}: the member of ${group.name} has lost its restored data`)
  }
  const identities = new Map(await onAll(restoredHosts, restoredOn))
  const taken = [...identities.values()].map(({ memberId }) => memberId)
  const free = [...new Set([...identities.values()].flatMap(({ members }) => members))].filter(
    (id) => !taken.includes(id),
  )
  const memberIds = set.hosts.map(
    (host, at) => identities.get(host)?.memberId ?? free.shift() ?? Math.max(...taken) + at + 1,
  )
  await onAll(restoredHosts, (host) => agent.startRestored({ host, set, group: { ...group, memberIds } }))
}
