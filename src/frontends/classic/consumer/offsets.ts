/** The offsets of consumer groups, and the offsets of a queue by position and by time. */
import { onGroup, onTopic, type Permission } from '../../../auth/permission.ts'
import { millis, queueOffset } from '../../../base/brand.ts'
import type { QueueName } from '../../../broker/api/delivery.ts'
import type { Broker } from '../../../broker/api/lifecycle.ts'
import { readStoredHeader } from '../../../broker/api/messages.ts'
import { CLASSIC_COMMIT_OFFSET, type ClassicOffset } from '../../../messaging/classic/commit-offset.ts'
import { queueViewOf } from '../../../messaging/classic/context.ts'
import { localQueueId } from '../../../messaging/classic/logical-queues.ts'
import type { Call, Command, Handler, Reply, ServiceHandler } from '../api.ts'
import { booleanField, integerField, textField } from '../codec/fields.ts'
import { RequestCode, ResponseCode } from '../codes.ts'
import { addressText } from '../session/registrations.ts'
import { namesLogicalQueue } from '../static-topics/logical-queues.ts'
import { type ConsumerContext, queueNameOf } from './context.ts'

const COMMIT_HANDLER: ServiceHandler<ClassicOffset, void> = {
  code: RequestCode.UPDATE_CONSUMER_OFFSET,
  at: 'service',
  operation: CLASSIC_COMMIT_OFFSET,
  decode: (command) => ({
    ...queueNameOf(command),
    isLogical: namesLogicalQueue(command),
    group: textField(command, 'consumerGroup'),
    offset: integerField(command, 'commitOffset'),
  }),
  encode: () => ({ code: ResponseCode.SUCCESS }),
}

export function offsetHandlers({ broker }: ConsumerContext): Handler[] {
  const ofQueue = (code: number, handle: (command: Command, peer: string) => Promise<Reply>): Handler => ({
    code,
    at: 'leader',
    permissions: (command) => [readsTopic(command)],
    handle: (call: Call, command: Command) => handle(command, addressText(call.peer)),
  })
  const at = async (command: Command, position: 'beginning' | 'end', peer?: string): Promise<Reply> =>
    offsetReply(await broker.queueReads.queryOffset(localQueueOf(broker, command), position, peer))
  return [
    {
      code: RequestCode.QUERY_CONSUMER_OFFSET,
      at: 'leader',
      permissions: (command) => [
        readsTopic(command),
        onGroup(textField(command, 'consumerGroup'), 'Sub', 'Get'),
      ],
      handle: (_, command) => groupOffset(broker, command),
    },
    COMMIT_HANDLER,
    ofQueue(RequestCode.GET_MIN_OFFSET, (command) => at(command, 'beginning')),
    ofQueue(RequestCode.GET_MAX_OFFSET, (command, peer) => at(command, 'end', peer)),
    ofQueue(RequestCode.SEARCH_OFFSET_BY_TIMESTAMP, (command, peer) => offsetAtTime(broker, command, peer)),
    ofQueue(RequestCode.GET_EARLIEST_MSG_STORETIME, (command) => oldestTime(broker, command)),
  ]
}

async function groupOffset(broker: Broker, command: Command): Promise<Reply> {
  const group = textField(command, 'consumerGroup')
  const queue = localQueueOf(broker, command)
  const wantsStart = booleanField(command, 'setZeroIfNotFound', true)
  const stored = await broker.classic.getOffset(group, queue)
  const offset = stored ?? (wantsStart ? await broker.classic.startOffset(group, queue) : undefined)
  if (offset !== undefined) return offsetReply(offset)
  // Go 2.1.1 takes QUERY_NOT_FOUND for a failure and never reads the queue. It takes -1 for no offset, as later versions do.
  if (command.language === 'GO') return offsetReply(-1)
  const remark = `group "${group}" has no offset in queue ${queue.queueId} of topic "${queue.topic}"`
  return { code: ResponseCode.QUERY_NOT_FOUND, remark }
}

/** The first message at or after the time; with the boundary type UPPER, the last one at or before it. */
async function offsetAtTime(broker: Broker, command: Command, peer: string): Promise<Reply> {
  const { queueReads } = broker
  const queue = localQueueOf(broker, command)
  const time = Math.max(0, Math.min(integerField(command, 'timestamp'), Number.MAX_SAFE_INTEGER - 1))
  if (textField(command, 'boundaryType', '').toUpperCase() !== 'UPPER') {
    return offsetReply(await queueReads.queryOffset(queue, { time: millis(time) }, peer))
  }
  const after = await queueReads.queryOffset(queue, { time: millis(time + 1) })
  return offsetReply(Math.max(after - 1, await queueReads.queryOffset(queue, 'beginning')))
}

/** -1 for an empty queue. */
async function oldestTime(broker: Broker, command: Command): Promise<Reply> {
  const name = localQueueOf(broker, command)
  const offset = await broker.queueReads.queryOffset(name, 'beginning')
  const queue = queueViewOf(broker, name)
  const isEmpty = queue === undefined || offset >= queue.nextOffset
  const stored = isEmpty ? undefined : await broker.reader.read(queue.queue, queueOffset(offset))
  const timestamp = (stored && readStoredHeader(stored)?.storedAtMs) ?? -1
  return { code: ResponseCode.SUCCESS, fields: { timestamp } }
}

function localQueueOf({ machine }: Broker, command: Command): QueueName {
  const named = { ...queueNameOf(command), isLogical: namesLogicalQueue(command) }
  return { topic: named.topic, queueId: localQueueId(machine, named) }
}

function readsTopic(command: Command): Permission {
  return onTopic(textField(command, 'topic'), 'Sub', 'Get')
}

function offsetReply(offset: number): Reply {
  return { code: ResponseCode.SUCCESS, fields: { offset } }
}
