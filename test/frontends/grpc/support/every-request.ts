/** Good and bad requests for every unary and server-streaming method of MessagingService, against a simulated broker. */
import { deflateSync } from 'node:zlib'
import { durationOf } from '../../../../src/rpc/durations.ts'
import { Code } from '../../../../src/rpc/generated/apache-enums.ts'
import type { Answer } from '../../../suites/integration/calls/caller.ts'
import { settle } from '../../../support/simulated/manual-clock.ts'
import { type SimBroker, groupRequest, message } from '../../../support/simulated/sim-broker.ts'
import { storedOf, classicSend } from '../../classic/message/classic-messages.ts'
import { systemOf, v2, draftMessage } from './facade-world.ts'

export type CallMethod = (name: string, request: Buffer) => Promise<readonly Uint8Array[]>

export interface Exchange {
  readonly name: string
  /** The name of the expected code, and of the actual one. */
  readonly expected: string
  readonly code: string | undefined
  readonly responses: readonly Answer[]
}

type Ask = (name: string, request: object, expected?: keyof typeof Code) => Promise<Answer[]>

/** A topic of each message type, in the order of `MessageType`. */
const TOPICS = ['orders', 'fifo', 'delay', 'transaction', 'lite']
/** Nearly the longest text that the client port lets through. */
const LONG = 'x'.repeat(4_000)
const group = { name: 'g' }

/** A request for any method: an encoder takes the fields that its message has. */
function on(name: string, more: object = {}): object {
  const topic = { name }
  return {
    topic,
    group,
    messageQueue: { topic },
    batchSize: 32,
    invisibleDuration: { seconds: 600 },
    longPollingTimeout: { nanos: 100_000_000 },
    ...more,
  }
}

function sendTo(name: string, ...systems: object[]): object {
  const messageType = TOPICS.indexOf(name) + 1
  return {
    messages: systems.map((system) =>
      draftMessage({ topic: { name }, systemProperties: systemOf({ messageType, ...system }) }),
    ),
  }
}

export async function everyRequest(sim: SimBroker, call: CallMethod): Promise<Exchange[]> {
  const exchanges: Exchange[] = []
  const ask: Ask = async (name, request, expected = 'OK') => {
    const answer = call(name, v2(`${name}Request`).encode(request))
    // The clock moves only for an empty poll, so that no timestamp depends on how long a decompression takes.
    if (expected === 'MESSAGE_NOT_FOUND') await settle().then(() => sim.run(200))
    const items = await answer
    const responses = items.map((item) => v2<Answer>(`${name}Response`).decode(Buffer.from(item)))
    const code = Object.keys(Code).find((key) => Code[key] === responses[0].status.code)
    exchanges.push({ name, expected, code, responses })
    return responses
  }
  for (const [i, name] of TOPICS.entries())
    await sim.finish(sim.admin.createTopic(name, i + 1, name === 'lite' ? 0 : 1))
  for (const name of ['g', 'h']) await sim.finish(sim.admin.createGroup(groupRequest(name, 'earliest', 0, 3)))
  for (const part of [routes, sends, delays, transactions, liteTopics, receipts, reads, offsets, clients])
    await part(ask, sim)
  return exchanges
}

async function routes(ask: Ask): Promise<void> {
  for (const name of ['QueryRoute', 'QueryAssignment']) {
    for (const topic of TOPICS) await ask(name, on(topic))
    await ask(name, on('orders', { endpoints: { scheme: 1, addresses: [{ host: '192.0.2.1', port: 1 }] } }))
    await ask(name, on('missing'), 'TOPIC_NOT_FOUND')
    await ask(name, on(LONG), 'ILLEGAL_TOPIC')
  }
}

async function sends(ask: Ask, sim: SimBroker): Promise<void> {
  await ask(
    'SendMessage',
    sendTo('orders', { messageId: 'a' }, { messageId: 'ü', traceContext: 'trace', bodyEncoding: 2 }),
  )
  await ask('SendMessage', sendTo('fifo', { messageGroup: 'key' }))
  await ask('SendMessage', sendTo('fifo', { messageType: 1 }), 'MESSAGE_PROPERTY_CONFLICT_WITH_TYPE')
  await ask('SendMessage', sendTo('missing', { messageType: 1 }), 'TOPIC_NOT_FOUND')
  await ask('SendMessage', sendTo('orders', { tag: 'a|b' }), 'ILLEGAL_MESSAGE_TAG')
  await ask('SendMessage', sendTo('orders'), 'MESSAGE_CORRUPTED')
  for (const body of [deflateSync('compressed by a classic client'), Buffer.from('corrupt')]) {
    const messages = storedOf(
      classicSend({ KEYS: 'k1 k2', UNIQ_KEY: `ID${body.length}` }, { sysFlag: 0x301, body }),
    )
    await sim.finish(
      sim.broker.operations.send({
        ...message('orders', ''),
        messages,
        bytes: Buffer.concat(messages).length,
      }),
    )
  }
}

async function delays(ask: Ask, sim: SimBroker): Promise<void> {
  const delay = (messageId: string) =>
    ask(
      'SendMessage',
      sendTo('delay', { messageId, deliveryTimestamp: durationOf(sim.clock.wall() + 2_000) }),
    )
  const [[recalled], [due]] = [await delay('recalled'), await delay('due')]
  await ask('RecallMessage', on('delay', recalled.entries[0]))
  await sim.run(3_000, 100)
  for (const recallHandle of [due.entries[0].recallHandle, '', LONG])
    await ask('RecallMessage', on('delay', { recallHandle }), 'INTERNAL_SERVER_ERROR')
}

async function transactions(ask: Ask): Promise<void> {
  for (const resolution of [0, 1, 2]) {
    const [{ entries }] = await ask('SendMessage', sendTo('transaction', { messageId: `half-${resolution}` }))
    await ask('EndTransaction', on('transaction', { ...entries[0], resolution }))
  }
  for (const transactionId of ['', 'x', LONG])
    await ask(
      'EndTransaction',
      on('transaction', { transactionId, messageId: LONG, resolution: 1 }),
      'INVALID_TRANSACTION_ID',
    )
}

async function liteTopics(ask: Ask): Promise<void> {
  const lite = (more: object) => on('lite', { group: { name: 'lite' }, ...more })
  const options = [undefined, { policy: 1 }, { policy: 2 }, { offset: 1 }, { tailN: 1 }, { timestamp: 1 }]
  for (const [i, offsetOption] of options.entries()) {
    for (const id of 'abc')
      await ask('SendMessage', sendTo('lite', { messageId: id + i, liteTopic: `s${i}` }))
    await ask('SyncLiteSubscription', lite({ liteTopicSet: [`s${i}`], offsetOption }))
  }
  await ask('ReceiveMessage', lite({ autoRenew: true }))
  for (const action of [1, 2, 3])
    await ask('SyncLiteSubscription', lite({ action, liteTopicSet: ['s0'], version: action }))
  for (const bad of [{ action: 9 }, { version: -1 }, { offsetOption: { offset: -1 } }])
    await ask('SyncLiteSubscription', lite(bad), 'BAD_REQUEST')
  await ask('SyncLiteSubscription', lite({ liteTopicSet: [LONG] }), 'ILLEGAL_LITE_TOPIC')
}

async function receipts(ask: Ask): Promise<void> {
  const items = await ask('ReceiveMessage', on('orders'))
  const [first, ...others] = items
    .slice(1, -1)
    .map((item) => ({ receiptHandle: item.message.systemProperties.receiptHandle }))
  const bad = [
    'x',
    `${first.receiptHandle}.`,
    `${first.receiptHandle}.west`,
    `${first.receiptHandle}.${LONG}`,
  ]
  for (const name of ['AckMessage', 'ChangeInvisibleDuration', 'ForwardMessageToDeadLetterQueue']) {
    for (const receiptHandle of bad)
      await ask(name, on('orders', { receiptHandle, entries: [{ receiptHandle }] }), 'INVALID_RECEIPT_HANDLE')
    await ask(
      name,
      on('orders', { ...first, entries: [first], group: { name: 'h' } }),
      'INVALID_RECEIPT_HANDLE',
    )
    await ask(name, on('a b', { ...first, entries: [first] }), 'ILLEGAL_TOPIC')
  }
  await ask(
    'ChangeInvisibleDuration',
    on('orders', { ...first, invisibleDuration: { seconds: -1 } }),
    'ILLEGAL_INVISIBLE_TIME',
  )
  const [changed] = await ask('ChangeInvisibleDuration', on('orders', first))
  await ask('AckMessage', on('orders', { entries: [changed, { receiptHandle: 'x' }] }), 'MULTIPLE_RESULTS')
  await ask('AckMessage', on('orders', { entries: [changed] }))
  await ask('AckMessage', on('orders'), 'INTERNAL_SERVER_ERROR')
  await ask('ForwardMessageToDeadLetterQueue', on('orders'), 'ILLEGAL_MESSAGE_ID')
  for (const named of [{ messageId: 'ü' }, ...others])
    await ask('ForwardMessageToDeadLetterQueue', on('orders', named))
}

async function reads(ask: Ask): Promise<void> {
  for (const name of ['PullMessage', 'ReceiveMessage']) {
    const read = (topic: string, more: object, code?: keyof typeof Code) =>
      ask(name, on(topic, { group: { name: 'h' }, ...more }), code)
    for (const topic of ['orders', 'fifo', 'delay', '%DLQ%g']) await read(topic, {})
    await read('transaction', { filterExpression: { type: 2, expression: "region = 'north'" } })
    await read(
      'orders',
      { filterExpression: { type: 1, expression: 'ü'.repeat(40_000) } },
      'MESSAGE_NOT_FOUND',
    )
    await read('orders', { filterExpression: { type: 2, expression: 'a =' } }, 'ILLEGAL_FILTER_EXPRESSION')
    await read('missing', {}, 'TOPIC_NOT_FOUND')
  }
}

async function offsets(ask: Ask): Promise<void> {
  await ask('GetOffset', on('fifo'), 'OFFSET_NOT_FOUND')
  await ask('UpdateOffset', on('fifo', { offset: 1 }))
  await ask('GetOffset', on('fifo'))
  for (const offset of [-1, 2 ** 60]) await ask('UpdateOffset', on('fifo', { offset }), 'ILLEGAL_OFFSET')
  for (const queryOffsetPolicy of [0, 1, 2])
    await ask('QueryOffset', on('orders', { queryOffsetPolicy, timestamp: { seconds: 2 ** 60 } }))
  for (const queryOffsetPolicy of [2, 9])
    await ask('QueryOffset', on('orders', { queryOffsetPolicy }), 'BAD_REQUEST')
  for (const name of ['GetOffset', 'UpdateOffset', 'QueryOffset', 'PullMessage'])
    for (const id of [-1, 9])
      await ask(name, { group, messageQueue: { topic: { name: 'fifo' }, id } }, 'BAD_REQUEST')
}

async function clients(ask: Ask): Promise<void> {
  for (const name of ['Heartbeat', 'NotifyClientTermination']) {
    for (const request of [{ group }, {}]) await ask(name, request)
    await ask(name, { group: { name: 'a b' } }, 'ILLEGAL_CONSUMER_GROUP')
  }
}
