/**
 * Parses the header of HAProxy's PROXY protocol, with which a load balancer names the client of a connection.
 *
 * Version 1 is one line: `PROXY TCP4|TCP6 SOURCE DESTINATION SOURCE_PORT DESTINATION_PORT\r\n`, or `PROXY UNKNOWN...\r\n`.
 * Version 2, big-endian:
 *
 *     12 signature | 1 version, command | 1 family, transport | 2 length of the rest |
 *     source address | destination address | 2 source port | 2 destination port | extensions, which are skipped
 */
import { isIP, SocketAddress } from 'node:net'

/** The limit on a version 2 header with its extensions. */
export const PROXY_HEADER_BYTES_MAX = 4_096

const V1_SIGNATURE = Buffer.from('PROXY ')
const V1_BYTES_MAX = 107
const V1_LINE = /^PROXY TCP([46]) ([\da-fA-F.:]+) ([\da-fA-F.:]+) (0|[1-9]\d{0,4}) (0|[1-9]\d{0,4})$/
const V2_SIGNATURE = Buffer.from('\r\n\r\n\0\r\nQUIT\n')
const V2_FIXED_BYTES = 16
const V2_LOCAL = 0x20
const V2_PROXY = 0x21
const V2_TCP4 = 0x11
const V2_TCP6 = 0x21
/** Unspecified, UDP and Unix sockets: valid, but without a TCP source. */
const V2_OTHER_FAMILIES = [0x00, 0x12, 0x22, 0x31, 0x32]
const PORT_MAX = 65_535

/** The client's end of a connection. The address is in canonical form. */
export interface Source {
  readonly address: string
  readonly port: number
}

export type ProxyHeader =
  /** `source` is `undefined` if the proxy names no client, as in its own health checks. */
  | { readonly type: 'header'; readonly bytes: number; readonly source: Source | undefined }
  | { readonly type: 'absent' }
  | { readonly type: 'invalid'; readonly reason: string }

/** The header at the start of `bytes`; `undefined` if more bytes are needed. */
export function parseProxyHeader(bytes: Buffer): ProxyHeader | undefined {
  if (mayStartWith(bytes, V1_SIGNATURE)) return parseVersion1(bytes)
  if (mayStartWith(bytes, V2_SIGNATURE)) return parseVersion2(bytes)
  return { type: 'absent' }
}

function mayStartWith(bytes: Buffer, signature: Buffer): boolean {
  return signature.subarray(0, bytes.byteLength).equals(bytes.subarray(0, signature.byteLength))
}

function parseVersion1(bytes: Buffer): ProxyHeader | undefined {
  const end = bytes.subarray(0, V1_BYTES_MAX).indexOf('\r\n')
  if (end < 0) {
    return bytes.byteLength < V1_BYTES_MAX ? undefined : invalid(`the line exceeds ${V1_BYTES_MAX} bytes`)
  }
  const line = bytes.toString('latin1', 0, end)
  if (/^PROXY UNKNOWN(?: |$)/.test(line)) return { type: 'header', bytes: end + 2, source: undefined }
  const [, family, from = '', to = '', fromPort, toPort] = V1_LINE.exec(line) ?? []
  const isValid =
    [from, to].every((address) => isIP(address) === Number(family)) &&
    [fromPort, toPort].every((port) => Number(port) <= PORT_MAX)
  if (!isValid) return invalid('the line is malformed')
  return { type: 'header', bytes: end + 2, source: sourceOf(from, Number(fromPort)) }
}

function parseVersion2(bytes: Buffer): ProxyHeader | undefined {
  if (bytes.byteLength < V2_FIXED_BYTES) return undefined
  const command = bytes.readUInt8(12)
  const family = bytes.readUInt8(13)
  const length = V2_FIXED_BYTES + bytes.readUInt16BE(14)
  if (command !== V2_LOCAL && command !== V2_PROXY) return invalid('the version or command is unknown')
  if (length > PROXY_HEADER_BYTES_MAX) return invalid(`the header exceeds ${PROXY_HEADER_BYTES_MAX} bytes`)
  if (bytes.byteLength < length) return undefined
  if (command === V2_LOCAL || V2_OTHER_FAMILIES.includes(family)) {
    return { type: 'header', bytes: length, source: undefined }
  }
  if (family !== V2_TCP4 && family !== V2_TCP6) return invalid('the address family is unknown')
  const addressBytes = family === V2_TCP4 ? 4 : 16
  const portsAt = V2_FIXED_BYTES + 2 * addressBytes
  if (length < portsAt + 4) return invalid('the addresses are incomplete')
  const from = bytes.subarray(V2_FIXED_BYTES, V2_FIXED_BYTES + addressBytes)
  const address = family === V2_TCP4 ? from.join('.') : from.toString('hex').replace(/.{4}(?!$)/g, '$&:')
  return { type: 'header', bytes: length, source: sourceOf(address, bytes.readUInt16BE(portsAt)) }
}

function sourceOf(text: string, port: number): Source {
  const { address } = new SocketAddress({ address: text, family: isIP(text) === 4 ? 'ipv4' : 'ipv6' })
  return { address, port }
}

function invalid(reason: string): ProxyHeader {
  return { type: 'invalid', reason }
}
