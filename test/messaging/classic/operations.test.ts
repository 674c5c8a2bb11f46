/** Every classic operation on both of its ways: on the leader, and as a typed call. */
import { gzipSync } from 'node:zlib'
import { describe, expect, test, vi } from 'vitest'
import { decoded, encoded } from '../../../src/base/encoding/layout.ts'
import { BrokerError } from '../../../src/base/errors.ts'
import { TOPIC_TYPE_MIXED } from '../../../src/broker/api/catalog.ts'
import { type Command, type Request } from '../../../src/frontends/classic/codec/command.ts'
import { RequestCode, requestName, ResponseCode } from '../../../src/frontends/classic/codes.ts'
import { offsetHandlers } from '../../../src/frontends/classic/consumer/offsets.ts'
import { POP_ACK_HANDLERS } from '../../../src/frontends/classic/consumer/pop-ack.ts'
import { popHandler } from '../../../src/frontends/classic/consumer/pop.ts'
import { pullHandlers } from '../../../src/frontends/classic/consumer/pull.ts'
import { SEND_BACK_HANDLER } from '../../../src/frontends/classic/consumer/send-back.ts'
import { RECALL_HANDLER } from '../../../src/frontends/classic/producer/recall.ts'
import { sendHandlers } from '../../../src/frontends/classic/producer/send.ts'
import { END_TRANSACTION_HANDLER } from '../../../src/frontends/classic/producer/transactions.ts'
import { MESSAGE_TOKEN } from '../../../src/messaging/classic/layouts.ts'
import { CLASSIC_OPERATIONS } from '../../../src/messaging/classic/operations.ts'
import { cutSendRequest } from '../../../src/messaging/send/cut-message.ts'
import { World } from '../../auth/support/world.ts'
import {
  decodeRecord,
  type Properties,
  propertiesText,
} from '../../frontends/classic/message/classic-messages.ts'
import { sendBytes } from '../../frontends/grpc/support/facade-world.ts'
import { callerOf, classicPair, type ClassicPairOptions } from '../../support/simulated/classic-member.ts'
import { SimBroker } from '../../support/simulated/sim-broker.ts'

const WAYS = [
  { way: 'on the leader', kinds: [] },
  { way: 'through a follower', kinds: [21] },
]
const QUEUE = { consumerGroup: 'g', topic: 't', queueId: 0 }
const HALF = { TRAN_MSG: 'true', PGROUP: 'shop' }

async function start(way: string, options: ClassicPairOptions = {}) {
  const sim = await SimBroker.start()
  await sim.run(3_000)
  await sim.finish(sim.admin.createTopic('t', TOPIC_TYPE_MIXED, 1))
  const world = new World()
  world.put('ann', ['Pub,Sub,Create *'])
  const pair = classicPair(sim, {
    access: world.control,
    ...options,
  })
  const entry = way === 'on the leader' ? pair.leader : pair.follower
  const noted: string[] = []
  const clients = { noteSend: (_sender: unknown, _command: unknown, group: string) => noted.push(group) }
  const context = {
    broker: sim.broker,
    messaging: entry.messaging,
    clients,
    cluster: 'c',
    brokerName: 'a',
  } as never
  pair.handlers.add([
    ...sendHandlers(context),
    ...pullHandlers(context),
    ...offsetHandlers(context),
    popHandler(context),
    ...POP_ACK_HANDLERS,
    END_TRANSACTION_HANDLER,
    RECALL_HANDLER,
    SEND_BACK_HANDLER,
  ])
  const ask = (request: Request, user = 'ann'): Promise<Command> =>
    sim.finish(entry.ask(request, { caller: callerOf(world.control, user, request) }))
  const popMode = (): Promise<void> =>
    sim.finish(sim.broker.classic.setMode({ group: 'p', topic: 't', mode: 'POP', shareCount: 0 }))
  return { ...pair, popMode, sim, world, noted, ask }
}

function send(properties: Properties = {}, fields: object = {}): Request {
  const i = propertiesText({ UNIQ_KEY: 'A', ...properties })
  return { code: 310, fields: { a: 'shop', b: 't', e: 0, i, ...fields }, body: Buffer.from('body') }
}

function pull(fields: object = {}): Request {
  return { code: 11, fields: { ...QUEUE, queueOffset: 0, sysFlag: 4, maxMsgNums: 1, ...fields } }
}

function tokenOf({ fields }: Command): bigint {
  return BigInt(`0x${fields['msgId']?.slice(16)}`)
}

function commitOf(half: Command): Request {
  return { code: 37, fields: { producerGroup: 'shop', commitLogOffset: tokenOf(half), commitOrRollback: 8 } }
}

describe.each(WAYS)('$way', ({ way, kinds }) => {
  test('a message passes through every operation', async () => {
    const { ask, sim, popMode, forwardedKinds } = await start(way)
    const { recallHandle } = (await ask(send({ UNIQ_KEY: 'B', TIMER_DELAY_SEC: '5' }))).fields
    expect((await ask({ code: 370, fields: { topic: 't', recallHandle } })).fields).toEqual({ msgId: 'B' })
    await ask(commitOf(await ask(send(HALF, { e: -1, h: -7 }))))
    const record = decodeRecord((await ask(pull())).body)
    expect(record).toMatchObject({ flag: -7, body: Buffer.from('body'), properties: { UNIQ_KEY: 'A' } })
    await ask({ code: 15, fields: { ...QUEUE, commitOffset: 1 } })
    expect(await sim.finish(sim.broker.classic.getOffset('g', QUEUE))).toBe(1)
    await ask({ code: 36, fields: { group: 'g', offset: record.commitLogOffset, delayLevel: -1 } })
    expect(sim.broker.machine.topic('%DLQ%g')).toBeDefined()

    await popMode()
    const popper = { ...QUEUE, consumerGroup: 'p', invisibleTime: 5_000 }
    const pop = { code: RequestCode.POP_MESSAGE, fields: { ...popper, maxMsgNums: 1, initMode: 0 } }
    const fields = { ...popper, extraInfo: decodeRecord((await ask(pop)).body).properties['POP_CK'] }
    const changed = await ask({ code: RequestCode.CHANGE_MESSAGE_INVISIBLETIME, fields })
    expect(changed).toMatchObject({ code: 0, fields: { invisibleTime: '5000' } })
    expect((await ask({ code: RequestCode.ACK_MESSAGE, fields })).code).toBe(0)
    await sim.run(6_000, 100)
    expect((await ask(pop)).code).toBe(ResponseCode.POLLING_TIMEOUT)
    expect([...new Set(forwardedKinds)]).toEqual(kinds)
  })

  test('a pop releases the messages that do not fit after decompression, without using an attempt', async () => {
    const { ask, sim, popMode } = await start(way)
    await popMode()
    const body = gzipSync(Buffer.alloc(5 << 20))
    for (const messageId of ['A', 'B', 'C']) {
      const bytes = sendBytes({
        topic: { name: 't' },
        systemProperties: { messageId, bodyEncoding: 2 },
        body,
      })
      await sim.finish(sim.broker.operations.send(cutSendRequest(bytes, 'client', sim.broker.storeTime())))
    }
    const fields = {
      ...QUEUE,
      consumerGroup: 'p',
      invisibleTime: 60_000,
      maxMsgNums: 3,
      initMode: 0,
      pollTime: 1_000,
    }
    // Two such bodies end an answer.
    for (const UNIQ_KEY of ['A', 'C']) {
      const { properties, reconsumeTimes } = decodeRecord(
        (await ask({ code: RequestCode.POP_MESSAGE, fields })).body,
      )
      expect([properties['UNIQ_KEY'], reconsumeTimes]).toEqual([UNIQ_KEY, 0])
    }
  })

  test('refusals and extreme values keep their response codes', async () => {
    const { ask } = await start(way)
    for (const [request, code] of [
      [send({ LARGE: 'x'.repeat(70_000) }), 'MESSAGE_ILLEGAL'],
      [send({}, { b: 'no name' }), 'MESSAGE_ILLEGAL'],
      [
        pull({ subscription: `a${' '.repeat(70_000)}>`, expressionType: 'SQL92' }),
        'SUBSCRIPTION_PARSE_FAILED',
      ],
      [pull({ queueOffset: 2n ** 63n - 1n }), 'PULL_OFFSET_MOVED'],
      [pull({ sysFlag: 0 }), 'SUBSCRIPTION_NOT_EXIST'],
    ] as const)
      expect((await ask(request)).code).toBe(ResponseCode[code])
    await expect(ask({ code: 36, fields: { group: 'g', offset: -5 } })).rejects.toThrow(
      'no message has the offset -5',
    )
  })

  test('the leader authorizes the topic of a token, and each refusal is audited under its request', async () => {
    const { ask, world, noted } = await start(way)
    world.put('bob', ['Sub,Create Group:g'])
    const sendBack = { code: 36, fields: { group: 'g', offset: tokenOf(await ask(send())) } }
    for (const request of [send({}, { a: 'refused' }), commitOf(await ask(send(HALF))), sendBack]) {
      await expect(ask(request, 'bob')).rejects.toMatchObject({ code: 'FORBIDDEN' })
      // A follower also records that its client's request failed.
      expect(world.records.splice(0).filter(({ result }) => result !== 'FORBIDDEN')).toMatchObject([
        { user: 'bob', resource: 'Topic:t', method: `remoting/${requestName(request.code)}` },
      ])
      world.clock.advance(60_000)
    }
    expect(noted).toEqual(['shop', 'shop'])
  })

  test('a user without Create creates no topic and no group', async () => {
    const { ask, world } = await start(way)
    world.put('bob', ['Pub,Sub *'])
    await expect(ask(send({}, { b: 'new', c: 'TBW102' }), 'bob')).rejects.toMatchObject({
      code: 'TOPIC_NOT_FOUND',
    })
    await expect(ask(pull(), 'bob')).rejects.toMatchObject({ code: 'GROUP_NOT_FOUND' })
  })

  test('Java 5 names logical queues, and clients that know no mapping name queues', async () => {
    const { ask, sim } = await start(way)
    await sim.finish(
      sim.broker.classic.setQueueMapping('t', { epoch: 7, totalQueues: 4, logicalIds: [3, 2] }),
    )
    const queueOf = async (e: number, version = 513) =>
      (await ask({ ...send({}, { e }), version })).fields['queueId']
    expect(await queueOf(3)).toBe('3')
    for (const queue of [{ queueId: 3 }, { queueId: 0, lo: false }])
      expect((await ask(pull(queue))).code).toBe(0)
    await ask({ code: 15, fields: { ...QUEUE, queueId: 3, commitOffset: 1 } })
    expect(await sim.finish(sim.broker.classic.getOffset('g', QUEUE))).toBe(1)
    expect(['2', '3']).toContain(await queueOf(-1))
    expect(await queueOf(0, 409)).toBe('0')
    expect(await ask(send())).toMatchObject({
      code: ResponseCode.NOT_LEADER_FOR_QUEUE,
      remark: 'this broker group does not hold the logical queue 0',
    })
  })

  test("a send is counted once, a quota refuses it at once, and the service's own limit does not apply", async () => {
    const writes: object[] = []
    const quotas = {
      isAnySet: true,
      pacer: { delay: () => expect.unreachable() },
      tryAdmit: (write: object) =>
        writes.push(write) > 1 ? new BrokerError('BUSY', 'over quota') : undefined,
      limitsTopic: () => true,
      admitRouted: () => expect.unreachable(),
    }
    const { ask } = await start(way, { quotas, requestsMax: 0 })
    expect((await ask(send())).code).toBe(0)
    expect(writes).toMatchObject([{ user: 'ann', topic: 't', messages: 1 }])
    await expect(ask(send())).rejects.toThrow('over quota')
  })
})

test('an unknown user is refused before its request is decoded, and a malformed request is audited', async () => {
  const { ask, world, handlers } = await start('on the leader')
  const decode = vi.spyOn(handlers.service.get(310) ?? expect.unreachable(), 'decode')
  await expect(ask({ code: 310 }, 'nobody')).rejects.toMatchObject({ code: 'FORBIDDEN' })
  expect(decode).not.toHaveBeenCalled()
  await expect(ask({ code: 310 })).rejects.toMatchObject({ code: 'BAD_REQUEST' })
  expect(world.records).toMatchObject([{ result: 'unauthenticated' }, { result: 'malformed' }])
})

test('no other broker group can ask for a classic operation', () => {
  expect(CLASSIC_OPERATIONS.filter(({ method }) => method !== undefined)).toEqual([])
})

test.each([0n, -1n, 2n ** 63n - 1n, -(2n ** 63n), (1n << 62n) + 0xffff_fff0n])(
  'the token %i is read as written',
  (token) => {
    expect(decoded(MESSAGE_TOKEN, encoded(MESSAGE_TOKEN, token))).toBe(token)
  },
)
