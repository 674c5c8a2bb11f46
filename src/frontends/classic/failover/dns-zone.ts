/**
 * The authoritative answers for the zone whose apex is `remoting.failover.name`. The apex has the address of whichever
 * member answers, so a resolver that gets no answer from a dead member finds a live one by asking the next.
 */
import * as dns from 'dns-packet'
import { nameServerOf } from '../../../config/config.ts'

const HEADER_BYTES = 12
const RESPONSE_BIT = 0x8000
const OPCODE_BITS = 0x7800
/** Every resolver takes this much over UDP. */
const UDP_BYTES_MAX = 512
/** A larger response needs TCP, so that a query with a forged source amplifies little. A SOA record always fits. */
const UDP_GROWTH_MAX = 4
const EDNS_PAYLOAD_BYTES = 1_232
/** The addresses of name servers are cached, because a resolver needs them for each query. Nothing else is. */
const SERVER_TTL_SECONDS = 60

/** RFC 1035, section 4.1.1, and RFC 6891, section 9. */
const RCODES = {
  NOERROR: 0,
  FORMERR: 1,
  SERVFAIL: 2,
  NXDOMAIN: 3,
  NOTIMP: 4,
  REFUSED: 5,
  BADVERS: 16,
} as const
export type Rcode = keyof typeof RCODES

export interface Zone {
  /** In lower case, without a final dot. */
  readonly name: string
  /** The IP address of this member or, while it cannot serve clients, of a peer. `undefined` if no member can. */
  apexAddress(): string | undefined
  /** The members. `address` is `undefined` if the host name of one has not been resolved. */
  servers(): readonly { readonly id: number; readonly address: string | undefined }[]
}

interface Result {
  readonly rcode: Rcode
  readonly answers?: dns.Answer[]
}

/** Takes any bytes. `undefined`: they are no query, and get no response. */
export function respond(
  zone: Zone,
  bytes: Buffer,
  transport: 'udp' | 'tcp',
): { readonly rcode: Rcode; readonly bytes: Buffer } | undefined {
  if (bytes.length < HEADER_BYTES || (bytes.readUInt16BE(2) & RESPONSE_BIT) !== 0) return undefined
  const id = bytes.readUInt16BE(0)
  const echoed = bytes.readUInt16BE(2) & (OPCODE_BITS | dns.RECURSION_DESIRED | dns.CHECKING_DISABLED)
  const query = (echoed & OPCODE_BITS) === 0 ? parse(bytes) : 'NOTIMP'
  if (typeof query === 'string')
    return { rcode: query, bytes: dns.encode({ type: 'response', id, flags: echoed | RCODES[query] }) }

  const { question, edns } = query
  const result: Result =
    edns !== undefined && edns.ednsVersion > 0 ? { rcode: 'BADVERS' } : lookUp(zone, question)
  const { rcode, answers = [] } = result
  const isAuthoritative = rcode === 'NOERROR' || rcode === 'NXDOMAIN'
  const flags = echoed | (isAuthoritative ? dns.AUTHORITATIVE_ANSWER : 0) | (RCODES[rcode] & 0xf)
  const additionals = edns === undefined ? [] : [ednsResponse(edns, rcode)]
  const empty: dns.Packet = { type: 'response', id, flags, questions: [question], additionals }
  const authorities = isAuthoritative && answers.length === 0 ? [startOfAuthority(zone.name, zone)] : []
  const full = dns.encode({ ...empty, answers, authorities })
  const fits = transport === 'tcp' || full.length <= Math.min(UDP_BYTES_MAX, UDP_GROWTH_MAX * bytes.length)
  return { rcode, bytes: fits ? full : dns.encode({ ...empty, flags: flags | dns.TRUNCATED_RESPONSE }) }
}

function parse(bytes: Buffer): { question: dns.Question; edns: dns.OptAnswer | undefined } | 'FORMERR' {
  // The library allocates for the counts that the header claims.
  const hasOneQuestion = bytes.readUInt16BE(4) === 1 && bytes.readUInt32BE(6) === 0
  if (!hasOneQuestion || bytes.readUInt16BE(10) > 1) return 'FORMERR'
  try {
    const { questions: [question] = [], additionals: [edns] = [] } = dns.decode(bytes)
    if (question === undefined || (edns !== undefined && edns.type !== 'OPT')) return 'FORMERR'
    // The response must repeat the question exactly, but the library changes labels with dots or invalid UTF-8.
    const repeated = dns.encode({ questions: [question] }).subarray(HEADER_BYTES)
    const isExact = repeated.equals(bytes.subarray(HEADER_BYTES, HEADER_BYTES + repeated.length))
    return isExact ? { question, edns } : 'FORMERR'
  } catch {
    return 'FORMERR'
  }
}

/** Records carry the name as it was asked, because resolvers randomize its case and compare it. */
function lookUp(zone: Zone, question: dns.Question): Result {
  const { name } = question
  const type: string = question.type
  const lowered = name.replace(/[A-Z]/g, (letter) => letter.toLowerCase())
  const isInZone = lowered === zone.name || lowered.endsWith(`.${zone.name}`)
  if (!isInZone || question.class !== 'IN' || type === 'AXFR' || type === 'IXFR') return { rcode: 'REFUSED' }
  if (lowered !== zone.name) {
    const server = zone.servers().find(({ id }) => nameServerOf(zone.name, id) === lowered)
    if (server === undefined) return { rcode: 'NXDOMAIN' }
    return addressResult(name, type, server.address, SERVER_TTL_SECONDS)
  }
  if (type === 'SOA') return { rcode: 'NOERROR', answers: [startOfAuthority(name, zone)] }
  if (type !== 'NS') return addressResult(name, type, zone.apexAddress(), 0)
  const answers = zone
    .servers()
    .map(({ id }): dns.Answer => ({ name, type, ttl: 0, data: nameServerOf(zone.name, id) }))
  return { rcode: 'NOERROR', answers }
}

/** After SERVFAIL most resolvers ask the next server. After REFUSED they would also avoid this one for minutes. */
function addressResult(name: string, asked: string, address: string | undefined, ttl: number): Result {
  if (!['A', 'AAAA', 'ANY'].includes(asked)) return { rcode: 'NOERROR' }
  if (address === undefined) return { rcode: 'SERVFAIL' }
  const type = address.includes(':') ? 'AAAA' : 'A'
  return {
    rcode: 'NOERROR',
    answers: asked === type || asked === 'ANY' ? [{ name, type, ttl, data: address }] : [],
  }
}

/** The zone has no secondary servers, so only `minimum`, the lifetime of a negative answer, has an effect. */
function startOfAuthority(name: string, zone: Zone): dns.Answer {
  const times = { serial: 1, refresh: 3_600, retry: 600, expire: 86_400, minimum: 0 }
  return { name, type: 'SOA', ttl: 0, data: { mname: zone.name, rname: '.', ...times } }
}

function ednsResponse(query: dns.OptAnswer, rcode: Rcode): dns.OptAnswer {
  return {
    ...query,
    name: '.',
    udpPayloadSize: EDNS_PAYLOAD_BYTES,
    extendedRcode: RCODES[rcode] >> 4,
    ednsVersion: 0,
    flags: query.flags & dns.DNSSEC_OK,
    options: [],
  }
}
