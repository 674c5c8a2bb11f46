/** Matches a caller's address against the source addresses of policy entries. */
import { BlockList, isIP } from 'node:net'
import type { PolicyEntry } from '../base/access/access.ts'

/** Entries are immutable, so each one's list is built once. `null`: a source does not parse. */
const blockLists = new WeakMap<PolicyEntry, BlockList | null>()

/** The IP address in `host:port` or `[host]:port`, without an IPv6 zone. */
export function hostOf(peer: string): string {
  const host = peer.slice(0, peer.lastIndexOf(':'))
  return (host.startsWith('[') ? host.slice(1, -1) : host).split('%')[0] ?? ''
}

/**
 * The entries that apply to a caller at `host`. An IPv4 address and its IPv4-mapped IPv6 form are the same source.
 * If the address or a source does not parse, a deny applies and an allow does not.
 */
export function entriesFor(entries: readonly PolicyEntry[], host: string): readonly PolicyEntry[] {
  const family = familyOf(host)
  return entries.filter((entry) => {
    if (entry.sourceIps.length === 0) return true
    const list = blockListOf(entry)
    if (family === undefined || list === null) return entry.decision === 'Deny'
    return list.check(host, family)
  })
}

function blockListOf(entry: PolicyEntry): BlockList | null {
  let list = blockLists.get(entry)
  if (list === undefined) {
    list = parseSources(entry.sourceIps)
    blockLists.set(entry, list)
  }
  return list
}

function parseSources(sources: readonly string[]): BlockList | null {
  const list = new BlockList()
  for (const source of sources) {
    const [, address = '', bits] = /^([0-9A-Fa-f:.]+)(?:\/(\d{1,3}))?$/.exec(source) ?? []
    const family = familyOf(address)
    const bitsMax = family === 'ipv4' ? 32 : 128
    const prefixBits = bits === undefined ? bitsMax : Number(bits)
    if (family === undefined || prefixBits > bitsMax) return null
    list.addSubnet(address, prefixBits, family)
  }
  return list
}

function familyOf(address: string): 'ipv4' | 'ipv6' | undefined {
  const version = isIP(address)
  if (version === 0) return undefined
  return version === 4 ? 'ipv4' : 'ipv6'
}
