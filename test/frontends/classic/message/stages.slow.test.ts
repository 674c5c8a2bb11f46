/** A message at each stage of its life, through the handlers. test/suites/interop/differential compares the same with Apache. */
import { randomBytes } from 'node:crypto'
import { deflateSync } from 'node:zlib'
import { afterEach, beforeEach, describe, expect, test } from 'vitest'
import { SettingsOperations } from '../../../../src/broker/settings/settings-operations.ts'
import { RAISED_BODY_BYTES_MAX } from '../../../../src/base/limits.ts'
import { positionToken } from '../../../../src/broker/classic/message-token.ts'
import { encodeCommand, encodeTransactionId, TOPIC_TYPE_MIXED } from '../../../../src/broker/machine/index.ts'
import { MessageIndex } from '../../../../src/broker/query/message-index.ts'
import { Queries } from '../../../../src/broker/query/queries.ts'
import { WaitingMessages } from '../../../../src/broker/query/waiting-messages.ts'
import type { AdminContext } from '../../../../src/frontends/classic/admin/context.ts'
import { messageHandlers } from '../../../../src/frontends/classic/admin/messages.ts'
import type { Command, EntryCall, Request } from '../../../../src/frontends/classic/api.ts'
import { commandOf } from '../../../../src/frontends/classic/codec/command.ts'
import type { ConsumerContext } from '../../../../src/frontends/classic/consumer/context.ts'
import { popHandler } from '../../../../src/frontends/classic/consumer/pop.ts'
import { pullHandlers } from '../../../../src/frontends/classic/consumer/pull.ts'
import { SEND_BACK_HANDLER } from '../../../../src/frontends/classic/consumer/send-back.ts'
import type { ProducerOptions } from '../../../../src/frontends/classic/producer/options.ts'
import { RECALL_HANDLER } from '../../../../src/frontends/classic/producer/recall.ts'
import { sendHandlers } from '../../../../src/frontends/classic/producer/send.ts'
import {
  classicCheckRelay,
  END_TRANSACTION_HANDLER,
} from '../../../../src/frontends/classic/producer/transactions.ts'
import { addressBytes, offsetMessageId } from '../../../../src/messaging/classic/message/address.ts'
import { SENT_PROPERTIES_BYTES_MAX } from '../../../../src/messaging/classic/message/format.ts'
import { type ClassicPair, classicPair } from '../../../support/simulated/classic-member.ts'
import { requestKey, SimBroker } from '../../../support/simulated/sim-broker.ts'
import { SimKv } from '../../../support/simulated/sim-kv.ts'
import {
  batchBody,
  type DecodedRecord,
  decodeRecord,
  type Properties,
  propertiesText,
} from './classic-messages.ts'

const STORE_ADDRESS = addressBytes('192.0.2.1', 10_911)
const HALF = { TRAN_MSG: 'true', PGROUP: 'shop' }

let sim: SimBroker
let options: ProducerOptions
let pair: ClassicPair
let checks: DecodedRecord[]
let stopIndex: () => Promise<void>

beforeEach(async () => {
  sim = await SimBroker.start()
  const { broker, clock, logger } = sim
  const { machine: view, reader, log } = broker
  await sim.finish(sim.admin.createTopic('orders', TOPIC_TYPE_MIXED, 2))
  const recreate = async (): Promise<SimKv> => new SimKv()
  const applied = () => view.appliedIndex
  const index = await MessageIndex.open({
    scheduler: sim.broker.scheduler,
    kv: new SimKv(),
    recreate,
    view,
    reader,
    applied,
    clock,
    logger,
  })
  const stop = new AbortController()
  const running = index.run(stop.signal)
  stopIndex = () => {
    stop.abort()
    return sim.finish(running)
  }
  checks = []
  pair = classicPair(sim)
  const context = {
    messaging: pair.leader.messaging,
    broker,
    clock,
    brokerName: 'a',
    cluster: 'east',
    clusterName: 'east',
    storeAddress: () => STORE_ADDRESS,
    clients: {
      noteSend: () => undefined,
      send: async (_: unknown, request: Request) => checks.push(decodeRecord(commandOf(request).body)) > 0,
    },
    queries: new Queries({ view, reader, index, matcher: sim.broker.matcher }),
    waiting: new WaitingMessages({ view, log, reader, scheduler: sim.broker.scheduler }),
    queryAdmin: { read: (query: (signal: AbortSignal) => unknown) => query(stop.signal) },
  }
  options = context as unknown as ProducerOptions
  pair.handlers.add([
    ...sendHandlers(options),
    END_TRANSACTION_HANDLER,
    RECALL_HANDLER,
    ...pullHandlers(context as unknown as ConsumerContext),
    popHandler(context as unknown as ConsumerContext),
    SEND_BACK_HANDLER,
    ...messageHandlers(context as unknown as AdminContext),
  ])
})

afterEach(async () => {
  await stopIndex()
  await sim.finish(sim.broker.close())
})

async function ask(request: Request, caller: Partial<EntryCall> = {}): Promise<Command> {
  const { service, entry, leader } = pair.handlers
  if (service.has(request.code)) return sim.finish(pair.leader.ask(request))
  const call = {
    peer: { host: '10.1.2.3', port: 40_000 },
    requestKey: requestKey(),
    signal: new AbortController().signal,
    require: () => undefined,
    remainingMs: () => 10_000,
    ...caller,
  }
  const handler = entry.get(request.code) ?? leader.get(request.code)
  return commandOf(
    (await sim.finish(Promise.resolve(handler?.handle(call as never, commandOf(request))))) ?? { code: -1 },
  )
}

async function send(
  properties: Properties,
  fields = {},
  body: Buffer = Buffer.from('body'),
): Promise<Command['fields']> {
  const header = {
    a: 'shop',
    b: 'orders',
    e: 1,
    i: propertiesText({ UNIQ_KEY: 'A', ...properties }),
    ...fields,
  }
  const reply = await ask({ code: 310, fields: header, body })
  expect([reply.code, reply.remark || '']).toEqual([0, ''])
  return reply.fields
}

/** `undefined` if the queue has no such message yet. */
async function read(queueOffset = 0, topic = 'orders', queueId = 1): Promise<DecodedRecord | undefined> {
  const fields = { consumerGroup: 'TOOLS_CONSUMER', topic, queueId, queueOffset, sysFlag: 4, maxMsgNums: 1 }
  const { body } = await ask({ code: 11, fields })
  return body.length === 0 ? undefined : decodeRecord(body)
}

function tokenOf(offsetId = ''): bigint {
  return BigInt(`0x${offsetId.slice(16)}`)
}

async function view(offset: bigint, caller: Partial<EntryCall> = {}): Promise<DecodedRecord> {
  return decodeRecord((await ask({ code: 33, fields: { offset } }, caller)).body)
}

async function query(key: string, fields: object = {}): Promise<DecodedRecord | undefined> {
  const range = { beginTimestamp: 0, endTimestamp: Number.MAX_SAFE_INTEGER }
  const { body } = await ask({ code: 12, fields: { topic: 'orders', key, maxNum: 8, ...range, ...fields } })
  return body.length === 0 ? undefined : decodeRecord(body)
}

function end(commitLogOffset: bigint, commitOrRollback: 8 | 12): Promise<Command> {
  return ask({ code: 37, fields: { producerGroup: 'shop', commitLogOffset, commitOrRollback } })
}

function sendBack(record: DecodedRecord | undefined, delayLevel: number, group = 'g'): Promise<Command> {
  return ask({ code: 36, fields: { group, offset: record?.commitLogOffset, delayLevel } })
}

test('every send is answered with its id as the transaction id', async () => {
  expect(await send({})).toMatchObject({ transactionId: 'A' })
  const body = batchBody([{ flag: 0, body: Buffer.from('x'), properties: { UNIQ_KEY: 'B' } }])
  expect(await send({ UNIQ_KEY: 'BATCH' }, { m: true }, body)).toMatchObject({ transactionId: 'BATCH' })
  const item = { flag: 0, body: Buffer.alloc(500), properties: {} }
  const staged = await send(
    { UNIQ_KEY: 'LARGE' },
    { m: true },
    batchBody(Array.from({ length: 1_100 }, () => item)),
  )
  expect(staged).toMatchObject({ transactionId: 'LARGE' })
  expect(await view(tokenOf(staged['msgId']?.split(',').at(-1)))).toEqual(await read(1_101))
})

test('a check carries its number, the topic and the queue', async () => {
  const token = tokenOf((await send({ ...HALF, CHECK_IMMUNITY_TIME_IN_SECONDS: '1' }))['msgId'])
  const { machine, classic, log } = sim.broker
  const [open] = machine.transactions()
  const half = await sim.finish(classic.message(token))
  if (open === undefined || half === undefined) throw new Error('no transaction is open')
  const relay = classicCheckRelay(options, { check: async () => false })
  await relay.check('orders', encodeTransactionId(open), half.stored)
  const items = [{ transaction: open.transaction, checks: 0, nextAt: sim.broker.now() }]
  await sim.finish(log.propose(encodeCommand({ type: 'checkTransactions', items })))
  await relay.check('orders', encodeTransactionId(open), half.stored)
  const common = { REAL_TOPIC: 'orders', REAL_QID: '1', __transactionId__: 'A' }
  expect(checks).toMatchObject(
    ['1', '2'].map((TRANSACTION_CHECK_TIMES) => ({
      queueId: 1,
      properties: { ...common, TRANSACTION_CHECK_TIMES },
    })),
  )
})

describe('the store time', () => {
  test('of a delayed message is its due time, also for a query by key', async () => {
    const dueMs = sim.broker.now() + 5_500
    await send({ KEYS: 'k', TIMER_DELIVER_MS: String(dueMs) })
    await sim.run(7_000, 10)
    const { storedMs = 0, properties } = (await read()) ?? {}
    expect(storedMs - dueMs).toBeGreaterThanOrEqual(0)
    expect(properties).toMatchObject({ TIMER_OUT_MS: String(dueMs), REAL_TOPIC: 'orders', REAL_QID: '1' })
    expect(await query('k', { beginTimestamp: storedMs, endTimestamp: storedMs })).toMatchObject({ storedMs })
    expect(await query('k', { endTimestamp: dueMs - 1 })).toBeUndefined()
  })

  test('of a popped message is the same, and its receipt replaces one that was sent on', async () => {
    await send({ DELAY: '1', POP_CK: 'earlier' })
    await sim.run(7_000, 100)
    await sim.finish(sim.broker.classic.setMode({ group: 'g', topic: 'orders', mode: 'POP', shareCount: 0 }))
    const fields = { consumerGroup: 'g', topic: 'orders', maxMsgNums: 1, invisibleTime: 5_000, initMode: 0 }
    const popped = decodeRecord((await ask({ code: 200_050, fields: { ...fields, pollTime: 500 } })).body)
    expect(popped.storedMs).toBe((await read())?.storedMs)
    expect(popped.properties['POP_CK']).toMatch(/ a 1 0$/)
  })

  test('of a committed message and of a dead letter is the second in which it entered its queue', async () => {
    const token = tokenOf((await send(HALF))['msgId'])
    for (const [topic, queueId, enter] of [
      ['orders', 1, () => end(token, 8)],
      ['%DLQ%g', 0, async () => sendBack(await read(), -1)],
    ] as const) {
      await sim.run(5_000, 100)
      const beforeMs = sim.broker.now()
      await enter()
      expect((await read(0, topic, queueId))?.storedMs).toBeGreaterThan(beforeMs - 1_000)
    }
  })
})

test('retries and the dead letter name the offset id of the first delivery, and have no delay', async () => {
  await send({ DELAY: '1' })
  await sim.run(6_000, 100)
  const first = await read()
  await sendBack(first, 1)
  await sim.run(6_000, 100)
  const retry = await read(0, '%RETRY%g', 0)
  await sendBack(retry, -1)
  const ORIGIN_MESSAGE_ID = offsetMessageId(STORE_ADDRESS, first?.commitLogOffset ?? 0n)
  expect(retry?.properties).toMatchObject({ REAL_TOPIC: '%RETRY%g' })
  for (const record of [retry, await read(0, '%DLQ%g', 0)]) {
    expect(record?.properties).toMatchObject({ ORIGIN_MESSAGE_ID, RETRY_TOPIC: 'orders' })
    expect(record?.properties).not.toHaveProperty('DELAY')
  }
})

test('a query by id answers the oldest message first', async () => {
  for (let i = 0; i < 3; i++) await send({})
  const fields = { maxNum: 1, _UNIQUE_KEY_QUERY: true }
  expect(await query('A', fields)).toMatchObject({ queueOffset: 0 })
})

test('a timed message that is sent on waits again only for a new delay', async () => {
  await send({ TIMER_DELAY_SEC: '5' })
  await sim.run(6_000, 100)
  const { properties = {} } = (await read()) ?? {}
  await send(properties)
  await send({ ...properties, TIMER_DELAY_SEC: '7' })
  expect([await read(1), await read(2)]).toMatchObject([{ queueOffset: 1 }, undefined])
  await sim.run(8_000, 100)
  await send((await read(2))?.properties ?? {})
  expect(await read(3)).toBeDefined()
})

describe('the ids of a send result', () => {
  const wait = (): Promise<void> => sim.run(6_000, 100)

  test.each([
    ['delayed', { DELAY: '1' }, {}, wait],
    ['half', HALF, {}, (token: bigint) => end(token, 8)],
    ['retried', { DELAY: '1', RETRY_TOPIC: 'orders' }, { b: '%RETRY%g', e: 0, j: 1 }, wait],
  ])('lead to a %s message while it waits and in its queue', async (_, properties, fields, release) => {
    const { b: topic = 'orders', e: queueId = 1 } = fields as { b?: string; e?: number }
    const token = tokenOf((await send(properties, fields))['msgId'])
    const waiting = { topic, queueId, commitLogOffset: token, properties: { UNIQ_KEY: 'A' } }
    expect(await view(token)).toMatchObject(waiting)
    expect(await query('A', { topic, _UNIQUE_KEY_QUERY: true })).toMatchObject(waiting)
    await send({}, fields, Buffer.from('another message with the same id'))
    await release(token)
    expect(await view(token)).toEqual(await read(1, topic, queueId))
    const require = (): never => {
      throw new Error('denied')
    }
    await expect(view(token, { require })).rejects.toThrow('denied')
  })

  test('lead to the dead letter that an exhausted retry became', async () => {
    const { msgId } = await send({ RETRY_TOPIC: 'orders' }, { b: '%RETRY%g', e: 0, j: 3, l: 2 })
    expect(await view(tokenOf(msgId))).toEqual(await read(0, '%DLQ%g', 0))
  })

  test('lead nowhere after a rollback or a recall', async () => {
    const half = tokenOf((await send(HALF))['msgId'])
    const { msgId, recallHandle } = await send({ TIMER_DELAY_SEC: '5' })
    await end(half, 12)
    await ask({ code: 370, fields: { topic: 'orders', recallHandle } })
    for (const token of [half, tokenOf(msgId)]) await expect(view(token)).rejects.toThrow('no message has')
  })

  test('are the only log positions that lead to a message', async () => {
    const token = tokenOf((await send({ DELAY: '1' }))['msgId'])
    const { end: logEnd } = sim.broker.log.retained.span
    const near = Array.from({ length: 400 }, (_, i) => token - 150n + BigInt(i))
    const found: bigint[] = []
    for (const one of [...near, ...[0, logEnd - 1, logEnd, 2 ** 53 - 1].map(positionToken)]) {
      await view(one).then(
        () => found.push(one),
        (error: Error) => expect(error.message).toContain('no message has'),
      )
    }
    expect(found).toEqual([token])
  })
})

test('the largest message with the longest names can be retried and dead-lettered in both ways, after the limit was lowered', async () => {
  const [topic, group] = ['t'.repeat(127), 'g'.repeat(120)]
  await sim.finish(sim.admin.createTopic(topic, TOPIC_TYPE_MIXED, 2))
  const small = { UNIQ_KEY: 'i'.repeat(256), TAGS: 'paid', KEYS: 'k', TIMER_DELAY_MS: '1000', big: '' }
  const sent = { ...small, big: 'v'.repeat(SENT_PROPERTIES_BYTES_MAX - propertiesText(small).length) }
  const body = randomBytes(RAISED_BODY_BYTES_MAX)
  const setLimit = (value: number | undefined): Promise<unknown> =>
    sim.finish(
      new SettingsOperations(sim.broker).change(
        requestKey(),
        [{ scope: 'group', name: '', key: 'messages.bodyBytesMax', value }],
        true,
      ),
    )
  await setLimit(body.length)
  await send(sent, { b: topic }, body)
  await setLimit(undefined)
  await sim.run(2_000, 100)
  const first = await read(0, topic)
  expect((await sendBack(first, -1, group)).code).toBe(0)
  // What the Java client sends if request 36 fails, or an orderly consumer gives up.
  const added = {
    RETRY_TOPIC: topic,
    ORIGIN_MESSAGE_ID: sent.UNIQ_KEY,
    MAX_OFFSET: '1',
    note: 'n'.repeat(2_000),
  }
  const retry = { ...first?.properties, ...added, DELAY: '1' }
  for (const j of [1, 3])
    await send(retry, { b: `%RETRY%${group}`, e: 0, f: 1, j, l: 2 }, deflateSync(body, { level: 0 }))
  await sim.run(6_000, 100)
  const { TIMER_DELAY_MS: _served, ...kept } = sent
  for (const [offset, prefix] of [
    [0, '%RETRY%'],
    [0, '%DLQ%'],
    [1, '%DLQ%'],
  ] as const) {
    expect((await read(offset, prefix + group, 0))?.properties).toMatchObject({ ...kept, RETRY_TOPIC: topic })
  }
})
