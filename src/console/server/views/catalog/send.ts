/** Sends one test message through `SendMessage`, and ends its transaction if it has one. */
import { randomBytes } from 'node:crypto'
import { hostname } from 'node:os'
import { z } from 'zod'
import { unreachable } from '../../../../base/assert.ts'
import { BrokerError } from '../../../../base/errors.ts'
import { DELAY_MS_MAX } from '../../../../base/limits.ts'
import { MessageIds } from '../../../../client/message-id.ts'
import { errorOfStatus } from '../../../../client/status-error.ts'
import type { Draft } from '../../../../rpc/draft.ts'
import { durationOf } from '../../../../rpc/durations.ts'
import type { SystemProperties } from '../../../../rpc/generated/apache-definition.ts'
import { Encoding, MessageType, TransactionResolution } from '../../../../rpc/generated/apache-enums.ts'
import type { View } from '../../api.ts'
import { NAME } from './paging.ts'

const DELIVERY = z.discriminatedUnion('type', [
  z.object({ type: z.literal('NORMAL') }),
  z.object({ type: z.literal('FIFO'), messageGroup: z.string().min(1) }),
  z.object({ type: z.literal('DELAY'), delayMs: z.int().min(0).max(DELAY_MS_MAX) }),
  z.object({ type: z.literal('PRIORITY'), priority: z.int32().min(0) }),
  z.object({ type: z.literal('LITE'), liteTopic: z.string().min(1) }),
  z.object({ type: z.literal('TRANSACTION'), end: z.enum(['commit', 'rollback', 'open']) }),
])

/** `SendMessage` enforces the limits of a message. */
const SEND = z.object({
  topic: NAME,
  body: z.string().min(1),
  tag: z.string().optional(),
  keys: z.array(z.string()).default([]),
  properties: z
    .array(z.tuple([z.string().min(1), z.string()]))
    .refine((pairs) => new Map(pairs).size === pairs.length, 'a property is given twice')
    .default([]),
  delivery: DELIVERY,
})

const ids = new MessageIds(randomBytes(6).toString('hex'), process.pid, Date.now())

/** Returns the id of the stored message. */
export const sendView = {
  name: 'send' as const,
  request: SEND,
  async run(rpc, { topic: name, body, tag, keys, properties, delivery }, signal) {
    const topic = { name }
    const messageId = ids.next()
    const bornMs = Date.now()
    const origin = {
      bornTimestamp: durationOf(bornMs),
      bornHost: hostname(),
      bodyEncoding: Encoding.IDENTITY,
    }
    const systemProperties = { messageId, tag, keys, ...origin, ...propertiesOf(delivery, bornMs) }
    const message = {
      topic,
      systemProperties,
      userProperties: Object.fromEntries(properties),
      body: Buffer.from(body),
    }
    const sent = await rpc.call(
      'apache.rocketmq.v2.MessagingService/SendMessage',
      { messages: [message] },
      signal,
    )
    const [entry] = sent.entries
    const refusal = errorOfStatus(entry?.status ?? sent.status)
    if (refusal !== undefined) throw refusal
    if (delivery.type !== 'TRANSACTION' || delivery.end === 'open') return { messageId }
    const resolution =
      delivery.end === 'commit' ? TransactionResolution.COMMIT : TransactionResolution.ROLLBACK
    const end = { topic, messageId, transactionId: entry?.transactionId, resolution }
    const failure = errorOfStatus(
      (await rpc.call('apache.rocketmq.v2.MessagingService/EndTransaction', end, signal)).status,
    )
    if (failure === undefined) return { messageId }
    const text = `half message ${messageId} is stored, but its ${delivery.end} failed: ${failure.message}`
    throw new BrokerError(failure.code, text, { outcome: 'unknown', cause: failure })
  },
} satisfies View<z.output<typeof SEND>>

function propertiesOf(delivery: z.output<typeof DELIVERY>, bornMs: number): Draft<SystemProperties> {
  const messageType = MessageType[delivery.type]
  switch (delivery.type) {
    case 'NORMAL':
    case 'TRANSACTION':
      return { messageType }
    case 'FIFO':
      return { messageType, messageGroup: delivery.messageGroup }
    case 'DELAY':
      return { messageType, deliveryTimestamp: durationOf(bornMs + delivery.delayMs) }
    case 'PRIORITY':
      return { messageType, priority: delivery.priority }
    case 'LITE':
      return { messageType, liteTopic: delivery.liteTopic }
    default:
      return unreachable(delivery)
  }
}
