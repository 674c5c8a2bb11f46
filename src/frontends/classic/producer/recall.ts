/**
 * Recall of a delayed message (370). The Java client reads the broker name out of the handle, so the handle has
 * RocketMQ's form, base64url of `v1 topic broker time id`, with the handle of `recall-handle.ts` as the id.
 */
import { onTopic } from '../../../auth/permission.ts'
import { utf8Text } from '../../../base/bytes.ts'
import { BrokerError } from '../../../base/errors.ts'
import { encodeRecallHandle, parseRecallHandle, type RecallName } from '../../../broker/api/messages.ts'
import type { Handler } from '../api.ts'
import { textField } from '../codec/fields.ts'
import { RequestCode, ResponseCode } from '../codes.ts'
import type { ProducerOptions } from './options.ts'

export function classicRecallHandle(brokerName: string, topic: string, name: RecallName): string {
  const text = `v1 ${topic} ${brokerName} ${name.timer.dueMs} ${encodeRecallHandle(brokerName, name)}`
  return Buffer.from(text).toString('base64url')
}

export function recallHandler({ broker, brokerName }: ProducerOptions): Handler {
  return {
    code: RequestCode.RECALL_MESSAGE,
    at: 'leader',
    permissions: (command) => [onTopic(textField(command, 'topic'), 'Pub')],
    async handle({ requestKey }, command) {
      const text = Buffer.from(textField(command, 'recallHandle'), 'base64url').toString()
      const name = parseRecallHandle(brokerName, text.slice(text.lastIndexOf(' ') + 1))
      if (name === undefined) {
        throw new BrokerError('BAD_REQUEST', `the recall handle was not issued by broker group ${brokerName}`)
      }
      const { topicId, timer } = name
      const messageId = utf8Text(name.messageId)
      await broker.classic.recall({
        requestKey,
        topic: textField(command, 'topic'),
        topicId,
        timer,
        messageId,
      })
      return { code: ResponseCode.SUCCESS, fields: { msgId: messageId } }
    },
  }
}
