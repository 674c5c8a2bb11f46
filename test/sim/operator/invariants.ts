/** What must hold after every step, and what a command promises by its success. Each check throws `Violation`. */
import { isDeepStrictEqual } from 'node:util'
import type { Outcome } from './commands.ts'
import { fileOf, groupsIn, hostsIn } from './edits.ts'
import { directory } from './events.ts'
import { checkMessages, writersIn } from './messages.ts'
import { type Leader, membershipOf } from './replication.ts'
import { canMeet, checkSites } from './sites/invariants.ts'
import { answers, hostNamed, Violation, type World } from './world.ts'
import { rootOf } from '../../../src/dledger/membership/cluster-lineage.ts'

/**
 * Two clusters of a group may accept writes only where no command can prevent it:
 * - A restore has warned of the hosts of one, because they were silent, and the operator has not acted on that warning yet.
 * - One is a later epoch of the other, and their members cannot meet.
 */
export function checkSafety(world: World): void {
  const isWarnedOf = ({ followers, data }: Leader): boolean =>
    world.warnings.some(
      ({ clusterIds, hosts }) =>
        clusterIds.includes(data.clusterId) &&
        followers.every(({ host }) => hosts.includes(host.name)) &&
        followers.some(({ host }) => host.name in world.scripts),
    )
  const areApart = (one: Leader, other: Leader): boolean =>
    one.data.clusterId !== other.data.clusterId &&
    rootOf(one.data.clusterId) === rootOf(other.data.clusterId) &&
    (world.sites === undefined ? one.host.isCutOff !== other.host.isCutOff : !canMeet(world, one, other))
  const writers = writersIn(world).filter((one) => !isWarnedOf(one))
  for (const one of writers) {
    const other = writers.find(
      (rival) =>
        rival.data !== one.data &&
        rival.data.owner === one.data.owner &&
        rival.data.group === one.data.group &&
        !areApart(one, rival),
    )
    if (other !== undefined)
      throw new Violation(
        `two clusters of ${one.data.group} accept writes, on ${hostsOf(one).join(',')} and on ${hostsOf(other).join(',')}`,
      )
  }
  for (const { name, root } of Object.values(world.hosts))
    if (Object.values(root).some(({ data }) => data !== undefined))
      throw new Violation(`${name} has a member on its root file system, which its data disk will shadow`)
  checkMessages(world)
  if (world.sites !== undefined) checkSites(world, world.sites)
}

export function checkSuccess(world: World, { command, output }: Outcome): void {
  const { verb, directory: name, flags } = command
  if (verb === 'pull' || verb === 'recover' || verb === 'revoke' || flags['dry-run'] === true) return
  const workspace = directory(world, name)
  const file = fileOf(workspace)
  // Every group that has served has a backup.
  const all = world.backups.filter(({ owner }) => owner === workspace.owner).map(({ group }) => group)
  const groups = verb === 'deploy' || verb === 'restore' ? groupsIn(file) : all
  // A failover cannot start a group that its site has no data of, but must say so.
  const isExcused = (group: string): boolean =>
    verb === 'failover' &&
    output.includes(`warning: ${group} has no member at`) &&
    (file.hostSets[0].sites?.[flags.to ?? ''] ?? []).every((host) =>
      Object.values(hostNamed(world, host).disk).every(({ data }) => data?.group !== group),
    )
  for (const group of groups.filter((one) => one === (flags['broker-group'] ?? one))) {
    const leaders = writersIn(world).filter(
      ({ host, data }) => answers(host) && data.owner === workspace.owner && data.group === group,
    )
    if (leaders.length === 0 && isExcused(group)) continue
    if (leaders.length === 0) throw new Violation(`${verb} succeeds, but ${group} does not serve`)
    if (verb !== 'deploy' || Object.keys(flags).some((flag) => !flag.startsWith('allow-'))) continue
    const matches = (leader: Leader): boolean =>
      isDeepStrictEqual(hostsOf(leader), hostsIn(file).toSorted()) &&
      membershipOf(leader).seats.length === leader.followers.length &&
      leader.followers.every(
        ({ config, process }) =>
          isDeepStrictEqual(config.retention, file.settings.retention) &&
          process.program.includes(world.version),
      )
    if (!leaders.some(matches))
      throw new Violation(`deploy succeeds, but the members of ${group} differ from the file`)
  }
}

/** The end of the advice: each group of production serves, and no second cluster is left. */
export function checkHealth(world: World): void {
  for (const { owner, group } of world.backups.filter((one) => one.owner === 'production')) {
    const { length } = writersIn(world).filter(({ data }) => data.owner === owner && data.group === group)
    if (length !== 1)
      throw new Violation(`the advice ends with ${length} clusters of ${group} that accept writes`)
  }
}

function hostsOf({ followers }: Leader): string[] {
  return followers.map(({ host }) => host.name).toSorted()
}
