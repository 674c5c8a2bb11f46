/** Reads what the broker groups store, without the client. */
import type { Cluster } from '../member/cluster.ts'
import { pollOf } from '../delivery/clients/protocols.ts'
import { keyOf } from './delivery-oracle.ts'
import { QUEUE_COUNT, TOPICS } from './plan.ts'
import type { Stored } from './send-oracle.ts'

/** The messages of every queue, in the order of their offsets. */
export async function storedIn(cluster: Cluster): Promise<Stored[]> {
  const stored: Stored[] = []
  for (const topic of Object.keys(TOPICS)) {
    for (let queueId = 0; queueId < QUEUE_COUNT; queueId++) {
      for (let offset = 0, endOffset = -1; offset !== endOffset;) {
        const request = { topic, queueId, group: 'TOOLS_CONSUMER', isDetached: true, offset, messagesMax: 32 }
        const { messages, nextOffset } = await cluster.retryOnLeader(({ broker, clock }) =>
          broker.classic.pull({ ...request, ...pollOf('*', clock.mono()) }),
        )
        for (const [at, message] of messages.entries())
          stored.push({ key: keyOf(message.stored), topic, brokerGroup: cluster.group, offset: offset + at })
        endOffset = offset
        offset = nextOffset
      }
    }
  }
  return stored
}
