/** How the HTTP API translates requests into gRPC calls, and their responses into JSON. */
import { gzipSync } from 'node:zlib'
import fc from 'fast-check'
import { describe, expect, test } from 'vitest'
import { HTTP_CLIENT_ID, KEYED_CLIENT_ID } from '../../../src/base/access/client-id.ts'
import { BrokerError } from '../../../src/base/errors.ts'
import { RECEIVE_BYTES_MAX, REQUEST_FIELDS_MAX } from '../../../src/base/limits.ts'
import { readStoredHeader } from '../../../src/broker/api/messages.ts'
import { cutSendRequest } from '../../../src/messaging/send/cut-message.ts'
import { restHandler } from '../../../src/frontends/http/handler.ts'
import { grpcPathOf, SERVICE_PATH } from '../../../src/frontends/http/routes.ts'
import { RequestMeter } from '../../../src/observe/request-meter.ts'
import { Code, Encoding, FilterType, MessageType } from '../../../src/rpc/generated/apache-enums.ts'
import { codecOf } from '../../../src/rpc/protos.ts'
import { GrpcCode, GrpcFailure } from '../../../src/rpc/service.ts'
import { RequestRefused } from '../../../src/rpc/transport/request-refused.ts'
import { ManualClock } from '../../support/manual-clock.ts'

const NOW_SECONDS = 1_700_000_000
const OK = { code: Code.OK }
const statusOf = (code: number) => ({ code, message: 'why' })
const ANSWERS = {
  SendMessage: ({ messages }) => ({
    status: OK,
    entries: messages.map(({ systemProperties }) => ({ messageId: systemProperties.messageId })),
  }),
  QueryRoute: () => ({ status: OK }),
  ReceiveMessage: () => [{ status: statusOf(Code.MESSAGE_NOT_FOUND) }],
  AckMessage: ({ entries }) => ({ status: OK, entries: entries.map(() => ({ status: OK })) }),
  ChangeInvisibleDuration: ({ receiptHandle }) => ({ status: OK, receiptHandle: `${receiptHandle}+` }),
}

/** One request to an API whose methods answer with `answers`. A target without a slash at its start is below topic `t`. */
async function call(
  target: string,
  body: unknown = '',
  { answers = {}, headers = {}, method = 'POST', clock = new ManualClock() } = {},
) {
  const [calls, lost, refusals] = [[], [], []]
  const methods = Object.entries({ ...ANSWERS, ...answers }).map(([name, answer]) => {
    const responses = codecOf(`apache.rocketmq.v2.${name}Response`)
    const handle = async (context, bytes) => {
      const request = codecOf(`apache.rocketmq.v2.${name}Request`).decode(Buffer.from(bytes))
      calls.push({
        name,
        clientId: context.metadata('x-mq-client-id'),
        user: context.metadata('user'),
        ...request,
      })
      const reply = answer(request, calls.length)
      if (!Array.isArray(reply)) return responses.encode(reply)
      return { items: reply.map((item) => responses.encode(item)), onLost: (at) => lost.push(at) }
    }
    const notTaken = (reason) => (refusals.push([name, reason]), Buffer.alloc(0))
    return {
      type: name === 'ReceiveMessage' ? 'serverStream' : 'unary',
      path: SERVICE_PATH + name,
      handle,
      notTaken,
    }
  })
  const context = {
    peer: '10.0.0.7:4000',
    signal: new AbortController().signal,
    metadata: (name) => headers[name],
  }
  const isRaw = body instanceof Error || Buffer.isBuffer(body)
  const reply = await restHandler(
    methods,
    new RequestMeter(),
    clock,
  )(
    {
      method,
      target: target.startsWith('/') ? target : `/v1/topics/t/${target}`,
      context,
      forEachHeader: (visit) => Object.entries(headers).map(([name, value]) => visit(name, value)),
    },
    isRaw ? body : Buffer.from(typeof body === 'string' ? body : JSON.stringify(body)),
  )
  const json = reply.body.length === 0 ? undefined : JSON.parse(reply.body.toString())
  return { ...reply, json, calls, lost, refusals, sent: calls[0]?.messages }
}

async function expectRefused(reply: ReturnType<typeof call>, cause: string, status = 400): Promise<void> {
  const error = { message: expect.stringContaining(cause), outcome: 'none' }
  expect(await reply).toMatchObject({ status, json: { error }, calls: [] })
}

describe('routing', () => {
  test('names are percent-decoded, also from raw UTF-8, and the caller stays the same', async () => {
    const target = `/v1/topics/a%2Fb/groups/${Buffer.from('é').toString('latin1')}/ack`
    const { calls } = await call(target, { receipts: ['r'] }, { headers: { user: 'ann' } })
    expect(calls).toMatchObject([
      { topic: { name: 'a/b' }, group: { name: 'é' }, user: 'ann', clientId: HTTP_CLIENT_ID },
    ])
    await expectRefused(call('/v1/topics/100%/messages', 'x'), 'write % as %25')
    expect([grpcPathOf(target), grpcPathOf('/v1/x')]).toEqual([`${SERVICE_PATH}AckMessage`, ''])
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
    const { status, headers, refusals } = await call('groups/g/ack', refused)
    expect([status, refusals]).toEqual([401, [['AckMessage', 'unauthenticated']]])
    expect(headers['www-authenticate']).toMatch(/^Basic realm/)
    expect(await call('/other', refused)).toMatchObject({ status: 401, refusals: [] })
  })

  test.each([
    [new BrokerError('FORBIDDEN', 'why'), 403, 'none'],
    [new BrokerError('NO_LEADER', 'why'), 503, 'none'],
    [new BrokerError('NO_LEADER', 'why', { outcome: 'unknown' }), 504, 'unknown'],
    [new GrpcFailure(GrpcCode.UNAVAILABLE, 'why'), 504, 'unknown'],
    [new GrpcFailure(GrpcCode.INVALID_ARGUMENT, 'why'), 503, 'none'],
  ])('the failure %# of a method keeps its outcome', async (error, status, outcome) => {
    const SendMessage = () => {
      throw error
    }
    const reply = await call('messages', 'x', { answers: { SendMessage } })
    expect(reply).toMatchObject({ status, json: { error: { outcome, message: 'why' } } })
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
      const { sent } = await call(`messages?${query}`, 'x', { headers: { 'idempotency-key': 'k' }, clock })
      const request = codecOf('apache.rocketmq.v2.SendMessageRequest').encode({ messages: sent })
      return readStoredHeader(Buffer.concat(cutSendRequest(request, KEYED_CLIENT_ID, nowMs).messages))
        .identityB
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
    expect(new Set(first).size).toBe(queries.length)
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
    const missing = { status: statusOf(Code.TOPIC_NOT_FOUND) }
    const SendMessage = (request, count) => (count === 1 ? missing : ANSWERS.SendMessage(request))
    const created = await call('messages', 'x', { answers: { SendMessage } })
    expect(created.calls.map(({ name }) => name)).toEqual(['SendMessage', 'QueryRoute', 'SendMessage'])
    expect(created.json).toEqual({ messageId: created.sent[0].systemProperties.messageId })
    const refused = await call('messages', 'x', { answers: { SendMessage, QueryRoute: () => missing } })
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
    [Buffer.of(0xff, 0xfe, 0x00, 0xd8), 'UTF-16'],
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
  const utf16 = () => Buffer.from(`\ufeff${PLAIN}`, 'utf16le')
  const one = (fields: object) => ({ messages: [{ body: 'é订', ...fields }] })

  test.each([
    [`\ufeff${PLAIN}\r\n`, {}],
    [utf16(), {}],
    [utf16().swap16(), {}],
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
        ? ANSWERS.SendMessage(request)
        : { status: statusOf(Code.MESSAGE_PROPERTY_CONFLICT_WITH_TYPE) }
    expect((await call('batch', one({ delay: 0, priority: 0 }), { answers: { SendMessage } })).status).toBe(
      200,
    )
  })

  test('the requests of a consumer take them too', async () => {
    for (const body of ['{}\n', '\ufeff{ }', 'null', '[]'])
      expect((await call('groups/g/receive?wait=1m&tag=', body)).calls).toMatchObject([
        { longPollingTimeout: { seconds: 60 } },
      ])
    expect((await call('groups/g/ack', { receipts: null })).json).toEqual({ results: [] })
    expect((await call('groups/g/extend', { receipts: 'r', invisible: '2m' })).calls).toMatchObject([
      { receiptHandle: 'r', invisibleDuration: { seconds: 120 } },
    ])
  })

  test('a long name is refused before the body is parsed', () =>
    expectRefused(call('batch', `{"${'k'.repeat(16_384)}": not JSON`), 'a name of more than 16383', 413))
})

describe('a receive', () => {
  const delivering = (...messages: object[]) => ({
    answers: { ReceiveMessage: () => [{ status: OK }, ...messages.map((message) => ({ message }))] },
  })

  test.each([
    [
      '',
      {
        batchSize: 1,
        longPollingTimeout: { seconds: 20 },
        invisibleDuration: { seconds: 30 },
        autoRenew: false,
      },
    ],
    ['', { filterExpression: { type: FilterType.TAG, expression: '*' } }],
    ['tag=a&max=5', { filterExpression: { type: FilterType.TAG, expression: 'a' }, batchSize: 5 }],
    ['sql=a>1', { filterExpression: { type: FilterType.SQL, expression: 'a>1' } }],
    [
      'wait=0&invisible=10',
      { longPollingTimeout: { seconds: 0, nanos: 5e8 }, invisibleDuration: { seconds: 10 } },
    ],
  ])('passes on the query "%s", and finding nothing is no error', async (query, request) => {
    const reply = await call(`groups/g/receive?${query}`, '{}')
    expect(reply).toMatchObject({ json: { messages: [] }, calls: [{ ...request, clientId: HTTP_CLIENT_ID }] })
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

  test('fails with the status of the stream', async () => {
    const ReceiveMessage = () => [{ status: statusOf(Code.UNAUTHORIZED) }]
    expect((await call('groups/g/receive', '', { answers: { ReceiveMessage } })).status).toBe(403)
  })

  test('shows the attributes of a message', async () => {
    const same = { messageId: 'm', tag: 'a', keys: ['k'], messageGroup: 'g', priority: 2, queueId: 3 }
    const systemProperties = {
      ...same,
      receiptHandle: 'r',
      deliveryAttempt: 4,
      queueOffset: 5,
      storeTimestamp: { seconds: 60 },
    }
    const message = { body: Buffer.from('é\n'), userProperties: { a: 'b' }, systemProperties }
    expect((await call('groups/g/receive', '', delivering(message))).json.messages).toEqual([
      {
        ...same,
        receipt: 'r',
        attempt: 4,
        offset: '5',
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

  test('releases the messages that follow a full reply of decompressed bodies', async () => {
    const body = gzipSync(Buffer.alloc(RECEIVE_BYTES_MAX / 2, 'x'), { level: 1 })
    const message = { body, systemProperties: { bodyEncoding: Encoding.GZIP } }
    const { json, lost } = await call('groups/g/receive', '', delivering(message, message, message, message))
    expect([json.messages.length, lost]).toEqual([2, [3]])
  })
})

describe('receipts', () => {
  const INVALID = statusOf(Code.INVALID_RECEIPT_HANDLE)
  const acking = (status: object, ...statuses: object[]) =>
    call(
      'groups/g/ack',
      { receipts: ['a', 'b'] },
      {
        answers: { AckMessage: () => ({ status, entries: statuses.map((one) => ({ status: one })) }) },
      },
    )

  test('are acknowledged in one call, and none in no call', async () => {
    const { json, calls } = await call('groups/g/ack', { receipts: ['a', 'b'] })
    expect(json).toEqual({ results: [{ receipt: 'a' }, { receipt: 'b' }] })
    expect(calls).toMatchObject([{ entries: [{ receiptHandle: 'a' }, { receiptHandle: 'b' }] }])
    expect(await call('groups/g/ack', { receipts: [] })).toMatchObject({ json: { results: [] }, calls: [] })
  })

  test('fail one by one, unless all share a failure that is not about a receipt', async () => {
    const busy = statusOf(Code.TOO_MANY_REQUESTS)
    const codes = async (...statuses: object[]) =>
      (await acking(INVALID, ...statuses)).json.results.map(({ error }) => error?.code)
    expect(await codes(busy, OK)).toEqual(['TOO_MANY_REQUESTS', undefined])
    expect(await codes(INVALID, INVALID)).toEqual(['INVALID_RECEIPT_HANDLE', 'INVALID_RECEIPT_HANDLE'])
    expect((await acking(INVALID, busy, busy)).status).toBe(429)
    expect((await acking(statusOf(Code.CONSUMER_GROUP_NOT_FOUND))).status).toBe(404)
  })

  test('are replaced by an extension, and invalid ones do not stop it', async () => {
    const receipts = [...Array(32).fill('old'), ...Array(32).fill('r')]
    const ChangeInvisibleDuration = (request) =>
      request.receiptHandle === 'old' ? { status: INVALID } : ANSWERS.ChangeInvisibleDuration(request)
    const { json, calls } = await call(
      'groups/g/extend',
      { receipts, invisible: 12 },
      { answers: { ChangeInvisibleDuration } },
    )
    expect(json.results.map(({ receipt }) => receipt)).toEqual(
      receipts.map((one) => (one === 'r' ? 'r+' : one)),
    )
    expect(calls).toMatchObject(receipts.map(() => ({ invisibleDuration: { seconds: 12 } })))
  })
})

describe('a value that is no spelling of a valid one reaches no method', () => {
  const word = fc.stringMatching(/^[a-z]{0,8}[!?][a-z]{0,8}$/)
  const object = fc.record({ a: fc.jsonValue({ maxDepth: 1 }) })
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
      const isRefused = fc.asyncProperty(values, (value) => expectRefused(request({ [name]: value }), name))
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
