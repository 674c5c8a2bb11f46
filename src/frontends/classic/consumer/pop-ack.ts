/** ACK_MESSAGE, BATCH_ACK_MESSAGE and CHANGE_MESSAGE_INVISIBLETIME: what a consumer does with a popped message. */
import { BrokerError } from '../../../base/errors.ts'
import { INVISIBLE_MS_MAX, REQUEST_FIELDS_MAX } from '../../../base/limits.ts'
import { checkInteger } from '../../../base/text/request-rules.ts'
import { RETRY_PREFIX } from '../../../broker/api/catalog.ts'
import {
  ACKNOWLEDGE_POP,
  EXTEND_POP,
  type ExtendedPop,
  type PopAcknowledgement,
  type PopExtension,
  type PoppedOffsets,
  type PopReceipt,
} from '../../../messaging/classic/pop-receipts.ts'
import type { GroupOfTopic } from '../../../messaging/rules.ts'
import type { Command, Handler, Reply, ServiceHandler } from '../api.ts'
import { booleanField, integerField, textField } from '../codec/fields.ts'
import { RequestCode, ResponseCode } from '../codes.ts'
import { batchAckOf } from '../session/bodies.ts'
import { readPopReceipt } from './pop-receipt.ts'

const EXPIRED: Reply = {
  code: ResponseCode.NO_MESSAGE,
  remark:
    'the receipt is no longer valid: its invisible time has passed, or the group was reset or now pulls',
}

const CHANGE_HANDLER: ServiceHandler<PopExtension, ExtendedPop> = {
  code: RequestCode.CHANGE_MESSAGE_INVISIBLETIME,
  at: 'service',
  operation: EXTEND_POP,
  decode(command) {
    const newInvisibleMs = integerField(command, 'invisibleTime')
    checkInteger('the header field "invisibleTime"', newInvisibleMs, 0, INVISIBLE_MS_MAX)
    return { ...poppedOf(command), newInvisibleMs, suspend: booleanField(command, 'suspend') }
  },
  encode(extended, { newInvisibleMs }) {
    if (extended === undefined) return EXPIRED
    const fields = {
      popTime: extended.popTime,
      invisibleTime: newInvisibleMs,
      reviveQid: extended.delivery | 0,
    }
    return { code: ResponseCode.SUCCESS, fields }
  },
}

export const POP_ACK_HANDLERS: readonly Handler[] = [
  ackHandler(RequestCode.ACK_MESSAGE, (command) => {
    const { offset, ...pop } = poppedOf(command)
    return { pops: [{ ...pop, offsets: [offset] }] }
  }),
  ackHandler(RequestCode.BATCH_ACK_MESSAGE, batchOf),
  CHANGE_HANDLER,
]

function ackHandler(
  code: number,
  decode: (command: Command) => PopAcknowledgement,
): ServiceHandler<PopAcknowledgement, boolean> {
  return {
    code,
    at: 'service',
    operation: ACKNOWLEDGE_POP,
    decode,
    encode: (areValid) => (areValid ? { code: ResponseCode.SUCCESS } : EXPIRED),
  }
}

/** For a message of the retry topic, Java names that topic in the header. */
export function poppedTopicOf(command: Command): string {
  const [group, named] = [textField(command, 'consumerGroup'), textField(command, 'topic')]
  const retryPrefix = ['+', '_']
    .map((joint) => RETRY_PREFIX + group + joint)
    .find((one) => named.startsWith(one))
  return named.slice(retryPrefix?.length)
}

function poppedOf(command: Command): GroupOfTopic & PopReceipt {
  const [group, topic] = [textField(command, 'consumerGroup'), poppedTopicOf(command)]
  return { ...readPopReceipt(textField(command, 'extraInfo')), group, topic }
}

/** Each item has a set of bits, little-endian, for the offsets from its first one on. */
function batchOf(command: Command): PopAcknowledgement {
  const pops: PoppedOffsets[] = []
  let count = 0
  for (const { c: group, t: topic, r, so, q: queueId, rq, pt: popTime, it, b } of batchAckOf(command).acks) {
    const common = { group, topic, queueId, popTime, invisibleMs: it, delivery: rq >>> 0, isRetry: r !== '0' }
    const offsets: number[] = []
    const bits = Buffer.from(b, 'base64')
    for (let bit = 0; bit < 8 * bits.length; bit++) {
      if (((bits[bit >> 3] ?? 0) & (1 << (bit & 7))) === 0) continue
      offsets.push(so + bit)
      if (++count > REQUEST_FIELDS_MAX) {
        throw new BrokerError('BAD_REQUEST', `a batch acknowledges at most ${REQUEST_FIELDS_MAX} messages`)
      }
    }
    if (offsets.length > 0) pops.push({ ...common, offsets })
  }
  return { pops }
}
