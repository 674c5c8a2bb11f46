/** The clients of the simulated clusters, and the account of their numbered messages. */
import { rootOf, supersedes } from '../../../src/dledger/membership/cluster-lineage.ts'
import { backUp, newestBackup } from './backups.ts'
import { append, awaitsRejoin, type Leader, settle } from './replication.ts'
import { type Data, Violation, type World } from './world.ts'

/** The leaders that acknowledge sends. */
export function writersIn(world: World): Leader[] {
  return settle(world).filter(({ data }) => !awaitsRejoin(data))
}

/** Every cluster that accepts writes gets one message. A new group also gets its first backup. */
export function send(world: World): void {
  for (const leader of writersIn(world)) {
    const { owner, group, clusterId } = leader.data
    append(leader, { message: ++world.counter })
    world.acknowledged.push({ number: world.counter, owner, group, clusterId })
    if (newestBackup(world, owner, group) < 0) backUp(world, leader)
  }
}

/** The members' data and the data that was set aside, on all data disks. `data export` reads either. */
export function dataIn({ hosts }: World): Data[] {
  return Object.values(hosts)
    .flatMap(({ disk }) => Object.values(disk))
    .flatMap(({ data, copies }) => [...(data === undefined ? [] : [data]), ...Object.values(copies)])
}

/** The members' data on the hosts with these names. */
export function memberDataIn({ hosts }: World, names: readonly string[] = Object.keys(hosts)): Data[] {
  return names.flatMap((name) => Object.values(hosts[name]?.disk ?? {})).flatMap(({ data }) => data ?? [])
}

/** Call it right after the simulator has destroyed a disk or a directory. */
export function forgiveDestroyed(world: World): void {
  const kept = recoverable(world)
  world.acknowledged = world.acknowledged.filter(({ number }) => kept.has(number))
}

/** Throws `Violation`. Only a restore or a failover that the operator chose may take a message out of the cluster. */
export function checkMessages(world: World): void {
  const kept = recoverable(world)
  const lost = world.acknowledged.find(({ number }) => !kept.has(number))
  if (lost !== undefined)
    throw new Violation(
      `an acknowledged message of ${lost.group} is ${world.sites ? 'at no member' : 'on no data disk'} and in no file`,
    )
  const clusterIds = dataIn(world).map(({ clusterId }) => clusterId)
  const isLeft = (clusterId: string): boolean =>
    world.abandoned.includes(rootOf(clusterId)) || clusterIds.some((other) => supersedes(other, clusterId))
  for (const { data, host } of writersIn(world)) {
    // Between two sites the order of the epochs is under test, so each cluster answers for its own messages.
    const isOwed = (clusterId: string): boolean =>
      world.sites ? clusterId === data.clusterId : !isLeft(data.clusterId) && !isLeft(clusterId)
    const missing = world.acknowledged.some(
      ({ number, owner, group, clusterId }) =>
        owner === data.owner &&
        group === data.group &&
        isOwed(clusterId) &&
        !data.log.some(({ message }) => message === number),
    )
    if (missing)
      throw new Violation(
        `${data.group} on ${host.name} lacks an acknowledged message, although the operator chose no restore or failover`,
      )
  }
}

/** The messages in the files of `site return`. */
export function savedMessages(world: World): number[] {
  return Object.values(world.directories)
    .flatMap(({ files }) => Object.entries(files))
    .flatMap(([path, text]) => (/^LOST\/.*\.jsonl$/.test(path) ? (text.match(/\d+/g) ?? []).map(Number) : []))
}

export function messagesIn(log: Data['log']): number[] {
  return log.flatMap(({ message }) => message ?? [])
}

/** Only a restore may leave a message in nothing but set-aside data, and the operators of two sites run none. */
function recoverable(world: World): Set<number> {
  const logs = new Set((world.sites ? memberDataIn(world) : dataIn(world)).map(({ log }) => log))
  return new Set([...savedMessages(world), ...[...logs].flatMap(messagesIn)])
}
