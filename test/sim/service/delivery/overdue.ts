/** The stories of messages that outlast the retention time. Each has an ordinary topic of its own, in one broker group. */
import { assert } from '../../../../src/base/assert.ts'
import { TOPIC_TYPES } from '../../../../src/base/attributes/topic.ts'
import type { Prng } from '../../../../src/base/prng.ts'
import { DAY_MS } from '../../../../src/base/units.ts'
import { DISK_BYTES, type Group } from '../member/broker-group.ts'
import { HOUR_MS, LOG_SHAPE } from '../settings.ts'
import { nameOf } from './brokers.ts'
import { PROMISES } from './checker/promises.ts'
import type { GroupSettings } from './clients/commands.ts'
import type { PollOptions } from './clients/consumers.ts'
import type { Consumer } from './clients/protocols.ts'
import type { Outcome, SendOptions } from './clients/senders.ts'
import { BULK, BULK_BYTES } from './floods.ts'
import { SIZE_LIMIT_BYTES } from './plan.ts'
import type { Scene, Topic } from './scene.ts'
import type { Steps } from './steps.ts'
import { DiskUse } from './year/disk-use.ts'

/** Space is short once 12 segments are used, and sends fail at 16. */
const SMALL_DISK_BYTES = 20 * LOG_SHAPE.segmentBytes
/** Less than the quota for kept data on that disk. Twice as much does not fit on it. */
const BACKLOG_BYTES = 9 * LOG_SHAPE.segmentBytes
/** A leader notices a shortage in one round and acts in the next. Two rounds send less than the headroom above the reserve. */
const SENDS_PER_ROUND = 3
const HOURS_MAX = 144

type Shortage = 'the size limit' | 'a short disk'

export async function runOverdueStories(steps: Steps, prng: Prng): Promise<void> {
  const { scene } = steps
  for (const [name, run] of [
    ['longAbsence', longAbsence],
    ['hardLimit', hardLimit],
    ['slowReader', slowReader],
    ['absentReader', absentReader],
  ] as const) {
    const own = prng.split()
    if (!scene.has(name) || !scene.checker.isAgreed) continue
    const at = own.pick(scene.brokers.all)
    const messageType = name === 'longAbsence' ? TOPIC_TYPES.FIFO : TOPIC_TYPES.NORMAL
    const topic = await scene.commands.createTopic(name, { messageType, queueCount: 1, groups: [at] })
    await run(new Story(steps, topic, at, own), own)
  }
}

/** A reader leaves dead letters, messages in flight, parked and unread ones. Another replays its history as that is deleted. */
async function longAbsence(story: Story, prng: Prng): Promise<void> {
  const { scene, topic, at } = story
  // The first reader comes after retention has deleted a message.
  await story.send({ lane: 'ann' })
  await scene.expire()
  await story.send({ lane: 'ann' })
  const worker = await story.addReader('worker', { protocol: 'receive', start: 'default' })
  const auditor = await story.addReader('auditor', { protocol: 'receive', fifo: false })
  await story.send({ count: 6, lane: 'ann' })
  await story.poll(worker, { messagesMax: 1, handling: 'deadLettered' })
  // The second poll parks the messages behind that of the first.
  for (const _ of [1, 2]) await story.poll(worker, { messagesMax: 1, handling: 'held' })
  await story.poll(auditor, { handling: 'held' })
  if (prng.chance(0.5)) await story.send({ count: 2, lane: 'bob' })
  await scene.expire()
  const hasFailedOver = await story.mayChangeLeader()
  await scene.expire()
  await scene.commands.redrive(worker, topic)
  for (const reader of [worker, auditor]) await story.drain(reader)
  scene.reach('return to overdue messages that are in flight or parked')
  if (hasFailedOver) scene.reach('return to overdue messages after a leader change')

  await scene.skip(4 * DAY_MS)
  const hasRaced = await story.retainAround(() => scene.commands.reset(auditor, topic, at, 'earliest'))
  await scene.expire()
  const isReplayed = (await story.poll(auditor)) > 0
  await scene.consumers.countLosses(auditor, topic, at)
  if (hasRaced && isReplayed) scene.reach('replay between the plan of a trim and its commit')
}

/** A hard limit ends the overdue messages of a reader that is away, with those that it holds. Younger ones stay. */
async function hardLimit(story: Story, prng: Prng): Promise<void> {
  const { scene, topic, at } = story
  const { calendar, commands } = scene
  const limit = prng.pick(['topic retention', 'time to live', 'retention.hoursMax'] as const)
  const reader = await story.addReader('reader')
  const limitMs = HOURS_MAX * HOUR_MS
  await story.send({ count: 6, ...(limit === 'time to live' && { timeToLiveMs: limitMs }) })
  await story.poll(reader, { messagesMax: 2, handling: 'held' })
  if (limit === 'topic retention') await commands.setRetention(topic, limitMs)
  if (limit === 'retention.hoursMax') {
    calendar.limit(nameOf(at), limitMs)
    await at.cluster.operator.set('retention.hoursMax', HOURS_MAX)
  }
  await scene.expire()
  await scene.browse(topic, at)
  await story.send({ count: 2 })
  await story.mayChangeLeader()
  await scene.expire()
  await scene.browse(topic, at)
  const outlived = topic.model.outlived()
  assert(outlived.length === 0, PROMISES.limited, { limit, outlived })
  await story.drain(reader)
  scene.reach(`hard limit: ${limit}`)
  await at.cluster.operator.set('retention.hoursMax', undefined)
  calendar.limit(nameOf(at), Infinity)
}

/** A reader finishes one message in each round. Its topic is refused before the disk is full, and it loses nothing. */
async function slowReader(story: Story, prng: Prng): Promise<void> {
  const { scene, topic, at } = story
  const shortage = prng.pick(['the size limit', 'a short disk'] as const)
  const reader = await story.addReader('reader')
  await story.send()
  await story.drain(reader)
  await story.withShortage(shortage, async () => {
    const outcome = await story.overfill(shortage, () => story.poll(reader, { messagesMax: 1 }))
    assert(outcome === 'LIMIT_REACHED', 'the topic of a slow reader is refused when space is short', {
      shortage,
    })
    await scene.senders.send(scene.topicNamed('orders'), at)
    await story.drain(reader)
    const { owed, excused } = topic.model.of(reader.name)
    assert(owed.size + excused.size === 0, 'a slow reader loses nothing', { shortage })
  })
  scene.reach(`slow reader refuses its topic at ${shortage}`)
}

/** A reader has stopped, or polls without finishing anything. It yields, and another one keeps up. */
async function absentReader(story: Story, prng: Prng): Promise<void> {
  const { scene, topic, at } = story
  const [shortage, isPolling] = [prng.pick(['the size limit', 'a short disk'] as const), prng.chance(0.5)]
  const [absent, steady] = [await story.addReader('absent'), await story.addReader('steady')]
  await story.send()
  await story.drain(absent)
  await story.send()
  const read = async (): Promise<void> => {
    if (isPolling) await story.poll(absent, { messagesMax: 1, handling: 'held' })
    while ((await story.poll(steady)) > 0);
  }
  await scene.expire()
  await read()
  scene.record({ type: 'abandoned', topic: topic.name, group: absent.name, brokerGroup: nameOf(at) })
  await story.withShortage(shortage, async () => {
    await story.overfill(shortage, read)
    if (shortage === 'the size limit') await new DiskUse(at).checkLimit(SIZE_LIMIT_BYTES)
    for (const reader of [steady, absent]) await story.drain(reader)
  })
  scene.reach(`${isPolling ? 'polling' : 'stopped'} reader yields at ${shortage}`)
}

class Story {
  readonly scene: Scene
  readonly topic: Topic
  readonly at: Group
  readonly #steps: Steps
  readonly #prng: Prng

  constructor(steps: Steps, topic: Topic, at: Group, prng: Prng) {
    this.scene = steps.scene
    this.topic = topic
    this.at = at
    this.#steps = steps
    this.#prng = prng
  }

  async addReader(role: string, settings: Partial<GroupSettings> = {}): Promise<Consumer> {
    const name = `${this.topic.name}-${role}`
    const reader = await this.#steps.createGroup({ name, topics: [this.topic], filter: '*', ...settings })
    await this.poll(reader)
    return reader
  }

  send(options?: SendOptions): Promise<Outcome> {
    return this.scene.senders.send(this.topic, this.at, options)
  }

  poll(reader: Consumer, options?: PollOptions): Promise<number> {
    return this.scene.consumers.poll(reader, this.topic, this.at, options)
  }

  drain(reader: Consumer): Promise<void> {
    return this.scene.consumers.drain(reader, this.topic, [this.at])
  }

  async mayChangeLeader(chance = 0.6): Promise<boolean> {
    const isChanged = this.#prng.chance(chance) && this.scene.has('leaderChanges')
    if (isChanged) await this.scene.brokers.changeLeader(this.at, this.#prng)
    return isChanged
  }

  /** Runs a round, and `work` between its plan for the topic and the trim, which is otherwise too short a time to meet. */
  async retainAround(work: () => Promise<void>): Promise<boolean> {
    const { retention, machine } = this.at.leader
    const trimLimit = retention.overdue.trimLimit.bind(retention.overdue)
    let hasRun = false
    retention.overdue.trimLimit = async (queue, ...others) => {
      const limit = await trimLimit(queue, ...others)
      if (hasRun || queue.topicId !== machine.topic(this.topic.name)?.id) return limit
      hasRun = true
      await work()
      return limit
    }
    await this.at.retain()
    retention.overdue.trimLimit = trimLimit
    return hasRun
  }

  /** Runs `work` under a size limit or on small disks, and then lets its messages age. */
  async withShortage(shortage: Shortage, work: () => Promise<void>): Promise<void> {
    const { scene, at } = this
    const setSpace = async (limitBytes: number | undefined, diskBytes: number): Promise<void> => {
      scene.record({ type: 'quotaSet', quotaBytes: (limitBytes ?? diskBytes) / 2 })
      for (const { member } of at.hosts) member.resizeDisk(diskBytes)
      await at.cluster.operator.set('retention.bytes', limitBytes)
      await at.retain()
    }
    if (shortage === 'the size limit') {
      scene.calendar.crowd(nameOf(at))
      await setSpace(SIZE_LIMIT_BYTES, DISK_BYTES)
    } else {
      scene.record({ type: 'space', brokerGroup: nameOf(at), isShort: true })
      await setSpace(undefined, SMALL_DISK_BYTES)
    }
    await work()
    await setSpace(undefined, DISK_BYTES)
    await scene.expire()
    scene.calendar.relieve(nameOf(at))
  }

  /** Sends more than there is room for, until a send is refused. On a small disk, the first half becomes overdue by age. */
  async overfill(shortage: Shortage, read: () => Promise<unknown>): Promise<Outcome> {
    if (shortage === 'the size limit') return this.#pour(2 * SIZE_LIMIT_BYTES, read)
    await this.#pour(BACKLOG_BYTES, read)
    for (const _ of [1, 2]) {
      await this.send()
      await read()
      await this.scene.skip(2 * DAY_MS)
      await this.at.retain()
    }
    return this.#pour(BACKLOG_BYTES, read)
  }

  async #pour(bytes: number, read: () => Promise<unknown>): Promise<Outcome> {
    for (let count = 0; count * BULK_BYTES < bytes; count++) {
      const outcome = await this.send(BULK)
      if (outcome !== 'accepted') return outcome
      if (count % SENDS_PER_ROUND > 0) continue
      await read()
      await this.mayChangeLeader(0.1)
      await this.at.retain()
    }
    return 'accepted'
  }
}
