/** How the HTTP API translates requests into operations of the messaging service, and their results into JSON. */
import { gzipSync } from 'node:zlib'
import * as fc from 'fast-check'
import { describe, expect, test } from 'vitest'
import { HTTP_CLIENT_ID, KEYED_CLIENT_ID } from '../../../src/base/access/client-id.ts'
import { BrokerError } from '../../../src/base/errors.ts'
import {
  FIELD_BYTES_MAX,
  FILTER_BYTES_MAX,
  RECEIVE_BYTES_MAX,
  REQUEST_FIELDS_MAX,
} from '../../../src/base/limits.ts'
import { readStoredHeader } from '../../../src/broker/api/messages.ts'
import { grpcPathOf } from '../../../src/frontends/http/routes.ts'
import { MESSAGING_PATH } from '../../../src/messaging/access.ts'
import { Refusal } from '../../../src/messaging/refusal.ts'
import { cutSendRequest } from '../../../src/messaging/send/cut-message.ts'
import { Code, Encoding, MessageType } from '../../../src/rpc/generated/apache-enums.ts'
import { GrpcCode, GrpcFailure } from '../../../src/rpc/service.ts'
import { RequestRefused } from '../../../src/rpc/transport/request-refused.ts'
import { ManualClock } from '../../support/simulated/manual-clock.ts'
import { storedOne } from '../classic/message/classic-messages.ts'
import {
  handleOf,
  httpRequest,
  receiptOf,
  receivedOf,
  scriptedApi,
  seriesOf,
} from './support/scripted-api.ts'

const WORKER_ID = `10.0.0.7${HTTP_CLIENT_ID}`
const NOW_SECONDS = 1_700_000_000
const refusalOf = (code: number) => new Refusal(code, 'why')
const refusing = (code: number) => () => Promise.reject(refusalOf(code))

/** One request to an API whose service answers with `answers`. */
async function call(
  target: string,
  body: unknown = '',
  { answers = {}, headers = {}, method = 'POST', clock = new ManualClock() } = {},
) {
  const { http, calls, lost, requests } = scriptedApi(answers, clock)
  const isRaw = body instanceof Error || Buffer.isBuffer(body)
  const reply = await http.handle(
    httpRequest(target, headers, method),
    isRaw ? body : Buffer.from(typeof body === 'string' ? body : JSON.stringify(body)),
  )
  const json = reply.body.length === 0 ? undefined : JSON.parse(reply.body.toString())
  return { ...reply, json, calls, lost, series: seriesOf(requests), sent: calls[0]?.messages }
}

async function expectRefused(reply: ReturnType<typeof call>, cause: string, status = 400): Promise<void> {
  const error = { message: expect.stringContaining(cause), outcome: 'none' }
  expect(await reply).toMatchObject({ status, json: { error }, calls: [] })
}

describe('routing', () => {
  test('names are percent-decoded, also from raw UTF-8, and the caller stays the same', async () => {
    const target = `/v1/topics/a%2Fb/groups/${Buffer.from('é').toString('latin1')}/ack`
    const { calls } = await call(target, { receipts: ['r'] })
    expect(calls).toMatchObject([{ topic: 'a|2Fb', group: '|C3|A9', host: '10.0.0.7', clientId: WORKER_ID }])
    await expectRefused(call('/v1/topics/100%/messages', 'x'), 'write % as %25')
    expect([grpcPathOf(target), grpcPathOf('/v1/x')]).toEqual([`${MESSAGING_PATH}AckMessage`, ''])
  })

  test('only POST changes state, and only GET and HEAD read the description', async () => {
    const description = '/v1/openapi.json'
    const get = await call(description, '', { method: 'GET' })
    expect(get.json.openapi).toBe('3.1.0')
    expect(get.headers).toEqual({
      'content-type': 'application/json',
      'content-length': `${get.body.length}`,
    })
    expect(await call(description, '', { method: 'HEAD' })).toMatchObject({
      headers: get.headers,
      json: undefined,
    })
    expect(await call(description)).toMatchObject({ status: 405, headers: { allow: 'GET, HEAD' } })
    const receive = await call('groups/g/receive', '', { method: 'GET' })
    expect(receive).toMatchObject({ status: 405, headers: { allow: 'POST' }, calls: [] })
  })

  test('a request from a web page reaches no method', async () => {
    await expectRefused(call('messages', 'x', { headers: { origin: 'null' } }), 'Origin header', 403)
  })

  test("a refusal by the port is counted for the route's method, and 401 has a challenge", async () => {
    const refused = new RequestRefused('unauthenticated', 'who?')
    const { status, headers, series } = await call('groups/g/ack', refused)
    expect([status, series]).toEqual([401, ['http ack_message unauthorized']])
    expect(headers['www-authenticate']).toMatch(/^Basic realm/)
    expect(await call('/other', refused)).toMatchObject({ status: 401, series: [] })
  })

  test.each([
    [new BrokerError('FORBIDDEN', 'why'), 403, 'none'],
    [new BrokerError('NO_LEADER', 'why'), 503, 'none'],
    [new BrokerError('NO_LEADER', 'why', { outcome: 'unknown' }), 504, 'unknown'],
    [new GrpcFailure(GrpcCode.UNAVAILABLE, 'why'), 504, 'unknown'],
    [new GrpcFailure(GrpcCode.INVALID_ARGUMENT, 'why'), 503, 'none'],
  ])('the failure %# of the service or the port keeps its outcome', async (error, status, outcome) => {
    const SendMessage = () => {
      throw error
    }
    const reply = await call('messages', error instanceof GrpcFailure ? error : 'x', {
      answers: { SendMessage },
    })
    expect(reply).toMatchObject({
      status,
      json: { error: { outcome, message: expect.stringContaining('why') } },
    })
  })
})

describe('a send', () => {
  test('carries its body, attributes, origin and trace', async () => {
    const headers = { traceparent: 'p', 'idempotency-key': 'k' }
    const { sent, json, calls } = await call('messages?tag=a+b=c&&key=1&key=2', 'x', { headers })
    expect([json, calls.length, calls[0].clientId]).toEqual([{ messageId: 'k' }, 1, KEYED_CLIENT_ID])
    expect([String(sent[0].body), { ...sent[0].userProperties }]).toEqual(['x', { traceparent: 'p' }])
    expect(sent[0].systemProperties).toMatchObject({
      tag: 'a b=c',
      keys: ['1', '2'],
      messageType: MessageType.NORMAL,
      bornHost: '10.0.0.7',
      bornTimestamp: { seconds: NOW_SECONDS },
    })
    expect(sent[0].systemProperties.deliveryTimestamp).toBeUndefined()
  })

  test('with a key is identified by its delay or delivery time as given, whenever it is retried', async () => {
    const identity = async (query: string, nowMs: number) => {
      const clock = Object.assign(new ManualClock(), { wall: () => nowMs })
      const { calls } = await call(`messages?${query}`, 'x', { headers: { 'idempotency-key': 'k' }, clock })
      const [{ payload, clientId, isKeyed }] = calls
      const cut = cutSendRequest(payload, clientId, nowMs, undefined, undefined, isKeyed)
      const { identityA, identityB } = readStoredHeader(Buffer.concat(cut.messages))
      return `${identityA} ${identityB}`
    }
    const queries = [
      'delay=0',
      'delay=5',
      'delay=5.5',
      `deliverAt=${NOW_SECONDS + 5}`,
      `deliverAt=${NOW_SECONDS + 6}`,
    ]
    const at = (nowMs: number) => Promise.all(queries.map((query) => identity(query, nowMs)))
    const first = await at(NOW_SECONDS * 1000)
    // The identities that 1.0.0 computes, so that a retry is recognized across an upgrade.
    expect(first).toEqual([
      '1214850110 501285358',
      '1214850110 931093589',
      '1214850110 2719094730',
      '1214850110 2390723101',
      '1214850110 2235464705',
    ])
    expect(await at(NOW_SECONDS * 1000 + 1234)).toEqual(first)
  })

  test('without a key gets a new id, and is not deduplicated by it', async () => {
    const [one, other] = [await call('messages', 'x'), await call('messages', 'x')]
    expect(one.json.messageId).not.toBe(other.json.messageId)
    expect(one.calls[0].clientId).toBe(HTTP_CLIENT_ID)
  })

  test.each([
    ['messageGroup=7', { messageType: MessageType.FIFO, messageGroup: '7' }],
    ['priority=3', { messageType: MessageType.PRIORITY, priority: 3 }],
    [
      'delay=2.5',
      { messageType: MessageType.DELAY, deliveryTimestamp: { seconds: NOW_SECONDS + 2, nanos: 5e8 } },
    ],
    [
      'deliverAt=1970-01-01T00:01:00Z',
      { messageType: MessageType.DELAY, deliveryTimestamp: { seconds: 60 } },
    ],
    ['deliverAt=1960-01-01T00:00:00Z', { messageType: MessageType.DELAY, deliveryTimestamp: { seconds: 0 } }],
  ])('with %s has that type', async (query, system) => {
    expect((await call(`messages?${query}`, 'x')).sent[0].systemProperties).toMatchObject(system)
  })

  test.each([
    ['messages?delay=1&priority=1', 'at most one of'],
    ['messages?tag=a&tag=b', 'tag is given twice'],
    ['messages?delay=0x10', 'query.delay'],
    ['messages?delay=', 'query.delay'],
    ['messages?colour=red', 'colour'],
    ['messages?header=Authorization', 'authorization may carry credentials'],
    ['messages?header=a&header=cookie', 'cookie may carry credentials'],
    ['messages?header=X-Gitlab-Token', 'credentials'],
    ['messages?header=x-api-key', 'credentials'],
    ['messages?delay=1M', 'query.delay: expected seconds'],
    ['messages?deliverAt=2026-01-01T00:00:00', 'with its zone'],
    ['messages?deliverAt=2026-02-30T00:00Z', 'query.deliverAt'],
    ['messages?deliverAt=20260101', 'query.deliverAt'],
    ['batch?tag=a', 'tag'],
    ['groups/g/ack?max=1', 'max'],
    ['groups/g/extend?invisible=1', 'query'],
  ])('or another request to %s is refused', (target, cause) => expectRefused(call(target, '{}'), cause))

  test('to a missing topic asks for the route, which may create the topic, and is repeated once', async () => {
    const missing = refusing(Code.TOPIC_NOT_FOUND)
    let sends = 0
    const SendMessage = () => (sends++ === 0 ? missing() : [])
    const created = await call('messages', 'x', { answers: { SendMessage } })
    expect(created.calls.map(({ name }) => name)).toEqual(['SendMessage', 'QueryRoute', 'SendMessage'])
    expect(created.json).toEqual({ messageId: created.sent[0].systemProperties.messageId })
    const refused = await call('messages', 'x', { answers: { SendMessage: missing, QueryRoute: missing } })
    expect([refused.status, refused.json.error.code, refused.calls.length]).toEqual([
      404,
      'TOPIC_NOT_FOUND',
      2,
    ])
  })
})

describe('a batch', () => {
  test("numbers the request's key, decodes bodies, and keeps a message's own trace", async () => {
    const messages = [
      { body: 'é' },
      { bodyBase64: 'AP8=', idempotencyKey: 'own', properties: { traceparent: 'q' } },
    ]
    const headers = { 'idempotency-key': 'k', traceparent: 'p', tracestate: 's' }
    const { json, sent } = await call('batch', { messages }, { headers })
    expect(json).toEqual({ results: [{ messageId: 'k#0' }, { messageId: 'own' }] })
    expect(
      sent.map(({ body, userProperties }) => [Buffer.from(body).toString('hex'), { ...userProperties }]),
    ).toEqual([
      ['c3a9', { traceparent: 'p', tracestate: 's' }],
      ['00ff', { traceparent: 'q' }],
    ])
  })

  test.each([
    [{ messages: [{ body: 'x', idempotencyKey: 'k' }, { body: 'x' }] }, 'either all messages'],
    [{ messages: [{ body: 'x', bodyBase64: 'AA' }] }, 'either body or bodyBase64'],
    [{ messages: [{}] }, 'either body or bodyBase64'],
    [{ messages: [{ bodyBase64: 'AAAAB=' }] }, 'truncated base64'],
    ['{"messages":[{"body":"x","properties":{"\\ud83d":"v"}}]}', 'surrogate'],
    [[{ body: 'x', Body: 'y' }], 'body is given twice'],
    [[{ body: 'x', properties: { a: {} } }], 'body.messages.0.properties.a'],
    [[{ bodyBase64: 'AAAA\nB\n' }], 'truncated base64'],
    [Buffer.of(0xff, 0xfe, 0x00, 0xd8), 'not UTF-8'],
    ['{"messages":', 'not JSON'],
    [gzipSync('[]'), 'Content-Encoding: gzip'],
    [Buffer.of(0x22, 0xff, 0x22), 'not UTF-8'],
  ])('%# is refused whole', (body, cause) => expectRefused(call('batch', body), cause))

  test('is limited in its JSON values, but not in the punctuation of its strings', async () => {
    const commas = ','.repeat(REQUEST_FIELDS_MAX + 1)
    expect((await call('batch', { messages: [{ body: `"${commas}` }] })).status).toBe(200)
    for (const mark of ',[{')
      await expectRefused(call('batch', `"a"${mark.repeat(REQUEST_FIELDS_MAX + 1)}`), 'JSON values', 413)
    await expectRefused(call('batch', `"abc"${commas.slice(1)}`), 'not JSON')
    await expectRefused(call('batch', commas.slice(2) + ',,'), 'JSON values', 413)
  })
})

describe('ordinary spellings', () => {
  const headers = { 'idempotency-key': 'k' }
  const PLAIN = '{"messages":[{"body":"é订"}]}'
  const one = (fields: object) => ({ messages: [{ body: 'é订', ...fields }] })

  test.each([
    [`\ufeff${PLAIN}\r\n`, {}],
    ['[{"Body":"é订","message_group":7}]', { messageGroup: '7' }],
    [one({ tag: null, bodyBase64: null, keys: null, properties: null, delay: null }), {}],
    [one({ tag: '', messageGroup: '', deliverAt: '', properties: [] }), {}],
    [one({ keys: 'a b', delay: '5m' }), { keys: ['a b'], delay: 300 }],
    [one({ messageGroup: 'g', delay: 0, priority: 0 }), { messageGroup: 'g' }],
    [one({ delay: 0, priority: '2' }), { priority: 2 }],
    [one({ body: '', bodyBase64: '-_-_\r\nAA==\n' }), { body: undefined, bodyBase64: '+/+/AA==' }],
    [
      '[{"body":"é订","properties":{"id":9007199254740993,"price": 1.10,"paid":true,"none":null,"note":""}}]',
      { properties: { id: '9007199254740993', price: '1.10', paid: 'true', note: '' } },
    ],
  ])('batch %# is sent like its canonical form', async (body, fields) => {
    const { calls } = await call('batch', one(fields), { headers })
    const reply = await call('batch', body, { headers })
    expect([reply.status, reply.calls]).toEqual([200, calls])
  })

  test.each([
    '2023-11-14T22:13Z',
    '2023-11-15T00:13:00+02:00',
    '2023-11-15 00:13:00 +0200',
    '2023-11-14 17:13:00.000000-05',
    '2023-11-14T23:13%2B01:00[Europe/Paris]',
    '1699999980',
    '1699999980000',
  ])('the time %s is understood', async (time) => {
    const { sent } = await call(`messages?deliverAt=${time}`, 'x')
    expect(sent[0].systemProperties.deliveryTimestamp.seconds).toBe(1_699_999_980)
  })

  test.each(['NORMAL', 'DELAY', 'PRIORITY'])('zeros suit a %s topic', async (type) => {
    const SendMessage = (request) =>
      request.messages[0].systemProperties.messageType === MessageType[type]
        ? []
        : Promise.reject(refusalOf(Code.MESSAGE_PROPERTY_CONFLICT_WITH_TYPE))
    expect((await call('batch', one({ delay: 0, priority: 0 }), { answers: { SendMessage } })).status).toBe(
      200,
    )
  })

  test('the requests of a consumer take them too', async () => {
    for (const body of ['{}\n', '\ufeff{ }', 'null', '[]'])
      expect((await call('groups/g/receive?wait=1m&tag=', body)).calls).toMatchObject([{ pollMs: 60_000 }])
    expect((await call('groups/g/ack', { receipts: null })).json).toEqual({ results: [] })
    expect((await call('groups/g/extend', { receipts: receiptOf(1), invisible: '2m' })).calls).toMatchObject([
      { handle: handleOf(1), invisibleMs: 120_000 },
    ])
  })

  test('a long name is refused before the body is parsed', () =>
    expectRefused(call('batch', `{"${'k'.repeat(16_384)}": not JSON`), 'a name of more than 16383', 413))
})

describe('a receive', () => {
  const delivering = (...messages: object[]) => ({
    answers: { ReceiveMessage: () => receivedOf(...messages) },
  })

  test.each([
    [
      '',
      {
        messagesMax: 1,
        pollMs: 20_000,
        invisibleMs: 30_000,
        autoRenew: false,
      },
    ],
    ['', { filter: { language: 'tag', expression: '*' } }],
    ['tag=a&max=5', { filter: { language: 'tag', expression: 'a' }, messagesMax: 5 }],
    ['sql=a>1', { filter: { language: 'sql', expression: 'a>1' } }],
    ['wait=0&invisible=10', { pollMs: 500, invisibleMs: 10_000 }],
  ])('passes on the query "%s", and finding nothing is no error', async (query, request) => {
    const reply = await call(`groups/g/receive?${query}`, '{}')
    expect(reply).toMatchObject({ json: { messages: [] }, calls: [{ ...request, clientId: WORKER_ID }] })
  })

  test('with two filters, a body or a time out of range is refused', async () => {
    await expectRefused(call('groups/g/receive?tag=a&sql=b'), 'not both')
    await expectRefused(call('groups/g/receive', { max: 2 }), 'has no body')
    await expectRefused(
      call('groups/g/receive?invisible=9'),
      'query.invisible: must be from 10 to 43200 seconds',
    )
    await expectRefused(call('groups/g/receive?invisible=99h'), 'query.invisible: must be from 10 to')
    await expectRefused(call('groups/g/receive?wait=301'), 'query.wait')
  })

  test('fails with the status of its refusal', async () => {
    const ReceiveMessage = refusing(Code.UNAUTHORIZED)
    expect((await call('groups/g/receive', '', { answers: { ReceiveMessage } })).status).toBe(403)
  })

  test('shows the attributes of a message', async () => {
    const same = { messageId: 'm', tag: 'a', keys: ['k'], messageGroup: 'g', priority: 2 }
    const message = { body: Buffer.from('é\n'), userProperties: { a: 'b' }, systemProperties: same }
    expect((await call('groups/g/receive', '', delivering(message))).json.messages).toEqual([
      {
        ...same,
        receipt: receiptOf(0),
        queueId: 3,
        attempt: 4,
        offset: '0',
        storedAt: '1970-01-01T00:01:00.000Z',
        body: 'é\n',
        properties: { a: 'b' },
      },
    ])
  })

  test('encodes a body that is no plain text, and marks one that cannot be decompressed', async () => {
    const corrupt = { body: Buffer.from('raw'), systemProperties: { bodyEncoding: Encoding.GZIP } }
    const { json } = await call(
      'groups/g/receive',
      '',
      delivering({ body: Buffer.of(255) }, { body: Buffer.of(0) }, corrupt),
    )
    expect(json.messages).toMatchObject([
      { bodyBase64: '/w==' },
      { bodyBase64: 'AA==' },
      { body: 'raw', properties: { DLEDGER_BODY_ENCODING: 'gzip' } },
    ])
  })

  test('shows the keys of a classic message without separators, and marks its compressed body', async () => {
    const stored = storedOne({ KEYS: 'a  b ' }, { sysFlag: 1 })
    const messages = [{ stored, queueId: 0, offset: 5, attempt: 1, receipt: handleOf(5).receipt }]
    const { json } = await call('groups/g/receive', '', { answers: { ReceiveMessage: () => ({ messages }) } })
    expect(json.messages).toMatchObject([
      { keys: ['a', 'b'], offset: '5', properties: { DLEDGER_BODY_ENCODING: 'zlib' } },
    ])
  })

  test('releases the messages that follow a full reply of decompressed bodies', async () => {
    const body = gzipSync(Buffer.alloc(RECEIVE_BYTES_MAX / 2, 'x'), { level: 1 })
    const message = { body, systemProperties: { bodyEncoding: Encoding.GZIP } }
    const { json, lost } = await call('groups/g/receive', '', delivering(message, message, message, message))
    expect([json.messages.length, lost]).toEqual([2, [2, 3]])
  })
})

describe('receipts', () => {
  const INVALID = refusalOf(Code.INVALID_RECEIPT_HANDLE)
  const acking = (AckMessage: () => unknown) =>
    call('groups/g/ack', { receipts: ['a', 'b'] }, { answers: { AckMessage } })

  test('are acknowledged in one call, and none in no call', async () => {
    const { json, calls } = await call('groups/g/ack', { receipts: [receiptOf(1), 'b'] })
    expect(json).toEqual({ results: [{ receipt: receiptOf(1) }, { receipt: 'b' }] })
    expect(calls).toMatchObject([{ handles: [handleOf(1), undefined] }])
    expect(await call('groups/g/ack', { receipts: [] })).toMatchObject({ json: { results: [] }, calls: [] })
  })

  test('fail one by one, unless all share a failure that is not about a receipt', async () => {
    const busy = refusalOf(Code.TOO_MANY_REQUESTS)
    const codes = async (...failures: unknown[]) =>
      (await acking(() => failures)).json.results.map(({ error }) => error?.code)
    expect(await codes(busy, undefined)).toEqual(['TOO_MANY_REQUESTS', undefined])
    expect(await codes(INVALID, INVALID)).toEqual(['INVALID_RECEIPT_HANDLE', 'INVALID_RECEIPT_HANDLE'])
    expect((await acking(() => [busy, busy])).status).toBe(429)
    expect((await acking(refusing(Code.CONSUMER_GROUP_NOT_FOUND))).status).toBe(404)
  })

  test('are replaced by an extension, and invalid ones do not stop it', async () => {
    const receipts = [...Array(32).fill('old'), ...Array(32).fill(receiptOf(1))]
    const ChangeInvisibleDuration = (request) =>
      request.handle === undefined ? Promise.reject(INVALID) : handleOf(2)
    const { json, calls } = await call(
      'groups/g/extend',
      { receipts, invisible: 12 },
      { answers: { ChangeInvisibleDuration } },
    )
    expect(json.results.map(({ receipt }) => receipt)).toEqual(
      receipts.map((one) => (one === 'old' ? one : receiptOf(2))),
    )
    expect(calls).toMatchObject(receipts.map(() => ({ invisibleMs: 12_000 })))
  })
})

test.each([
  [`/v1/topics/${'t'.repeat(256)}/groups/g/receive`, '', {}, 'ILLEGAL_TOPIC'],
  [`groups/${'g'.repeat(256)}/ack`, { receipts: ['r'] }, {}, 'ILLEGAL_CONSUMER_GROUP'],
  [`groups/g/receive?tag=${'a'.repeat(FILTER_BYTES_MAX + 1)}`, '', {}, 'BAD_REQUEST'],
  ['groups/g/ack', { receipts: ['r', 'r'.repeat(FIELD_BYTES_MAX + 1)] }, {}, 'BAD_REQUEST'],
  ['groups/g/extend', { receipts: ['r'.repeat(FIELD_BYTES_MAX + 1)], invisible: 1 }, {}, 'BAD_REQUEST'],
  ['groups/g/receive', '', { 'x-mq-worker': 'w'.repeat(512) }, 'REQUEST_HEADER_FIELDS_TOO_LARGE'],
])(
  'the oversized text %# is counted, and does not reach the service',
  async (target, body, headers, code) => {
    const series = [expect.stringContaining(code.toLowerCase())]
    expect(await call(target, body, { headers })).toMatchObject({
      json: { error: { code } },
      calls: [],
      series,
    })
  },
)

test.each([
  ['messages', 'x', 'send_message ok'],
  ['groups/g/receive', '', 'receive_message message_not_found'],
  ['groups/g/ack', { receipts: ['a', 'b'] }, 'ack_message multiple_results'],
  ['groups/g/extend', { receipts: ['a'], invisible: 1 }, 'change_invisible_duration ok'],
])(
  'a request to %s is measured under the method and the status of RocketMQ',
  async (target, body, series) => {
    const AckMessage = () => [undefined, refusalOf(Code.INVALID_RECEIPT_HANDLE)]
    expect((await call(target, body, { answers: { AckMessage } })).series).toEqual([`http ${series}`])
  },
)

describe('a value that is no spelling of a valid one reaches no method', () => {
  const word = fc.stringMatching(/^[a-z]{0,8}[!?][a-z]{0,8}$/)
  // The parser refuses the name `__proto__` with a message of its own, before any field is validated.
  const json = fc
    .jsonValue({ maxDepth: 1 })
    .filter((value) => !JSON.stringify(value).includes('"__proto__":'))
  const object = fc.record({ a: json })
  const noText = fc.oneof(fc.boolean(), object, fc.tuple(object))
  const noNumber = fc.oneof(word, fc.integer({ max: -1 }), fc.integer({ min: 2 ** 32 + 1, max: 2 ** 40 }))
  const noCount = fc.oneof(
    noNumber,
    fc.nat(9).map((whole) => whole + 0.5),
  )
  const inBatch = (fields: object) => call('batch', { messages: [{ body: 'x' }, { body: 'x', ...fields }] })
  const inQuery = (path: string, body: string) => (fields) =>
    call(`${path}?${new URLSearchParams(fields)}`, body)
  const inBody = (path: string, valid: object) => (fields: object) => call(path, { ...valid, ...fields })

  test.each([
    [
      'a send',
      inQuery('messages', 'x'),
      { delay: noNumber, priority: noCount, deliverAt: word, header: word, max: fc.nat() },
    ],
    [
      'a receive',
      inQuery('groups/g/receive', ''),
      { max: noCount, wait: noNumber, invisible: noNumber, delay: fc.nat() },
    ],
    [
      'a batch',
      inBody('batch', { messages: [{ body: 'x' }] }),
      { messages: fc.oneof(noText, word, fc.constant([])), tag: word },
    ],
    [
      'a message',
      inBatch,
      {
        body: noText,
        bodyBase64: fc.oneof(noText, word),
        tag: noText,
        keys: noText,
        messageGroup: noText,
        idempotencyKey: fc.oneof(noText, fc.constantFrom('é', 'k'.repeat(9_999))),
        delay: fc.oneof(noText, noNumber),
        priority: fc.oneof(noText, noCount),
        deliverAt: fc.oneof(noText, word),
        properties: fc.oneof(word, fc.boolean(), fc.tuple(word), fc.record({ a: object })),
        wait: fc.nat(),
      },
    ],
    [
      'an ack',
      inBody('groups/g/ack', { receipts: ['r'] }),
      { receipts: fc.oneof(noText, fc.constantFrom([''], [null], undefined)), invisible: fc.nat(9) },
    ],
    [
      'an extension',
      inBody('groups/g/extend', { receipts: ['r'], invisible: 9 }),
      { receipts: noText, invisible: fc.oneof(noText, noNumber, fc.constantFrom(null, undefined)) },
    ],
  ])('in %s', async (_, request, invalid) => {
    expect((await request({})).status).toBe(200)
    for (const [name, values] of Object.entries({ ...invalid, colour: word })) {
      const isRefused = fc.property(values, (value) => expectRefused(request({ [name]: value }), name))
      await fc.assert(isRefused, { numRuns: 20 })
    }
  })
})

test.each(['messages', 'messages?delay=5'])(
  'a send to %s without an idempotency key has no transaction field',
  async (target) => {
    const { sent } = await call(target, 'x')
    expect(sent[0].systemProperties.orphanedTransactionRecoveryDuration).toBeFalsy()
  },
)

describe('a CloudEvent', () => {
  const event = { 'ce-specversion': '1.0', 'ce-id': 'e-1' }
  const sentWith = async (headers: object, body = 'x') =>
    (await call('/v1/topics/t/messages', body, { headers })).sent[0]

  test.each([
    ['Euro%20%E2%82%ac', 'Euro €'],
    ['%2541+b', '%41+b'],
    ['%22a%22/%F0%9F%98%80', '"a"/😀'],
    ['https://git.example/team%2Fapp', 'https://git.example/team%2Fapp'],
    ['team%2fapp%20b', 'team%2fapp%20b'],
    ['a b%20c', 'a b%20c'],
    ['"a"', '"a"'],
    [String.raw`"a \"b\"%21"`, String.raw`"a \"b\"%21"`],
    ['100%', '100%'],
    ['%C0%A0', '%C0%A0'],
    ['a%0Ab', 'a%0Ab'],
  ])('with the header value %s has the attribute %s', async (value, attribute) => {
    const { userProperties } = await sentWith({ ...event, 'ce-subject': value, 'content-type': 'a/%41' })
    expect(userProperties).toMatchObject({ 'ce-subject': attribute, 'content-type': 'a/%41' })
  })

  test('keeps its values without http.decodeCloudEvents, and still needs no data', async () => {
    const config = { http: { decodeCloudEvents: false } }
    const { http, calls } = scriptedApi({}, new ManualClock(), config)
    await http.handle(httpRequest('messages', { ...event, 'ce-subject': 'a%20b' }), Buffer.alloc(0))
    const [{ userProperties, body }] = calls[0].messages
    expect([userProperties['ce-subject'], JSON.parse(String(body)).subject]).toEqual(['a%20b', 'a%20b'])
  })

  test('without data is stored in the JSON event format, whatever the order of its headers', async () => {
    const { body, userProperties } = await sentWith({ ...event, 'content-type': 'text/plain' }, '')
    expect(String(body)).toBe('{"datacontenttype":"text/plain","id":"e-1","specversion":"1.0"}')
    expect({ ...userProperties }).toEqual({ ...event, 'content-type': 'application/cloudevents+json' })
  })

  test('is recognized only by ce-specversion', async () => {
    const { body, userProperties } = await sentWith({ 'ce-id': '%41' }, '')
    expect([body.length, userProperties['ce-id']]).toEqual([0, '%41'])
  })
})
