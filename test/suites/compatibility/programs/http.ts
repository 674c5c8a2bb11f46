/** The status, stable headers and JSON of the HTTP routes, and what a receive returns for each accepted send. */
import { gzipSync } from 'node:zlib'
import type { Run } from '../run.ts'
import { createTopic } from './topics.ts'

const STABLE_HEADERS = ['content-type', 'retry-after', 'allow', 'www-authenticate']
const EVENT = { 'ce-specversion': '1.0', 'ce-id': '1', 'ce-type': 'order.created', 'ce-source': '/shop' }
const MIB = 2 ** 20

/** `path` follows `/v1/topics/orders/`. The method is POST unless `init` says otherwise. */
type Request = readonly [name: string, path: string, init?: RequestInit]

const SOURCES = [
  'team%2Fapp',
  'team%2fapp',
  'a%20b',
  '100%',
  '100%25',
  '%2525',
  'caf%C3%A9',
  '%FF',
  'a%0Ab',
  '"quoted"',
  'a+b',
]

const SENDS: readonly Request[] = [
  ['text', 'messages?tag=paid&key=a&key=b', { body: 'café', headers: { 'Idempotency-Key': 'order-17' } }],
  ['bytes', 'messages', { body: Buffer.from([0, 255, 10]) }],
  ['a byte order mark', 'messages', { body: '\uFEFFtext' }],
  [
    'a kept header',
    'messages?header=x-signature',
    { body: 'a', headers: { 'X-Signature': 'a%2Fb', tracestate: 'a=1' } },
  ],
  ['a kept credential', 'messages?header=authorization', { body: 'a' }],
  ['gzip', 'messages', { body: gzipSync('zipped'), headers: { 'Content-Encoding': 'gzip' } }],
  ['damaged gzip', 'messages', { body: 'plain', headers: { 'Content-Encoding': 'gzip' } }],
  ['an unsupported compression', 'messages', { body: 'a', headers: { 'Content-Encoding': 'br' } }],
  ['no body', 'messages'],
  ['4 MiB', 'messages', { body: 'a'.repeat(4 * MIB) }],
  [
    '4 MiB and a byte',
    'messages',
    { body: gzipSync('a'.repeat(4 * MIB + 1)), headers: { 'Content-Encoding': 'gzip' } },
  ],
  ['a tag with a bar', 'messages?tag=a%7Cb', { body: 'a' }],
  ['an unknown parameter', 'messages?absent=1', { body: 'a' }],
  ['a delay in a normal topic', 'messages?delay=5m', { body: 'a' }],
  ['a delay of 0', 'messages?delay=0', { body: 'a' }],
  ['a delay and a priority', 'messages?delay=1&priority=1', { body: 'a' }],
  ['an origin', 'messages', { body: 'a', headers: { Origin: 'http://shop.test' } }],
  ['a batch', 'batch', json({ messages: [{ body: 'a', tag: null, properties: { n: 1.5, b: true } }] })],
  ['a batch with base64', 'batch', json({ messages: [{ bodyBase64: 'AAEC', idempotencyKey: 'k' }] })],
  ['a batch with bad base64', 'batch', json({ messages: [{ bodyBase64: '*' }] })],
  [
    'a batch with a reserved property',
    'batch',
    json({ messages: [{ body: 'a', properties: { TAGS: 'a' } }] }),
  ],
  ['a batch with an unknown field', 'batch', json({ messages: [{ body: 'a', absent: 1 }] })],
  ['an empty batch', 'batch', json({ messages: [] })],
  ['a batch that is not JSON', 'batch', { body: '{' }],
  ['an event without data', 'messages', { headers: EVENT }],
  ['a ce-source without ce-specversion', 'messages', { body: 'a', headers: { 'ce-source': 'a%20b' } }],
  [
    'a structured event',
    'messages',
    { body: '{"source":"a%20b"}', headers: { 'Content-Type': 'application/cloudevents+json' } },
  ],
  ...SOURCES.map(
    (source): Request => [
      `ce-source ${source}`,
      'messages',
      { body: 'a', headers: { ...EVENT, 'ce-source': source } },
    ],
  ),
]

const OTHER_REQUESTS: readonly Request[] = [
  [
    'a repeated send',
    'messages?tag=paid&key=a&key=b',
    { body: 'café', headers: { 'Idempotency-Key': 'order-17' } },
  ],
  ['an empty receive', 'groups/billing/receive?wait=0'],
  ['an absent topic', '../absent/messages', { body: 'a' }],
  ['a bad topic name', '../a%20b/messages', { body: 'a' }],
  ['an absent route', 'absent'],
  ['GET of a send', 'messages', { method: 'GET' }],
  ...[
    'max=0',
    'max=33',
    'max=1025',
    'wait=-1',
    'wait=301',
    'invisible=0',
    'invisible=43201',
    'sql=a%3D',
    'tag=a&sql=a%3D1',
  ].map(
    (query): Request => [
      `a receive with ${query}`,
      `groups/billing/receive?${query}${query.startsWith('wait') ? '' : '&wait=0'}`,
    ],
  ),
  ['an ack of a bad receipt', 'groups/billing/ack', json({ receipts: ['bad'] })],
  ['an ack of nothing', 'groups/billing/ack', json({ receipts: [] })],
  ['an extend without a time', 'groups/billing/extend', json({ receipts: ['bad'] })],
]

export async function observeHttp(run: Run): Promise<void> {
  const { member, metricsUrl } = await run.startBroker()
  await createTopic(member, 'orders')
  const observe = ([name, path, init]: Request) =>
    observeResponse(run, name, `http://${member.endpoint}/v1/topics/orders/${path}`, {
      method: 'POST',
      ...init,
    })
  const receive = 'groups/billing/receive?wait=20&invisible=3600'

  let receipt: string | undefined
  for (const send of SENDS) {
    const { ok } = await observe(send)
    // A send that only one build accepts must not shift the later receives.
    if (ok) receipt = (await observe([`${send[0]}, received`, receive])).body.messages?.[0]?.receipt
  }
  const { body } = await observe([
    'an extend',
    'groups/billing/extend',
    json({ receipts: [receipt], invisible: 3600 }),
  ])
  await observe(['an ack', 'groups/billing/ack', json({ receipts: [body.results?.[0]?.receipt] })])
  for (const request of OTHER_REQUESTS) await observe(request)

  const { paths } = (await (await fetch(`http://${member.endpoint}/v1/openapi.json`)).json()) as {
    paths: object
  }
  for (const path of Object.keys(paths)) run.record(`the OpenAPI file has ${path}`, true)
  for (const path of ['/livez', '/readyz', '/metrics']) {
    const response = await fetch(`${metricsUrl}${path}`)
    await response.arrayBuffer()
    run.record(path, { result: `status ${response.status}`, type: response.headers.get('content-type') })
  }
}

type Receipts = Partial<Record<'messages' | 'results', readonly { readonly receipt: string }[]>>

async function observeResponse(
  run: Run,
  name: string,
  url: string,
  init: RequestInit,
): Promise<{ ok: boolean; body: Receipts }> {
  const response = await fetch(url, init)
  const body = (await response.json()) as Receipts
  const headers = Object.fromEntries(
    [...response.headers].filter(([header]) => STABLE_HEADERS.includes(header)),
  )
  run.record(name, { result: `status ${response.status}`, headers, body })
  return { ok: response.ok, body }
}

function json(value: unknown): RequestInit {
  return { body: JSON.stringify(value) }
}
