/** CONSUMER_SEND_MSG_BACK: a consumer returns a message for a retry or as a dead letter. */
import { onGroup, onTopic } from '../../../auth/permission.ts'
import type { Handler } from '../api.ts'
import { bigintField, integerField, textField } from '../codec/fields.ts'
import { RequestCode, ResponseCode } from '../codes.ts'
import { type ConsumerContext, requireMayUseGroup } from './context.ts'

export function sendBackHandler({ broker, delayLevelsMs }: ConsumerContext): Handler {
  return {
    code: RequestCode.CONSUMER_SEND_MSG_BACK,
    at: 'leader',
    permissions: (command) => [onGroup(textField(command, 'group'), 'Sub')],
    handle: async (call, command) => {
      const group = textField(command, 'group')
      const token = bigintField(command, 'offset')
      await requireMayUseGroup(broker, call, group)
      // A token can be computed, and the group can read the copy, so the caller must be allowed to read the original.
      if (broker.classic.topicOfToken(token) === undefined) await broker.names.confirm()
      const topic = broker.classic.topicOfToken(token)
      if (topic === undefined)
        return { code: ResponseCode.SYSTEM_ERROR, remark: `no message has the offset ${token}` }
      call.require(onTopic(topic, 'Sub'))
      await broker.classic.sendBack({
        requestKey: call.requestKey,
        group,
        token,
        delayLevel: integerField(command, 'delayLevel', 0),
        delayLevelsMs,
        maxReconsumeTimes: integerField(command, 'maxReconsumeTimes', -1),
      })
      return { code: ResponseCode.SUCCESS }
    },
  }
}
