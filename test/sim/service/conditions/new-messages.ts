/** Sends the messages of the conditions that have their own clients. */
import { MESSAGE_TYPE_NORMAL } from '../../../../src/broker/machine/catalog/topics.ts'
import type { Cluster } from '../member/cluster.ts'
import { type NewMessage, sendTo } from '../clients/messages.ts'

export function plainMessage(key: string): NewMessage {
  return { key, id: key, messageType: MESSAGE_TYPE_NORMAL, bodyBytes: 10, value: 0, lane: '', text: 'plain' }
}

/** Sends a few messages until they are acknowledged, and returns their keys. */
export async function produce(cluster: Cluster, topic: string): Promise<string[]> {
  const keys = Array.from({ length: 3 }, () => cluster.accounts.newKey())
  const messages = keys.map(plainMessage)
  const send = { protocol: 'grpc', topic, queueId: 0, requestKey: cluster.newRequestKey(), messages } as const
  await cluster.operator.run(`produce ${topic}`, ({ broker }) => sendTo(broker, send))
  return keys
}
