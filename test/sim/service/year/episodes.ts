/** The rare stories of a year. Each has its own topics, and ordinary weeks pass during it. */
import { assert } from '../../../../src/base/assert.ts'
import { TOPIC_TYPES } from '../../../../src/base/attributes/topic.ts'
import type { Prng } from '../../../../src/base/prng.ts'
import type { ListForwardsResponse } from '../../../../src/rpc/generated/admin-types.ts'
import { HOUR_MS } from '../settings.ts'
import type { TopicOracle } from './oracle.ts'
import { DAY_MS, DISK_BYTES, type Episode, SIZE_LIMITS } from './plan.ts'
import { drain } from './reader.ts'
import { BULK, BULK_BYTES, type Outcome } from './senders.ts'
import { LONG_DAYS, type Weeks } from './weeks.ts'

const PERMISSIONS = { read: 2, both: 4 }
/** The bulk sends between two retention rounds. */
const SENDS_PER_ROUND = 4
const LIMIT_BYTES = Math.max(...SIZE_LIMITS)
const RECOVERY_MS_MAX = 60_000

export const STORIES: Readonly<Record<Episode, (weeks: Weeks, prng: Prng) => Promise<void>>> = {
  heldReset,
  firstReader,
  purgedStart,
  forward,
  lateReader: unusual(lateReader),
  lowerHours: unusual(lowerHours),
  fullQuota: unusual(fullQuota),
  fullDisk: unusual(fullDisk),
}

/** A purge and a replay of backlogs that are in flight or parked, and have partly left their queues. */
async function heldReset(weeks: Weeks): Promise<void> {
  const { commands, senders, group } = weeks
  const topic = await commands.createKeepingTopic('held', 2, TOPIC_TYPES.FIFO)
  const readers = [await commands.addGroup(topic, 'latest', true), await commands.addGroup(topic, 'latest')]
  await senders.send(topic, { count: 8, messageType: TOPIC_TYPES.FIFO, lane: 'a' })
  const purged = await commands.createKeepingTopic('abandoned')
  const absent = await commands.addGroup(purged, 'latest')
  await senders.send(purged, { count: 4 })
  for (const reader of [...readers, absent]) await reader.hold(8)
  await weeks.pass(LONG_DAYS)
  await commands.purge(purged)
  await commands.deleteTopic(purged)
  await senders.send(topic, { count: 4, messageType: TOPIC_TYPES.FIFO, lane: 'b' })
  for (const reader of readers) await reader.hold(12)
  await weeks.retain()
  for (const { account } of readers) await commands.reset(account, 'earliest')
  await weeks.pass(LONG_DAYS)
  for (const reader of readers) await drain(group, reader)
  await commands.deleteTopic(topic)
}

/** The first group comes after older messages have expired. */
async function firstReader(weeks: Weeks): Promise<void> {
  const { commands, senders, group } = weeks
  const topic = await commands.createKeepingTopic('unread', 2)
  await senders.sendToAllQueues(topic, { timeToLiveMs: DAY_MS })
  await senders.sendToAllQueues(topic, { count: 3 })
  await weeks.pass(LONG_DAYS)
  const reader = await commands.addGroup(topic, 'default')
  await weeks.pass()
  await drain(group, reader)
  await commands.deleteTopic(topic)
}

/** A purge finds messages in only some queues. */
async function purgedStart({ commands, senders, group }: Weeks): Promise<void> {
  for (const isKeeping of [false, true]) {
    const topic = await commands.createTopic(`purged-${isKeeping}`, 4)
    if (isKeeping) await commands.setKeeping(topic, true)
    for (const queueId of [0, 2]) await senders.send(topic, { queueId })
    await commands.purge(topic)
    await senders.sendToAllQueues(topic)
    await drain(group, await commands.addGroup(topic, 'default'))
    await commands.deleteTopic(topic)
  }
}

/** A paused forward keeps what a group has consumed. As the only reader, it releases what it has copied. */
async function forward(weeks: Weeks): Promise<void> {
  const { commands, senders, group } = weeks
  const source = await commands.createKeepingTopic('source', 2)
  const target = await commands.createKeepingTopic('target', 2)
  const [atSource, atTarget] = [
    await commands.addGroup(source, 'latest'),
    await commands.addGroup(target, 'latest'),
  ]
  const permit = (permission: number): Promise<void> =>
    group.rpc('Admin', 'UpdateTopic', { name: target.name, permission })
  const route = { from: source.name, to: target.name }
  await group.rpc('Admin', 'StartForward', route)
  await permit(PERMISSIONS.read)
  await senders.sendToAllQueues(source, { count: 3 })
  const copies = atSource.account.owed
  await drain(group, atSource)
  await weeks.pass(LONG_DAYS)
  await permit(PERMISSIONS.both)
  for (const message of copies) target.sent(message)
  await untilForwarded(weeks)
  await drain(group, atTarget)
  await commands.deleteGroup(atSource)
  await commands.deleteGroup(atTarget)
  await senders.sendToAllQueues(source)
  await untilForwarded(weeks)
  await weeks.pass(LONG_DAYS)
  const { queues } = await commands.describeTopic(source)
  const isEmpty = queues.every(({ minOffset, nextOffset }) => minOffset === nextOffset)
  assert(isEmpty, 'a topic does not keep what its only reader, a forward, has copied', { queues })
  await group.rpc('Admin', 'StopForward', route)
  for (const topic of [source, target]) await commands.deleteTopic(topic)
}

async function untilForwarded({ group }: Weeks): Promise<void> {
  for (const endMs = group.cluster.nowMs + RECOVERY_MS_MAX; ; await group.cluster.sleep(200)) {
    const { forwards } = await group.rpc<ListForwardsResponse>('Admin', 'ListForwards', {})
    if (forwards.every(({ waiting }) => waiting === 0)) return
    assert(group.cluster.nowMs < endMs, 'a forward catches up', { forwards })
  }
}

/** A new group or a replay reads a consumed history that is larger than the quota. */
async function lateReader(weeks: Weeks, prng: Prng): Promise<void> {
  const { commands, senders, group } = weeks
  const topic = await commands.createKeepingTopic('busy')
  const reader = await commands.addGroup(topic, 'latest')
  const holdsFirst = prng.chance(0.3)
  if (holdsFirst) {
    await senders.send(topic)
    await reader.hold(1)
  }
  await flood(weeks, topic, 0.6 * LIMIT_BYTES, async () => {
    while ((await reader.consume(SENDS_PER_ROUND * BULK.count, 0)) > 0);
  })
  const replays = prng.chance(0.5)
  if (replays) await commands.reset(reader.account, 'earliest')
  else await (await commands.addGroup(topic, 'earliest')).consume(1, 0)
  await weeks.retain()
  // A replay returns the held message to its queue, which keeps it with the history behind it.
  if (holdsFirst && replays) await checkNamedIfRefused(weeks, topic)
  else await senders.send(topic)
  await weeks.sendAsBystanders()
  await weeks.pass()
  for (const one of commands.readersOf(topic)) await drain(group, one)
  await commands.deleteTopic(topic)
}

/** `retention.hours` falls below the retention time of a topic that is larger than the quota. */
async function lowerHours(weeks: Weeks): Promise<void> {
  const { commands, senders, group } = weeks
  const { operator } = group.cluster
  const topic = await commands.createTopic('history')
  await operator.set('retention.hours', 168)
  await group.rpc('Admin', 'UpdateTopic', { name: topic.name, retentionMs: 96 * HOUR_MS })
  await flood(weeks, topic, 0.6 * LIMIT_BYTES)
  await operator.set('retention.hours', 72)
  await weeks.retain()
  await weeks.sendAsBystanders()
  await senders.send(topic)
  await weeks.pass(LONG_DAYS)
  await senders.send(topic)
  await commands.deleteTopic(topic)
}

/** A backlog fills the quota, and ordinary traffic turns the log over. */
async function fullQuota(weeks: Weeks): Promise<void> {
  const { commands, group, topics } = weeks
  const topic = await commands.createKeepingTopic('backlog')
  const reader = await commands.addGroup(topic, 'latest')
  await fill(weeks, topic, 'LIMIT_REACHED')
  await weeks.sendAsBystanders()
  await flood(weeks, topics.clicks, LIMIT_BYTES)
  await weeks.pass()
  await drain(group, reader)
  await commands.deleteTopic(topic)
}

/** Without a size limit, a backlog fills its quota and ordinary traffic the rest of the disk. */
async function fullDisk(weeks: Weeks): Promise<void> {
  const { commands, senders, group, topics } = weeks
  const { cluster } = group
  const topic = await commands.createKeepingTopic('away')
  const reader = await commands.addGroup(topic, 'latest')
  await weeks.setLimit(undefined)
  await cluster.during('full disks', async () => {
    await fill(weeks, topic, 'LIMIT_REACHED')
    await fill(weeks, topics.clicks, 'DISK_FULL')
    await weeks.setLimit(Math.floor(0.6 * DISK_BYTES))
    for (let rounds = 0; (await senders.trySend(topics.clicks, BULK)) !== 'accepted'; rounds++) {
      assert(rounds < 8, 'a lower retention.bytes frees a full disk', weeks.disk.parts)
      await group.retain()
      await cluster.sleep(1000)
    }
  })
  await weeks.retain()
  await weeks.sendAsBystanders()
  await checkNamedIfRefused(weeks, topic)
  await drain(group, reader)
  await commands.deleteTopic(topic)
}

async function checkNamedIfRefused({ group, senders }: Weeks, topic: TopicOracle): Promise<void> {
  if ((await senders.trySend(topic, {})) === 'accepted') return
  const { name } = topic
  const { verdict, findings } = await group.status()
  const isNamed = findings.some((one) => one.code === 'kept-quota-exceeded' && one.topic === name)
  assert(verdict !== 'healthy' && isNamed, 'status names the topic of an overrun', {
    name,
    verdict,
    findings,
  })
  group.cluster.tally.add('reached: overrun named')
}

/** Sends about `bytes`, with a retention round as often as a real group has one for its share of the size limit. */
async function flood(
  weeks: Weeks,
  topic: TopicOracle,
  bytes: number,
  beforeRound?: () => Promise<void>,
): Promise<void> {
  for (let sentBytes = 0; sentBytes < bytes; sentBytes += SENDS_PER_ROUND * BULK_BYTES) {
    for (let count = 0; count < SENDS_PER_ROUND; count++) await weeks.senders.send(topic, BULK)
    await beforeRound?.()
    await weeks.retain()
  }
}

async function fill(weeks: Weeks, topic: TopicOracle, refusal: Outcome): Promise<void> {
  for (let count = 1; ; count++) {
    const outcome = await weeks.senders.trySend(topic, BULK)
    if (outcome === refusal) return
    const facts = { topic: topic.name, outcome, count }
    assert(
      outcome === 'accepted' && count * BULK_BYTES < DISK_BYTES,
      `sends are accepted until ${refusal}`,
      facts,
    )
    if (count % SENDS_PER_ROUND === 0) await weeks.retain()
  }
}

/** An episode with much data starts with the largest size limit and a nearly empty log, and leaves the same. */
function unusual(story: (weeks: Weeks, prng: Prng) => Promise<void>): typeof story {
  return async (weeks, prng) => {
    weeks.isUnusual = true
    await weeks.setLimit(LIMIT_BYTES)
    await story(weeks, prng)
    await weeks.setLimit(LIMIT_BYTES)
    await weeks.pass(LONG_DAYS)
    weeks.isUnusual = false
  }
}
