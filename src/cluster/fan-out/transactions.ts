/** Open transactions across broker groups. A transaction id without a group name belongs to this member's group. */
import { BrokerError } from '../../base/errors.ts'
import { groupOfHandle, withGroup, withoutGroup } from '../../base/cluster/group-handle.ts'
import { LIST_DEFAULT, LIST_MAX } from '../../broker/api/delivery.ts'
import type {
  EndOpenTransactionRequest,
  ListTransactionsRequest,
  OpenTransaction,
  TransactionDetail,
  TransactionList,
  TransactionRequest,
} from '../../rpc/generated/transactions-types.ts'
import { coverageOf, readGroups, selectGroups } from './fan-out.ts'
import type { GroupClients } from './group-client.ts'
import { sumOf } from './merge.ts'

/** Lists transactions by broker group and then by age, so that the last id is enough to continue the list. */
export async function listTransactions(
  cluster: GroupClients,
  request: ListTransactionsRequest,
): Promise<TransactionList> {
  const { after, limit } = request
  const firstGroup = after === '' ? '' : (groupOfHandle(after) ?? cluster.ownGroup)
  const answers = await readGroups(
    cluster,
    request,
    (on) =>
      on.transactions('List', {
        ...request,
        brokerGroups: [],
        after: on.group === firstGroup ? withoutGroup(after) : '',
      }),
    ['TOPIC_NOT_FOUND'],
  )
  const count = Math.min(limit === 0 ? LIST_DEFAULT : limit, LIST_MAX)
  const remaining = answers.parts.filter(({ group }) => group >= firstGroup)
  const transactions = remaining.flatMap(({ group, value }) =>
    value.transactions.map((one) => located(one, group)),
  )
  return {
    transactions: transactions.slice(0, count),
    open: sumOf(answers.parts, (value) => value.open),
    parked: sumOf(answers.parts, (value) => value.parked),
    more: transactions.length > count || remaining.some(({ value }) => value.more),
    coverage: coverageOf(answers),
  }
}

export async function showTransaction(
  cluster: GroupClients,
  request: TransactionRequest,
): Promise<TransactionDetail> {
  const group = ownerOf(cluster, request)
  const detail = await cluster
    .on(group)
    .transactions('Show', { transactionId: withoutGroup(request.transactionId) })
  return { ...detail, transaction: detail.transaction && located(detail.transaction, group) }
}

export async function endTransaction(
  cluster: GroupClients,
  request: EndOpenTransactionRequest,
): Promise<object> {
  const local = { transactionId: withoutGroup(request.transactionId), commit: request.commit }
  return cluster.on(ownerOf(cluster, request)).transactions('End', local)
}

function ownerOf(cluster: GroupClients, { transactionId, brokerGroups }: TransactionRequest): string {
  const selected = selectGroups(cluster, brokerGroups)
  const group =
    groupOfHandle(transactionId) ?? (selected.length === 1 ? selected[0] : undefined) ?? cluster.ownGroup
  if (selected.includes(group)) return group
  const message = `the transaction belongs to broker group "${group}", which is not one of ${selected.join(', ')}`
  throw new BrokerError('INVALID_TRANSACTION_ID', message)
}

function located(transaction: OpenTransaction, brokerGroup: string): OpenTransaction {
  const transactionId = withGroup(withoutGroup(transaction.transactionId), brokerGroup)
  return { ...transaction, transactionId, brokerGroup }
}
