import { once } from 'node:events'
import { Agent } from 'node:https'
import type { Socket } from 'node:net'
import { expect, test } from 'vitest'
import { CONNECTIONS_MAX, PIPELINED_REQUESTS_MAX } from '../../../src/health/endpoint/connection-pools.ts'
import { plainSocket } from '../../rpc/support/rpc-world.ts'
import { createPki, memberOf } from '../../support/test-pki.ts'
import { ConsoleWorld } from '../../console/server/support/console-world.ts'

const SUBJECT = memberOf('main', 'a')
const own = await (await createPki()).issue(SUBJECT)
const foreign = await (await createPki()).issue(SUBJECT)

function get(path: string): string {
  return `GET ${path} HTTP/1.1\r\nhost: localhost\r\n\r\n`
}

async function exchange(socket: Socket, path: string): Promise<string> {
  socket.write(get(path))
  return String(await once(socket, 'data'))
}

test("browsers beyond their limit displace each other, and never a scraper's connection", async () => {
  const world = await ConsoleWorld.start('off')
  const scraper = await plainSocket(world.port)
  await exchange(scraper.socket, '/metrics')
  const browsers = []
  for (let n = 0; n <= CONNECTIONS_MAX.console; n++) {
    const browser = await plainSocket(world.port)
    browsers.push(browser)
    await exchange(browser.socket, '/')
  }
  await browsers[0]?.closed
  expect(await exchange(scraper.socket, '/metrics')).toContain('up 1')
  expect((await world.ask('/readyz')).status).toBe(200)
})

test('a connection that pipelines too many requests is closed', async () => {
  const world = await ConsoleWorld.start('off')
  const { socket, closed } = await plainSocket(world.port)
  socket.write(get('/').repeat(PIPELINED_REQUESTS_MAX + 1))
  expect(String(await closed)).toBe('')
})

test('TLS shares the port as soon as there is a certificate, and follows its replacement', async () => {
  const world = await ConsoleWorld.start('off')
  await expect(world.ask('/livez', { isTls: true })).rejects.toMatchObject({ code: 'ECONNRESET' })
  for (const credentials of [own, foreign]) {
    world.tls = { ...credentials, mode: 'optional' }
    expect((await world.ask('/', { isTls: true, ca: credentials.ca })).status).toBe(200)
    expect((await world.ask('/')).status).toBe(200)
  }
})

test.each(['required', 'mutual'] as const)(
  'tls.mode %s refuses the console in plaintext, but no scrape or probe',
  async (mode) => {
    const world = await ConsoleWorld.start('enforce')
    world.tls = { ...own, mode }
    expect(await world.ask('/')).toMatchObject({ status: 403, text: expect.stringContaining('https://') })
    expect((await world.trySignIn('root')).status).toBe(403)
    for (const path of ['/metrics', '/livez', '/readyz']) expect((await world.ask(path)).status).toBe(200)
  },
)

test('tls.mode mutual needs a certificate of the CA, also on connections from before the reload', async () => {
  const world = await ConsoleWorld.start('off')
  const anonymous = { isTls: true, ca: own.ca, agent: new Agent({ keepAlive: true }) }
  const closed = { code: expect.stringMatching(/^(?:ECONNRESET|EPIPE|ERR_SSL_)/) }
  world.tls = { ...own, mode: 'required' }
  expect((await world.ask('/', anonymous)).status).toBe(200)
  world.tls = { ...own, mode: 'mutual' }
  // The first attempt reuses the open connection, and the second makes a new one.
  for (let n = 0; n < 2; n++) await expect(world.ask('/', anonymous)).rejects.toMatchObject(closed)
  await expect(world.ask('/', { isTls: true, ...foreign, ca: own.ca })).rejects.toMatchObject(closed)
  expect((await world.ask('/', { isTls: true, ...own })).status).toBe(200)
})

test.each(['/metrics', 'http://localhost/metrics'])('a scraper that half-closes gets %s', async (target) => {
  const world = await ConsoleWorld.start('off')
  const { socket, closed } = await plainSocket(world.port)
  socket.end(get(target))
  expect(String(await closed)).toContain('up 1')
})
