/** The rare stories of a year. Each has its own topics, and ordinary weeks pass during it. */
import { assert } from '../../../../../src/base/assert.ts'
import { TOPIC_TYPES } from '../../../../../src/base/attributes/topic.ts'
import type { Prng } from '../../../../../src/base/prng.ts'
import { DAY_MS } from '../../../../../src/base/units.ts'
import type {
  GroupDescription,
  ListForwardsResponse,
  TopicDescription,
} from '../../../../../src/rpc/generated/admin-types.ts'
import { DISK_BYTES } from '../../member/broker-group.ts'
import { HOUR_MS } from '../../settings.ts'
import { nameOf } from '../brokers.ts'
import type { Outcome, SendOptions } from '../clients/senders.ts'
import { BULK, BULK_BYTES } from '../floods.ts'
import type { Episode } from '../plan.ts'
import type { Topic } from '../scene.ts'
import { LONG_DAYS, SIZE_LIMITS, type Weeks } from './weeks.ts'

const PERMISSIONS = { read: 2, both: 4 }
/** The bulk sends between two retention rounds. */
const SENDS_PER_ROUND = 4
const LIMIT_BYTES = Math.max(...SIZE_LIMITS)
const RECOVERY_MS_MAX = 60_000
const KEEPING = { keeps: true, queueCount: 1 }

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
  const { commands } = weeks.scene
  const topic = await commands.createTopic('held', { keeps: true, messageType: TOPIC_TYPES.FIFO })
  const readers = [
    await weeks.addGroup(topic, 'latest', { fifo: true }),
    await weeks.addGroup(topic, 'latest'),
  ]
  await weeks.send(topic, { count: 8, lane: 'a' })
  const purged = await commands.createTopic('abandoned', KEEPING)
  const absent = await weeks.addGroup(purged, 'latest')
  await weeks.send(purged, { count: 4 })
  for (const reader of [...readers, absent]) await weeks.hold(reader, 8)
  await weeks.send(purged)
  await weeks.poll(absent)
  await weeks.scene.expire()
  await weeks.pass(LONG_DAYS)
  await commands.purge(purged)
  await commands.deleteTopic(purged)
  await weeks.send(topic, { count: 4, lane: 'b' })
  for (const reader of readers) await weeks.hold(reader, 12)
  await weeks.retain()
  for (const reader of readers) await commands.reset(reader, topic, weeks.group, 'earliest')
  await weeks.pass(LONG_DAYS)
  await drainAndDelete(weeks, topic)
}

/** The first group comes after older messages have expired. */
async function firstReader(weeks: Weeks): Promise<void> {
  const topic = await weeks.scene.commands.createTopic('unread', { keeps: true })
  await sendToAllQueues(weeks, topic, { timeToLiveMs: DAY_MS })
  await sendToAllQueues(weeks, topic, { count: 3 })
  await weeks.pass(LONG_DAYS)
  await weeks.addGroup(topic, 'default')
  await weeks.pass()
  await drainAndDelete(weeks, topic)
}

/** A purge finds messages in only some queues. */
async function purgedStart(weeks: Weeks): Promise<void> {
  const { commands } = weeks.scene
  for (const keeps of [false, true]) {
    const topic = await commands.createTopic(`purged-${keeps}`, { keeps, queueCount: 4 })
    // The first subscription starts at the oldest message in any case.
    if (!keeps) await weeks.addGroup(topic, 'latest')
    for (const queueId of [0, 2]) await weeks.send(topic, { queueId })
    await commands.purge(topic)
    await sendToAllQueues(weeks, topic)
    const { name } = await weeks.addGroup(topic, 'default')
    const { queues } = await weeks.group.rpc<GroupDescription>('Admin', 'DescribeGroup', { name })
    const lags = queues.map(({ lag }) => lag)
    assert(new Set(lags).size === 1, 'a new group starts in the same way in all queues', { name, lags })
    await drainAndDelete(weeks, topic)
  }
}

/** A paused forward keeps what a group has consumed. As the only reader, it releases what it has copied. */
async function forward(weeks: Weeks): Promise<void> {
  const { scene, group } = weeks
  const { commands } = scene
  const source = await commands.createTopic('source', { keeps: true })
  const target = await commands.createTopic('target', { keeps: true })
  const [atSource, atTarget] = [
    await weeks.addGroup(source, 'latest'),
    await weeks.addGroup(target, 'latest'),
  ]
  const permit = (permission: number): Promise<void> =>
    group.rpc('Admin', 'UpdateTopic', { name: target.name, permission })
  const route = { from: source.name, to: target.name }
  await group.rpc('Admin', 'StartForward', route)
  await permit(PERMISSIONS.read)
  await sendToAllQueues(weeks, source, { count: 3 })
  await weeks.drain(atSource)
  await weeks.pass(LONG_DAYS)
  await permit(PERMISSIONS.both)
  await untilForwarded(weeks)
  const copies = { keys: [...source.model.messages.keys()], lane: '', bodyBytes: 0, hasTimeToLive: false }
  scene.record({ type: 'sent', topic: target.name, brokerGroup: nameOf(group), ...copies })
  await weeks.drain(atTarget)
  for (const consumer of [atSource, atTarget]) await commands.deleteGroup(consumer)
  await sendToAllQueues(weeks, source)
  await untilForwarded(weeks)
  await weeks.pass(LONG_DAYS)
  const { queues } = await group.rpc<TopicDescription>('Admin', 'DescribeTopic', { name: source.name })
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
  const { commands } = weeks.scene
  const topic = await commands.createTopic('busy', KEEPING)
  const reader = await weeks.addGroup(topic, 'latest')
  if (prng.chance(0.3)) {
    await weeks.send(topic)
    await weeks.hold(reader, 1)
  }
  await flood(weeks, topic, 0.6 * LIMIT_BYTES, async () => {
    while ((await weeks.poll(reader)) > 0);
  })
  if (prng.chance(0.5)) await commands.reset(reader, topic, weeks.group, 'earliest')
  else await weeks.poll(await weeks.addGroup(topic, 'earliest'), { messagesMax: 1 })
  await weeks.retain()
  await checkNamedIfRefused(weeks, topic)
  await weeks.sendAsBystanders()
  await weeks.pass()
  await drainAndDelete(weeks, topic)
}

/** `retention.hours` falls below the retention time of a topic that is larger than the quota. */
async function lowerHours(weeks: Weeks): Promise<void> {
  const { scene, group } = weeks
  const { operator } = group.cluster
  const topic = await scene.commands.createTopic('history', { queueCount: 1 })
  await operator.set('retention.hours', 168)
  await group.rpc('Admin', 'UpdateTopic', { name: topic.name, retentionMs: 96 * HOUR_MS })
  await flood(weeks, topic, 0.6 * LIMIT_BYTES)
  await operator.set('retention.hours', 72)
  await weeks.retain()
  await weeks.sendAsBystanders()
  await weeks.send(topic)
  await weeks.pass(LONG_DAYS)
  await weeks.send(topic)
  await scene.commands.deleteTopic(topic)
}

/** A backlog fills the quota, and ordinary traffic turns the log over. */
async function fullQuota(weeks: Weeks): Promise<void> {
  const topic = await weeks.scene.commands.createTopic('backlog', KEEPING)
  await weeks.addGroup(topic, 'latest')
  await fill(weeks, topic, 'LIMIT_REACHED')
  await weeks.sendAsBystanders()
  await flood(weeks, weeks.topics.clicks, LIMIT_BYTES)
  await weeks.pass()
  await drainAndDelete(weeks, topic)
}

/** Without a size limit, a backlog fills its quota and ordinary traffic the rest of the disk. */
async function fullDisk(weeks: Weeks): Promise<void> {
  const { scene, group, topics } = weeks
  const topic = await scene.commands.createTopic('away', KEEPING)
  await weeks.addGroup(topic, 'latest')
  await weeks.setLimit(undefined)
  await scene.cluster.during('full disks', async () => {
    await fill(weeks, topic, 'LIMIT_REACHED')
    await fill(weeks, topics.clicks, 'DISK_FULL')
    await weeks.setLimit(Math.floor(0.6 * DISK_BYTES))
    for (
      let rounds = 0;
      (await weeks.send(topics.clicks, { ...BULK, mayFillDisk: true })) !== 'accepted';
      rounds++
    ) {
      assert(rounds < 8, 'a lower retention.bytes frees a full disk', weeks.disk.parts)
      await group.retain()
      await scene.cluster.sleep(1000)
    }
  })
  await weeks.retain()
  await weeks.sendAsBystanders()
  await checkNamedIfRefused(weeks, topic)
  await drainAndDelete(weeks, topic)
}

async function checkNamedIfRefused(weeks: Weeks, topic: Topic): Promise<void> {
  if ((await weeks.send(topic)) === 'accepted') return
  const { name } = topic
  const { verdict, findings } = await weeks.group.status()
  const isNamed = findings.some((one) => one.code === 'kept-quota-exceeded' && one.topic === name)
  assert(verdict !== 'healthy' && isNamed, 'status names the topic of an overrun', {
    name,
    verdict,
    findings,
  })
  weeks.scene.reach('overrun named')
}

async function sendToAllQueues(weeks: Weeks, topic: Topic, options: SendOptions = {}): Promise<void> {
  for (let queueId = 0; queueId < topic.queueCount; queueId++)
    await weeks.send(topic, { ...options, queueId })
}

async function drainAndDelete(weeks: Weeks, topic: Topic): Promise<void> {
  for (const consumer of weeks.scene.consumers.of(topic)) await weeks.drain(consumer)
  await weeks.scene.commands.deleteTopic(topic)
}

/** Sends about `bytes`, with a retention round as often as a real group has one for its share of the size limit. */
async function flood(
  weeks: Weeks,
  topic: Topic,
  bytes: number,
  beforeRound?: () => Promise<void>,
): Promise<void> {
  for (let sentBytes = 0; sentBytes < bytes; sentBytes += SENDS_PER_ROUND * BULK_BYTES) {
    for (let count = 0; count < SENDS_PER_ROUND; count++) await weeks.send(topic, BULK)
    await beforeRound?.()
    await weeks.retain()
  }
}

async function fill(weeks: Weeks, topic: Topic, refusal: Outcome): Promise<void> {
  for (let count = 1; ; count++) {
    const outcome = await weeks.send(topic, { ...BULK, mayFillDisk: refusal === 'DISK_FULL' })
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
