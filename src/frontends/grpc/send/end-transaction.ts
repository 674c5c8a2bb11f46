/**
 * EndTransaction at the leader. Any client that knows the id may end an open transaction at any time. An unspecified
 * resolution leaves the transaction open until its next check.
 */
import { groupOfHandle, withoutGroup } from '../../../base/cluster/group-handle.ts'
import { checkTopic } from '../../../base/text/request-rules.ts'
import { parseTransactionId } from '../../../broker/api/delivery.ts'
import { Code, TransactionResolution } from '../../../rpc/generated/apache-enums.ts'
import { endTransactionRequests } from '../codecs.ts'
import type { LeaderPart } from '../../../messaging/leader-context.ts'
import { refuse } from '../../../messaging/refusal.ts'
import { OK_REPLY } from '../status-reply.ts'

/** Throws `Refusal` and INVALID_TRANSACTION_ID. */
export const endTransaction: LeaderPart = async ({ operations, brokerName }, _head, request) => {
  const decoded = endTransactionRequests.decode(request)
  const topic = checkTopic(decoded.topic?.name)
  if (decoded.transactionId.trim() === '')
    refuse(Code.INVALID_TRANSACTION_ID, 'transaction id cannot be blank')
  const id = parseTransactionId(withoutGroup(decoded.transactionId))
  if (id === undefined) refuse(Code.INVALID_TRANSACTION_ID, 'invalid transaction id')
  if ((groupOfHandle(decoded.transactionId) ?? brokerName) !== brokerName) {
    refuse(Code.INVALID_TRANSACTION_ID, 'the transaction id names a broker group that is not in the cluster')
  }
  switch (decoded.resolution) {
    case TransactionResolution.COMMIT:
      await operations.endTransaction({ topic, id, resolution: 'commit', messageId: decoded.messageId })
      return [OK_REPLY]
    case TransactionResolution.ROLLBACK:
      await operations.endTransaction({ topic, id, resolution: 'rollback', messageId: decoded.messageId })
      return [OK_REPLY]
    default:
      return [OK_REPLY]
  }
}
