/** Requests that a client could send, to topics of every kind: made-up ones nearly never do what needs many right fields. */
import * as fc from 'fast-check'
import { codecOf } from '../../../src/rpc/protos.ts'

const PACKAGE = 'apache.rocketmq.v2'
const SERVICE = `/${PACKAGE}.MessagingService`

/** The topics, with their types; 127 is MIXED. */
export const TOPICS = [
  ['t', 1],
  ['carts', 2],
  ['delays', 3],
  ['payments', 4],
  ['sessions', 5],
  ['priorities', 6],
  ['mixed', 127],
] as const

/** What makes a message of a topic one of its kind. */
const SYSTEMS: readonly (readonly [topic: string, system: object])[] = [
  ['carts', { messageType: 2, messageGroup: 'a' }],
  ['carts', { messageType: 2, messageGroup: 'b' }],
  ['payments', { messageType: 4 }],
  ['mixed', { messageType: 4 }],
  ['mixed', { messageType: 2, messageGroup: 'a' }],
  ['sessions', { messageType: 5, liteTopic: 'one' }],
  ['sessions', { messageType: 5, liteTopic: 'two' }],
]

/** A call by its path, with the bytes of a request. */
export interface Likely {
  readonly path: string
  readonly request: Uint8Array
}

function likely(call: string, request: object): Likely {
  return { path: `${SERVICE}/${call}`, request: codecOf(`${PACKAGE}.${call}Request`).encode(request) }
}

export function sendTo(topic: string, system: object): Likely {
  const message = { topic: { name: topic }, systemProperties: { messageId: 'id', ...system } }
  return likely('SendMessage', { messages: [{ ...message, body: Buffer.from('x') }] })
}

/** `transactions` are ids of open transactions, each with its topic. */
export function likelyCalls(
  transactions: readonly (readonly [topic: string, id: string])[],
): fc.Arbitrary<Likely> {
  const sends = fc.constantFrom(...SYSTEMS).map(([topic, system]) => sendTo(topic, system))
  const ends = fc
    .tuple(fc.constantFrom(...transactions), fc.integer({ min: 0, max: 3 }))
    .map(([[name, transactionId], resolution]) =>
      likely('EndTransaction', { topic: { name }, messageId: 'id', transactionId, resolution }),
    )
  const subscribes = fc
    .tuple(fc.integer({ min: 0, max: 3 }), fc.subarray(['one', 'two', 'three']))
    .map(([action, liteTopicSet]) =>
      likely('SyncLiteSubscription', {
        action,
        topic: { name: 'sessions' },
        group: { name: 'lite' },
        liteTopicSet,
      }),
    )
  const receives = fc
    .constantFrom(['sessions', 'lite'], ['carts', 'ordered'], ['payments', 'g'], ['mixed', 'g'])
    .map(([topic, group]) => receiveFrom(topic as string, group as string))
  return fc.oneof(sends, ends, subscribes, receives)
}

export function receiveFrom(topic: string, group: string): Likely {
  return likely('ReceiveMessage', {
    group: { name: group },
    messageQueue: { topic: { name: topic }, id: -1 },
    filterExpression: { type: 1, expression: '*' },
    batchSize: 4,
    invisibleDuration: { seconds: 60, nanos: 0 },
  })
}
