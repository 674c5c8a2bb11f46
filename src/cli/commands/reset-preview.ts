/** `group reset --dry-run`: computes the offsets of a reset from read-only calls, which every version serves. */
import { BrokerError } from '../../base/errors.ts'
import { PullClient } from '../../client/pull-client.ts'
import type { QueueOffset, QueueStatus, ResetOffsetsRequest } from '../../rpc/generated/admin-types.ts'
import type { AdminClient } from '../clients/admin-client.ts'
import { note } from '../output/terminal.ts'
import { openMessaging } from '../clients/connections.ts'
import { query } from '../clients/query-client.ts'

type Request = Pick<ResetOffsetsRequest, 'group' | 'topic' | 'to' | 'value'> & { readonly queueId?: number }

/** The offsets that the reset would set now. Throws `BrokerError` where the reset would be refused. */
export async function previewReset(
  admin: AdminClient,
  addresses: readonly string[],
  request: Request,
): Promise<readonly QueueOffset[]> {
  const { topic, to, value } = request
  const queues = await queuesOf(admin, request)
  const pulls = new PullClient(addresses, openMessaging)
  const offsetIn = async ({ queueId, minOffset, nextOffset, brokerGroup }: QueueStatus): Promise<number> => {
    if (to === 'time' && brokerGroup !== undefined) {
      const first = { topic, queueId, beginMs: value, messagesMax: 1, brokerGroups: [brokerGroup] }
      return (await query({ addresses }, 'BrowseMessages', first)).messages[0]?.queueOffset ?? nextOffset
    }
    if (to === 'time') return pulls.queryOffset({ topic, queueId }, { timeMs: value })
    if (to === 'offset') return Math.min(Math.max(value, minOffset), nextOffset)
    return to === 'earliest' ? minOffset : nextOffset
  }
  try {
    const offsets: QueueOffset[] = []
    for (const queue of queues)
      offsets.push({
        queueId: queue.queueId,
        offset: await offsetIn(queue),
        ...(queue.brokerGroup !== undefined && { brokerGroup: queue.brokerGroup }),
      })
    return offsets
  } finally {
    pulls.close()
  }
}

async function queuesOf(
  admin: AdminClient,
  { group, topic, queueId, to }: Request,
): Promise<readonly QueueStatus[]> {
  const { queues, liteTopics, liteTopicCount } = await admin.call('DescribeTopic', { name: topic })
  const described = await admin.call('DescribeGroup', { name: group })
  if ((queueId !== undefined || to === 'offset') && new Set(queues.map((one) => one.brokerGroup)).size > 1) {
    throw new BrokerError(
      'BAD_REQUEST',
      'each broker group has its own queues and offsets: name one with --broker-groups',
    )
  }
  if (queueId === undefined) {
    if (liteTopicCount > liteTopics.length)
      note(`Only ${liteTopics.length} of ${liteTopicCount} lite topics are shown.`)
    // A reset passes over the lite topics that the group does not read.
    const read = new Set(
      described.queues.filter((one) => one.topic === topic).map((one) => `${one.brokerGroup}/${one.queueId}`),
    )
    return [...queues, ...liteTopics.filter((one) => read.has(`${one.brokerGroup}/${one.queueId}`))]
  }
  const queue = [...queues, ...liteTopics].find((one) => one.queueId === queueId)
  if (queue === undefined) {
    throw new BrokerError('BAD_REQUEST', `topic "${topic}" has the queues 0 to ${queues.length - 1}`)
  }
  if (described.summary?.fifo === true && queues.length > 1 && queues.includes(queue)) {
    throw new BrokerError('BAD_REQUEST', `group "${group}" reads in order: reset all queues together`)
  }
  return [queue]
}
