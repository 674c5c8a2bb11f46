/** How the reply to each consuming call changes the time for which its worker is listed. */
import { expect, test } from 'vitest'
import { broken } from '../../../src/base/assert.ts'
import { trackWorkers } from '../../../src/frontends/http/tracked-methods.ts'
import { HttpWorkers, WORKER_LINGER_MS } from '../../../src/frontends/http/workers.ts'
import { Code } from '../../../src/rpc/generated/apache-enums.ts'
import { callsOf } from '../../../src/rpc/protos.ts'
import type { CallContext, Method } from '../../../src/rpc/service.ts'
import { callContext } from '../grpc/support/facade-world.ts'

type Exchange = readonly [name: string, request: object, responses: readonly object[]]

const CALLS = callsOf('apache.rocketmq.v2.MessagingService')
const NAMES = { group: { name: 'g' }, topic: { name: 't' } }
const STALE = Code.INVALID_RECEIPT_HANDLE

const receive = (code: number, ...receipts: string[]): Exchange => [
  'ReceiveMessage',
  { group: NAMES.group, messageQueue: { topic: NAMES.topic }, invisibleDuration: { seconds: 60 } },
  [
    { status: { code } },
    ...receipts.map((receiptHandle) => ({ message: { systemProperties: { receiptHandle } } })),
  ],
]
const ack = (code: number): Exchange => [
  'AckMessage',
  { ...NAMES, entries: [{ receiptHandle: 'r' }] },
  [{ entries: [{ status: { code } }] }],
]
const change = (code: number): Exchange => [
  'ChangeInvisibleDuration',
  { ...NAMES, receiptHandle: 'r', invisibleDuration: { seconds: 10 } },
  [{ status: { code }, receiptHandle: 's' }],
]
const HELD = receive(Code.OK, 'r')

/** Calls a tracked method that authorizes the request and returns the responses. */
async function call(workers: HttpWorkers, [name, request, responses]: Exchange): Promise<void> {
  const { path, request: requests, response } = CALLS[name]
  const type = name === 'ReceiveMessage' ? 'serverStream' : 'unary'
  const items = responses.map((one) => response.encode(one))
  const handle = async (context: CallContext, bytes: Buffer) => {
    context.onAuthorized?.({ clientId: context.metadata('x-mq-client-id') ?? '', userAgent: '' }, bytes)
    return type === 'unary' ? items[0] : { items }
  }
  const [method] = trackWorkers([{ type, path, handle } as Method], workers)
  if (method.type !== 'unary' && method.type !== 'serverStream') broken('the method keeps its type')
  await method.handle(callContext(1_000), Buffer.from(requests.encode(request)))
}

test.each<[string, number, Exchange[]]>([
  ['a failed receive', 0, [receive(Code.TOPIC_NOT_FOUND)]],
  ['an empty receive', WORKER_LINGER_MS, [receive(Code.MESSAGE_NOT_FOUND)]],
  ['a delivery', WORKER_LINGER_MS + 60_000, [HELD]],
  ['an ack', WORKER_LINGER_MS, [HELD, ack(Code.OK)]],
  ['a failed ack', WORKER_LINGER_MS + 60_000, [HELD, ack(STALE)]],
  ['a new invisible time', WORKER_LINGER_MS + 10_000, [HELD, change(Code.OK)]],
  ['only stale receipts', 0, [ack(STALE), change(STALE)]],
])('after %s, a worker is listed for %i ms', async (_, listedMs, exchanges) => {
  let mono = 0
  const workers = new HttpWorkers(1, { mono: () => mono })
  for (const exchange of exchanges) await call(workers, exchange)
  while (workers.list().length > 0 && mono <= listedMs) mono += 1_000
  expect(mono).toBe(listedMs)
})
