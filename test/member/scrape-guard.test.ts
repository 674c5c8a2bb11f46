import { writeFileSync } from 'node:fs'
import type { IncomingMessage } from 'node:http'
import { Socket } from 'node:net'
import { join } from 'node:path'
import { TLSSocket } from 'node:tls'
import { expect, test } from 'vitest'
import { SIGN_IN_FAILURES_MAX, SIGN_IN_WINDOW_MS } from '../../src/console/server/limits.ts'
import { ScrapeGuard } from '../../src/member/scrape-guard.ts'
import { World } from '../auth/support/world.ts'
import { temporaryDirectory } from '../ops/sites/two-sites.ts'
import { QuietLogger } from '../support/simulated/manual-clock.ts'

const SCRAPER = 'prometheus:secret-of-prometheus'

function guarded(metricsSecretFile?: string) {
  const world = new World()
  world.put('prometheus', ['Get Cluster:*'])
  world.put('shop', ['Pub Topic:orders'])
  const guard = new ScrapeGuard(
    { settings: { mode: 'enforce' }, metricsSecretFile, audit: world.control.audit },
    () => world.control,
    world.clock,
    new QuietLogger(),
  )
  const scrape = (
    user?: string,
    remoteAddress = '10.0.0.1',
    type: typeof Socket | typeof TLSSocket = TLSSocket,
  ): number => {
    const socket = Object.create(type.prototype, {
      remoteAddress: { value: remoteAddress },
      localAddress: { value: '127.0.0.1' },
    })
    const headers = { host: '127.0.0.1', authorization: user && `Basic ${btoa(user)}` }
    return guard.refusal({ socket, headers, httpVersion: '1.1' } as IncomingMessage)?.statusCode ?? 200
  }
  const guess = (name: string): number[] =>
    Array.from({ length: SIGN_IN_FAILURES_MAX + 1 }, (_, at) => scrape(`${name}:guess-${at}`))
  return { world, scrape, guess }
}

test.each([true, false])(
  'a scrape needs Get on the cluster, and refusals are audited (current: %s)',
  (isCurrent) => {
    const { world, scrape } = guarded()
    world.isCurrent = isCurrent
    const users = [SCRAPER, undefined, 'prometheus:wrong', 'nobody:x', 'shop:secret-of-shop']
    expect(users.map((user) => scrape(user))).toEqual([200, 401, 401, 401, 403])
    expect(world.records.map(({ method }) => method)).toEqual(Array(4).fill('GET /metrics'))
  },
)

test('the metrics user follows its file, and an empty or missing file admits nobody', () => {
  const file = join(temporaryDirectory(), 'metrics.secret')
  const { scrape } = guarded(file)
  expect(scrape('metrics:first')).toBe(401)
  writeFileSync(file, 'first\n')
  expect(['metrics:first', 'metrics:wrong', 'admin:first', SCRAPER].map((user) => scrape(user))).toEqual([
    200, 401, 401, 200,
  ])
  writeFileSync(file, '\n')
  expect([scrape('metrics:first'), scrape('metrics:')]).toEqual([401, 401])
})

test('an anonymous scrape in plaintext gets 401', () => {
  expect(guarded().scrape(undefined, '10.0.0.1', Socket)).toBe(401)
})

test('a secret in plaintext is accepted only from loopback', () => {
  const { scrape } = guarded()
  expect([scrape(SCRAPER, '10.0.0.1', Socket), scrape(SCRAPER, '127.0.0.1', Socket)]).toEqual([403, 200])
})

test.each([true, false])(
  'a throttled address learns nothing from a right guess (has scraped: %s)',
  (hasScraped) => {
    const { world, scrape, guess } = guarded()
    if (hasScraped) scrape(SCRAPER)
    expect(guess('prometheus')).toEqual([...Array(SIGN_IN_FAILURES_MAX).fill(401), 429])
    expect([scrape(SCRAPER), scrape(SCRAPER, '10.0.0.2')]).toEqual([429, 200])
    world.clock.advance(SIGN_IN_WINDOW_MS)
    expect(scrape(SCRAPER)).toBe(200)
  },
)

test('a scraper is not locked out by anonymous requests, a retired secret or guesses for other users', () => {
  const { scrape, guess } = guarded()
  for (let count = 0; count < 2 * SIGN_IN_FAILURES_MAX; count++)
    expect([scrape(), scrape('prometheus:retired')]).toEqual([401, 401])
  expect(scrape(SCRAPER)).toBe(200)
  expect(guess('admin').at(-1)).toBe(429)
  expect(scrape(SCRAPER)).toBe(200)
})
