/** The end of a transaction (37), and check-back to a producer of its producer group (39). */
import { onTopic } from '../../../auth/permission.ts'
import { BrokerError } from '../../../base/errors.ts'
import { parseToken, positionToken } from '../../../broker/api/classic.ts'
import { type CheckRelay, parseTransactionId } from '../../../broker/api/delivery.ts'
import { messageIdOf, producerGroupOf } from '../../../broker/api/messages.ts'
import type { Handler } from '../api.ts'
import { bigintField, integerField, textField } from '../codec/fields.ts'
import { RequestCode, ResponseCode } from '../codes.ts'
import { offsetMessageId } from '../message/address.ts'
import { encodeRecord } from '../message/record.ts'
import type { ProducerOptions } from './options.ts'

const UNKNOWN = 0
const COMMIT = 8
const ROLLBACK = 12

export function endTransactionHandler({ broker }: ProducerOptions): Handler {
  return {
    code: RequestCode.END_TRANSACTION,
    at: 'leader',
    // Version 4.9 names no topic, and a named one could differ from that of the token.
    permissions: () => [],
    async handle(call, command) {
      const outcome = integerField(command, 'commitOrRollback')
      if (outcome === UNKNOWN) return { code: ResponseCode.SUCCESS }
      if (outcome !== COMMIT && outcome !== ROLLBACK) {
        throw new BrokerError('BAD_REQUEST', 'the header field "commitOrRollback" is not 0, 8 or 12')
      }
      const token = bigintField(command, 'commitLogOffset')
      const half = parseToken(token)?.kind === 'position' ? await broker.classic.message(token) : undefined
      if (half !== undefined) call.require(onTopic(half.topic, 'Pub'))
      if (half === undefined || producerGroupOf(half.stored) !== textField(command, 'producerGroup')) {
        throw new BrokerError('INVALID_TRANSACTION_ID', 'the producer group has no such open transaction')
      }
      // Clients echo the `transactionId` of the send's answer or of the check, which is the message id.
      const messageId = command.fields['transactionId']
      await broker.classic.endTransaction(token, outcome === COMMIT ? 'commit' : 'rollback', messageId)
      return { code: ResponseCode.SUCCESS }
    },
  }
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
