import { gunzipSync } from 'node:zlib'
import { describe, expect, test, vi } from 'vitest'
import { InvariantError } from '../../../src/base/assert.ts'
import { BrokerError } from '../../../src/base/errors.ts'
import {
  BODY_BYTES_MAX,
  REQUEST_MS_MAX,
  REQUESTS_MAX,
  REQUESTS_PER_USER_MAX,
} from '../../../src/console/server/limits.ts'
import type { CallContext } from '../../../src/rpc/service.ts'
import { Gate } from '../../rpc/support/rpc-world.ts'
import { ConsoleWorld, SCRIPT } from './support/console-world.ts'

const WAIT = { timeout: 20_000 }

function untilAborted({ signal }: CallContext): Promise<object> {
  return new Promise((_, reject) => signal.addEventListener('abort', () => reject(signal.reason)))
}

describe('files', () => {
  test('the page has a strict policy and is revalidated; assets are compressed and immutable', async () => {
    const world = await ConsoleWorld.start('off')
    const page = await world.ask('/')
    expect(page).toMatchObject({ status: 200, text: '<title>console</title>' })
    expect(page.headers).toMatchObject({ 'cache-control': 'no-cache', 'x-content-type-options': 'nosniff' })
    expect(page.headers['content-security-policy']).toMatch(/^default-src 'none';.*frame-ancestors 'none'/)
    expect(page.headers['content-security-policy']).not.toContain('unsafe')
    expect((await world.ask('/', { headers: { 'if-none-match': page.headers.etag ?? '' } })).status).toBe(304)
    const script = await world.ask('/assets/main-1.js', { headers: { 'accept-encoding': 'gzip, br' } })
    expect(gunzipSync(script.bytes).toString()).toBe(SCRIPT)
    expect(script.headers['cache-control']).toContain('immutable')
    expect((await world.ask('/assets/main-1.js', { headers: { 'accept-encoding': 'gzip;q=0' } })).text).toBe(
      SCRIPT,
    )
  })

  test.each(['/missing', '/assets', '/assets/', '/../package.json', '/%', '/metrics/'])(
    '%s is not found, and not redirected',
    async (path) => {
      const world = await ConsoleWorld.start('off')
      expect(await world.ask(path)).toMatchObject({ status: 404, text: expect.stringContaining('/metrics') })
    },
  )
})

test.each(['off', 'log'] as const)(
  'with auth.mode %s, a proxy gets metrics, an explanation and nothing else',
  async (mode) => {
    const world = await ConsoleWorld.start(mode)
    const headers = { 'x-forwarded-for': '10.0.0.9' }
    expect(await world.ask('/metrics', { headers })).toMatchObject({ status: 200, text: 'up 1\n' })
    expect(await world.ask('/', { headers })).toMatchObject({
      status: 403,
      text: expect.stringContaining('ssh -L'),
    })
    expect((await world.ask('/assets/main-1.js', { headers })).status).toBe(404)
    expect((await world.ask('/api/session', { headers })).status).toBe(403)
    expect((await world.ask('/api/rpc/dledger.v1.Admin/ListTopics', { headers, body: {} })).status).toBe(403)
    expect(world.handled).toEqual([])
    expect((await world.call('ListTopics', {})).status).toBe(200)
  },
)

test('a cross-site request runs nothing, and its preflight is not granted', async () => {
  const world = await ConsoleWorld.start('off')
  const path = '/api/rpc/dledger.v1.Admin/DeleteTopic'
  const headers = { origin: 'https://other.example' }
  expect((await world.ask(path, { headers, body: { name: 't' } })).status).toBe(403)
  const preflight = await world.ask(path, { headers, method: 'OPTIONS' })
  expect(preflight.status).toBe(403)
  expect(preflight.headers).not.toHaveProperty('access-control-allow-origin')
  expect((await world.ask(path)).status).toBe(404)
  expect(world.handled).toEqual([])
})

test('a recovering member serves the page and says why it has no data', async () => {
  const world = await ConsoleWorld.start('off')
  world.unavailable = 'recovering'
  expect((await world.ask('/')).status).toBe(200)
  expect((await world.ask('/api/session')).json).toMatchObject({ auth: 'off', unavailable: 'recovering' })
  expect(await world.call('ListTopics', {})).toMatchObject({
    status: 503,
    json: { error: { code: 'CLOSED', message: 'recovering', outcome: 'none' } },
  })
})

describe('the gateway', () => {
  test('applies the permissions and the audit log of the client port', async () => {
    const world = await ConsoleWorld.start('enforce')
    const request = { name: 'orders' }
    expect((await world.call('DeleteTopic', request)).status).toBe(401)
    const reader = await world.signIn('reader')
    for (const [method, body] of [
      ['DeleteTopic', request],
      ['DescribeConfig', {}],
    ] as const) {
      expect(await world.call(method, body, reader)).toMatchObject({
        status: 403,
        json: { error: { code: 'FORBIDDEN' } },
      })
    }
    expect(world.handled).toEqual([])
    expect((await world.call('DeleteTopic', request, await world.signIn('root'))).status).toBe(200)
    expect(world.users.records.at(-1)).toMatchObject({
      user: 'root',
      address: '127.0.0.1',
      resource: 'Topic:orders',
    })
  })

  test.each([
    'rpc/dledger.v1.Members/Remove',
    'rpc/dledger.v1.Snapshots/Save',
    'rpc/a/b',
    'view/constructor',
  ])('does not serve %s', async (path) => {
    const world = await ConsoleWorld.start('off')
    expect((await world.ask(`/api/${path}`, { body: {} })).json).toMatchObject({
      error: { code: 'NOT_IMPLEMENTED' },
    })
  })

  test.each([
    ['{"name":', 'not JSON'],
    ['[]', 'not a JSON object'],
    ['{"nmae":"t"}', '"nmae"'],
    ['{"name":7}', '"name"'],
    ['{"name":"t","queueCount":"many"}', '"queueCount"'],
    ['{"name":"t","queueCount":1.5}', '"queueCount"'],
    ['{"name":"t","queueCount":4294967297}', '"queueCount"'],
    ['{"__proto__":{"name":"t"}}', '"__proto__"'],
  ])('refuses the body %s', async (body, cause) => {
    const world = await ConsoleWorld.start('off')
    expect(await world.call('CreateTopic', body)).toMatchObject({
      status: 400,
      json: { error: { code: 'BAD_REQUEST', message: expect.stringContaining(cause) } },
    })
    expect(world.handled).toEqual([])
  })

  test('refuses a body over the limit', async () => {
    const world = await ConsoleWorld.start('off')
    const body = '{}'.padEnd(BODY_BYTES_MAX)
    expect((await world.call('ListTopics', body)).status).toBe(200)
    expect((await world.call('ListTopics', `${body} `)).status).toBe(413)
  })

  test('keeps an unknown outcome, and hides the text of an unexpected error', async () => {
    const world = await ConsoleWorld.start('off')
    world.handle = () => Promise.reject(new BrokerError('NO_LEADER', 'lost', { outcome: 'unknown' }))
    expect((await world.call('DeleteTopic', {})).json).toEqual({
      error: { code: 'NO_LEADER', message: 'lost', outcome: 'unknown' },
    })
    world.handle = () => Promise.reject(new InvariantError('a detail'))
    const reply = await world.call('DeleteTopic', {})
    expect(reply).toMatchObject({ status: 500, json: { error: { code: 'INTERNAL', outcome: 'unknown' } } })
    expect(reply.text).not.toContain('a detail')
  })

  test('ends a call at its deadline, with an unknown outcome', async () => {
    const world = await ConsoleWorld.start('off')
    world.handle = untilAborted
    const reply = world.call('DeleteTopic', {})
    await vi.waitUntil(() => world.handled.length === 1, WAIT)
    world.users.clock.advance(REQUEST_MS_MAX)
    expect((await reply).json).toMatchObject({ error: { code: 'TIMEOUT', outcome: 'unknown' } })
  })

  test('cancels a call when the browser leaves', async () => {
    const world = await ConsoleWorld.start('off')
    const browser = new AbortController()
    const cancelled = new Promise<unknown>((resolve) => {
      world.handle = (context) => {
        browser.abort()
        return untilAborted(context).finally(() => resolve(context.signal.reason))
      }
    })
    const path = '/api/rpc/dledger.v1.Admin/ListTopics'
    await expect(world.ask(path, { body: {}, signal: browser.signal })).rejects.toThrow('aborted')
    expect(await cancelled).toMatchObject({ code: 'CANCELLED' })
  })

  test('bounds the requests of one user and of all users', async () => {
    const world = await ConsoleWorld.start('enforce')
    world.users.put('third', ['List *'])
    const gate = new Gate<object>()
    world.handle = () => gate.promise
    const running = []
    for (const user of ['root', 'reader']) {
      const cookie = await world.signIn(user)
      for (let n = 0; n < REQUESTS_PER_USER_MAX; n++) {
        running.push(world.call('ListTopics', {}, cookie))
        await vi.waitUntil(() => world.handled.length === running.length, { ...WAIT, interval: 1 })
      }
      expect((await world.call('ListTopics', {}, cookie)).status).toBe(429)
    }
    const third = await world.signIn('third')
    expect((await world.call('ListTopics', {}, third)).text).toContain(`limit of ${REQUESTS_MAX}`)
    gate.open({})
    await Promise.all(running)
    expect((await world.call('ListTopics', {}, third)).status).toBe(200)
  })
})
