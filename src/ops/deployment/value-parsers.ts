/**
 * Parsers for the values that the options of `init` and `deployment.yaml` share. Each throws `UsageError`. The values end
 * up in YAML, systemd units and shell commands, so only characters that have no special meaning in any of them are accepted.
 */
import { isIP } from 'node:net'
import { posix } from 'node:path'
import type { z } from 'zod'
import { parseList } from '../../base/text/human-input.ts'
import { quotedAddress } from '../../base/text/secret-text.ts'
import { splitEndpoint } from '../../config/config.ts'
import { failoverAddress, failoverName } from '../../config/failover-schema.ts'
import { siteNameFault } from '../../dledger/membership/site-rules.ts'
import { isLoopback } from '../../rpc/bind-address.ts'
import { UsageError } from '../exit-codes.ts'

const GROUP_SIZES = [1, 3, 5]
/** The most names in `init --tls-names`. */
const TLS_NAMES_MAX = 64
const HOST_NAME_LENGTH_MAX = 253
const LABEL = /^[a-z0-9](?:[a-z0-9_-]{0,61}[a-z0-9])?$/
const DATA_PATH = /^\/[\w./-]{1,200}$/
/** The units hide these directories from the servers, or make them read-only or volatile. */
const UNUSABLE_DIRECTORY = /^\/(?:home|root|run|tmp|var\/tmp|dev|proc|sys|etc)(?=\/|$)/

/** Parses the hosts of a group: 1, 3 or 5 different hosts that can reach each other. */
export function parseHosts(text: string): string[] {
  const hosts = parseList(text).map(parseHost)
  if (!GROUP_SIZES.includes(hosts.length)) {
    throw new UsageError(
      `give 1, 3 or 5 hosts, not ${hosts.length}. Three tolerate one failure, and five tolerate two.`,
    )
  }
  for (const [at, host] of hosts.entries()) {
    if (hosts.indexOf(host) !== at) throw new UsageError(`${host} is listed twice.`)
    if (host === '0.0.0.0' || host === '::') {
      throw new UsageError(`${host} is not the address of a host. To bind to it, use --listen.`)
    }
    if (hosts.length > 1 && isLoopback(host)) {
      throw new UsageError(
        `the other hosts cannot reach ${host}. For a group on one machine, use "dledger dev".`,
      )
    }
  }
  return hosts
}

/** Parses a host name or an IP address into its canonical form: lower case, and IPv6 compressed without brackets. */
export function parseHost(text: string): string {
  const host = text.replace(/^\[(.*:.*)\]$/, '$1').toLowerCase()
  if (isIP(host) === 6 && !host.includes('%')) return new URL(`http://[${host}]`).hostname.slice(1, -1)
  if (isIP(host) === 4 || isHostName(host)) return host
  const hint = splitEndpoint(text) === undefined ? '' : ' Set ports with --port and --peer-port.'
  throw new UsageError(`${quotedAddress(text)} is not a host name or an IP address.${hint}`)
}

/** Parses the name by which clients reach all hosts. */
export function parseClientName(text: string): string {
  if (isHostName(text.toLowerCase())) return text.toLowerCase()
  throw new UsageError('give one DNS name without a port, such as mq.example.com.')
}

/** Parses further names for the certificates. */
export function parseTlsNames(text: string): string[] {
  const names = parseList(text)
  if (names.length === 0 || names.length > TLS_NAMES_MAX)
    throw new UsageError(`give 1 to ${TLS_NAMES_MAX} host names or IP addresses.`)
  return names.map(parseHost)
}

/** Parses a list of `host:port`. */
export function parseNameServers(text: string): string[] {
  const endpoints = parseList(text)
  if (endpoints.length === 0) throw new UsageError('give at least one address as host:port.')
  for (const endpoint of endpoints) {
    const parts = splitEndpoint(endpoint)
    if (parts === undefined || parts.port === 0) {
      throw new UsageError(`${quotedAddress(endpoint)} is not an address as host:port.`)
    }
    parseHost(parts.host)
  }
  return endpoints
}

/** Parses the name of a cluster or a group, or a cluster id. */
export function parseName(text: string): string {
  if (/^[A-Za-z0-9][\w.@-]{0,99}$/.test(text)) return text
  throw new UsageError(
    'give 1 to 100 letters, digits, ".", "@", "_" or "-", starting with a letter or digit.',
  )
}

/** Parses the name of a site. A name of digits would lose its position among the keys of `sites`. */
export function parseSiteName(text: string): string {
  const fault = /^\d+$/.test(text) ? 'add a letter' : siteNameFault(text)
  if (fault === undefined) return text
  throw new UsageError(`${JSON.stringify(text)} is not a site name: ${fault}.`)
}

/** Parses the DNS names that the members answer, one for each group. */
export function parseClassicNames(text: string): string[] {
  return text.split(',').map((name) => parsed(failoverName, name))
}

/** Parses floating addresses with their prefix lengths, one for each group. */
export function parseClassicAddresses(text: string): string[] {
  return text.split(',').map((address) => {
    const [host = '', prefix] = parsed(failoverAddress, address).split('/')
    return `${parseHost(host)}/${prefix}`
  })
}

function parsed(schema: z.ZodType<string>, text: string): string {
  const { data, error } = schema.safeParse(text)
  if (data === undefined) throw new UsageError(`give ${error.issues[0]?.message}.`)
  return data
}

/** Parses the data directory on the hosts. */
export function parseDataDirectory(text: string): string {
  const path = posix.normalize(text).replace(/\/$/, '')
  if (!DATA_PATH.test(path)) {
    throw new UsageError(
      'give an absolute path of up to 200 letters, digits, "/", ".", "_" or "-", such as /var/lib/dledger.',
    )
  }
  const unusable = UNUSABLE_DIRECTORY.exec(path)?.[0]
  if (unusable !== undefined) {
    throw new UsageError(`the systemd unit cannot keep data under ${unusable}.`)
  }
  return path
}

function isHostName(host: string): boolean {
  const labels = host.replace(/\.$/, '').split('.')
  const isMistypedAddress = /^\d+$/.test(labels.at(-1) ?? '')
  return (
    host.length <= HOST_NAME_LENGTH_MAX && !isMistypedAddress && labels.every((label) => LABEL.test(label))
  )
}
