/** The files of `init --no-name-servers` open no port that serves an anonymous request, other than probes. */
import { execFileSync } from 'node:child_process'
import { once } from 'node:events'
import { existsSync, readdirSync, readFileSync, readlinkSync } from 'node:fs'
import { get as getPlaintext, type IncomingMessage } from 'node:http'
import { get, request as send } from 'node:https'
import { connect as connectPlaintext, type Socket } from 'node:net'
import { text } from 'node:stream/consumers'
import { connect } from 'node:tls'
import { generate } from 'mqtt-packet'
import { afterAll, beforeAll, expect, test, vi } from 'vitest'
import { parse } from 'yaml'
import { WAIT } from '../../../../harness/wait.ts'
import { RequestCode } from '../../../../src/frontends/classic/codes.ts'
import { Peer } from '../../../../src/ops/migrate/peer.ts'
import { openClient } from '../../../../src/rpc/client.ts'
import type { AdminCalls } from '../../../../src/rpc/generated/admin-types.ts'
import { ClosedSite, HOSTS } from '../cluster/closed-site.ts'

const [HOST, ...OTHERS] = HOSTS
const site = new ClosedSite()
let scraper = ''

beforeAll(async () => {
  await site.open()
  await site.administer('topic', 'create', 'orders')
  await site.administer('user', 'create', 'prometheus', '--save', site.path('prometheus.yaml'))
  await site.administer('acl', 'set', 'prometheus', 'Cluster:*', '--actions', 'Get')
  scraper = `prometheus:${parse(site.read('prometheus.yaml')).secretKey}`
})
afterAll(() => site.close())

async function request(path: string, auth?: string, port = site.ports.metrics): Promise<[number, string]> {
  const sent = get({ host: HOST, port, path, auth, ca: site.read('ca.crt'), agent: false })
  const [response] = (await once(sent, 'response')) as [IncomingMessage]
  return [response.statusCode ?? 0, await text(response)]
}

/** All that the member sends in reply to `bytes`, until it closes the connection. */
async function replyTo(socket: Socket, bytes: Uint8Array): Promise<Buffer> {
  const chunks: Buffer[] = []
  socket.on('data', (chunk: Buffer) => chunks.push(chunk)).on('error', () => undefined)
  socket.write(bytes)
  await new Promise((resolve) => socket.once('close', resolve))
  return Buffer.concat(chunks)
}

function overTls(port: number): Socket {
  return connect({ host: HOST, port, ca: site.read('ca.crt') })
}

/** The TCP and UDP ports on which a process listens, in ascending order. */
function listeningPorts(pid: number): number[] {
  const files = readdirSync(`/proc/${pid}/fd`).flatMap((fd) => {
    try {
      return readlinkSync(`/proc/${pid}/fd/${fd}`)
    } catch {
      // The descriptor was closed after the listing.
      return []
    }
  })
  return ['tcp', 'tcp6', 'udp', 'udp6']
    .map((table) => `/proc/${pid}/net/${table}`)
    .flatMap((path) => (existsSync(path) ? readFileSync(path, 'utf8').trim().split('\n') : []))
    .map((line) => line.trim().split(/\s+/))
    .filter((row) => row[2]?.endsWith(':0000') && files.includes(`socket:[${row[9]}]`))
    .map(([, local = '']) => Number.parseInt(local.slice(-4), 16))
    .sort((a, b) => a - b)
}

async function refusesRoutes(port: number): Promise<void> {
  using peer = new Peer('the member', [`${HOST}:${port}`], { tls: { caPath: site.path('ca.crt') } })
  const query = peer.callOnce({ code: RequestCode.GET_ROUTEINFO_BY_TOPIC, fields: { topic: 'orders' } })
  await expect(query).rejects.toMatchObject({ code: 'FORBIDDEN' })
}

test('every listening port refuses an anonymous request', async () => {
  const { client, peer, metrics, remoting, mqtt, amqp } = site.ports
  const checks: Record<number, () => Promise<void>> = {
    async [client]() {
      const security = { tls: { caPath: site.path('ca.crt') } }
      await using admin = openClient<AdminCalls>({
        service: 'dledger.v1.Admin',
        address: `${HOST}:${client}`,
        ...security,
      })
      await expect(admin.call('ListTopics', {}, { timeoutMs: WAIT.timeout })).rejects.toThrow(/credentials/)
      expect((await request('/v1/topics/orders/messages', undefined, client))[0]).toBe(401)
    },
    async [peer]() {
      for (const open of [() => overTls(peer), () => connectPlaintext(peer, HOST)])
        expect((await replyTo(open(), Buffer.alloc(256))).toString('latin1')).not.toMatch(/closed|broker-0/)
    },
    async [metrics]() {
      expect((await request('/metrics'))[0]).toBe(401)
      const view = send({
        host: HOST,
        port: metrics,
        path: '/api/rpc/dledger.v1.Admin/ListTopics',
        method: 'POST',
        ca: site.read('ca.crt'),
        agent: false,
        headers: { 'x-dledger-console': '1', 'content-type': 'application/json' },
      }).end('{}')
      expect(((await once(view, 'response'))[0] as IncomingMessage).resume().statusCode).toBe(401)
      for (const probe of ['/livez', '/readyz']) expect(await request(probe)).toEqual([200, 'ok\n'])
    },
    [remoting]: () => refusesRoutes(remoting),
    [remoting - 2]: () => refusesRoutes(remoting - 2),
    async [mqtt]() {
      const reply = await replyTo(overTls(mqtt), generate({ cmd: 'connect', clientId: 'anonymous' }))
      // A CONNACK with "bad user name or password" or "not authorized".
      expect(reply.toString('hex')).toMatch(/^2002000[45]$/)
    },
    async [amqp]() {
      // The reply to a header without SASL is the header that demands it.
      expect((await replyTo(overTls(amqp), Buffer.from('AMQP\0\x01\0\0'))).toString()).toBe(
        'AMQP\x03\x01\0\0',
      )
    },
  }
  expect(readdirSync(site.path(HOST)).filter((name) => name.includes('namesrv'))).toEqual([])
  for (const { pid = 0 } of site.members.values())
    expect(listeningPorts(pid)).toEqual(Object.keys(checks).map(Number))
  for (const check of Object.values(checks)) await check()
  expect(site.read(HOST, 'member.log')).toMatch(/"method":"GET \/metrics".*access refused/)
})

test('a secret in plaintext is refused if a proxy has forwarded it', async () => {
  const headers = { 'x-forwarded-for': '192.0.2.1' }
  const sent = getPlaintext({
    host: HOST,
    port: site.ports.metrics,
    path: '/metrics',
    auth: scraper,
    headers,
    agent: false,
  })
  const [response] = (await once(sent, 'response')) as [IncomingMessage]
  expect([response.resume().statusCode, response.headers['www-authenticate']]).toEqual([403, undefined])
})

test('the metrics user has no other right, and doctor and the debug bundle work', async () => {
  const metricsUser = `metrics:${site.read('metrics.secret')}`
  expect((await request('/metrics', metricsUser))[0]).toBe(200)
  expect((await request('/v1/topics/orders/messages', metricsUser, site.ports.client))[0]).toBe(401)
  expect(await site.administer('doctor', '-c', site.path(HOST, 'member.yaml'))).not.toMatch(/name server/i)
  await site.administer('debug', 'bundle', site.path('bundle.tar.gz'))
  expect(
    execFileSync('tar', ['-xzOf', site.path('bundle.tar.gz')], { encoding: 'latin1', maxBuffer: 2 ** 28 }),
  ).toContain('# TYPE rocketmq_')
})

test('a user scrapes without a quorum, also after a restart', async () => {
  const scrapes = async (): Promise<void> => {
    await vi.waitFor(async () => expect(await request('/readyz')).toEqual([503, 'not ready\n']), WAIT)
    await vi.waitFor(async () => expect((await request('/metrics', scraper))[0]).not.toBe(503), WAIT)
    expect(await request('/metrics', scraper)).toEqual([200, expect.stringContaining('# TYPE rocketmq_')])
    expect((await request('/metrics', 'prometheus:wrong'))[0]).toBe(401)
  }
  for (const host of OTHERS) await site.kill(host)
  await scrapes()
  await site.kill(HOST)
  site.start(HOST)
  await scrapes()
})
