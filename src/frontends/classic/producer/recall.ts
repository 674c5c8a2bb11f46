/**
 * Recall of a delayed message (370). The Java client reads the broker name out of the handle, so the handle has
 * RocketMQ's form, base64url of `v1 topic broker time id`, with the handle of `recall-handle.ts` as the id.
 */
import { CLASSIC_RECALL } from '../../../messaging/classic/recall.ts'
import type { MessageRecall } from '../../../messaging/send/recall.ts'
import type { ServiceHandler } from '../api.ts'
import { textField } from '../codec/fields.ts'
import { RequestCode, ResponseCode } from '../codes.ts'

export const RECALL_HANDLER: ServiceHandler<MessageRecall, string> = {
  code: RequestCode.RECALL_MESSAGE,
  at: 'service',
  operation: CLASSIC_RECALL,
  decode(command) {
    const text = Buffer.from(textField(command, 'recallHandle'), 'base64url').toString()
    return { topic: textField(command, 'topic'), recallHandle: text.slice(text.lastIndexOf(' ') + 1) }
  },
  encode: (msgId) => ({ code: ResponseCode.SUCCESS, fields: { msgId } }),
}

export function classicRecallHandle(
  brokerName: string,
  topic: string,
  dueMs: number,
  handle: string,
): string {
  return Buffer.from(`v1 ${topic} ${brokerName} ${dueMs} ${handle}`).toString('base64url')
}
