/** The end of a transaction (37), and check-back to a producer of its producer group (39). */
import { onTopic } from '../../../auth/permission.ts'
import { BrokerError } from '../../../base/errors.ts'
import { positionToken } from '../../../broker/api/classic.ts'
import { type CheckRelay, parseTransactionId } from '../../../broker/api/delivery.ts'
import { messageIdOf, producerGroupOf } from '../../../broker/api/messages.ts'
import {
  CLASSIC_END_TRANSACTION,
  type ClassicTransactionEnd,
} from '../../../messaging/classic/end-transaction.ts'
import { offsetMessageId } from '../../../messaging/classic/message/address.ts'
import type { ServiceHandler } from '../api.ts'
import { bigintField, integerField, textField } from '../codec/fields.ts'
import { RequestCode, ResponseCode } from '../codes.ts'
import { encodeRecord } from '../message/record.ts'
import type { ProducerOptions } from './options.ts'

const UNKNOWN = 0
const COMMIT = 8
const ROLLBACK = 12

export const END_TRANSACTION_HANDLER: ServiceHandler<ClassicTransactionEnd, void> = {
  code: RequestCode.END_TRANSACTION,
  at: 'service',
  operation: CLASSIC_END_TRANSACTION,
  decode(command) {
    const outcome = integerField(command, 'commitOrRollback')
    if (outcome === UNKNOWN)
      return { resolution: 'unknown', producerGroup: '', token: 0n, messageId: undefined }
    if (outcome !== COMMIT && outcome !== ROLLBACK)
      throw new BrokerError('BAD_REQUEST', 'the header field "commitOrRollback" is not 0, 8 or 12')
    return {
      resolution: outcome === COMMIT ? 'commit' : 'rollback',
      producerGroup: textField(command, 'producerGroup'),
      token: bigintField(command, 'commitLogOffset'),
      // Clients echo the `transactionId` of the send's answer or of the check, which is the message id.
      messageId: command.fields['transactionId'],
    }
  },
  encode: () => ({ code: ResponseCode.SUCCESS }),
}

/**
 * Checks the transactions of classic producers, and passes the others to `grpc`. A producer answers to the broker that
 * asked, and sends heartbeats to every broker group of its topics, so only the members of this group are searched.
 */
export function classicCheckRelay(options: ProducerOptions, grpc: CheckRelay): CheckRelay {
  const { broker, clients, cluster, brokerName } = options
  return {
    async check(topic, transactionId, stored) {
      const producerGroup = producerGroupOf(stored)
      if (producerGroup === undefined) return grpc.check(topic, transactionId, stored)
      const id = parseTransactionId(transactionId)
      if (id === undefined) return false
      const commitLogOffset = positionToken(id.transaction)
      const storeAddress = options.storeAddress()
      const msgId = messageIdOf(stored)
      const { queueId = 0, checks = 0 } = broker.machine.transaction(id.transaction) ?? {}
      const place = { topic, queueId, queueOffset: 0, commitLogOffset }
      const request = {
        code: RequestCode.CHECK_TRANSACTION_STATE,
        fields: {
          commitLogOffset,
          tranStateTableOffset: 0,
          msgId,
          transactionId: msgId,
          offsetMsgId: offsetMessageId(storeAddress, commitLogOffset),
          topic,
          bname: brokerName,
        },
        body: encodeRecord({
          stored,
          storeAddress,
          cluster,
          isHalf: true,
          checkNumber: checks + 1,
          ...place,
        }),
      }
      try {
        return await clients.send({ producerGroup, permission: onTopic(topic, 'Pub') }, request)
      } catch (error) {
        if (error instanceof BrokerError) return false
        throw error
      }
    },
  }
}
