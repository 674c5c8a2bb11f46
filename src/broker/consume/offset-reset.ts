/** Resets a group's offsets in a topic, on the leader: resolves the offsets, then sets them all with one command. */
import { millis, queueOffset, type QueueOffset } from '../../base/brand.ts'
import { BrokerError } from '../../base/errors.ts'
import { proposeInSteps } from '../bulk-driver.ts'
import { expectReply, type NameResolver } from '../catalog/name-resolver.ts'
import type { QueueNumber, QueuePlace } from '../machine/commands.ts'
import type { GroupView, MachineView, TopicView } from '../machine/view.ts'
import type { MessageReader } from '../queue/message-reader.ts'
import { offsetByTime } from '../queue/offset-by-time.ts'
import type { ReplicatedLog } from '../replicated-log.ts'
import { allQueuesOf, queueOf } from '../catalog/topic-queues.ts'

export interface OffsetResetRequest {
  /** 16 bytes. A retry with the same key has no further effect. */
  readonly requestKey: Uint8Array
  readonly group: string
  readonly topic: string
  /** earliest, latest, time or offset. */
  readonly to: string
  /** The time in milliseconds since 1970, or the offset. */
  readonly value: number
  /** `undefined`: all queues of the topic. */
  readonly queueId: number | undefined
}

export interface ResetOptions {
  readonly view: MachineView
  readonly log: ReplicatedLog
  readonly reader: MessageReader
  readonly names: NameResolver
}

export class OffsetReset {
  readonly #options: ResetOptions

  constructor(options: ResetOptions) {
    this.#options = options
  }

  /** Returns the new offset of each queue. */
  async reset(
    request: OffsetResetRequest,
  ): Promise<readonly { readonly queueId: number; readonly offset: number }[]> {
    const { names, view } = this.#options
    const topic = await names.topic(request.topic)
    const known = await names.group(request.group)
    // Checked before the contact, which fixes the group's start, so that a refused request changes nothing.
    const places = await this.#places(request, topic, known)
    const keepsOwn =
      known.classic?.isClassic === true ||
      topic.queues.some((queue) => view.pullOffset(known.id, queue) !== undefined)
    const group = keepsOwn ? known : await names.contact(request.group, topic)
    const { reply } = await proposeInSteps(this.#options, {
      type: 'resetOffsets',
      request: request.requestKey,
      groupId: group.id,
      queues: places,
    })
    const { queues } = expectReply(reply, 'reset')
    return queues
      .filter(({ queue }) => view.queue(queue)?.topicId === topic.id)
      .map(({ queue, offset }) => ({ queueId: view.queue(queue)?.queueId ?? 0, offset }))
  }

  async #places(request: OffsetResetRequest, topic: TopicView, group: GroupView): Promise<QueuePlace[]> {
    const places: QueuePlace[] = []
    for (const queue of queuesOf(this.#options.view, request, topic, group)) {
      places.push({ queue, offset: await this.#offset(request, queue) })
    }
    // Resetting the whole topic to `latest` also skips the group's retry topic.
    const retry = this.#options.view.retryTopic(group.id, topic.id)
    if (request.to !== 'latest' || request.queueId !== undefined || retry === undefined) return places
    for (const queue of retry.queues) places.push({ queue, offset: await this.#offset(request, queue) })
    return places
  }

  async #offset({ to, value }: OffsetResetRequest, number: QueueNumber): Promise<QueueOffset> {
    const queue = this.#options.view.queue(number)
    if (queue === undefined) throw new BrokerError('TOPIC_NOT_FOUND', 'the topic was deleted meanwhile')
    if (!Number.isSafeInteger(value) || value < 0) {
      throw new BrokerError('BAD_REQUEST', 'an offset or a time must be a non-negative integer')
    }
    switch (to) {
      case 'earliest':
        return queue.minOffset
      case 'latest':
        return queue.nextOffset
      case 'time':
        return offsetByTime(this.#options.reader, queue, millis(value))
      case 'offset':
        return queueOffset(value)
      default:
        throw new BrokerError(
          'BAD_REQUEST',
          `a group is reset to earliest, latest, a time or an offset: ${to}`,
        )
    }
  }
}

function queuesOf(
  view: MachineView,
  { queueId }: OffsetResetRequest,
  topic: TopicView,
  group: GroupView,
): readonly QueueNumber[] {
  if (queueId === undefined) return [...allQueuesOf(view, topic)]
  const queue = queueOf(view, topic, queueId)
  if (queue === undefined) {
    throw new BrokerError(
      'BAD_REQUEST',
      `topic "${topic.name}" has the queues 0 to ${topic.queues.length - 1}`,
    )
  }
  if (group.fifo && topic.queues.length > 1 && view.liteTopicOf(queue) === undefined) {
    throw new BrokerError('BAD_REQUEST', `group "${group.name}" is FIFO: reset all queues together`)
  }
  return [queue]
}
