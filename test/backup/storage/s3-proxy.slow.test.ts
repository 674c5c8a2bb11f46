/** Which proxy the environment selects, and requests to a mock bucket through a local one. */
import { once } from 'node:events'
import { createServer, globalAgent, request } from 'node:http'
import { connect, type Socket } from 'node:net'
import { text } from 'node:stream/consumers'
import { inspect } from 'node:util'
import { expect, onTestFinished, test, vi } from 'vitest'
import { putFile } from '../../../src/backup/storage/backup-store.ts'
import { proxyFor } from '../../../src/backup/storage/s3-proxy.ts'
import { openStore } from '../../../src/ops/backup/store-options.ts'
import { HOST_DIALECTS, MockBucket } from '../../support/simulated/mock-bucket.ts'
import { createPki } from '../../support/test-pki.ts'

const HOST = '127.0.0.1'
const LOGIN = 'user:hidden'
const tls = await (await createPki()).issue({ type: 'server', hosts: ['b.store.invalid'] })

/** Passes every request with `LOGIN` to the bucket, whatever host it names. */
async function proxyTo({ port }: MockBucket) {
  const [targets, sockets] = [[] as string[], [] as Socket[]]
  const server = createServer((incoming, response) => {
    const { 'proxy-authorization': login, ...headers } = incoming.headers
    const { origin, pathname, search } = new URL(incoming.url)
    targets.push(origin)
    if (login !== `Basic ${btoa(LOGIN)}`) {
      response.writeHead(407).end()
      return
    }
    const options = { host: HOST, port, method: incoming.method, path: pathname + search, headers }
    incoming.pipe(
      request(options, (answer) => answer.pipe(response.writeHead(answer.statusCode, answer.headers))),
    )
  })
  server.on('connection', (socket) => sockets.push(socket.on('error', () => socket.destroy())))
  server.on('connect', ({ url, headers }, socket) => {
    targets.push(url)
    if (headers['proxy-authorization'] !== `Basic ${btoa(LOGIN)}`) {
      socket.end('HTTP/1.1 407 No\r\nContent-Length: 9\r\n\r\n')
      return
    }
    socket.write('HTTP/1.1 200 OK\r\n\r\n')
    socket.pipe(connect(port, HOST).on('error', () => socket.destroy())).pipe(socket)
  })
  await once(server.listen(0, HOST), 'listening')
  onTestFinished(() => {
    server.close()
    for (const socket of sockets) socket.destroy()
  })
  return { server, targets, sockets, address: `${HOST}:${server.address().port}` }
}

test.each(['http', 'https'])(
  'an %s store with virtual hosts is written and read on one connection to the proxy',
  async (scheme) => {
    const bucket = await MockBucket.start(
      [...HOST_DIALECTS, 'needsLength'],
      scheme === 'https' ? tls : undefined,
    )
    bucket.fault = ({ headers }, serve) => (headers['proxy-authorization'] ? [400] : serve())
    const { address, targets, sockets } = await proxyTo(bucket)
    const settings = {
      endpoint: `${scheme}://store.invalid:${bucket.port}`,
      addressing: 'virtual',
      ca: tls.ca,
    } as const
    const store = bucket.open('a b', settings, { [`${scheme}_proxy`]: `${LOGIN}@${address}` })
    await store.withLock(() => putFile(store, 'a', [Buffer.from('abc')]))
    expect([await text(store.read('a')), sockets.length]).toEqual(['abc', 1])
    expect(targets[0]).toBe(`${scheme === 'http' ? 'http://' : ''}b.store.invalid:${bucket.port}`)
  },
)

test("a command uses the environment's proxy, unless the store is on loopback", async () => {
  const bucket = await MockBucket.start()
  const { address, targets } = await proxyTo(bucket)
  const env = {
    AWS_ACCESS_KEY_ID: 'a',
    AWS_SECRET_ACCESS_KEY: 'b',
    HTTP_PROXY: `http://${LOGIN}@${address}`,
  }
  for (const host of ['store.invalid', HOST]) {
    await (
      await openStore('s3://b', {}, { ...env, AWS_ENDPOINT_URL: `http://${host}:${bucket.port}` })
    ).children()
    expect(targets).toHaveLength(1)
  }
})

test.each([
  ['http', `http://${LOGIN}2`, 'needs a valid user and password', 1],
  ['https', `http://${LOGIN}2`, 'needs a valid user and password', 1],
  ['https', `http://${LOGIN}`, "does not match certificate's altnames", 4],
  ['https', `https://${LOGIN}`, 'most proxies starts with http://', 0],
])(
  'an %s request through %s fails with "%s", and without the password',
  async (scheme, start, cause, attempts) => {
    const bucket = await MockBucket.start([], tls)
    const { address, targets } = await proxyTo(bucket)
    const settings = { endpoint: `${scheme}://other.store.invalid:${bucket.port}`, ca: tls.ca }
    const store = bucket.open('g', settings, { [`${scheme}_proxy`]: `${start}@${address}` })
    const shown = await store.children().catch((error: unknown) => inspect(error, { depth: 9 }))
    expect(shown).toContain(`://${address} (${scheme}_proxy) failed`)
    expect(shown).toContain(cause)
    expect(shown).not.toMatch(new RegExp(`hidden|${btoa(LOGIN.slice(0, 9))}`))
    expect(targets).toHaveLength(attempts)
  },
)

test('a proxy that never answers times out', async () => {
  const bucket = await MockBucket.start()
  const { address, server } = await proxyTo(bucket)
  server.removeAllListeners('connect').on('connect', (_, socket) => socket.resume())
  const store = bucket.open(
    'g',
    { endpoint: 'https://store.invalid', timeoutSeconds: 0.05 },
    { HTTPS_PROXY: address },
  )
  await expect(store.children()).rejects.toThrow('the proxy was silent for 0.05 s')
})

test.each([
  [{ HTTP_PROXY: 'a' }, undefined],
  [{ HTTPS_PROXY: ' a:3128 ', https_proxy: '' }, 'http://a:3128/'],
  [{ HTTPS_PROXY: 'a', https_proxy: 'HTTPS://[::1]:1/' }, 'https://[::1]:1/'],
  [{ HTTPS_PROXY: 'socks5://a', no_proxy: 's', NO_PROXY: 'other' }, undefined],
])('%j selects %s for an https store', (env, url) => {
  expect(proxyFor(new URL('https://s'), env)?.url.href).toBe(url)
})

test.each([
  ['u:p%40', 'u:p@'],
  ['u:1#/@%', 'u:1#/@%'],
  ['token', 'token:'],
])('the login %s is sent as %s', (typed, sent) => {
  const proxy = proxyFor(new URL('http://s'), { http_proxy: `http://${typed}@a` })
  expect([proxy?.url.href, proxy?.login]).toEqual(['http://a/', sent])
})

test.each([`socks5://${LOGIN}@a`, `http://${LOGIN}@a:port`, LOGIN])(
  '%s is refused without being quoted',
  (HTTP_PROXY) => {
    expect(() => proxyFor(new URL('http://s'), { HTTP_PROXY })).toThrow(/^HTTP_PROXY must be \S+PORT\]$/)
  },
)

test.each([
  [
    'b.s3.test',
    ['*', 'x, S3.test', '.s3.test', '*.test', 'b.s3.test.', 'test:443'],
    ['3.test', 's3', 'test:80', ','],
  ],
  [
    '192.0.2.7:9000',
    ['192.0.2.7', '192.0.2.7:9000', '192.0.2.0/24'],
    ['2.7', '192.0.2.0/30', '192.0.2.7/33', '::/0'],
  ],
  ['[2001:db8::1]', ['2001:db8:0::1', '[2001:db8::1]:443', '2001:db8::/32'], ['::1', '[2001:db8::1]:1']],
])('NO_PROXY exempts %s by %j, but not by %j', (host, exempting, others) => {
  const isDirect = (NO_PROXY: string): boolean =>
    proxyFor(new URL(`https://${host}`), { HTTPS_PROXY: 'a', NO_PROXY }) === undefined
  expect([...exempting, ...others].filter(isDirect)).toEqual(exempting)
})

test.each(['localhost:9000', 'b.localhost', '127.0.0.2', '[::1]'])('%s is reached directly', (host) => {
  expect(proxyFor(new URL(`http://${host}`), { HTTP_PROXY: 'socks5://a' })).toBeUndefined()
})

test("a direct request avoids Node's global agent, which NODE_USE_ENV_PROXY points at a proxy", async () => {
  const connecting = vi.spyOn(globalAgent, 'createConnection')
  onTestFinished(() => connecting.mockRestore())
  const store = (await MockBucket.start()).open('a')
  await store.withLock(() => putFile(store, 'a', [Buffer.from('abc')]))
  expect([await text(store.read('a')), connecting.mock.calls.length]).toEqual(['abc', 0])
})
