/**
 * Offset-based consumption on the leader: pulls, and the offsets that groups commit themselves. A read writes no log
 * entry; it confirms the leadership first, so that it sees every write acknowledged before it.
 *
 * A deposed leader must not answer a pull, even with committed messages. The next leader may have purged those
 * messages, or reset or paused the consumer group. The cost is that each pull waits for a commit or for a shared round
 * of heartbeats (ReadIndex).
 */
import { splitClientId } from '../../../base/access/client-id.ts'
import { type LogIndex, type Millis, queueOffset, type QueueOffset } from '../../../base/brand.ts'
import { BrokerError, notLeader } from '../../../base/errors.ts'
import { nextPresent, skipGap } from '../../../base/gaps.ts'
import { RECEIVE_BYTES_MAX } from '../../../base/limits.ts'
import type { ReplyMemory } from '../../../base/memory/memory-port.ts'
import type { Signal } from '../../../base/signal.ts'
import type { BrokerContext } from '../../context.ts'
import type { SubscriptionUses } from '../../subscription/subscription-uses.ts'
import type { Arrivals } from '../receive/arrivals.ts'
import { PULL_HOLD_MS_MAX, type PullPacer } from './pull-pacer.ts'
import { expectReply, type NameResolver } from '../../catalog/name-resolver.ts'
import type { QueueNumber } from '../../machine/commands.ts'
import { encodeCommand } from '../../machine/index.ts'
import { isDeadLetterTopic, MESSAGE_TYPE_LITE } from '../../machine/catalog/topics.ts'
import type { GroupView, QueueView, TopicView } from '../../machine/view.ts'
import type { MessageFilter } from '../../filter/message-filter.ts'
import { offsetByTime } from '../../queue/offset-by-time.ts'
import { readBarrier, type ReplicatedLog } from '../../replicated-log.ts'
import { endsReply, fitsReply } from '../receive/reply-size.ts'
import { deliveryRefusal, requireReadable } from '../../catalog/topic-rules.ts'
import {
  type Asker,
  type DeliveryLimits,
  isLimited,
  type Reservation,
} from '../../delivery/delivery-limits.ts'
import { SCAN_MAX } from '../../delivery/scanner.ts'
import { type Selection, verdictOf } from '../../delivery/verdict.ts'
import type { Traffic } from '../../traffic/traffic.ts'
import type { GroupProtocols } from '../../classic/group-protocols.ts'
import type { OffsetFence, OffsetFences } from '../../classic/offset-fences.ts'
import type { Matcher } from '../../filter/matcher.ts'
import { ALL_MESSAGES } from '../../filter/tag-filter.ts'
import type { RunningFilters } from '../../filter/running-filters.ts'

/** A scan that waits for the scheduler ends after this time, so that the pull reports its progress before its deadline. */
const SCAN_MS_MAX = 250

/** A queue as clients name it. */
export interface QueueName {
  readonly topic: string
  readonly queueId: number
}

export interface PullRequest extends QueueName {
  readonly group: string
  /** The first message wanted. */
  readonly offset: number
  readonly filter: MessageFilter
  /** The user to whom the work of the filter is charged. */
  readonly user?: string | undefined
  readonly messagesMax: number
  /** Lowers the limit on the stored bytes of a reply. The first message is returned whatever its size. */
  readonly bytesMax?: number
  /** Monotonic time at which an empty answer is due. */
  readonly pollUntilMono: number
  /** Aborts when the client is gone. */
  readonly signal: Signal
  /** Reserved before messages are read from the log; the caller releases it. */
  readonly memory?: ReplyMemory | undefined
  /** A broadcasting consumer or a tool: it has no offsets here, so its group is not created, checked or taken over. */
  readonly isDetached?: boolean
  /** Puts a gRPC client behind the offset fence. `ClassicOffsets` consults the fence itself, to order it with resets. */
  readonly clientId?: string
}

export interface PulledMessage {
  /** The log position of `stored` when the read began, which is the same on every member. */
  readonly position?: number | undefined
  /** The stored message: header and raw bytes. */
  readonly stored: Uint8Array
  readonly queueId: number
  readonly offset: number
  readonly topic: string
  readonly deadLetter: boolean
}

export interface PullResult {
  readonly messages: readonly PulledMessage[]
  /** The offset for the next pull. */
  readonly nextOffset: number
}

export interface UpdateOffsetRequest extends QueueName {
  readonly requestKey: Uint8Array
  readonly group: string
  readonly offset: number
  readonly clientId?: string
}

/** An offset of a queue: its oldest message, its end, or the first message stored at or after a time. */
export type OffsetPolicy = 'beginning' | 'end' | { readonly time: Millis }

/** Runs on the leader only. Every method may throw `BrokerError` as those of `LeaderOperations`, and BAD_REQUEST. */
export interface OffsetOperations {
  /**
   * Reads messages from an offset on, without claiming them. An offset below the queue's minimum is raised to it.
   * An offset that the fence refuses gets an empty result with a safe offset. Otherwise throws ILLEGAL_OFFSET beyond the end of the queue.
   * The pull ends before a message that its own filter rejects and one of `filters` matches.
   */
  pull(request: PullRequest, isInterrupted?: () => boolean, filters?: RunningFilters): Promise<PullResult>
  /** Throws ILLEGAL_OFFSET beyond the end of the queue, and for an offset that the fence refuses. */
  updateOffset(request: UpdateOffsetRequest): Promise<void>
  /** The offset that the group stored, or else its committed offset from receiving. Throws OFFSET_NOT_FOUND. */
  getOffset(group: string, name: QueueName): Promise<number>
  /** `peer` names the client as the offset fence knows it. */
  queryOffset(name: QueueName, policy: OffsetPolicy, peer?: string): Promise<number>
}

export interface OffsetOperationsOptions extends Pick<BrokerContext, 'reader' | 'clock' | 'now' | 'logger'> {
  readonly view: BrokerContext['view'] & { readonly appliedIndex: LogIndex }
  readonly log: ReplicatedLog & { readonly lastIndex: LogIndex }
  readonly matcher: Matcher
  readonly pacer: PullPacer
  readonly names: NameResolver
  readonly uses: SubscriptionUses
  readonly arrivals: Arrivals
  readonly limits: DeliveryLimits
  readonly protocols: Pick<GroupProtocols, 'admitGrpc'>
  readonly traffic: Traffic
  readonly fences: OffsetFences
}

/** A queue that was looked up. */
interface Found {
  readonly topic: TopicView
  readonly queue: QueueNumber
}

/** The progress of a scan: the matching messages, and the next offset. */
interface Scan {
  readonly messages: PulledMessage[]
  readonly filters: RunningFilters | undefined
  next: QueueOffset
  /** The message at `next` waits for another consumer. */
  isHeld: boolean
}

export class QueueReads implements OffsetOperations {
  readonly #options: OffsetOperationsOptions
  #passedMessages = 0

  constructor(options: OffsetOperationsOptions) {
    this.#options = options
  }

  /** Requested messages that retention had already deleted, since this member started. */
  get passedMessages(): number {
    return this.#passedMessages
  }

  async pull(
    request: PullRequest,
    isInterrupted?: () => boolean,
    filters?: RunningFilters,
  ): Promise<PullResult> {
    const { view, log, names, uses, pacer, clock } = this.#options
    const { scheduler } = this.#options.matcher
    const { filter, user = '' } = request
    if (!log.leading) throw notLeader()
    const revision = filters?.revision
    const nowMono = clock.mono()
    const backlog = this.#backlogOfWaiting(request, nowMono)
    const mayBeHeld = backlog < request.messagesMax && nowMono + PULL_HOLD_MS_MAX <= request.pollUntilMono
    const held = mayBeHeld ? pacer.admit(nowMono) : undefined
    const waitsAfter = backlog === 0 || held !== undefined ? log.lastIndex : undefined
    if (waitsAfter === undefined) await readBarrier(log)
    const found = queueIn(view.topic(request.topic) ?? (await names.topic(request.topic)), request.queueId)
    requireReadable(found.topic)
    // Tools read every topic with detached pulls.
    if (found.topic.messageType === MESSAGE_TYPE_LITE && request.isDetached !== true)
      throw new BrokerError('ILLEGAL_TOPIC', `topic ${request.topic} is of type LITE, which cannot be pulled`)
    const fence = request.clientId === undefined ? undefined : await this.#fenceOf(request, found)
    // The correction has no messages: if it were lost, the fence would count them as given, and admit the retry.
    if (fence?.admits(request.offset) === false) return { messages: [], nextOffset: fence.safeOffset }
    // Checked before the contact, which may create the group, so that a refused request changes nothing.
    this.#checkEnd(found, queueOffset(request.offset))
    const subscriber =
      request.isDetached === true
        ? undefined
        : (names.knownContact(request.group) ?? (await names.contact(request.group, null)))
    const subscribing = subscriber && this.#subscribe(request, subscriber, found.topic)
    if (subscribing !== undefined) await subscribing
    const isPollEnded = (): boolean =>
      request.signal.aborted || clock.mono() >= request.pollUntilMono || isInterrupted?.() === true
    const scan: Scan = { messages: [], filters, next: queueOffset(request.offset), isHeld: false }
    const isDue = (): boolean =>
      (scan.isHeld ? filters?.revision !== revision : view.queue(found.queue)?.nextOffset !== scan.next) ||
      deliveryRefusal(view.group(request.group), found.topic) !== undefined ||
      isInterrupted?.() === true
    if (waitsAfter !== undefined) {
      if (held !== undefined) await held
      if (!isDue()) await this.#wait(found, request, isDue)
      if (request.signal.aborted) return { messages: [], nextOffset: scan.next }
      // A majority has accepted an entry that was appended after the pull began, which proves as much as a read barrier.
      const isConfirmed = log.leading && view.appliedIndex > waitsAfter
      if (!isConfirmed) await readBarrier(log)
    }
    for (;;) {
      if (filter !== ALL_MESSAGES && scheduler.mustWait(user)) await scheduler.wait(user)
      // The topic may have been closed, or the group paused, while the pull waited.
      const group = view.group(request.group)
      const refusal = deliveryRefusal(group, found.topic)
      if (refusal !== undefined) throw refusal
      const hasMessages = scan.next < this.#queue(found).nextOffset
      const hasLimit = subscriber !== undefined && group !== undefined && isLimited(group)
      const reservation =
        hasLimit && hasMessages ? await this.#reserve(found, request, group, isInterrupted) : undefined
      const allowed = hasLimit ? { ...request, messagesMax: reservation?.count ?? 0 } : request
      try {
        let reservedBytes = RECEIVE_BYTES_MAX
        if (hasMessages && allowed.messagesMax > 0 && request.memory?.tryReserve(reservedBytes) === false) {
          // Memory is short, and a small reply must not wait as if it were the largest.
          reservedBytes = await this.#nextBatchBytes(found, allowed, scan)
          await request.memory.reserve(reservedBytes)
        }
        await this.#scan(found, allowed, scan, reservedBytes)
      } finally {
        reservation?.end(scan.messages.length)
      }
      const recorded =
        subscriber &&
        uses.pulled(
          subscriber,
          this.#queue(found),
          { start: queueOffset(request.offset), end: scan.next },
          filter.text,
        )
      if (recorded !== undefined) await recorded
      const { nextOffset } = this.#queue(found)
      this.#options.traffic.delivered(group?.id, found.topic.id, scan.messages)
      if (scan.isHeld && scan.next === request.offset && !isPollEnded() && !isDue()) {
        request.memory?.release()
        await this.#wait(found, request, isDue)
      }
      // A held pull is not continued, because its client's own filter may have changed.
      if (scan.messages.length > 0 || scan.isHeld || isPollEnded()) {
        fence?.give(scan.next)
        return { messages: scan.messages, nextOffset: scan.next }
      }
      request.memory?.release()
      if (scan.next < nextOffset) await scheduler.wait(user)
      else await this.#wait(found, request, isDue)
    }
  }

  async updateOffset({
    requestKey,
    group: name,
    offset,
    clientId,
    ...queue
  }: UpdateOffsetRequest): Promise<void> {
    const { log, names, view, fences } = this.#options
    if (!log.leading) throw notLeader()
    // Only a refusal needs the barrier: an accepted update goes through the log.
    if (view.topic(queue.topic)?.queues[queue.queueId] === undefined) await readBarrier(log)
    const found = await this.#find(queue)
    if (offset > this.#queue(found).nextOffset) await readBarrier(log)
    this.#checkEnd(found, queueOffset(offset))
    await fences.checkCommit(
      { group: name, peer: clientId, isBroadcasting: false },
      found.queue,
      queue.topic,
      offset,
    )
    await this.#options.protocols.admitGrpc(name)
    names.admitSubscription(name, queue.topic, splitClientId(clientId ?? '').user)
    const group = await names.contact(name, null)
    const { reply } = await log.propose(
      encodeCommand({
        type: 'updateOffset',
        request: requestKey,
        groupId: group.id,
        queue: found.queue,
        offset: queueOffset(offset),
      }),
    )
    expectReply(reply, 'done')
  }

  async getOffset(name: string, queueName: QueueName): Promise<number> {
    const { log, names, view } = this.#options
    await readBarrier(log)
    const found = await this.#find(queueName)
    const group: GroupView = await names.group(name)
    const stored = view.pullOffset(group.id, found.queue)?.offset
    const offset = stored ?? view.consumer(group.id, found.queue)?.committed
    if (offset !== undefined) return offset
    const words = `group "${name}" has no offset in queue ${queueName.queueId} of topic "${queueName.topic}"`
    throw new BrokerError('OFFSET_NOT_FOUND', words)
  }

  async queryOffset(name: QueueName, policy: OffsetPolicy, peer?: string): Promise<number> {
    const { log, reader, fences } = this.#options
    await readBarrier(log)
    const queue = this.#queue(await this.#find(name))
    if (policy === 'beginning') return queue.minOffset
    const offset = policy === 'end' ? queue.nextOffset : await offsetByTime(reader, queue, policy.time)
    if (peer !== undefined) fences.noteQuery(peer, queue.queue, offset)
    return offset
  }

  /**
   * The number of messages that the local state has for a classic pull that may wait. Infinite for any other pull, and for one
   * whose answer is a refusal or a correction.
   */
  #backlogOfWaiting(request: PullRequest, nowMono: number): number {
    const { view } = this.#options
    const topic = view.topic(request.topic)
    const queue = topic?.queues[request.queueId]
    if (topic === undefined || queue === undefined) return Number.POSITIVE_INFINITY
    const backlog = (view.queue(queue)?.nextOffset ?? -1) - request.offset
    const mayWait = request.clientId === undefined && nowMono < request.pollUntilMono
    const isServed =
      backlog >= 0 &&
      request.offset >= 0 &&
      topic.messageType !== MESSAGE_TYPE_LITE &&
      deliveryRefusal(view.group(request.group), topic) === undefined
    return mayWait && isServed ? backlog : Number.POSITIVE_INFINITY
  }

  /** Waits for the group's delivery rate. Returns `undefined` if the poll has ended, or the group or the topic has changed. */
  async #reserve(
    found: Found,
    request: PullRequest,
    group: GroupView,
    isInterrupted?: () => boolean,
  ): Promise<Reservation | undefined> {
    const { view, limits, arrivals } = this.#options
    let reservation: Reservation | undefined
    const isChanged = (): boolean =>
      view.group(request.group) !== group ||
      !isLimited(group) ||
      deliveryRefusal(group, found.topic) !== undefined
    const ask = (): Reservation | undefined => {
      const count = isChanged() ? 0 : limits.roomFor(group, asker, request.messagesMax)
      return (reservation = count > 0 ? limits.reserve(group, count, asker.key) : undefined)
    }
    const wake = (): void => {
      if (ask() !== undefined) arrivals.arrived([found.topic.id])
    }
    const asker: Asker = { key: `queue ${found.queue}`, isPull: true, wake }
    if (ask() !== undefined) return reservation
    try {
      await this.#wait(
        found,
        request,
        () => reservation !== undefined || isChanged() || isInterrupted?.() === true,
      )
      return reservation
    } catch (error) {
      reservation?.end(0)
      throw error
    } finally {
      limits.leave(group.id, asker)
    }
  }

  #wait({ topic }: Found, { pollUntilMono, signal }: PullRequest, isDue: () => boolean): Promise<void> {
    const { log, arrivals } = this.#options
    if (!log.leading) throw notLeader()
    return arrivals.wait(topic.id, pollUntilMono, signal, isDue)
  }

  /**
   * A classic pull that precedes its heartbeat may be a broadcasting consumer's, so only its commit subscribes. Wait for
   * the result, if there is one.
   */
  #subscribe(
    { clientId, user, filter }: PullRequest,
    group: GroupView,
    topic: TopicView,
  ): Promise<void> | undefined {
    const { names, uses } = this.#options
    const isSubscriber = clientId !== undefined || group.classic?.hasClusteringMembers === true
    if (!isSubscriber || group.subscriptions.byTopicId.has(topic.id))
      return uses.note(group, topic, filter.text)
    return names
      .subscribe(group.name, topic.name, { user, filter: filter.text })
      .then(() => uses.note(group, topic, filter.text))
  }

  #fenceOf({ group, clientId }: PullRequest, { queue }: Found): Promise<OffsetFence | undefined> | undefined {
    return this.#options.fences.of({ group, peer: clientId, isBroadcasting: false }, queue)
  }

  async #find({ topic, queueId }: QueueName): Promise<Found> {
    return queueIn(await this.#options.names.topic(topic), queueId)
  }

  /** The current state of the queue. */
  #queue({ topic, queue }: Found): QueueView {
    const view = this.#options.view.queue(queue)
    if (view === undefined) throw new BrokerError('TOPIC_NOT_FOUND', `topic "${topic.name}" was deleted`)
    return view
  }

  #checkEnd(found: Found, offset: QueueOffset): void {
    const { nextOffset } = this.#queue(found)
    if (offset <= nextOffset) return
    throw new BrokerError('ILLEGAL_OFFSET', `the queue ends at ${nextOffset}, before ${offset}`)
  }

  /** The size of the next messages that may match and can share a reply, judged by their pointers. */
  async #nextBatchBytes(found: Found, request: PullRequest, { next, filters }: Scan): Promise<number> {
    const queue = this.#queue(found)
    const start = nextPresent(queue, next)
    const end = Math.min(queue.nextOffset, start + SCAN_MAX)
    let bytes = 0
    for (let offset: number = start, count = 0; offset < end && count < request.messagesMax; offset++) {
      const pointer = await this.#options.reader.pointer(found.queue, queueOffset(offset))
      if (pointer === undefined) continue
      if (!request.filter.mayMatch(pointer.tagHash) && filters?.mayMatch(pointer.tagHash) !== true) continue
      if (!fitsPull(request, bytes, pointer.size)) break
      bytes += pointer.size
      count++
    }
    return bytes
  }

  /** Collects at most one batch of matching messages, scanning at most `SCAN_MAX`. */
  async #scan(found: Found, request: PullRequest, into: Scan, reservedBytes: number): Promise<void> {
    const { view, reader, matcher, traffic, clock, now } = this.#options
    const { scheduler } = matcher
    const { filter, user = '' } = request
    const selection: Selection<'filtered'> = {
      matches: (stored, pointer) => filter === ALL_MESSAGES || matcher.matches(filter, stored, pointer),
      mismatch: 'filtered',
    }
    const others = into.filters?.hasOtherThan(filter) === true ? into.filters : undefined
    let endMono: number | undefined
    let isLate = false
    const { topic, queue } = found
    const isDead = isDeadLetterTopic(topic.name)
    let bytes = 0
    let bytesMax = reservedBytes
    for (
      let looked = 0;
      looked < SCAN_MAX && into.messages.length < request.messagesMax && !isLate;
      looked++
    ) {
      const offset = this.#atLeastMinimum(found, request, into.next)
      into.next = offset
      const { nextOffset, gaps } = this.#queue(found)
      if (offset >= nextOffset) return
      const pointer = reader.cachedPointer(queue, offset) ?? (await reader.pointer(queue, offset))
      const wanted =
        pointer !== undefined &&
        (filter.mayMatch(pointer.tagHash) || others?.mayMatch(pointer.tagHash) === true)
      if (wanted && bytes === 0 && pointer.size > Math.max(bytesMax, RECEIVE_BYTES_MAX)) {
        // One message can exceed a usual reply. Its pointer is read again, because it can move during the wait.
        bytesMax = pointer.size
        await request.memory?.reserve(bytesMax)
        continue
      }
      if (wanted && (!fitsPull(request, bytes, pointer.size) || bytes + pointer.size > bytesMax)) return
      const stored = wanted
        ? (reader.allCached([pointer])?.[0] ?? (await reader.read(queue, offset, pointer, filter)))
        : undefined
      into.next = skipGap(gaps, offset + 1)
      if (filter !== ALL_MESSAGES) {
        if (scheduler.isSpent) {
          endMono ??= clock.mono() + SCAN_MS_MAX
          await scheduler.wait(user)
          isLate = clock.mono() >= endMono
        }
        scheduler.charge(others?.all.length ?? 1)
      }
      if (pointer !== undefined && !wanted) continue
      const verdict = verdictOf(view, selection, queue, pointer, stored, now())
      if (others !== undefined && stored !== undefined) {
        if (verdict !== 'filtered') others.noteTaken(queue, offset)
        else if (others.holds(queue, offset, (other) => matcher.matches(other, stored, pointer))) {
          into.next = offset
          into.isHeld = true
          return
        }
      }
      if (verdict !== 'deliver') traffic.dropped(verdict, 1)
      if (verdict !== 'deliver' || stored === undefined) continue
      bytes += stored.byteLength
      into.messages.push({
        position: pointer?.position,
        stored,
        queueId: request.queueId,
        offset,
        topic: topic.name,
        deadLetter: isDead,
      })
      if (endsReply(stored.byteLength)) return
    }
  }

  /** Raises the offset past a gap, or to the queue's minimum, in which case it counts and logs the passed messages. */
  #atLeastMinimum(found: Found, { group, topic, queueId }: PullRequest, offset: QueueOffset): QueueOffset {
    const { minOffset, gaps } = this.#queue(found)
    if (offset >= minOffset) return skipGap(gaps, offset)
    this.#passedMessages += minOffset - offset
    const facts = { group, topic, queueId, offset, minOffset }
    this.#options.logger.warn(
      facts,
      'pull continues at the minimum offset: retention deleted the requested messages',
    )
    return minOffset
  }
}

function queueIn(topic: TopicView, queueId: number): Found {
  const queue = topic.queues[queueId]
  if (queue !== undefined) return { topic, queue }
  throw new BrokerError('BAD_REQUEST', `topic "${topic.name}" has the queues 0 to ${topic.queues.length - 1}`)
}

/** As `fitsReply`, within the pull's own limit. */
function fitsPull({ bytesMax = RECEIVE_BYTES_MAX }: PullRequest, replyBytes: number, size: number): boolean {
  return fitsReply(replyBytes, size) && (replyBytes === 0 || replyBytes + size <= bytesMax)
}
