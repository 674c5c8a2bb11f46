/**
 * Migrates one topic: reads back what the new cluster has, copies the rest, moves positions, and counts from a second
 * reading. It keeps no state of its own, so a run can end at any point.
 */
import { sum } from '../../base/collections.ts'
import { BrokerError } from '../../base/errors.ts'
import { IllegalMessage } from '../../messaging/classic/message/illegal-message.ts'
import type { MessageRecord } from '../../frontends/classic/message/record-reader.ts'
import { type Mark, markOf, marked, type Original, originalOf } from './marks.ts'
import { type NewQueue, NewTopic } from './new-topic.ts'
import type { DelayedMessage } from './old-delays.ts'
import { type Peer, type Queue, type Range, retrying } from './peer.ts'

/** RocketMQ's `MessageSysFlag.INNER_BATCH_FLAG`: the record holds several messages. */
const SYS_FLAG_INNER_BATCH = 0x80
/** RocketMQ's timer store can deliver this much before the due time (timerPrecisionMs). */
const EARLY_MS = 1_000

/** A queue of the old cluster. */
export interface OldQueue {
  /** Its name in marks. */
  readonly origin: string
  readonly peer: Peer
  readonly queue: Queue
  /** What at least one of the groups has not consumed; everything if the topic has no group. */
  readonly unconsumed: Range
  /** By group, within the queue's offsets. */
  readonly positions: ReadonlyMap<string, number>
  /** The groups whose offsets the broker has lost in a failover. `positions` has the start of the queue for them. */
  readonly lostGroups?: readonly string[]
  /** Of a pop consumer's retry topic: the topic that its messages were sent to. */
  readonly firstTopic: string | undefined
}

export interface TopicJob {
  readonly topic: string
  readonly groups: readonly string[]
  readonly from: readonly OldQueue[]
  readonly delayed: readonly DelayedMessage[]
  /** Empty in a dry run if the topic does not exist yet. */
  readonly to: readonly NewQueue[]
}

export interface RunOptions {
  readonly dryRun: boolean
  /** Also copy messages that may then be repeated or out of order. */
  readonly force: boolean
  /** Reports progress: messages were read back from the new cluster, or stored in it. */
  readonly onRead: () => void
  readonly onStored: (count: number) => void
}

export interface TopicCounts {
  readonly topic: string
  /** In the old cluster's queues. */
  readonly unconsumed: number
  readonly delayed: number
  /** By this run. */
  readonly copied: number
  /** Read back from the new cluster, with the digest of the original. */
  readonly verified: number
  readonly missing: number
  readonly duplicates: number
  readonly groups: readonly GroupCounts[]
  readonly problems: readonly string[]
}

export interface GroupCounts {
  readonly group: string
  /** In the old cluster's queues. */
  readonly unconsumed: number
  /** Copies of those at or after the group's position in the new cluster. */
  readonly waiting: number
  /** Copies of those that the group has consumed in the new cluster, or that were copied as delayed messages. */
  readonly elsewhere: number
  readonly missing: number
  /** Copies after its position that it had consumed in the old cluster. */
  readonly repeats: number
}

/** Counts what the new cluster has at the time of the call. */
export type Proof = () => Promise<TopicCounts>

/** A failure becomes a problem in the counts. */
export async function migrateTopic(job: TopicJob, options: RunOptions): Promise<Proof> {
  let copied = 0
  const onStored = (count: number): void => {
    copied += count
    options.onStored(count)
  }
  const failed = (error: unknown): TopicCounts => {
    if (!(error instanceof BrokerError)) throw error
    return { ...unverified(job), copied, problems: [error.message] }
  }
  try {
    const migration = await retrying(() => new TopicMigration(job, { ...options, onStored }).run())
    return () => migration.count().then((counts) => ({ ...counts, copied }), failed)
  } catch (error) {
    const counts = failed(error)
    return () => Promise.resolve(counts)
  }
}

/** The counts of a topic of which nothing was read back. */
export function unverified({ topic, from, delayed }: Omit<TopicJob, 'to'>): TopicCounts {
  const unconsumed = sum(from.map((old) => sizeOf(old.unconsumed)))
  const nothing = { copied: 0, verified: 0, duplicates: 0, groups: [], problems: [] }
  return { topic, unconsumed, delayed: delayed.length, missing: unconsumed + delayed.length, ...nothing }
}

/** A `queued` message has entered its old queue since it was listed as delayed, and is counted there. */
type DelayedState = 'uncopied' | 'copied' | 'queued'

class TopicMigration {
  #job: TopicJob
  readonly #options: RunOptions
  readonly #target: NewTopic
  readonly #problems = new Set<string>()
  /** The offsets in each old queue of the messages that were copied while they were delayed. */
  readonly #copiedDelayed = new Map<OldQueue, number[]>()
  /** By digest: how many of those messages there are. Each delayed copy stands for only one. */
  readonly #matched = new Map<string, number>()

  constructor(job: TopicJob, options: RunOptions) {
    this.#job = job
    this.#options = options
    const watched = new Set(job.delayed.map(({ digest }) => digest))
    this.#target = new NewTopic(job.topic, job.to, watched, options.onStored)
  }

  async run(): Promise<this> {
    const { dryRun, onRead } = this.#options
    const target = this.#target
    if (!dryRun) await target.open()
    await target.readBack(onRead)
    const from: OldQueue[] = []
    for (const old of this.#job.from) {
      await this.#requireSameQueue(old)
      from.push(await this.#withLostPositions(old))
    }
    this.#job = { ...this.#job, from }
    // A group that starts during the copy must not start after it.
    if (!dryRun) await this.#movePositions()
    for (const old of from) await this.#storing(old.origin, () => this.#copyQueue(old))
    if (dryRun) return this
    // Some of the delayed messages may have been in the queues by now.
    await target.readBack(onRead)
    if (this.#job.delayed.length > 0) {
      await this.#storing('the delayed messages', () => this.#copyDelayed())
      await target.readBack(onRead)
    }
    await this.#movePositions()
    return this
  }

  /** Offsets in marks mean nothing once the old topic has been created again. */
  async #requireSameQueue({ origin, peer, queue }: OldQueue): Promise<void> {
    const last = this.#target.copies.last(origin)
    if (last === undefined) return
    const { start, end } = await peer.range(queue)
    if (last.oldOffset < start) return
    const original = last.oldOffset < end ? await readOne(peer, queue, last.oldOffset) : undefined
    const copy = await readOne(last.place.peer, last.place.queue, last.newOffset)
    const { topic } = this.#job
    if (original && copy && originalOf(original, topic).digest === markOf(copy, topic)?.digest) return
    const text = `${origin} no longer has the message that was copied from offset ${last.oldOffset}: it was created again, lost messages in a failover, or belongs to another cluster; delete the new topic to start over`
    throw new BrokerError('ILLEGAL_OPERATION', text)
  }

  /** A group whose old offset is lost continues at the position that an earlier run has given it. */
  async #withLostPositions(old: OldQueue): Promise<OldQueue> {
    const { origin, unconsumed, lostGroups = [] } = old
    const { copies } = this.#target
    const place = copies.last(origin)?.place
    if (place === undefined || lostGroups.length === 0) return old
    const positions = new Map(old.positions)
    for (const group of lostGroups) {
      const stored = await place.peer.position(group, place.queue)
      const offset = stored === undefined ? 0 : copies.oldOffsetAt(origin, stored)
      positions.set(group, Math.min(Math.max(offset, unconsumed.start), unconsumed.end))
    }
    return { ...old, positions, unconsumed: { ...unconsumed, start: Math.min(...positions.values()) } }
  }

  async #copyQueue(old: OldQueue): Promise<void> {
    const { origin, peer, queue, unconsumed } = old
    const { copies, isTrimmed } = this.#target
    const last = copies.last(origin)
    const to = this.#placeOf(old)
    const copiedDelayed: number[] = []
    this.#copiedDelayed.set(old, copiedDelayed)
    for (const gap of copies.gaps(origin, unconsumed)) {
      // A dry run reads only to tell which messages were copied while they were delayed.
      if (this.#options.dryRun && !copies.hasAnyDelayed) continue
      const isBehind = last === undefined ? isTrimmed : gap.start < last.oldOffset
      for await (const record of peer.read(queue, gap)) {
        const original = this.#originalOf(record, old)
        if (this.#matchDelayedCopy(original)) copiedDelayed.push(record.queueOffset)
        else if (isBehind && !this.#options.force) this.#problems.add(behindText(origin, isTrimmed))
        else if (!this.#options.dryRun && to !== undefined) {
          await this.#target.append(to, marked(original, origin, record.queueOffset), 0)
        }
      }
    }
  }

  /** Whether a message in an old queue was copied while it was delayed. Delivery erases its delay, but cannot precede it. */
  #matchDelayedCopy({ digest, record }: Original): boolean {
    const matched = this.#matched.get(digest) ?? 0
    const dueMs = this.#target.copies.dueTimes(digest)[matched]
    if (dueMs === undefined || dueMs - EARLY_MS >= record.storedMs) return false
    this.#matched.set(digest, matched + 1)
    return true
  }

  /** Matches the delayed messages with copies from before or after their due time. Each copy stands for only one. */
  async #delayedByState(): Promise<Record<DelayedState, DelayedMessage[]>> {
    const { copies } = this.#target
    const used = new Set<Mark | string>()
    const stateOf = async ({ digest, dueMs }: DelayedMessage): Promise<DelayedState> => {
      const dueTimes = copies.dueTimes(digest)
      if (dueTimes.includes(dueMs))
        return dueTimes.indexOf(dueMs) < (this.#matched.get(digest) ?? 0) ? 'queued' : 'copied'
      let copy: Mark | string | undefined = dueTimes.includes(0) && !used.has(digest) ? digest : undefined
      for (const mark of copies.fromQueues(digest))
        if (!used.has(mark) && (await this.#storedMsOf(mark)) > dueMs - EARLY_MS) copy ??= mark
      if (copy === undefined) return 'uncopied'
      used.add(copy)
      return copy === digest ? 'copied' : 'queued'
    }
    const byState: Record<DelayedState, DelayedMessage[]> = { uncopied: [], copied: [], queued: [] }
    for (const one of this.#job.delayed) byState[await stateOf(one)].push(one)
    return byState
  }

  /** When the original of a copy entered its old queue; 0 if it is gone. */
  async #storedMsOf({ origin, offset = 0 }: Mark): Promise<number> {
    const old = this.#job.from.find((one) => one.origin === origin)
    return (old && (await readOne(old.peer, old.queue, offset)))?.storedMs ?? 0
  }

  async #copyDelayed(): Promise<void> {
    const { from } = this.#job
    const places = new Map(from.map((old) => [old, this.#placeOf(old)]))
    for (const { broker, topic, queueId, offset, dueMs, target } of (await this.#delayedByState()).uncopied) {
      const held = from.filter(({ peer, queue }) => peer === broker.peer && queue.topic === target.topic)
      const old = held.find(({ queue }) => queue.queueId === target.queueId) ?? held[0]
      const to = old && places.get(old)
      const record = await readOne(broker.peer, { topic, queueId }, offset)
      if (old === undefined || to === undefined || record === undefined) continue
      await this.#target.append(to, marked(this.#originalOf(record, old), old.origin, { dueMs }), dueMs)
    }
  }

  /** An old queue stays with the new queue that has its copies. Otherwise the nth old queue becomes the nth new one. */
  #placeOf(old: OldQueue): NewQueue | undefined {
    const { from, to } = this.#job
    return this.#target.copies.last(old.origin)?.place ?? to[from.indexOf(old) % to.length]
  }

  #originalOf(record: MessageRecord, { firstTopic }: OldQueue): Original {
    if ((record.sysFlag & SYS_FLAG_INNER_BATCH) !== 0)
      throw new IllegalMessage('batches of BatchCQ topics cannot be read')
    const original = originalOf(record, this.#job.topic)
    if (firstTopic !== undefined) original.properties.set('RETRY_TOPIC', firstTopic)
    return original
  }

  /** A message that cannot be stored stops its own queue only. */
  async #storing(what: string, copy: () => Promise<void>): Promise<void> {
    try {
      try {
        await copy()
      } finally {
        await this.#target.flush()
      }
    } catch (error) {
      if (!(error instanceof IllegalMessage)) throw error
      this.#problems.add(`the copy of ${what} stopped at a message that cannot be stored: ${error.message}`)
    }
  }

  /** A position only moves forward, and only over copies. That of running consumers is theirs. */
  async #movePositions(): Promise<void> {
    const target = this.#target
    for (const group of this.#job.groups) {
      const consumed = new Map(
        this.#job.from.map(({ origin, positions }) => [origin, positions.get(group) ?? 0]),
      )
      for (const place of target.queues) {
        const stored = await place.peer.position(group, place.queue)
        const start = Math.max(stored ?? 0, target.startOf(place))
        const offset = target.copies.advance(place, start, (origin) => consumed.get(origin) ?? 0)
        if (stored !== undefined && (offset === start || (await place.peer.hasConsumers(group)))) continue
        const refusal = await target.commit(group, place, offset)
        if (refusal !== undefined && stored === undefined)
          this.#problems.add(`group "${group}" got no position: ${refusal}`)
      }
    }
  }

  async count(): Promise<TopicCounts> {
    await this.#target.forgetDeleted()
    const { from, groups } = this.#job
    const { copies } = this.#target
    const { uncopied, copied } = await this.#delayedByState()
    const counts = unverified({ ...this.#job, delayed: [...uncopied, ...copied] })
    const missing = sum(from.map((old) => this.#missing(old, old.unconsumed))) + uncopied.length
    const duplicates = sum(
      from.map(({ origin, unconsumed }) => {
        const distinct = sizeOf(unconsumed) - sum(copies.gaps(origin, unconsumed).map(sizeOf))
        return copies.count(origin, unconsumed) - distinct
      }),
    )
    const rows: GroupCounts[] = []
    for (const group of groups) rows.push(await this.#countGroup(group))
    const verified = counts.unconsumed + counts.delayed - missing
    return { ...counts, verified, missing, duplicates, groups: rows, problems: [...this.#problems] }
  }

  async #countGroup(group: string): Promise<GroupCounts> {
    const { copies, queues } = this.#target
    const positions = new Map<NewQueue, number>()
    for (const place of queues) positions.set(place, (await place.peer.position(group, place.queue)) ?? 0)
    const position = (place: NewQueue): number => positions.get(place) ?? 0
    const row = { group, unconsumed: 0, waiting: 0, elsewhere: 0, missing: 0, repeats: 0 }
    for (const old of this.#job.from) {
      const range = { start: old.positions.get(group) ?? old.unconsumed.start, end: old.unconsumed.end }
      row.unconsumed += sizeOf(range)
      row.waiting += copies.count(old.origin, range, position)
      row.missing += this.#missing(old, range)
      row.repeats += copies.count(old.origin, { start: 0, end: range.start }, position)
    }
    return { ...row, elsewhere: Math.max(0, row.unconsumed - row.waiting - row.missing) }
  }

  #missing(old: OldQueue, range: Range): number {
    const copiedDelayed = (this.#copiedDelayed.get(old) ?? []).filter((offset) => offset >= range.start)
    return sum(this.#target.copies.gaps(old.origin, range).map(sizeOf)) - copiedDelayed.length
  }
}

function behindText(origin: string, isTrimmed: boolean): string {
  const cause = isTrimmed
    ? 'they may have been copied before, and since been deleted from the new topic'
    : 'later ones have been copied, and a group has since moved back, by a reset or a change of the old master (reset it there, or leave it out with --skip-groups)'
  return `messages of ${origin} were left out because ${cause}; --force appends them out of order, and every group of the topic gets them`
}

async function readOne(peer: Peer, queue: Queue, offset: number): Promise<MessageRecord | undefined> {
  for await (const record of peer.read(queue, { start: offset, end: offset + 1 })) return record
  return undefined
}

function sizeOf({ start, end }: Range): number {
  return Math.max(0, end - start)
}
