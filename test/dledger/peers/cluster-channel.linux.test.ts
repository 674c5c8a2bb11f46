/** Who is admitted on the `cluster` channel, over real sockets. Member A is of group g, and member B of group h. */
import { execFileSync } from 'node:child_process'
import { mkdtempSync, readFileSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { beforeAll, expect, test } from 'vitest'
import type { NodeId } from '../../../src/base/brand.ts'
import {
  GROUP_CONNECTIONS_MAX,
  type GroupConnectionEvent,
} from '../../../src/dledger/peers/cluster-channel.ts'
import type { PeerCredentials, PeerTls } from '../../../src/dledger/peers/peer-tls.ts'
import { memberCertificateFault } from '../../../src/rpc/tls/member-certificate.ts'
import { createPki, memberOf } from '../../support/test-pki.ts'
import { A, B, identityOf, Net, until } from './harness.ts'

type Mode = PeerTls['mode'] | 'off'
type Kind = 'g' | 'h' | 'third' | 'otherCluster' | 'client' | 'vm1' | 'vm2'

let certificates: Record<Kind, PeerCredentials>

beforeAll(async () => {
  const pki = await createPki()
  const [vm1, vm2] = [selfSigned('vm1.example'), selfSigned('vm2.example')]
  certificates = {
    g: await pki.issue(memberOf('c', 'g')),
    h: await pki.issue(memberOf('c', 'h')),
    third: await pki.issue(memberOf('c', 'i')),
    otherCluster: await pki.issue(memberOf('d', 'g')),
    client: await pki.issue({ type: 'client', name: 'dledger://c/g/member' }),
    vm1: { ...vm1, ca: vm1.cert + vm2.cert },
    vm2: { ...vm2, ca: vm1.cert + vm2.cert },
  }
}, 120_000)

/** A certificate without a member URI, as an operator's own CA issues it. */
function selfSigned(host: string): { cert: string; key: string } {
  const folder = mkdtempSync(join(tmpdir(), 'dledger-certificate-'))
  try {
    const command = `req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -keyout key -out cert -subj /CN=${host} -addext subjectAltName=DNS:${host}`
    execFileSync('openssl', command.split(' '), { cwd: folder, stdio: 'ignore' })
    return {
      cert: readFileSync(join(folder, 'cert'), 'utf8'),
      key: readFileSync(join(folder, 'key'), 'utf8'),
    }
  } finally {
    rmSync(folder, { recursive: true })
  }
}

interface Side {
  names?: string[]
  mode?: Mode
  kind?: Kind
  clusterId?: string
  servedLevel?: number
}

async function start(net: Net, from: Side = {}, to: Side = {}) {
  const open = (id: NodeId, group: 'g' | 'h', side: Side) => {
    const credentials = certificates[side.kind ?? group]
    const { names = [] } = side
    const tls = (): PeerTls | undefined =>
      side.mode === undefined || side.mode === 'off'
        ? undefined
        : {
            mode: side.mode,
            credentials,
            names,
            certificateFault: (one, of = group) =>
              memberCertificateFault(one, { cluster: 'c', group: of, names }),
          }
    const clusterId = side.clusterId ?? `id-${group}`
    return net.start(id, { group, clusterId, members: [], tls, servedLevel: side.servedLevel ?? 1 })
  }
  const [a, b] = [await open(A, 'g', from), await open(B, 'h', to)]
  const recorded = new Map([['g', 'id-g']])
  const role = { isLeading: true, levels: new Set<number>() }
  b.transport.cluster.serve({
    mayReportRemoval(level) {
      role.levels.add(level)
      return role.isLeading
    },
    clusterIdOf: (group) => recorded.get(group),
    onCall: async (group, kind) => [Buffer.from(`${group} ${kind}`)],
    onAccepted: () => undefined,
  })
  const events: GroupConnectionEvent[] = []
  const dial = () =>
    a.transport.cluster.dial(
      { name: 'h', clusterId: 'id-h' },
      { id: B, host: '127.0.0.1', port: b.transport.port },
      (event) => events.push(event),
    )
  const saw = (pattern: RegExp) =>
    until(() => events.some((event) => pattern.test(JSON.stringify(event))), String(pattern))
  return { a, b, recorded, role, events, dial, saw }
}

test.each<[Mode, Mode, boolean]>([
  ['off', 'off', false],
  ['accept', 'prefer', false],
  ['prefer', 'off', false],
  ['prefer', 'accept', true],
  ['required', 'required', true],
])('a member in mode %s calls one in mode %s, and never its handlers for peers', async (from, to, isTls) => {
  await using net = await Net.of(A, B)
  const { b, dial, saw } = await start(net, { mode: from }, { mode: to })
  const connection = dial()
  await saw(/"up"/)
  expect(String(await connection.call(5, [], { timeoutMs: 20_000 }))).toBe('g 5')
  expect([connection.isTls, b.greetings, b.events]).toEqual([isTls, [], []])
})

test.each<[Side, Side, RegExp]>([
  [{ mode: 'off' }, {}, /requires TLS/],
  [{ kind: 'third' }, {}, /refuses this member's certificate.*c\/i\/member/],
  [{ kind: 'otherCluster' }, {}, /refuses this member's certificate.*d\/g\/member/],
  [{ kind: 'client' }, {}, /refuses this member's certificate/],
  [
    { kind: 'vm1', names: ['vm2.example'] },
    { kind: 'vm2' },
    /refuses this member's certificate.*peerTls\.names/,
  ],
  [{}, { kind: 'third' }, /handshake failed.*c\/i\/member/],
  [{ clusterId: 'namesake' }, {}, /with cluster id .*id-g.*namesake/],
  [{}, { clusterId: 'namesake' }, /has cluster id .*namesake/],
  [{}, { servedLevel: 2 }, /up to level 1, and .* needs level 2/],
])('%j is not connected to %j', async (from, to, reason) => {
  await using net = await Net.of(A, B)
  const { events, dial, saw } = await start(net, { mode: 'required', ...from }, { mode: 'required', ...to })
  dial()
  await saw(reason)
  expect(events).not.toContainEqual({ type: 'up' })
})

test('successors of recorded clusters connect, and a superseded cluster is disconnected', async () => {
  await using net = await Net.of(A, B)
  const { b, recorded, dial, saw } = await start(
    net,
    { clusterId: 'id-g.r1-0123abcd' },
    { clusterId: 'id-h.r1-0123abcd' },
  )
  dial()
  await saw(/"up"/)
  recorded.set('g', 'id-g.r2-0123abcd')
  b.transport.cluster.groupsChanged()
  await saw(/"refused".*later epoch .*id-g\.r2(?!.*removed)/)
  expect(b.transport.cluster.inbound).toEqual([])
})

test('a removed group is disconnected and refused', async () => {
  await using net = await Net.of(A, B)
  const { b, recorded, dial, saw } = await start(net)
  const connection = dial()
  await saw(/"up"/)
  recorded.clear()
  b.transport.cluster.groupsChanged()
  await saw(/"refused".*has not joined a cluster/)
  recorded.set('h', 'id-h')
  await saw(/"refused".*was removed/)
  await expect(connection.call(5, [], { timeoutMs: 1_000 })).rejects.toMatchObject({ outcome: 'none' })
})

test.each([
  ['without a record of the group', undefined],
  ['with its id from before a restore', 'id-old'],
])('a member %s reports no removal unless it leads, because it may be behind', async (_, clusterId) => {
  await using net = await Net.of(A, B)
  const { recorded, role, events, dial, saw } = await start(net)
  role.isLeading = false
  recorded.set('h', 'id-h').set('g', clusterId)
  dial()
  await saw(/"refused"/)
  expect(JSON.stringify(events)).not.toContain('group-removed')
  role.isLeading = true
  await saw(/group-removed/)
  expect([...role.levels]).toEqual([identityOf(A).level])
})

test('a plaintext connection moves to TLS when the other group offers it, and ends when it requires it', async () => {
  await using net = await Net.of(A, B)
  const [from, to]: [Side, Side] = [{ mode: 'off' }, { mode: 'accept' }]
  const { a, b, dial, saw } = await start(net, from, to)
  const connection = dial()
  await saw(/"up"/)
  from.mode = 'prefer'
  a.transport.tlsChanged()
  await until(() => connection.isTls, 'TLS is used')
  from.mode = 'off'
  a.transport.tlsChanged()
  await until(() => b.transport.cluster.inbound.some(({ isTls }) => !isTls), 'plaintext is used')
  to.mode = 'required'
  b.transport.tlsChanged()
  expect(b.transport.cluster.inbound.filter(({ isTls }) => !isTls)).toEqual([])
})

test('one group holds a bounded number of connections', async () => {
  await using net = await Net.of(A, B)
  const { b, dial, saw } = await start(net)
  for (let count = 0; count <= GROUP_CONNECTIONS_MAX; count++) dial()
  await saw(/"down"/)
  expect(b.transport.cluster.inbound).toHaveLength(GROUP_CONNECTIONS_MAX)
})

test('groups with certificates of different CAs connect by their listed names', async () => {
  await using net = await Net.of(A, B)
  const common: Side = { mode: 'required', names: ['vm1.example', 'vm2.example'] }
  const { dial, saw } = await start(net, { ...common, kind: 'vm1' }, { ...common, kind: 'vm2' })
  const connection = dial()
  await saw(/"up"/)
  expect(String(await connection.call(5, [], { timeoutMs: 20_000 }))).toBe('g 5')
})
