/** `group reset --dry-run`: makes the read-only calls from which the offsets of a reset are computed. */
import { type ResetRequest, resetTargets } from '../../admin/reset-preview.ts'
import { PullClient } from '../../client/pull-client.ts'
import type { QueueOffset, QueueStatus } from '../../rpc/generated/admin-types.ts'
import type { AdminClient } from '../../ops/clients/admin-client.ts'
import { note } from '../output/terminal.ts'
import { openMessaging } from '../../ops/clients/connections.ts'
import { query } from '../clients/query-client.ts'

/** The offsets that the reset would set now. Throws `BrokerError` where the reset would be refused. */
export async function previewReset(
  admin: AdminClient,
  addresses: readonly string[],
  request: ResetRequest,
): Promise<readonly QueueOffset[]> {
  const { topic } = request
  const described = await admin.call('DescribeTopic', { name: topic })
  const group = await admin.call('DescribeGroup', { name: request.group })
  const { liteTopics, liteTopicCount } = described
  if (request.queueId === undefined && liteTopicCount > liteTopics.length)
    note(`Only ${liteTopics.length} of ${liteTopicCount} lite topics are shown.`)
  const pulls = new PullClient(addresses, openMessaging)
  const offsetAt = async (
    { queueId, nextOffset, brokerGroup }: QueueStatus,
    timeMs: number,
  ): Promise<number> => {
    if (brokerGroup === undefined) return pulls.queryOffset({ topic, queueId }, { timeMs })
    const first = { topic, queueId, beginMs: timeMs, messagesMax: 1, brokerGroups: [brokerGroup] }
    return (await query({ addresses }, 'BrowseMessages', first)).messages[0]?.queueOffset ?? nextOffset
  }
  try {
    return await resetTargets({ topic: described, group, offsetAt }, request)
  } finally {
    pulls.close()
  }
}
