/** `dledger.v1.Transactions`: the gRPC binding of transaction administration. */
import { BrokerError } from '../../base/errors.ts'
import { readStoredHeader } from '../../broker/machine/queue/stored-message.ts'
import type { HalfMessage } from '../../broker/transaction/transaction-admin.ts'
import type { Message } from '../../rpc/generated/apache-definition.ts'
import { Encoding } from '../../rpc/generated/apache-enums.ts'
import type { Draft } from '../../rpc/draft.ts'
import { codecOf } from '../../rpc/protos.ts'
import type { Method } from '../../rpc/service.ts'
import type { TransactionDetail, TransactionsCalls } from '../../rpc/generated/transactions-types.ts'
import { typedService } from '../../rpc/typed-service.ts'
import type { TransactionOperations } from '../transaction-operations.ts'
import { groupOfHandle } from '../../base/cluster/group-handle.ts'

const messages = codecOf<Message>('apache.rocketmq.v2.Message')

/** The methods for the client port. */
export function transactionsMethods(transactions: TransactionOperations): readonly Method[] {
  return typedService<TransactionsCalls>('dledger.v1.Transactions', {
    List: (_context, request) => transactions.list(request),
    Show: async (_context, request) => detail(await transactions.show(ownId(request))),
    End: async (_context, request) => {
      await transactions.end(ownId(request))
      return {}
    },
  })
}

/** The access rule has not checked the topic of an id that names a group, so such an id must not be served here. */
function ownId<Request extends { readonly transactionId: string }>(request: Request): Request {
  if (groupOfHandle(request.transactionId) === undefined) return request
  throw new BrokerError(
    'INVALID_TRANSACTION_ID',
    'the transaction id names a broker group, and this group is in no cluster',
  )
}

function detail({ transaction, stored }: HalfMessage): Draft<TransactionDetail> {
  const header = readStoredHeader(stored)
  if (header === undefined) throw new BrokerError('DATA_DAMAGED', 'the log contains a malformed message')
  const { systemProperties, userProperties, body } = messages.decode(stored.subarray(header.headerBytes))
  return {
    transaction,
    messageId: systemProperties?.messageId ?? '',
    tag: systemProperties?.tag ?? '',
    keys: systemProperties?.keys ?? [],
    properties: userProperties,
    body,
    bodyEncoding: systemProperties?.bodyEncoding === Encoding.GZIP ? 'GZIP' : 'IDENTITY',
  }
}
