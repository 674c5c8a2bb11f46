/** Dead letters on the leader: dead-lettering at a consumer's request, and redrive. */
import { queueOffset } from '../../../base/brand.ts'
import { BrokerError } from '../../../base/errors.ts'
import { isDeleted, presentRanges } from '../../../base/gaps.ts'
import { REDRIVE_SELECTED_MAX, REDRIVEN_AHEAD_MAX } from '../../../base/limits.ts'
import { partlyDone } from '../../bulk-driver.ts'
import type { BrokerContext } from '../../context.ts'
import { clientHash } from '../client-liveness.ts'
import { NO_POINTER, trimUnreadable } from './skip-unreadable.ts'
import { expectReply, type NameResolver } from '../../catalog/name-resolver.ts'
import type { QueueNumber, Receipt, RedriveItem } from '../../machine/commands.ts'
import type { RedriveSelected } from '../../machine/consume/consume-commands.ts'
import { encodeCommand } from '../../machine/index.ts'
import { DEAD_LETTER_PREFIX, isRetryTopic } from '../../machine/catalog/topics.ts'
import type { GroupView } from '../../machine/view.ts'
import { readBarrier } from '../../replicated-log.ts'
import { messageIdOf, topicOf } from '../../queue/stored-field.ts'

/** How many of a client's claims, and of the newest dead letters, are searched for a message id. */
const SEARCHED_MAX = 2_048
const RECENT_DEAD_MAX = 256
/** Dead letters of one command. */
const REDRIVEN_PER_COMMAND = 64
const BEING_CLEANED = 'the log is being cleaned, try again in a minute'

export interface ForwardRequest {
  readonly requestKey: Uint8Array
  readonly clientId: string
  readonly group: string
  readonly topic: string
  /** `undefined`: the client identifies the message only by its id. */
  readonly receipt: Receipt | undefined
  readonly messageId: string
}

/** A request to redrive a group's dead letters, up to an end offset per queue. */
export interface RedriveRequest {
  readonly group: string
  /** The topic through which the group receives them; empty for each message's original topic. */
  readonly to: string
  readonly until: readonly { readonly queueId: number; readonly offset: number }[]
}

/** A request to redrive only the dead letters at these offsets. */
export interface SelectionRequest extends Pick<RedriveRequest, 'group' | 'to'> {
  readonly letters: RedriveRequest['until']
}

export interface Redriven {
  readonly moved: number
  /** Why the redrive stopped early; empty if it completed. */
  readonly reason: string
}

export interface DeadLetterOptions extends Pick<BrokerContext, 'view' | 'log' | 'reader'> {
  readonly names: NameResolver
}

export class DeadLetters {
  readonly #options: DeadLetterOptions

  constructor(options: DeadLetterOptions) {
    this.#options = options
  }

  /**
   * False if the receipt is not that of the current delivery. Also true if the group has finished the message, or if a reset
   * or a failover has cancelled the delivery, because clients retry a refusal forever.
   */
  async forward(request: ForwardRequest): Promise<boolean> {
    const { view, log, reader } = this.#options
    const group = view.group(request.group)
    if (group === undefined) return false
    const receipt = request.receipt ?? (await this.#heldBy(request, group))
    if (receipt === undefined) return this.#isRecentlyDead(group, request.messageId)
    const { nextOffset = 0 } = view.queue(receipt.queue) ?? {}
    if (receipt.offset >= nextOffset) return !view.isSinceLastReset(receipt)
    const pointer = (await reader.readablePointer(receipt.queue, receipt.offset)) ?? NO_POINTER
    const { reply } = await log.propose(
      encodeCommand({ type: 'forwardDead', request: request.requestKey, receipt, pointer }),
    )
    return expectReply(reply, 'acked').valid[0] === true || !view.isSinceLastReset(receipt)
  }

  /** The end offsets of a group's oldest `max` dead letters. Throws GROUP_NOT_FOUND, or BAD_REQUEST if it has none. */
  async planRedrive(groupName: string, max: number): Promise<RedriveRequest['until']> {
    const { view, log, names } = this.#options
    await readBarrier(log)
    const group = await names.group(groupName)
    let left = max
    return this.#deadQueues(group).map((queue, queueId) => {
      let offset: number = view.queue(queue)?.minOffset ?? 0
      for (const { start, end } of presentRanges(view.queue(queue))) {
        if (left === 0) break
        offset = Math.min(end, start + left)
        left -= offset - start
      }
      return { queueId, offset }
    })
  }

  /**
   * Redrives dead letters, oldest first, up to the offsets of a plan. Idempotent: any leader may repeat the same plan,
   * and each message moves once.
   */
  async redrive({ group: groupName, to, until }: RedriveRequest): Promise<Redriven> {
    const group = await this.#options.names.group(groupName)
    let moved = 0
    for (const [queueId, queue] of this.#deadQueues(group).entries()) {
      const end = until.find((one) => one.queueId === queueId)?.offset ?? 0
      for (;;) {
        const step = await this.#redriveSome(group, queue, end, to).catch(failAfter(moved))
        moved += step.moved
        if (step.reason !== '') return { moved, reason: step.reason }
        if (step.isDone) break
      }
    }
    return { moved, reason: '' }
  }

  /** Idempotent: an offset that is no dead letter any more is skipped. Throws BAD_REQUEST for one that never was. */
  async redriveSelected({ group: groupName, to, letters }: SelectionRequest): Promise<Redriven> {
    const { view, log, names } = this.#options
    if (letters.length === 0 || letters.length > REDRIVE_SELECTED_MAX) {
      throw new BrokerError('BAD_REQUEST', `select 1 to ${REDRIVE_SELECTED_MAX} dead letters`)
    }
    await readBarrier(log)
    const group = await names.group(groupName)
    const queues = this.#deadQueues(group)
    for (const { queueId, offset } of letters) {
      if (offset < (view.queue(queues[queueId] ?? 0)?.nextOffset ?? 0)) continue
      throw new BrokerError('BAD_REQUEST', `dead letter queue ${queueId} has no offset ${offset}`)
    }
    let moved = 0
    for (const [queueId, queue] of queues.entries()) {
      const offsets = letters.filter((one) => one.queueId === queueId).map(({ offset }) => offset)
      const step = await this.#redriveAt(
        group,
        queue,
        offsets.sort((one, other) => one - other),
        to,
      ).catch(failAfter(moved))
      moved += step.moved
      if (step.reason !== '') return { moved, reason: step.reason }
    }
    return { moved, reason: '' }
  }

  async #redriveAt(
    group: GroupView,
    queue: QueueNumber,
    offsets: readonly number[],
    to: string,
  ): Promise<Redriven> {
    const { view, log } = this.#options
    const isDead = (offset: number): boolean =>
      !isDeleted(view.queue(queue), offset) && !view.redriven(queue).has(offset)
    const items: RedriveSelected['items'][number][] = []
    for (const offset of offsets.filter(isDead)) {
      const item = await this.#item(queue, offset, to)
      if (typeof item === 'object') items.push({ ...item, offset: queueOffset(offset) })
      else if (isDead(offset)) return { moved: 0, reason: item ?? `dead letter ${offset} cannot be read` }
    }
    if (items.length === 0) return { moved: 0, reason: '' }
    const { reply } = await log.propose(
      encodeCommand({ type: 'redriveSelected', groupId: group.id, queue, items }),
    )
    const { count: moved } = expectReply(reply, 'redriven')
    if (!offsets.some(isDead)) return { moved, reason: '' }
    if (view.redriven(queue).size < REDRIVEN_AHEAD_MAX) return { moved, reason: BEING_CLEANED }
    const reason = `at most ${REDRIVEN_AHEAD_MAX} dead letters can be redriven ahead of older ones; redrive the oldest first`
    return { moved, reason }
  }

  async #redriveSome(
    group: GroupView,
    queue: QueueNumber,
    end: number,
    to: string,
  ): Promise<Redriven & { readonly isDone: boolean }> {
    const { view, log } = this.#options
    const start = view.queue(queue)?.minOffset
    if (start === undefined || start >= end) return { moved: 0, reason: '', isDone: true }
    const items: RedriveItem[] = []
    let reason = ''
    for (let at: number = start; at < end && items.length < REDRIVEN_PER_COMMAND; at++) {
      if (view.redriven(queue).has(at)) break
      const item = await this.#item(queue, at, to)
      if (typeof item === 'string') reason = item
      if (typeof item !== 'object') break
      items.push(item)
    }
    if (items.length === 0) {
      if (reason === '') await trimUnreadable({ view, log }, queue, start)
      return { moved: 0, reason, isDone: false }
    }
    const { reply } = await log.propose(
      encodeCommand({ type: 'redrive', groupId: group.id, queue, start, items }),
    )
    const { count, next } = expectReply(reply, 'redriven')
    if (count === 0 && next === start) reason = BEING_CLEANED
    return { moved: count, reason: count === items.length ? '' : reason, isDone: false }
  }

  /** The dead letter, or the reason why it cannot be redriven; `undefined` if it is unreadable. */
  async #item(queue: QueueNumber, at: number, to: string): Promise<RedriveItem | string | undefined> {
    const { view, reader } = this.#options
    const offset = queueOffset(at)
    const pointer = await reader.readablePointer(queue, offset)
    if (pointer === undefined) return undefined
    let name: string | undefined = to
    if (to === '') {
      const stored = await reader.read(queue, offset, pointer)
      if (stored === undefined) return undefined
      name = topicOf(stored)
    }
    const topic = view.topic(name ?? '')
    if (topic === undefined)
      return `dead letter ${at}: topic "${name}" does not exist; name another with --to, or add it with "topic create" or "topic extend"`
    if (isRetryTopic(topic.name)) {
      return `dead letter ${at}: nothing can be sent back through "${name}"; name a topic that the group reads`
    }
    return { ...pointer, topicId: topic.id }
  }

  #deadQueues(group: GroupView): readonly QueueNumber[] {
    const topic = this.#options.view.topic(DEAD_LETTER_PREFIX + group.name)
    if (topic === undefined) {
      throw new BrokerError('BAD_REQUEST', `consumer group "${group.name}" has no dead letters`, {
        detail: 'no-dead-letters',
      })
    }
    return topic.queues
  }

  /** The delivery of a message that the client holds; `undefined` when there is none. */
  async #heldBy(
    { clientId, topic, messageId }: ForwardRequest,
    group: GroupView,
  ): Promise<Receipt | undefined> {
    const { view, reader } = this.#options
    const topicId = view.topic(topic)?.id
    if (topicId === undefined) return undefined
    // Redriven messages are claimed in the group's retry topic, which the client does not know.
    const retryId = view.retryTopic(group.id, topicId)?.id ?? topicId
    for (const receipt of view.heldBy(clientHash(clientId), group.id, SEARCHED_MAX)) {
      const heldIn = view.queue(receipt.queue)?.topicId
      if (heldIn !== topicId && heldIn !== retryId) continue
      const stored = await reader.read(receipt.queue, receipt.offset)
      if (stored !== undefined && messageIdOf(stored) === messageId) return receipt
    }
    return undefined
  }

  async #isRecentlyDead(group: GroupView, messageId: string): Promise<boolean> {
    const { view, reader } = this.#options
    for (const number of view.topic(DEAD_LETTER_PREFIX + group.name)?.queues ?? []) {
      const { minOffset = 0, nextOffset = 0 } = view.queue(number) ?? {}
      const first = Math.max(minOffset, nextOffset - RECENT_DEAD_MAX)
      for (let at = nextOffset - 1; at >= first; at--) {
        const stored = await reader.read(number, queueOffset(at))
        if (stored !== undefined && messageIdOf(stored) === messageId) return true
      }
    }
    return false
  }
}

/** Handles the failure of a step of a redrive that has already moved this many messages. */
function failAfter(moved: number): (error: unknown) => never {
  return (error) => {
    throw moved > 0 ? partlyDone(error) : error
  }
}
