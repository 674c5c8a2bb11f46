import * as dns from 'dns-packet'
import * as fc from 'fast-check'
import { expect, test } from 'vitest'
import { respond, type Zone } from '../../../../src/frontends/classic/failover/dns-zone.ts'
import { isCutOff } from '../../../../src/frontends/classic/failover/member-name.ts'

const NAME = 'broker-a.mq.example'
const zone: Zone = {
  name: NAME,
  apexAddress: () => '10.0.0.1',
  servers: () => ['10.0.0.1', 'fd00::2', undefined].map((address, at) => ({ id: at + 1, address })),
}
const EDNS = { type: 'OPT', name: '.', flags: dns.DNSSEC_OK, options: [{ code: 10, data: Buffer.alloc(8) }] }

function query(name: string, type: string, rest: object = {}): Buffer {
  return dns.encode({
    id: 7,
    flags: dns.RECURSION_DESIRED,
    questions: [{ name, type } as dns.Question],
    ...rest,
  })
}

function ask(bytes: Buffer, from = zone, transport: 'udp' | 'tcp' = 'udp') {
  return dns.decode(respond(from, bytes, transport)?.bytes ?? Buffer.alloc(0))
}

test('the name has the address of the member that answers, uncached, in the case of the question', () => {
  const name = 'bROker-A.mq.EXAMPLE'
  expect(ask(query(name, 'A'))).toMatchObject({
    id: 7,
    rcode: 'NOERROR',
    flag_aa: true,
    flag_rd: true,
    flag_ra: false,
    questions: [{ name }],
    answers: [{ name, type: 'A', ttl: 0, data: '10.0.0.1' }],
    additionals: [],
  })
  const ipv6 = { ...zone, apexAddress: () => 'fd00::1' }
  expect(ask(query(NAME, 'AAAA'), ipv6).answers).toMatchObject([{ type: 'AAAA', ttl: 0, data: 'fd00::1' }])
})

test.each([
  [NAME, 'AAAA', 'NOERROR', [], ['SOA']],
  [NAME, 'MX', 'NOERROR', [], ['SOA']],
  [NAME, 'ANY', 'NOERROR', ['A'], []],
  [NAME, 'SOA', 'NOERROR', ['SOA'], []],
  [NAME, 'NS', 'NOERROR', ['NS', 'NS', 'NS'], []],
  [NAME, 'AXFR', 'REFUSED', [], []],
  [`NS2.${NAME}`, 'AAAA', 'NOERROR', ['AAAA'], []],
  [`ns2.${NAME}`, 'A', 'NOERROR', [], ['SOA']],
  [`ns3.${NAME}`, 'A', 'SERVFAIL', [], []],
  [`_.${NAME}`, 'A', 'NXDOMAIN', [], ['SOA']],
  [`x${NAME}`, 'A', 'REFUSED', [], []],
  ['mq.example', 'NS', 'REFUSED', [], []],
  ['.', 'NS', 'REFUSED', [], []],
])('%s %s gets %s', (name, type, rcode, answers, authorities) => {
  expect(ask(query(name, type), zone, 'tcp')).toMatchObject({
    rcode,
    flag_aa: rcode === 'NOERROR' || rcode === 'NXDOMAIN',
    answers: answers.map((one) => ({ type: one })),
    authorities: authorities.map((one) => ({ type: one, name: NAME })),
  })
})

test('a member that knows no serving member fails both address queries, so that the resolver asks another', () => {
  const stopping = { ...zone, apexAddress: () => undefined }
  for (const type of ['A', 'AAAA'])
    expect(ask(query(NAME, type), stopping)).toMatchObject({ rcode: 'SERVFAIL', answers: [] })
})

test('EDNS is answered without its options, and an unknown version with BADVERS', () => {
  expect(ask(query(NAME, 'A', { additionals: [EDNS] }))).toMatchObject({
    answers: [{ type: 'A' }],
    additionals: [{ type: 'OPT', udpPayloadSize: 1_232, flag_do: true, options: [] }],
  })
  expect(ask(query(NAME, 'A', { additionals: [{ ...EDNS, ednsVersion: 1 }] }))).toMatchObject({
    answers: [],
    additionals: [{ extendedRcode: 1, ednsVersion: 0 }],
  })
})

test('a large answer needs TCP, but a negative one does not', () => {
  expect(ask(query(NAME, 'NS'))).toMatchObject({ flag_tc: true, answers: [] })
  expect(ask(query(NAME, 'AAAA'))).toMatchObject({ flag_tc: false, authorities: [{ type: 'SOA' }] })
})

test('a response is ignored, and an update or a malformed query is refused', () => {
  expect(respond(zone, query(NAME, 'A', { type: 'response' }), 'udp')).toBeUndefined()
  expect(ask(query(NAME, 'SOA', { flags: 5 << 11 }))).toMatchObject({ rcode: 'NOTIMP', opcode: 'UPDATE' })
  expect(ask(query(NAME, 'A').subarray(0, -1))).toMatchObject({ rcode: 'FORMERR' })
  const dotInLabel = Buffer.from(
    query('broker-a_mq.example', 'A').toString('latin1').replace('_', '.'),
    'latin1',
  )
  expect(ask(dotInLabel)).toMatchObject({ rcode: 'FORMERR' })
})

test('any input gets no response, or a well-formed one with its id and at most four times its size', async () => {
  const valid = fc
    .tuple(
      fc.constantFrom(NAME, `ns1.${NAME}`, `x.${NAME}`, 'other.example', '.'),
      fc.constantFrom('A', 'AAAA', 'NS', 'SOA', 'ANY', 'TXT'),
      fc.constantFrom([], [EDNS]),
    )
    .map(([name, type, additionals]) => query(name, type, { additionals }))
  const edits = fc.array(fc.tuple(fc.nat(80), fc.oneof(fc.nat(255), fc.constantFrom(0, 1, 12, 46, 0xc0))), {
    maxLength: 4,
  })
  const tail = fc.uint8Array({ maxLength: 40 })
  const damaged = fc.tuple(valid, edits, tail, fc.nat(300)).map(([bytes, changes, more, length]) => {
    const copy = Buffer.concat([bytes, more])
    for (const [at, value] of changes) copy[at % copy.length] = value
    return copy.subarray(0, length)
  })
  const noise = fc.uint8Array({ maxLength: 100 }).map((bytes) => Buffer.from(bytes))
  const rcodes = new Set<string>()
  await fc.assert(
    fc.property(fc.oneof({ arbitrary: damaged, weight: 9 }, { arbitrary: noise, weight: 1 }), (bytes) => {
      const response = respond(zone, bytes, 'udp')
      if (response === undefined) return true
      rcodes.add(response.rcode)
      const { id, flag_qr, flag_ra } = dns.decode(response.bytes)
      return id === bytes.readUInt16BE(0) && flag_qr && !flag_ra && response.bytes.length <= 4 * bytes.length
    }),
    { numRuns: 5_000 },
  )
  expect([...rcodes]).toEqual(expect.arrayContaining(['NOERROR', 'NXDOMAIN', 'REFUSED', 'FORMERR', 'NOTIMP']))
})

test.each([
  ['follows a leader', { hasLeader: true }, false],
  ['reaches a majority during an election', { connectedPeers: [3] }, false],
  ['reaches only a learner', { connectedPeers: [4] }, true],
  ['reaches nobody', {}, true],
  ['is refused', { isRefused: true, connectedPeers: [2, 3] }, true],
  ['was removed', { ownId: 9, hasLeader: true }, true],
])('whether a member that %s is cut off', (_, standing, expected) => {
  const members = [1, 2, 3, 4].map((id) => ({ id, role: id === 4 ? 'learner' : 'voter' }))
  const alone = { ownId: 1, isRefused: false, hasLeader: false, members, connectedPeers: [] }
  expect(isCutOff({ ...alone, ...standing })).toBe(expected)
})
