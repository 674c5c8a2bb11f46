/** CONSUMER_SEND_MSG_BACK: a consumer returns a message for a retry or as a dead letter. */
import { type ReturnedMessage, SEND_BACK } from '../../../messaging/classic/send-back.ts'
import type { ServiceHandler } from '../api.ts'
import { bigintField, integerField, textField } from '../codec/fields.ts'
import { RequestCode, ResponseCode } from '../codes.ts'

export const SEND_BACK_HANDLER: ServiceHandler<ReturnedMessage, void> = {
  code: RequestCode.CONSUMER_SEND_MSG_BACK,
  at: 'service',
  operation: SEND_BACK,
  decode: (command) => ({
    group: textField(command, 'group'),
    token: bigintField(command, 'offset'),
    delayLevel: integerField(command, 'delayLevel', 0),
    maxReconsumeTimes: integerField(command, 'maxReconsumeTimes', -1),
  }),
  encode: () => ({ code: ResponseCode.SUCCESS }),
}
