import { gzipSync } from 'node:zlib'
import { afterEach, beforeEach, expect, test } from 'vitest'
import type { Rpc, View, ViewRequest, ViewResponse } from '../../../../src/console/server/api.ts'
import { previewOf } from '../../../../src/console/server/views/messages/body.ts'
import {
  deadLetterExportView,
  deadLetterGroupsView,
  redriveStepView,
} from '../../../../src/console/server/views/messages/dead-letters.ts'
import {
  type MessagePage,
  messageSearchView,
  messageView,
} from '../../../../src/console/server/views/messages/search.ts'
import { messageTailView, type TailPage } from '../../../../src/console/server/views/messages/tail.ts'
import { cutSendRequest } from '../../../../src/messaging/send/cut-message.ts'
import { callsOf, codecOf } from '../../../../src/rpc/protos.ts'
import { GrpcFailure } from '../../../../src/rpc/service.ts'
import { type SimAdmin, simAdmin } from '../../../support/simulated/sim-admin.ts'
import { message, requestKey, SimBroker } from '../../../support/simulated/sim-broker.ts'
import { SimFacade } from '../../../support/simulated/sim-facade.ts'

const GZIP = 2
let sim: SimBroker
let facade: SimFacade
let admin: SimAdmin
let sent: number

beforeEach(async () => {
  sim = await SimBroker.start()
  await sim.finish(sim.admin.createTopic('orders', 0, 1))
  facade = new SimFacade(sim)
  admin = await simAdmin(sim, facade)
  facade.add(admin.methods)
  sent = 0
})

afterEach(async () => {
  await admin.close()
  await facade.messaging.close()
})

const rpc = {
  async call(name: string, request: object): Promise<unknown> {
    const [service = '', method = ''] = name.split('/')
    const call = callsOf(service)[method]
    const [response] = await facade
      .call(`/${name}`, call?.request.encode(request) ?? Buffer.of())
      .catch((error) => {
        throw error instanceof GrpcFailure ? error.cause : error
      })
    return call?.response.decode(Buffer.from(response ?? []))
  },
} as Rpc

function run<V extends View>(view: V, request: ViewRequest<V>, over: Rpc = rpc): Promise<ViewResponse<V>> {
  const result = view.run(over, view.request.parse(request), new AbortController().signal)
  return sim.finish(result) as Promise<ViewResponse<V>>
}

/** Sends messages with the key `k` and the ids m0, m1, ... */
async function send(
  count: number,
  { body = Buffer.from('body') as Buffer, bodyEncoding = 1, storedMs = 1_000 } = {},
): Promise<void> {
  for (let n = 0; n < count; n++) {
    const systemProperties = { messageId: `m${sent++}`, messageType: 1, keys: ['k'], bodyEncoding }
    const request = codecOf<object>('apache.rocketmq.v2.SendMessageRequest').encode({
      messages: [{ topic: { name: 'orders' }, systemProperties, body }],
    })
    const stored = Buffer.concat(cutSendRequest(request, 'client', storedMs).messages)
    await sim.finish(
      sim.broker.operations.send({ ...message('orders', ''), messages: [stored], bytes: stored.byteLength }),
    )
  }
}

async function killNext(count: number): Promise<void> {
  for (let n = 0; n < count; n++) {
    const [got] = await sim.finish(sim.receive({ topic: 'orders', messagesMax: 1 }))
    const who = { clientId: 'client', group: 'g', topic: 'orders', messageId: '' }
    await sim.finish(
      sim.broker.deadLetters.forward({ requestKey: requestKey(), ...who, receipt: got?.receipt }),
    )
  }
}

async function allPages(by: 'key' | 'browse'): Promise<MessagePage[]> {
  const pages: MessagePage[] = []
  do {
    pages.push(await run(messageSearchView, { by, topic: 'orders', value: 'k', cursor: pages.at(-1)?.next }))
  } while (pages.at(-1)?.next !== '')
  return pages
}

function idsOf(...pages: readonly Pick<MessagePage, 'rows'>[]): string[] {
  return pages.flatMap(({ rows }) => rows.map(({ messageId }) => messageId))
}

test.each(['key', 'browse'] as const)(
  'paging by %s lists each message once, also with equal store times',
  async (by) => {
    for (const storedMs of [1_000, 2_000, 3_000]) await send(30, { storedMs })
    const ids = idsOf(...(await allPages(by)))
    expect([ids.length, new Set(ids).size]).toEqual([90, 90])
  },
)

test('paging by key reports the matches of one millisecond that it cannot list, and continues before them', async () => {
  await send(1, { storedMs: 1_000 })
  await send(70, { storedMs: 2_000 })
  const pages = await allPages('key')
  expect(pages.map(({ rows, truncated }) => [rows.length, truncated])).toEqual([
    [25, false],
    [25, false],
    [14, true],
    [1, false],
  ])
})

test.each(['key', 'browse'] as const)('an edited cursor of a search by %s is refused', async (by) => {
  const request = { by, topic: 'orders', value: 'k', cursor: '0.x' }
  await expect(run(messageSearchView, request)).rejects.toThrow('cursor is invalid')
})

test('a list has the start of a compressed body, and the message has all of it', async () => {
  const plain = Buffer.alloc(4 * 1024 * 1024, 'a')
  await send(1, { body: gzipSync(plain), bodyEncoding: GZIP })
  const [page] = await allPages('browse')
  expect(page?.rows[0]?.preview).toEqual({ type: 'text', text: 'a'.repeat(200), truncated: true })
  const { body } = (await run(messageView, { topic: 'orders', messageId: 'm0' })).message
  expect([plain.equals(body.bytes), body.compression, body.isCompressed]).toEqual([true, 'gzip', false])
})

test('a body that expands beyond the limit stays compressed', async () => {
  await send(1, { body: gzipSync(Buffer.alloc(5 * 1024 * 1024)), bodyEncoding: GZIP })
  const { message: found } = await run(messageView, { topic: 'orders', messageId: 'm0' })
  expect([found.body.isCompressed, found.body.bytes.byteLength]).toEqual([true, found.bodyBytes])
})

test('a link whose offset holds another message finds the message by its id', async () => {
  await send(2)
  const place = { queueId: 0, offset: 0, brokerGroup: '' }
  expect((await run(messageView, { topic: 'orders', messageId: 'm1', place })).message.queueOffset).toBe(1)
  await expect(run(messageView, { topic: 'orders', messageId: 'm2', place })).rejects.toThrow('no message')
})

test('a preview cuts text between characters, and shows other bytes as hexadecimal', () => {
  expect(previewOf(Buffer.from('订'.repeat(100))).text).toBe('订'.repeat(66))
  expect(previewOf(Buffer.from([0xff, 0]))).toEqual({ type: 'hex', text: 'ff 00', truncated: false })
})

test('the tail returns each new message once, or counts it as skipped', async () => {
  let cursor: TailPage['cursor'] | undefined
  const poll = async (): Promise<unknown[]> => {
    const page = await run(messageTailView, { topic: 'orders', cursor })
    cursor = page.cursor
    return [page.rows.length, page.rows.at(-1)?.messageId, page.skipped]
  }
  await send(70)
  expect(await poll()).toEqual([64, 'm69', 0])
  expect(await poll()).toEqual([0, undefined, 0])
  await send(100)
  expect(await poll()).toEqual([64, 'm169', 36])
  await sim.finish(sim.admin.deleteTopic('orders'))
  await sim.run(100)
  await sim.finish(sim.admin.createTopic('orders', 0, 1))
  await send(171)
  expect(await poll()).toEqual([64, 'm340', 107])
})

test('the tail shares a poll among queues, counts expired messages, and keeps its place in a group that is down', async () => {
  const queues = [
    { brokerGroup: 'a', queueId: 0, minOffset: 0, nextOffset: 1_000 },
    { brokerGroup: 'a', queueId: 1, minOffset: 7, nextOffset: 9 },
    { brokerGroup: 'a', queueId: 2, minOffset: 0, nextOffset: 2 },
  ]
  const coverage = { missing: [{ brokerGroup: 'b', error: 'no leader' }] }
  const scripted = {
    call: async (): Promise<unknown> => ({
      summary: { createdMs: 1 },
      queues,
      liteTopics: [],
      coverage,
      messages: [],
    }),
  } as unknown as Rpc
  const cursor = { places: '0.0.a,1.4.a,0.55.b', topicCreatedMs: 1 }
  expect(await run(messageTailView, { topic: 't', cursor }, scripted)).toMatchObject({
    skipped: 940 + 3,
    cursor: { places: '0.940.a,1.7.a,2.0.a,0.55.b' },
    coverage,
  })
})

test('a redrive ends at its offset, and repeating it moves nothing more', async () => {
  await send(3)
  await killNext(3)
  const request = { group: 'g', to: '', brokerGroup: '', ends: [{ queueId: 0, offset: 2 }] }
  expect(await run(redriveStepView, request)).toEqual({ moved: 2, reason: '' })
  await killNext(2)
  expect(await run(redriveStepView, request)).toEqual({ moved: 0, reason: '' })
  expect((await run(deadLetterGroupsView, {})).groups).toEqual([{ group: 'g', messages: 3 }])
})

test('an export has every whole body, in pages that compressed bodies do not inflate', async () => {
  const plain = Buffer.alloc(3 * 1024 * 1024, 'a')
  await send(3, { body: gzipSync(plain), bodyEncoding: GZIP })
  await killNext(3)
  const first = await run(deadLetterExportView, { group: 'g', cursor: '' })
  const second = await run(deadLetterExportView, { group: 'g', cursor: first.next })
  const shown = [first, second].map(({ messages }) =>
    messages.map((one) => `${one.messageId} ${one.originalTopic} ${plain.equals(one.body.bytes)}`),
  )
  expect(shown).toEqual([['m0 orders true', 'm1 orders true'], ['m2 orders true']])
  expect(second.next).toBe('')
})

test.for([8, 100])(
  'the tail starts with the newest messages of %i unevenly used queues',
  async (queueCount) => {
    const queueIds = [
      ...Array.from({ length: 2 * queueCount }, (_, n) => n % queueCount),
      ...Array.from({ length: 60 }, (_, n) => (n % 6 === 0 ? 3 : 0)),
    ]
    const queues = Array.from({ length: queueCount }, (_, queueId) => ({
      queueId,
      minOffset: 0,
      nextOffset: 0,
    }))
    const stored = queueIds.map((queueId, storedMs) => {
      const queue = queues[queueId] ?? { nextOffset: 0 }
      return { queueId, queueOffset: queue.nextOffset++, storedMs, keys: [], body: Buffer.of(), bodyBytes: 0 }
    })
    type Place = { readonly queueId: number; readonly offset: number }
    const scripted = {
      call: async (
        _: string,
        request: Place & { next?: Place[]; messagesMax?: number },
      ): Promise<unknown> => ({
        queues,
        liteTopics: [],
        messages: stored
          .filter((one) =>
            (request.next ?? [request]).some(
              ({ queueId, offset }) => one.queueId === queueId && one.queueOffset >= offset,
            ),
          )
          .slice(0, request.messagesMax),
      }),
    } as unknown as Rpc
    const page = await run(messageTailView, { topic: 't' }, scripted)
    expect(page.rows.map(({ storedMs }) => storedMs)).toEqual(queueIds.map((_, n) => n).slice(-64))
    expect(await run(messageTailView, { topic: 't', cursor: page.cursor }, scripted)).toMatchObject({
      rows: [],
      skipped: 0,
    })
  },
)
