/** Socket addresses as records and offset message ids hold them: 4 or 16 address bytes, then an i32 port. */
import { isIPv4, isIPv6 } from 'node:net'

export const IPV4_ADDRESS_BYTES = 8
export const IPV6_ADDRESS_BYTES = 20

const IPV4_MAPPED = /^::ffff:(?=\d+\.)/i
const HEX_DIGITS = '0123456789ABCDEF'

// Reused for each message id: writing is synchronous and the result is copied out.
const tokenBytes = new Uint8Array(8)
const token = new DataView(tokenBytes.buffer)
const idDigits = Buffer.alloc(2 * (IPV6_ADDRESS_BYTES + tokenBytes.length))

/** The bytes of an IP address and a port. A host name becomes 0.0.0.0, because the format has no room for one. */
export function addressBytes(host: string, port: number): Uint8Array {
  const ip = plainHost(host)
  const bytes = Buffer.alloc(isIPv6(ip) ? IPV6_ADDRESS_BYTES : IPV4_ADDRESS_BYTES)
  if (isIPv4(ip)) bytes.set(ip.split('.').map(Number))
  else if (isIPv6(ip)) for (const [i, word] of ipv6Words(ip).entries()) bytes.writeUInt16BE(word, 2 * i)
  bytes.writeInt32BE(port, bytes.byteLength - 4)
  return bytes
}

/** RocketMQ's `offsetMsgId`: the store address and the commit log offset in hexadecimal. */
export function offsetMessageId(storeAddress: Uint8Array, commitLogOffset: bigint): string {
  token.setBigInt64(0, commitLogOffset)
  const length = putHex(tokenBytes, putHex(storeAddress, 0))
  return idDigits.toString('latin1', 0, length)
}

function putHex(bytes: Uint8Array, start: number): number {
  let at = start
  for (const byte of bytes) {
    idDigits[at++] = HEX_DIGITS.charCodeAt(byte >>> 4)
    idDigits[at++] = HEX_DIGITS.charCodeAt(byte & 0xf)
  }
  return at
}

/** `ip:port` as the Java client parses it: an IPv6 address has no brackets. */
export function addressText(address: Uint8Array): string {
  const bytes = Buffer.from(address)
  const ip = bytes.subarray(0, -4)
  const host = ip.length === 4 ? ip.join('.') : ip.toString('hex').replace(/(.{4})(?!$)/g, '$1:')
  return `${host}:${bytes.readInt32BE(ip.length)}`
}

/** A host without brackets, zone or the prefix of an IPv4-mapped address. */
export function plainHost(host: string): string {
  const zoneStart = host.indexOf('%')
  return (zoneStart < 0 ? host : host.slice(0, zoneStart)).replace(/^\[|\]$/g, '').replace(IPV4_MAPPED, '')
}

function ipv6Words(ip: string): number[] {
  // The URL parser rewrites a dotted tail in hexadecimal.
  const [head = [], tail = []] = new URL(`http://[${ip}]`).hostname
    .slice(1, -1)
    .split('::')
    .map((half) => (half === '' ? [] : half.split(':').map((word) => Number.parseInt(word, 16))))
  return [...head, ...Array.from({ length: 8 - head.length - tail.length }, () => 0), ...tail]
}
