/** A member refuses a revoked key on every kind of connection, whether the key is revoked before it opens or later. */
import { X509Certificate } from 'node:crypto'
import { beforeAll, describe, expect, onTestFinished, test } from 'vitest'
import { probePeerPort } from '../../src/cluster/growth/peer-probe.ts'
import { parseBrokerConfig } from '../../src/config/config-file.ts'
import { MemberTls } from '../../src/member/own-certificate.ts'
import { NameServerClients } from '../../src/namesrv/client.ts'
import { startNameServer } from '../../src/namesrv/server.ts'
import { keyHashOf, REVOKED_FILE, revokedKeysText } from '../../src/rpc/tls/revoked-keys.ts'
import { A, B, Net, quiet, until } from '../dledger/peers/harness.ts'
import { TlsDirectory } from '../rpc/tls/tls-directory.ts'
import { steppedClock } from '../support/simulated/stepped-clock.ts'
import { createPki, memberOf, type TestCredentials } from '../support/test-pki.ts'

/** Starts the other side, which has no list. Returns a function that reports whether the member works with it. */
type Open = (tls: MemberTls, other: TestCredentials) => Promise<() => Promise<boolean>>

let certificates: Record<'own' | 'member' | 'namesrv', TestCredentials>

beforeAll(async () => {
  const pki = await createPki()
  certificates = {
    own: await pki.issue(memberOf('c', 'g')),
    member: await pki.issue(memberOf('c', 'g')),
    namesrv: await pki.issue({ type: 'namesrv', cluster: 'c', hosts: [] }),
  }
})

describe.each<[string, keyof typeof certificates, Open]>([
  ['a peer that it dials', 'member', (tls, other) => openPeer(tls, other, 'dials')],
  ['a peer that it accepts', 'member', (tls, other) => openPeer(tls, other, 'accepts')],
  ['the peer port of a group that is to join', 'member', openProbe],
  ['a name server', 'namesrv', openNameServer],
])('a member refuses %s', (_, kind, open) => {
  test('if its key is already revoked', async () => {
    const { tls, revoke } = await startMember()
    await revoke(certificates[kind])
    const works = await open(tls, certificates[kind])
    expect(await works()).toBe(false)
  })

  test('as soon as its key is revoked, and not for the key of another', async () => {
    const { tls, revoke } = await startMember()
    const works = await open(tls, certificates[kind])
    await revoke(certificates[kind === 'member' ? 'namesrv' : 'member'])
    expect(await works()).toBe(true)
    await revoke(certificates[kind])
    expect([await works(), await works()]).toEqual([false, false])
  })
})

async function startMember(credentials = certificates.own) {
  const { directory, files } = filesOf(credentials)
  const members = [1, 2].map((id) => ({ id, client: `127.0.0.1:${id}`, peer: `127.0.0.1:1${id}` }))
  const keys = { id: 1, cluster: 'c', group: 'g', data: 'data', members }
  const text = JSON.stringify({ ...keys, tls: files, peerTls: { mode: 'required' } })
  const tls = await MemberTls.open(parseBrokerConfig(text, directory.file('n1.yaml')), steppedClock, quiet)
  onTestFinished(() => tls.close())
  const revoke = ({ cert }: TestCredentials): Promise<void> => {
    directory.write(REVOKED_FILE, revokedKeysText(new Set([keyHashOf(new X509Certificate(cert))])))
    return tls.revocations.poll()
  }
  return { tls, revoke }
}

function filesOf({ cert, key, ca }: TestCredentials) {
  const directory = new TlsDirectory()
  onTestFinished(() => directory[Symbol.dispose]())
  const files = {
    cert: directory.write('own.crt', cert),
    key: directory.write('own.key', key),
    ca: directory.write('ca.crt', ca),
  }
  return { directory, files }
}

async function startPair(tls: MemberTls, credentials: TestCredentials) {
  const net = await Net.of(A, B)
  onTestFinished(() => net[Symbol.asyncDispose]())
  const { peers } = (await startMember(credentials)).tls
  const own = await net.start(A, { tls: () => tls.peers.current })
  tls.peers.follow(() => own.transport.tlsChanged())
  return { net, own, other: await net.start(B, { tls: () => peers.current }) }
}

async function openPeer(tls: MemberTls, credentials: TestCredentials, way: 'dials' | 'accepts') {
  const { net, own, other } = await startPair(tls, credentials)
  const [caller, callee] = way === 'dials' ? [own, other] : [other, own]
  // The end of a connection in the other direction must not be what ends this one.
  net.wire(callee.id, caller.id).target = 0
  net.wire(callee.id, caller.id).cut()
  const isRefused = (): boolean => caller.transport.tlsFailure(callee.id).includes('revoked')
  return async (): Promise<boolean> => {
    await until(() => caller.connected(callee.id) || isRefused(), 'the handshake has ended')
    return succeeds(caller.transport.call(callee.id, 1, [Uint8Array.of(1)], { timeoutMs: 5_000 }))
  }
}

async function openProbe(tls: MemberTls, credentials: TestCredentials) {
  const { other } = await startPair(tls, credentials)
  return async (): Promise<boolean> =>
    (await probePeerPort('g', `127.0.0.1:${other.transport.port}`, tls.peers.current)) === undefined
}

async function openNameServer(tls: MemberTls, credentials: TestCredentials) {
  const config = { listen: '127.0.0.1:0', tls: filesOf(credentials).files }
  const server = await startNameServer(config, { clock: steppedClock, logger: quiet })
  onTestFinished(() => server[Symbol.asyncDispose]())
  const clients = new NameServerClients()
  onTestFinished(() => clients.close())
  tls.peers.follow(() => clients.setTls(tls.peers.current))
  const member = { clusterId: 'id', cluster: 'c', group: 'g', memberId: 1, leaderId: 1, term: 1 }
  const request = { ...member, members: [], version: '', topics: [] }
  return (): Promise<boolean> =>
    succeeds(clients.register(`127.0.0.1:${server.port}`, request, new AbortController().signal))
}

function succeeds(call: Promise<unknown>): Promise<boolean> {
  return call.then(
    () => true,
    () => false,
  )
}
