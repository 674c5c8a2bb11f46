/** PULL_MESSAGE and LITE_PULL_MESSAGE. */
import { BrokerError } from '../../../base/errors.ts'
import { POLLING_MS_MAX, RECEIVE_BYTES_MAX } from '../../../base/limits.ts'
import type { FilterExpression } from '../../../messaging/classic/filter.ts'
import {
  CLASSIC_PULL,
  type ClassicPull,
  type PulledQueue,
  type PullPosition,
  unreadPosition,
} from '../../../messaging/classic/pull.ts'
import { ANSWER_MS } from '../../../messaging/classic/rules.ts'
import type { Command, Reply, ServiceHandler } from '../api.ts'
import { bigintField, integerField, textField } from '../codec/fields.ts'
import { RequestCode, ResponseCode } from '../codes.ts'
import { subscriptionVersion } from '../session/bodies.ts'
import { namesLogicalQueue } from '../static-topics/logical-queues.ts'
import type { ConsumerContext } from './context.ts'
import { encodeRecords } from './reply-records.ts'

/** Bits of the request's `sysFlag`. */
const COMMITS = 1
const MAY_WAIT = 2
const HAS_SUBSCRIPTION = 4

/** The most messages in one reply. */
export const PULL_MESSAGES_MAX = 1024

export function pullHandlers({
  broker,
  cluster,
  messaging,
}: Pick<ConsumerContext, 'broker' | 'cluster' | 'messaging'>): ServiceHandler<ClassicPull, PulledQueue>[] {
  return [RequestCode.PULL_MESSAGE, RequestCode.LITE_PULL_MESSAGE].map((code) => ({
    code,
    at: 'service',
    operation: CLASSIC_PULL,
    decode: decodePull,
    timeoutMs: ({ waitMs }) => waitMs + ANSWER_MS,
    // A reader that does not wait would take "no new message" for the end of the queue.
    emptyPoll: (pull) =>
      pull.waitMs > 0
        ? {
            code: ResponseCode.PULL_NOT_FOUND,
            fields: fieldsOf(pull.offset, unreadPosition(broker, pull, pull.offset)),
          }
        : undefined,
    encode(pulled, { offset, bytesMax }) {
      const { messages, nextOffset } = pulled
      if (messages.length === 0)
        return { code: emptyCodeOf(pulled, offset), fields: fieldsOf(nextOffset, pulled) }
      const body = encodeRecords(cluster, pulled, bytesMax, messaging.decodedBodyBytesMax)
      // The client continues at the first message that did not fit.
      const fields = fieldsOf(messages[body.length]?.offset ?? nextOffset, pulled)
      return { code: ResponseCode.SUCCESS, remark: 'FOUND', fields, body }
    },
  }))
}

function decodePull(command: Command): ClassicPull {
  const sysFlag = integerField(command, 'sysFlag')
  const wanted = integerField(command, 'maxMsgNums')
  if (wanted < 0) throw new BrokerError('BAD_REQUEST', 'the header field "maxMsgNums" must not be negative')
  const wantedBytes = integerField(command, 'maxMsgBytes', 0)
  const waitMs = sysFlag & MAY_WAIT ? integerField(command, 'suspendTimeoutMillis', 0) : 0
  const filter = sysFlag & HAS_SUBSCRIPTION ? includedFilter(command) : undefined
  return {
    topic: textField(command, 'topic'),
    queueId: integerField(command, 'queueId'),
    isLogical: namesLogicalQueue(command),
    group: textField(command, 'consumerGroup'),
    offset: integerField(command, 'queueOffset'),
    filter,
    subscriptionVersion:
      filter === undefined ? subscriptionVersion(Number(bigintField(command, 'subVersion', 0n))) : 0,
    commitOffset: sysFlag & COMMITS ? integerField(command, 'commitOffset') : undefined,
    // The Go pull consumer sends 0 unless a batch size is set, and RocketMQ serves such a pull.
    messagesMax: Math.min(Math.max(wanted, 1), PULL_MESSAGES_MAX),
    bytesMax: wantedBytes > 0 ? Math.min(wantedBytes, RECEIVE_BYTES_MAX) : RECEIVE_BYTES_MAX,
    waitMs: Math.max(0, Math.min(waitMs, POLLING_MS_MAX)),
  }
}

function includedFilter(command: Command): FilterExpression {
  return {
    expressionType: textField(command, 'expressionType', '') || 'TAG',
    expression: textField(command, 'subscription', '*'),
  }
}

function emptyCodeOf({ status, nextOffset }: PulledQueue, offset: number): number {
  if (status === 'moved') return ResponseCode.PULL_OFFSET_MOVED
  return status === 'refiltered' || nextOffset > offset
    ? ResponseCode.PULL_RETRY_IMMEDIATELY
    : ResponseCode.PULL_NOT_FOUND
}

function fieldsOf(nextBeginOffset: number, { minOffset, maxOffset }: PullPosition): Reply['fields'] {
  return { nextBeginOffset, minOffset, maxOffset, suggestWhichBrokerId: 0 }
}
