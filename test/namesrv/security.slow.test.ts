/** Who may register with a name server, and how members fall back. */
import { X509Certificate } from 'node:crypto'
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, beforeAll, expect, onTestFinished, test, vi } from 'vitest'
import type { PeerTlsMode, TlsFiles } from '../../src/config/config.ts'
import { RemotingClient } from '../../src/frontends/classic/client.ts'
import { nameFrontEnd } from '../../src/frontends/classic/names/name-front-end.ts'
import { NameServerClients } from '../../src/namesrv/client.ts'
import { NameServerSecurity } from '../../src/namesrv/security.ts'
import { type NameServer, startNameServer } from '../../src/namesrv/server.ts'
import type { RegisterRequest } from '../../src/rpc/generated/namesrv-types.ts'
import type { CallContext } from '../../src/rpc/service.ts'
import { DETAIL_KEY } from '../../src/rpc/status.ts'
import { revokedKeysText } from '../../src/rpc/tls/revoked-keys.ts'
import { ManualClock } from '../support/simulated/manual-clock.ts'
import { createPki, memberOf, type TestCredentials } from '../support/test-pki.ts'
import { silentLogger as logger } from './silent-logger.ts'
import { steppedClock } from '../support/simulated/stepped-clock.ts'

const clock = steppedClock
const folder = mkdtempSync(join(tmpdir(), 'dledger-namesrv-'))
const tls: TlsFiles = { cert: join(folder, 'cert'), key: join(folder, 'key'), ca: join(folder, 'ca') }
const REQUEST: RegisterRequest = {
  clusterId: 'id',
  cluster: 'c',
  group: 'g',
  memberId: 1,
  members: [],
  leaderId: 1,
  term: 1,
  version: '',
  topics: [],
}
const ANONYMOUS = { authorized: false, getPeerX509Certificate: () => undefined }
let certificates: Record<'member' | 'client' | 'otherCluster' | 'otherCa', TestCredentials>

beforeAll(async () => {
  const [pki, other] = await Promise.all([createPki(), createPki()])
  const own = await pki.issue({ type: 'namesrv', cluster: 'c', hosts: [] })
  for (const name of ['cert', 'key', 'ca'] as const) writeFileSync(join(folder, name), own[name])
  certificates = {
    member: await pki.issue(memberOf('c', 'g')),
    client: await pki.issue({ type: 'client', name: 'app' }),
    otherCluster: await pki.issue(memberOf('d', 'g')),
    otherCa: { ...(await other.issue(memberOf('c', 'g'))), ca: pki.ca },
  }
}, 120_000)

afterAll(() => rmSync(folder, { recursive: true, force: true }))

function member(server: NameServer, mode: PeerTlsMode, credentials = certificates.member) {
  const address = `127.0.0.1:${server.port}`
  const clients = new NameServerClients()
  onTestFinished(() => clients.close())
  clients.setTls({ mode, credentials })
  return {
    clients,
    register: (change: Partial<RegisterRequest> = {}) =>
      clients.register(address, { ...REQUEST, ...change }, new AbortController().signal),
    groups: async () => (await clients.call(address, 'DescribeCluster', {}, { timeoutMs: 20_000 })).groups,
  }
}

test('in mode required, only a member registers and only its own group, and anyone reads', async () => {
  await using server = await startNameServer(
    { listen: '127.0.0.1:0', tls, peerTls: { mode: 'required' } },
    { clock, logger },
  )
  const refusal = { code: 'FORBIDDEN', message: expect.stringContaining('requires a member certificate') }
  await expect(member(server, 'off').register()).rejects.toMatchObject(refusal)
  for (const kind of ['client', 'otherCa'] as const) {
    await expect(member(server, 'required', certificates[kind]).register()).rejects.toMatchObject(refusal)
  }
  await expect(
    member(server, 'required', certificates.otherCluster).register({ cluster: 'd' }),
  ).rejects.toMatchObject(refusal)
  await expect(member(server, 'required').register({ group: 'h' })).rejects.toMatchObject(refusal)
  expect(await member(server, 'off').groups()).toEqual([])
  await member(server, 'required').register()
  expect(await member(server, 'off').groups()).toMatchObject([{ group: 'g' }])
})

test('prefer falls back with a note until the name server has TLS, and required does not', async () => {
  await using server = await startNameServer({ listen: '127.0.0.1:0' }, { clock, logger })
  const [strict, lenient, open] = [
    member(server, 'required'),
    member(server, 'prefer'),
    member(server, 'off'),
  ]
  await expect(strict.register()).rejects.toThrow(/^the connection was closed during the TLS handshake/)
  expect(await open.groups()).toEqual([])
  await lenient.register()
  await open.register()
  expect(lenient.clients.securityNotes).toEqual([expect.stringContaining('is plaintext')])
  const apply = await server.prepareReload({ tls, peerTls: { mode: 'required' } })
  apply()
  await strict.register()
  await lenient.register()
  expect(lenient.clients.securityNotes).toEqual([])
  await expect(open.register()).rejects.toMatchObject({ code: 'FORBIDDEN' })
})

test('the note about a fallback ends with mode prefer', async () => {
  await using server = await startNameServer({ listen: '127.0.0.1:0' }, { clock, logger })
  const { clients, register } = member(server, 'prefer')
  await register()
  expect(clients.securityNotes).toHaveLength(1)
  clients.setTls({ mode: 'required', credentials: certificates.member })
  await expect(register()).rejects.toThrow('TLS handshake')
  expect(clients.securityNotes).toEqual([])
})

test('a member does not register with a name server of another CA', async () => {
  await using server = await startNameServer({ listen: '127.0.0.1:0', tls }, { clock, logger })
  const distrusting = { ...certificates.member, ca: (await createPki()).ca }
  await expect(member(server, 'required', distrusting).register()).rejects.toThrow(/certificate/)
  expect(await member(server, 'off').groups()).toEqual([])
})

test('unless certificates are required, only a trusted address registers, and any address reads a route', async () => {
  const security = new NameServerSecurity(clock, logger)
  onTestFinished(() => security.close())
  const admit = (peer: string, method: string) =>
    security.admit({ peer } as CallContext, `/dledger.v1.NameServer/${method}`, () => undefined)
  const apply = await security.prepare({ tls, peerTls: { mode: 'prefer' }, trustedNetworks: ['fd00::/8'] })
  apply()
  for (const peer of ['[fd00::1]:5', '127.0.0.1:5']) expect(admit(peer, 'Register')).toBe('anonymous')
  expect(admit('10.0.0.1:5', 'Register')).toMatchObject({
    message: expect.stringContaining('trustedNetworks'),
    metadata: { [DETAIL_KEY]: 'address-untrusted' },
  })
  expect(admit('10.0.0.1:5', 'DescribeTopicRoute')).toBe('anonymous')
})

test('a name server presents its certificate to a member only for a client that has one', async () => {
  const security = new NameServerSecurity(clock, logger)
  onTestFinished(() => security.close())
  const apply = await security.prepare({ tls })
  apply()
  const getPeerX509Certificate = () => new X509Certificate(certificates.client.cert)
  expect(security.relayTls({ authorized: true, getPeerX509Certificate }).identity).toBeDefined()
  expect(security.relayTls({ authorized: false, getPeerX509Certificate }).identity).toBeUndefined()
  expect(security.relayTls({ ...ANONYMOUS, authorized: true }).identity).toBeUndefined()
})

test('without a certificate, a classic client can use TLS, and members do not trust it', async () => {
  using generate = vi.spyOn(NameServerSecurity.prototype, 'ensureCertificate')
  await using server = await startNameServer(
    { listen: '127.0.0.1:0' },
    { clock, logger, remoting: nameFrontEnd },
  )
  expect(generate).not.toHaveBeenCalled()
  using client = await RemotingClient.connect(server.port, { tls: { rejectUnauthorized: false } })
  expect((await client.request({ code: 106 })).code).toBe(0)
  await expect(member(server, 'required').register()).rejects.toThrow('may have no tls.cert')
  const lenient = member(server, 'prefer')
  await lenient.register()
  expect(lenient.clients.securityNotes).toEqual([expect.stringContaining('is plaintext')])
}, 120_000)

test('a name server with TLS settings verifies the members that it relays to', async () => {
  const security = new NameServerSecurity(clock, logger)
  onTestFinished(() => security.close())
  expect(security.relayTls(ANONYMOUS).verifies).toBe(false)
  const apply = await security.prepare({ tls })
  apply()
  expect(security.relayTls(ANONYMOUS).verifies).toBe(true)
})

test('a CA without a certificate also makes a name server verify members', async () => {
  const security = new NameServerSecurity(clock, logger)
  onTestFinished(() => security.close())
  const apply = await security.prepare({ tls: { ca: join(folder, 'ca') } })
  apply()
  expect(security.relayTls(ANONYMOUS).verifies).toBe(true)
})

test('a certificate without a CA also makes a name server verify members', async () => {
  const security = new NameServerSecurity(clock, logger)
  onTestFinished(() => security.close())
  const apply = await security.prepare({ tls: { cert: tls.cert, key: tls.key } })
  apply()
  expect(security.relayTls(ANONYMOUS).verifies).toBe(true)
})

test('the list of revoked keys takes effect with its configuration', async () => {
  const security = new NameServerSecurity(clock, logger)
  onTestFinished(() => security.close())
  const revoked = join(folder, 'list')
  writeFileSync(revoked, revokedKeysText(new Set(['c1'.repeat(32)])))
  const apply = await security.prepare({ tls: { ...tls, revoked } })
  expect(security.revocationReport.revokedKeyCount).toBe(0)
  apply()
  expect(security.revocationReport.revokedKeyCount).toBe(1)
})

test('a configuration with an unreadable list is refused, and its certificate is not polled', async () => {
  const manual = new ManualClock()
  manual.wallOffsetMs = clock.wall() - manual.wall()
  const security = new NameServerSecurity(manual, logger)
  onTestFinished(() => security.close())
  await expect(security.prepare({ tls: { ...tls, revoked: join(folder, 'absent') } })).rejects.toThrow(
    'tls.revoked',
  )
  expect(manual.timers).toBe(0)
})
