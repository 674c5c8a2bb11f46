/**
 * The marks of a queue. Every reader has finished the messages before `released`, which only moves forward, and has received
 * those before `keptFrom`. A topic that keeps messages keeps those from `keptFrom` on, and those that its keeping groups hold.
 * A late reader moves neither mark back, so it cannot turn consumed history into kept data again. `keptFrom` goes back only
 * to a held message that returns to the queue (`Queue.keepAgain`). Unowned messages (`unowned.ts`) stay whatever the marks say.
 *
 * `apply` cannot read messages or the access policy. The leader therefore states their part of a decision in the command,
 * and `apply` checks the rest against the state at that moment.
 *
 * Rule: minOffset <= released <= keptFrom <= nextOffset. Only a purge or a redrive passes a kept message.
 */
import { assert } from '../../../base/assert.ts'
import type { QueueOffset } from '../../../base/brand.ts'
import type { QueueNumber, Reply } from '../commands.ts'
import type { Consumer } from '../consume/consumer.ts'
import { LEGACY_RETENTION } from './legacy.ts'
import { isLiteQueue } from '../lite/lite-queue-id.ts'
import type { OffsetRange } from '../primitives.ts'
import type { Queue } from '../queue/consume-queue.ts'
import { DONE, type MachineState } from '../state.ts'
import type { QueueView, TopicView } from '../view.ts'
import { firstKept, type IsBarred, Keeping, type KeepingView, keepingViewOf } from './keeping.ts'
import { owedIn } from './owed.ts'
import type { BarredReader, ReleaseKept, TrimmedQueue } from './release-commands.ts'
import { firstParkedFromMarks } from '../consume/claims/held-messages.ts'
import { narrowUnowned } from './unowned.ts'

type Marks = Pick<QueueView, 'released' | 'keptFrom'>

/** Checks the decisions of one command. */
export class ReleaseCheck {
  readonly #state: MachineState
  readonly #view: KeepingView
  readonly keeping: Keeping
  /** The queues of a topic share their lanes, which are therefore visited once. No mark passes an offset in here. */
  readonly #firstParked = new Map<object, ReadonlyMap<QueueNumber, number>>()

  constructor(state: MachineState, isBarred: IsBarred) {
    this.#state = state
    this.#view = keepingViewOf(state)
    this.keeping = new Keeping(this.#view, isBarred)
  }

  /** The highest minimum offset that a trim may give the queue. */
  trimEnd(queue: Queue, { retentionMs = 0, ended }: TrimmedQueue): QueueOffset {
    const topic = this.#topicOf(queue)
    if (topic === undefined) return queue.nextOffset
    if (topic.retentionMs > 0 && topic.retentionMs !== retentionMs) return firstKept(queue)
    const readers = this.keeping.of(topic)
    if (readers === undefined) return queue.nextOffset
    if (this.#isResetting) return firstKept(queue)
    const end = owedIn(this.#view, readers, queue).neededFrom
    return (ended !== undefined && ended.from <= end ? queue.nextOffset : end) as QueueOffset
  }

  /** The first offset that a subscription has yet to receive; `undefined` for a queue without marks. */
  firstOwed(queue: QueueView): QueueOffset | undefined {
    const topic = this.#topicOf(queue)
    if (topic === undefined) return undefined
    const readers = { topic, groups: this.keeping.groupsOf(topic), forwards: [], isForAll: false }
    return owedIn(this.#view, readers, queue).receivedEnd as QueueOffset
  }

  /** Whether a reset or a new subscription may be owed messages that the leader did not know of when it decided on a trim. */
  isOutdated(queue: Queue, { minOffset, owedFrom }: TrimmedQueue): boolean {
    if (owedFrom === undefined) return false
    return this.#isResetting || (this.firstOwed(queue) ?? owedFrom) < Math.min(owedFrom, minOffset)
  }

  /** The offset that no gap may pass. */
  gapEnd(queue: Queue, { retentionMs = 0, ended }: TrimmedQueue): QueueOffset {
    const isCurrent = this.#topicOf(queue)?.retentionMs === retentionMs && !this.#isResetting
    return isCurrent && ended !== undefined && ended.from <= queue.keptFrom
      ? queue.nextOffset
      : queue.keptFrom
  }

  /** Whether the messages that a group holds in a queue are kept. */
  keepsHeld({ queue, groupId }: Consumer): boolean {
    const topic = this.#topicOf(queue)
    return topic !== undefined && this.keeping.of(topic)?.groups.some(({ id }) => id === groupId) === true
  }

  /**
   * The marks that the readers allow, at most `end`; they may be below the present ones. They also wait for groups that keep
   * nothing, whose backlog a later `keepUnconsumed` must cover.
   */
  marksOf(topic: TopicView, queue: QueueView, end: QueueOffset): Marks {
    const readers = this.keeping.of(topic)
    if (readers === undefined || this.#isResetting) return queue
    const groups = this.keeping.groupsOf(topic)
    const keptFrom = Math.min(
      end,
      owedIn(this.#view, readers, queue).undeliveredFrom,
      owedIn(this.#view, { ...readers, groups }, queue).receivedEnd,
    )
    let released = keptFrom
    for (const { id } of released > queue.released ? groups : []) {
      const consumer = this.#state.groups.consumer(id, queue.queue)
      if (consumer !== undefined) released = Math.min(released, this.#firstHeld(consumer))
    }
    return { released: released as QueueOffset, keptFrom: keptFrom as QueueOffset }
  }

  /** Removes consumed messages from an end of the unowned range, as far as no other reader is owed them. */
  releaseUnowned(topic: TopicView, queue: Queue, consumed: OffsetRange): void {
    const [readers, { unowned }] = [this.keeping.of(topic), queue]
    if (readers === undefined || unowned === undefined || this.#isResetting) return
    const end = Math.min(consumed.end, owedIn(this.#view, readers, queue).finishedEnd)
    if (consumed.start <= unowned.start) narrowUnowned(this.#state.rows, queue, end, unowned.end)
    else if (end >= unowned.end) narrowUnowned(this.#state.rows, queue, unowned.start, consumed.start)
  }

  /** The first unconsumed offset from the mark on that is in flight or parked; `Infinity` if there is none. */
  #firstHeld(consumer: Consumer): number {
    const { queue, inFlight, laneSet, parked } = consumer
    let first = Number.POSITIVE_INFINITY
    for (const { offset, acked } of inFlight.values())
      if (!acked && offset >= queue.released && offset < first) first = offset
    if (laneSet === undefined || parked === 0) return first
    const lanes = isLiteQueue(queue) ? consumer : laneSet
    const firsts = this.#firstParked.getOrInsertComputed(lanes, () =>
      firstParkedFromMarks(this.#state, consumer),
    )
    return Math.min(first, firsts.get(queue.queue) ?? first)
  }

  /** The steps of a reset drop claims before its last one moves the cursors back. */
  get #isResetting(): boolean {
    return this.#state.bulk?.command.type === 'resetOffsets'
  }

  /** `undefined` for a queue without marks, such as a light queue. */
  #topicOf({ queue }: QueueView): TopicView | undefined {
    const { level, topics } = this.#state
    if (LEGACY_RETENTION[level]?.omitsReleaseMarks) return undefined
    return topics.byId.get(topics.queueOfTopic(queue)?.topicId ?? 0)
  }
}

/** The access policy as a command states it. A topic's name has no space. */
export function barredBy({ barred = [] }: { readonly barred?: readonly BarredReader[] }): IsBarred {
  const pairs = new Set(barred.map(({ user, topic }) => `${topic} ${user}`))
  return (user, topic) => pairs.has(`${topic} ${user}`)
}

/** Moves the marks of each queue towards the named offset, as far as its readers allow. */
export function releaseKept(state: MachineState, command: ReleaseKept): Reply {
  const check = new ReleaseCheck(state, barredBy(command))
  for (const { queue: number, end, retentionMs, matches } of command.queues) {
    const queue = state.topics.queueOfTopic(number)
    const topic = state.topics.byId.get(queue?.topicId ?? 0)
    if (queue === undefined || topic?.retentionMs !== retentionMs) continue
    const before = queue.keptFrom
    raiseMarks(state, queue, check.marksOf(topic, queue, end))
    if (matches === undefined) continue
    if (queue.keptFrom === end) state.unmatched.add(topic.id, Math.min(matches.unmatched, end - before))
    for (const range of matches.consumed) check.releaseUnowned(topic, queue, range)
  }
  return DONE
}

export function isAhead(marks: Marks, queue: Marks): boolean {
  return marks.released > queue.released || marks.keptFrom > queue.keptFrom
}

export function raiseMarks({ rows }: MachineState, queue: Queue, marks: Marks): void {
  if (!isAhead(marks, queue)) return
  queue.released = Math.max(queue.released, marks.released) as QueueOffset
  queue.keptFrom = Math.max(queue.keptFrom, marks.keptFrom) as QueueOffset
  assert(queue.released <= queue.keptFrom, 'a released message is not kept')
  assert(queue.keptFrom <= queue.nextOffset, 'the marks pass only stored messages')
  rows.touch(queue)
}
