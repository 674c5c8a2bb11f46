/** The leader's answer to `PreviewReset`. */
import { queueOf } from '../broker/api/catalog.ts'
import { type Broker, readBarrier } from '../broker/api/lifecycle.ts'
import type { ResetPreview } from '../rpc/generated/admin-types.ts'
import type { ResetRequest } from './reset-preview.ts'

/** Leaves out the lite topics that the group does not read, as the reset does. */
export async function countReset(broker: Broker, request: ResetRequest): Promise<ResetPreview> {
  const { machine: view, log, offsetReset } = broker
  await readBarrier(log)
  const previews = await offsetReset.preview({ ...request, queueId: request.queueId })
  const topic = view.topic(request.topic)
  const groupId = view.group(request.group)?.id ?? 0
  const isReset = (queueId: number): boolean => {
    const queue = topic && queueOf(view, topic, queueId)
    if (queue === undefined || view.liteTopicOf(queue) === undefined) return true
    return (view.consumer(groupId, queue) ?? view.pullOffset(groupId, queue)) !== undefined
  }
  return {
    queues: previews
      .filter(({ queueId }) => isReset(queueId))
      .map(({ queueId, offset, skipped, kept }) => ({ queueId, offset, skipped, redelivered: kept })),
  }
}
