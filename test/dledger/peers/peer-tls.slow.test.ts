/** Mutual TLS between members over real sockets: who gets in, and how a running pair changes its mode. */
import { once } from 'node:events'
import { type AddressInfo, connect, createServer, type Socket } from 'node:net'
import { connect as connectTls } from 'node:tls'
import { beforeAll, expect, test } from 'vitest'
import type { NodeId } from '../../../src/base/brand.ts'
import type { PeerTransportOptions } from '../../../src/dledger/peers/api.ts'
import { PENDING_SOCKETS_MAX } from '../../../src/dledger/peers/listener.ts'
import type { PeerCredentials, PeerTls } from '../../../src/dledger/peers/peer-tls.ts'
import { memberCertificateFault } from '../../../src/rpc/tls/member-certificate.ts'
import { createPki, memberOf } from '../../support/test-pki.ts'
import { A, B, type Member, Net, until } from './harness.ts'
import { steppedClock } from '../../support/simulated/stepped-clock.ts'

type Mode = PeerTls['mode'] | 'off'
type Kind = 'member' | 'renewed' | 'client' | 'server' | 'otherGroup' | 'otherCluster' | 'otherCa' | 'expired'

let certificates: Record<Kind, PeerCredentials>
let otherCa: string

beforeAll(async () => {
  const [pki, other] = await Promise.all([createPki(), createPki()])
  otherCa = other.ca
  certificates = {
    member: await pki.issue(memberOf('c', 'g')),
    renewed: await pki.issue(memberOf('c', 'g')),
    client: await pki.issue({ type: 'client', name: 'dledger://c/g/member' }),
    server: await pki.issue({ type: 'server', hosts: ['vm2.example'] }),
    otherGroup: await pki.issue(memberOf('c', 'h')),
    otherCluster: await pki.issue(memberOf('d', 'g')),
    otherCa: { ...(await other.issue(memberOf('c', 'g'))), ca: pki.ca },
    expired: await pki.issue(memberOf('c', 'g'), Date.now() - 3 * 24 * 3_600_000, 1),
  }
}, 120_000)

interface Side extends Member {
  set(mode: Mode, credentials?: PeerCredentials, names?: string[]): void
}

async function start(
  net: Net,
  id: NodeId,
  mode: Mode,
  kind: Kind = 'member',
  more: Partial<PeerTransportOptions> = {},
): Promise<Side> {
  const settings = (next: Mode, credentials: PeerCredentials, names: string[] = []): PeerTls | undefined =>
    next === 'off'
      ? undefined
      : {
          mode: next,
          credentials,
          names,
          certificateFault: (one) => memberCertificateFault(one, { cluster: 'c', group: 'g', names }),
        }
  let tls = settings(mode, certificates[kind])
  const member = await net.start(id, { tls: () => tls, ...more })
  return Object.assign(member, {
    set(next: Mode, credentials = certificates[kind], names: string[] = []) {
      tls = settings(next, credentials, names)
      member.transport.tlsChanged()
    },
  })
}

const linked = (a: Member, b: Member): boolean => a.connected(b.id) && b.connected(a.id)
const secured = (a: Member, b: Member): boolean => a.transport.usesTls(b.id) && b.transport.usesTls(a.id)

test.each<[Mode, Mode, boolean, boolean]>([
  ['off', 'accept', false, false],
  ['off', 'prefer', false, false],
  ['accept', 'prefer', false, true],
  ['prefer', 'required', true, true],
  ['required', 'required', true, true],
])('members in modes %s and %s exchange large calls and Raft messages', async (modeA, modeB, tlsA, tlsB) => {
  await using net = await Net.of(A, B)
  const [a, b] = [await start(net, A, modeA), await start(net, B, modeB)]
  await until(
    () => linked(a, b) && a.transport.usesTls(B) === tlsA && b.transport.usesTls(A) === tlsB,
    'linked',
  )
  const body = Buffer.alloc(1_000_000, 'abcdefg')
  expect(body.equals(await a.transport.call(B, 1, [body], { timeoutMs: 20_000 }))).toBe(true)
  let isSent = false
  b.transport.sendRaft(A, [Buffer.from('head'), body], false, () => (isSent = true))
  await until(() => a.raft.length === 1 && isSent, 'the message arrived')
  expect(body.equals(a.raft[0]?.body.subarray(4) ?? Buffer.alloc(0))).toBe(true)
})

test.each<[Kind, RegExp, RegExp]>([
  ['client', /unsupported certificate purpose|unsuitable certificate purpose/, /does not identify a member/],
  ['server', /does not identify a member/, /fails verification \(INVALID_PURPOSE/],
  ['otherGroup', /it has dledger:\/\/c\/h\/member/, /it has dledger:\/\/c\/h\/member/],
  ['otherCluster', /it has dledger:\/\/d\/g\/member/, /it has dledger:\/\/d\/g\/member/],
  ['otherCa', /unable to verify/, /UNABLE_TO_VERIFY/],
  ['expired', /has expired/, /CERT_HAS_EXPIRED/],
])('a certificate of kind %s gets nothing in either direction', async (kind, whenDialled, whenDialling) => {
  await using net = await Net.of(A, B)
  const [a, b] = [await start(net, A, 'required'), await start(net, B, 'required', kind)]
  await until(() => whenDialled.test(a.transport.tlsFailure(B)), 'the member knows the cause')
  await until(() => whenDialling.test(b.transport.tlsFailure(A)), 'the other side is told the cause')
  expect(await a.transport.probe({ id: B, host: '127.0.0.1', port: b.transport.port })).toMatch(whenDialled)
  expect([...a.greetings, ...b.greetings]).toEqual([])
  expect(a.has('up') || a.has('refused') || b.has('up')).toBe(false)
})

test.each<Mode>(['off', 'accept'])(
  'required never falls back for a peer in mode %s, which is told why',
  async (mode) => {
    await using net = await Net.of(A, B)
    const [a, b] = [await start(net, A, 'required'), await start(net, B, mode)]
    await until(
      () => b.events.some((event) => event.type === 'refused' && /requires TLS/.test(event.reason)),
      'told',
    )
    if (mode === 'off')
      await until(() => /peerTls.mode may be "off"/.test(a.transport.tlsFailure(B)), 'cause')
    else await until(() => a.transport.usesTls(B), 'dialled with TLS')
    expect(a.has('up', { direction: 'in' }) || a.has('refused')).toBe(false)
    expect(a.has('up', { direction: 'out' })).toBe(mode === 'accept')
  },
)

test('a running pair moves through all modes and back', async () => {
  await using net = await Net.of(A, B)
  const [a, b] = [await start(net, A, 'off'), await start(net, B, 'off')]
  await until(() => linked(a, b), 'linked')
  a.set('prefer')
  await until(() => a.transport.tlsFailure(B) !== '', 'the trial failed')
  expect(a.has('down') || b.has('down')).toBe(false)
  b.set('prefer')
  await until(() => secured(a, b), 'both use TLS')
  expect(a.transport.tlsFailure(B)).toBe('')
  for (const side of [a, b]) side.set('required')
  expect(secured(a, b)).toBe(true)
  for (const mode of ['prefer', 'accept', 'off'] as const) for (const side of [a, b]) side.set(mode)
  await until(() => linked(a, b), 'linked again')
  expect(a.transport.usesTls(B) || b.transport.usesTls(A)).toBe(false)
})

test('required closes the plaintext connections that exist', async () => {
  await using net = await Net.of(A, B)
  const [a, b] = [await start(net, A, 'accept'), await start(net, B, 'off')]
  await until(() => linked(a, b), 'linked')
  a.set('required')
  expect(a.events.filter(({ type }) => type === 'down')).toHaveLength(8)
  await until(() => b.has('refused'), 'refused')
  expect(a.connected(B) || b.connected(A)).toBe(false)
})

test('prefer keeps working with a wrong certificate, and moves to TLS when it is corrected', async () => {
  await using net = await Net.of(A, B)
  const [a, b] = [await start(net, A, 'prefer'), await start(net, B, 'prefer', 'otherCa')]
  await until(() => linked(a, b), 'linked')
  expect(b.transport.tlsFailure(A)).not.toBe('')
  b.set('prefer', certificates.member)
  await until(() => secured(a, b), 'both use TLS')
})

test('a renewed certificate or an added CA closes nothing, and a removed CA closes what it verified', async () => {
  await using net = await Net.of(A, B)
  const [a, b] = [await start(net, A, 'required'), await start(net, B, 'required')]
  await until(() => secured(a, b), 'both use TLS')
  a.set('required', { ...certificates.renewed, ca: otherCa + certificates.member.ca })
  expect(a.has('down')).toBe(false)
  a.set('required', { ...certificates.renewed, ca: otherCa })
  expect(a.events.filter(({ type }) => type === 'down')).toHaveLength(8)
  await until(() => /UNABLE_TO|SELF_SIGNED/.test(b.transport.tlsFailure(A)), 'the new CA is in use')
})

test('a removed name closes the connections that it may have admitted', async () => {
  await using net = await Net.of(A, B)
  const [a, b] = [await start(net, A, 'required'), await start(net, B, 'required')]
  await until(() => secured(a, b), 'both use TLS')
  a.set('required', certificates.member, ['vm2.example'])
  expect(a.has('down')).toBe(false)
  a.set('required', certificates.member, [])
  expect(a.has('down')).toBe(true)
})

test('unfinished handshakes count as strangers, and cannot keep a member out', async () => {
  await using net = await Net.of(A, B)
  let crowded = 0
  const a = await start(net, A, 'required', 'member', { onPendingOverflow: () => crowded++ })
  const sockets: Socket[] = Array.from({ length: PENDING_SOCKETS_MAX + 8 }, () =>
    connect(a.transport.port, '127.0.0.1'),
  )
  for (const socket of sockets)
    socket
      .on('error', () => undefined)
      .resume()
      .write(Buffer.from([0x16, 3, 1, 2, 0]))
  await until(() => crowded >= 8, 'the oldest were closed')
  const b = await start(net, B, 'required')
  await until(() => secured(a, b), 'both use TLS')
  await until(() => sockets.every(({ closed }) => closed), 'the time for a greeting is over')
  expect(a.transport.usesTls(B)).toBe(true)
})

test('TLS 1.2 is refused', async () => {
  await using net = await Net.of(A, B)
  const a = await start(net, A, 'required')
  const socket = connectTls({
    ...certificates.member,
    host: '127.0.0.1',
    port: a.transport.port,
    maxVersion: 'TLSv1.2',
  })
  await expect(once(socket, 'secureConnect')).rejects.toThrow(/protocol version|disconnected/)
})

test('a TLS handshake may take several times as long as the TCP connection', async () => {
  await using net = await Net.of(A, B)
  let longestMs = 0
  const slow = createServer((socket) => {
    const acceptedAt = steppedClock.mono()
    socket.on('error', () => undefined).resume()
    socket.on('close', () => (longestMs = Math.max(longestMs, steppedClock.mono() - acceptedAt)))
  })
  await once(slow.listen(0, '127.0.0.1'), 'listening')
  const members = [{ id: B, host: '127.0.0.1', port: (slow.address() as AddressInfo).port }]
  const a = await start(net, A, 'required', 'member', { members, connectTimeoutMs: 100 })
  await until(() => longestMs > 0, 'an attempt is given up')
  await until(() => longestMs >= 400, 'an attempt has lasted')
  await net.stop(a)
  await once(slow.close(), 'close')
  expect(longestMs).toBeGreaterThanOrEqual(400)
})

test('a handshake that a black hole has stalled is reset, and is not blamed on the TLS settings', async () => {
  await using net = await Net.of(A, B)
  const b = await start(net, B, 'required', 'member', { members: [] })
  const endings: unknown[] = []
  const hole = createServer((near) => {
    const far = connect(b.transport.port, '127.0.0.1')
    far.on('error', ({ code }: NodeJS.ErrnoException) => endings.push(code))
    far.on('end', () => endings.push('FIN'))
    far.on('close', () => near.destroy()).resume()
    near.on('error', () => undefined).pipe(far)
  })
  await once(hole.listen(0, '127.0.0.1'), 'listening')
  const members = [{ id: B, host: '127.0.0.1', port: (hole.address() as AddressInfo).port }]
  const a = await start(net, A, 'required', 'member', { members })
  await until(() => a.has('unreached', { channel: 'raft' }), 'the listener gives up')
  hole.close()
  expect([endings[0], a.transport.tlsFailure(B)]).toEqual(['ECONNRESET', ''])
  expect(a.events[0]).toMatchObject({ type: 'unreached', ending: 'silent' })
})

test('a connection that ends after its handshake is not blamed on the TLS settings', async () => {
  await using net = await Net.of(A, B)
  const [a, b] = [await start(net, A, 'required'), await start(net, B, 'required')]
  await until(() => linked(a, b), 'the members are connected')
  net.wire(A, B).cut()
  await until(() => a.has('down', { channel: 'raft', direction: 'out' }), 'the connection ends')
  expect(a.transport.tlsFailure(B)).toBe('')
})

test.each<Mode>(['off', 'prefer'])(
  'in mode %s, an untrusted member is disconnected and told why, until TLS is required',
  async (mode) => {
    await using net = await Net.of(A, B)
    let [isTrusted, review] = [true, (): void => undefined]
    const onReload = (listener: () => void) => {
      review = listener
      return () => undefined
    }
    const a = await start(net, A, mode, 'member', { trustedNetworks: { admits: () => isTrusted, onReload } })
    const b = await start(net, B, mode)
    await until(() => linked(a, b))
    isTrusted = false
    review()
    await until(() =>
      b.events.some((event) => event.type === 'refused' && event.reason.includes('trustedNetworks')),
    )
    expect(b.connected(A)).toBe(false)
    for (const side of [a, b]) side.set('required')
    await until(() => secured(a, b))
  },
)
