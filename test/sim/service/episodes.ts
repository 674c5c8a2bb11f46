/** The faults of the service ring. Episodes run one at a time, with fault-free periods in which consumers can drain. */
import { assert } from '../../../src/base/assert.ts'
import { Prng } from '../../../src/base/prng.ts'
import { tailOf } from '../../../src/dledger/snapshot/backup-frames.ts'
import { RECREATED_TOPIC } from './clients/catalog.ts'
import type { Clients } from './clients/clients.ts'
import type { Cluster } from './member/cluster.ts'
import type { Condition } from './conditions/condition.ts'
import type { Backup } from './member/data-directory.ts'
import type { HolderNetwork } from './member/holder-network.ts'
import type { ServiceMember } from './member/member.ts'
import { HOUR_MS, RETENTION_MS, type ServiceFault } from './settings.ts'

/** A group must acknowledge a send within this time after a fault has ended, and also while its disks are slow. */
const RECOVERY_LIMIT_MS = 90_000
/** Members compare their clocks every few seconds, so a correction takes this long to propagate. */
const CLOCKS_SETTLE_MS = 15_000
const OUTAGE_MS = RETENTION_MS + 20_000

interface EpisodeContext {
  readonly cluster: Cluster
  readonly clients: Clients
  readonly prng: Prng
}

type Episode = (context: EpisodeContext) => Promise<void>

const EPISODES: Readonly<Partial<Record<ServiceFault, Episode | null>>> = {
  aged: null,
  deadLetterFlood: null,
  crash,
  powerCut,
  partition,
  breaks,
  slowDisks,
  clockStep,
  clockStepOfAll,
  tableCorruption,
  tableLoss,
  outage,
  restore,
  topicRecreation,
  restartWhileParked,
  agedQueues: null,
  upgrade: null,
  smallSteps: null,
  classicGroups: null,
  mqtt: (context) => disturbHolders(context, context.clients.mqtt?.network),
  amqp: (context) => disturbHolders(context, context.clients.amqp?.network),
}

/**
 * Runs the episodes of a seed until `faultMs`, and that of each condition once. After each episode, the group must become
 * available again.
 */
export async function runEpisodes(
  cluster: Cluster,
  clients: Clients,
  conditions: readonly Condition[],
): Promise<void> {
  const { seed, faults, faultMs } = cluster.settings
  const context = { cluster, clients, prng: new Prng(seed + 1) }
  const episodes = [...faults].flatMap((fault) => EPISODES[fault] ?? [])
  const pending = [...conditions]
  for (const condition of conditions) await condition.start()
  for (;;) {
    await cluster.sleep(context.prng.below(25_000, 5000))
    const isOver = cluster.nowMs >= faultMs
    if (isOver && pending.length === 0) return
    const condition = (isOver || context.prng.chance(0.4)) && pending.shift()
    if (condition) await condition.episode()
    else if (episodes.length > 0) await context.prng.pick(episodes)(context)
    await servesAgain(context, 'the group is available after a fault')
  }
}

/** The last step of every run: backs up each member, restores the group and starts it. */
export function restoreAll(cluster: Cluster, clients: Clients): Promise<void> {
  return restore({ cluster, clients, prng: new Prng(cluster.settings.seed + 3) })
}

function servesAgain({ cluster, clients }: EpisodeContext, property: string): Promise<void> {
  const sinceMs = cluster.nowMs
  return cluster.until(property, RECOVERY_LIMIT_MS, () => clients.producers.lastSentMs > sinceMs)
}

/** Picks a random member, with a bias toward the leader. */
function pickMember({ cluster, prng }: EpisodeContext): ServiceMember {
  const { leaders, members } = cluster
  return prng.pick(leaders.length > 0 && prng.chance(0.5) ? leaders : members)
}

/** Stops members, runs `whileStopped`, starts them, and waits until they are up. */
async function restart(
  { cluster, prng }: EpisodeContext,
  members: readonly ServiceMember[],
  whileStopped: () => Promise<void>,
): Promise<void> {
  const losesPower = prng.chance(0.7)
  for (const member of members) member.stop(losesPower)
  await whileStopped()
  for (const member of members) member.start()
  await cluster.until('a member starts', RECOVERY_LIMIT_MS, () => members.every(({ isUp }) => isUp))
}

/** Crashes one member, sometimes for long enough that the floor passes the end of its log. */
async function crash(context: EpisodeContext): Promise<void> {
  const { cluster, prng } = context
  const member = pickMember(context)
  const downMs = prng.pick([100, 3000, 10_000, 70_000])
  await cluster.during('crash of one member', async () => member.stop(prng.chance(0.7)))
  await cluster.sleep(downMs)
  await restart(context, [member], () => Promise.resolve())
}

function disturbHolders(context: EpisodeContext, network: HolderNetwork | undefined): Promise<void> {
  assert(network !== undefined, 'the seed has clients of the protocol')
  return context.prng.chance(0.5) ? transfer(context) : crashWhileWriting(context, network)
}

/** Crashes a member just after it has written to a client, so that an exchange is interrupted. */
async function crashWhileWriting(context: EpisodeContext, network: HolderNetwork): Promise<void> {
  const { cluster, prng } = context
  const writer = new Promise<ServiceMember>((resolve) => {
    let writes = prng.below(30)
    network.onWrite = (member) => writes-- === 0 && resolve(member)
  })
  const member = await Promise.race([writer, cluster.sleep(5000).then(() => pickMember(context))])
  await cluster.sleep(prng.below(5))
  await cluster.during('crash of one member', async () => member.stop(prng.chance(0.5)))
  await cluster.sleep(prng.pick([100, 3000, 15_000]))
  await restart(context, [member], () => Promise.resolve())
}

function transfer({ cluster }: EpisodeContext): Promise<void> {
  return cluster.during('leadership transfer', async () => {
    await cluster.call(({ broker }) => broker.log.handOver(new AbortController().signal))
  })
}

function powerCut(context: EpisodeContext): Promise<void> {
  const { cluster, prng } = context
  return cluster.during('crash of all members', () =>
    restart(context, cluster.members, () => cluster.sleep(prng.below(3000))),
  )
}

/** Restarts all members with parked FIFO messages in their tables, which are not received until the floor has passed them. */
async function restartWhileParked(context: EpisodeContext): Promise<void> {
  await context.clients.parkMessages(90_000)
  await context.cluster.sleep(5000)
  await powerCut(context)
  await context.cluster.sleep(40_000)
}

/** Stops the whole group for longer than the retention time. */
function outage(context: EpisodeContext): Promise<void> {
  const { cluster } = context
  return cluster.during('long outage', () =>
    restart(context, cluster.members, () => cluster.sleep(OUTAGE_MS)),
  )
}

function partition(context: EpisodeContext): Promise<void> {
  const { cluster, prng } = context
  const host = cluster.hostOf(pickMember(context))
  return cluster.during('partition', async () => {
    cluster.network.isolate(host)
    await cluster.sleep(prng.below(10_000, 500))
    cluster.network.heal()
  })
}

function breaks({ cluster, prng }: EpisodeContext): Promise<void> {
  return cluster.during('unreliable links', async () => {
    cluster.network.isUnreliable = true
    await cluster.sleep(prng.below(15_000, 5000))
    cluster.network.isUnreliable = false
  })
}

/** Every sync of every member is slow, and the leader is killed: the group must elect another and acknowledge a send. */
function slowDisks(context: EpisodeContext): Promise<void> {
  const { cluster, prng } = context
  const syncMs = prng.pick([100, 250, 500, 1000, 2000])
  return cluster.during('slow disks on all members', async () => {
    for (const member of cluster.members) member.syncFloorUs = syncMs * 1000
    await cluster.sleep(prng.below(5000))
    const { leaders } = cluster
    for (const member of leaders) member.stop(false)
    for (const member of leaders) member.start()
    await servesAgain(context, `the group is available while a sync takes ${syncMs} ms`)
    for (const member of cluster.members) member.syncFloorUs = 0
    await cluster.sleep(syncMs)
  })
}

function clockStep(context: EpisodeContext): Promise<void> {
  const { cluster, prng } = context
  const member = pickMember(context)
  return cluster.during('clock step of one member', async () => {
    member.setWallOffset(prng.pick([-HOUR_MS, -5000, 5000, HOUR_MS]))
    await cluster.sleep(prng.below(15_000, 1000))
    member.setWallOffset(0)
  })
}

/** Temporarily shifts all clocks by an hour. */
function clockStepOfAll({ cluster, clients, prng }: EpisodeContext): Promise<void> {
  const offsetMs = prng.pick([-HOUR_MS, HOUR_MS, HOUR_MS])
  const wrongMs = prng.below(20_000, 5000)
  const startMs = cluster.nowMs
  clients.wrongClocks.push({ startMs, endMs: startMs + wrongMs + CLOCKS_SETTLE_MS })
  return cluster.during('clock step of all members', async () => {
    for (const member of cluster.members) member.setWallOffset(offsetMs)
    await cluster.sleep(wrongMs)
    for (const member of cluster.members) member.setWallOffset(0)
    await cluster.sleep(CLOCKS_SETTLE_MS)
  })
}

/** Damages a row of one member or of all, while they run or while they are stopped. */
function tableCorruption(context: EpisodeContext): Promise<void> {
  const { cluster, prng } = context
  const members = prng.chance(0.7) ? [pickMember(context)] : cluster.members
  const corrupt = async (): Promise<void> => {
    for (const { directory } of members) await directory.corruptTables(prng)
  }
  if (prng.chance(0.4)) return cluster.during('corrupt tables of running members', corrupt)
  return cluster.during('corrupt tables of stopped members', () => restart(context, members, corrupt))
}

function tableLoss(context: EpisodeContext): Promise<void> {
  const { cluster, prng } = context
  const isAll = prng.chance(0.5)
  const members = isAll ? cluster.members : [pickMember(context)]
  return cluster.during(`deleted tables of ${isAll ? 'all members' : 'one member'}`, () =>
    restart(context, members, async () => {
      for (const { directory } of members) directory.loseTables()
    }),
  )
}

/** Crashes and backs up all members, and restores a new group from the backup with the most recent log. */
function restore(context: EpisodeContext): Promise<void> {
  const { cluster, clients } = context
  return cluster.during('restore after a crash', () =>
    restart(context, cluster.members, async () => {
      clients.inspector.inspect()
      const backups: Backup[] = []
      for (const { id, directory } of cluster.members)
        backups.push(await directory.save(cluster.clock, cluster.loggerOf(id)))
      const [newest] = backups
        .map(({ manifest, frames }) => ({ ...tailOf(manifest), frames }))
        .toSorted((a, b) => b.lastTerm - a.lastTerm || b.lastIndex - a.lastIndex)
      assert(newest !== undefined, 'a group has members')
      await cluster.restore(newest.frames)
    }),
  )
}

function topicRecreation({ cluster, clients }: EpisodeContext): Promise<void> {
  const { name, messageType, queueCount } = RECREATED_TOPIC
  return cluster.during('topic deleted and created again', async () => {
    await cluster.call(({ admin }) => admin.deleteTopic(name))
    await cluster.retryOnLeader(({ admin }) => admin.createTopic(name, messageType, queueCount))
    clients.recreatedMs = cluster.nowMs
  })
}
