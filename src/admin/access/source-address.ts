/** Parses the source addresses of policy entries. */
import { isIP, SocketAddress } from 'node:net'
import { invalid } from '../../base/access/access-text.ts'

const MAPPED_IPV4 = /^::ffff:(\d+\.\d+\.\d+\.\d+)$/
const MAPPED_PREFIX_BITS = 96

/**
 * The canonical text of an IP address or CIDR block. An IPv4-mapped IPv6 address becomes IPv4, which is how clients'
 * addresses are compared. Throws BAD_REQUEST.
 */
export function parseSource(text: string): string {
  const [host = '', length, ...rest] = text.split('/')
  const family = host.includes('%') || rest.length > 0 ? 0 : isIP(host)
  if (family === 0)
    throw invalid('source', text, 'expected an IP address or a CIDR block, such as 10.0.0.0/8')
  const bitsMax = family === 4 ? 32 : 128
  if (length !== undefined && !(/^(?:0|[1-9]\d{0,2})$/.test(length) && Number(length) <= bitsMax)) {
    throw invalid('source', text, `the prefix length must be 0 to ${bitsMax}`)
  }
  const { address } = new SocketAddress({ address: host, family: family === 4 ? 'ipv4' : 'ipv6' })
  const mapped = MAPPED_IPV4.exec(address)?.[1]
  if (length === undefined) return mapped ?? address
  const bits = Number(length)
  return mapped !== undefined && bits >= MAPPED_PREFIX_BITS
    ? `${mapped}/${bits - MAPPED_PREFIX_BITS}`
    : `${address}/${bits}`
}
