/** What `dledger init` deploys, and the paths and names that its files agree on. */
import type { FailoverConfig } from '../../config/config.ts'

/** One broker group, validated. Member ids are the positions in `hosts`, from 1. */
export interface Deployment {
  /** Host names and IP addresses; IPv6 addresses have no brackets. */
  readonly hosts: readonly string[]
  readonly cluster: string
  readonly group: string
  /** Appears only in the printed steps. Rule: no generated file can found the group. */
  readonly clusterId: string
  readonly ports: Ports
  /** The bind address of every listener. `undefined`: the host's own name. */
  readonly listen: string | undefined
  readonly dataDirectory: string
  /** Existing name servers as `host:port`. `undefined`: each host runs one. */
  readonly nameServers: readonly string[] | undefined
  /** The client addresses of a group in the cluster that this one is to join. */
  readonly joins?: readonly string[] | undefined
  /** How broker id 0 outlives a member, for classic clients. */
  readonly failover?: Pick<FailoverConfig, 'name' | 'address'> | undefined
  /** `open`: no TLS or access control. `renewing`: the hosts have the CA key and renew their certificates. */
  readonly security: 'open' | 'renewing' | 'offlineCa'
}

/** The TCP ports, which are the same on every host. */
export interface Ports {
  readonly client: number
  readonly peer: number
  readonly metrics: number
  readonly namesrv: number
  /** Equal to `client` if that port serves both protocols. */
  readonly remoting: number
}

/** Who can read an installed file: everybody, root and the service group (`private`), or only the service user (`secret`). */
export type FileAccess = 'public' | 'private' | 'secret'

/** A file in the output directory. Only its owner can read one that is private or secret. */
export interface GeneratedFile<Access = FileAccess> {
  /** Relative to the output directory. */
  readonly name: string
  readonly text: string
  readonly access: Access
}

/** A file that is installed on a host. */
export interface HostFile {
  /** The absolute path on the host. Rule: its base name is unique among the host's files. */
  readonly path: string
  readonly text: string
  readonly access: FileAccess
}

/** The system user, and its group, that runs the servers. */
export const SERVICE_USER = 'dledger'
export const MEMBER_CONFIG_PATH = '/etc/dledger/member.yaml'
export const NAMESRV_CONFIG_PATH = '/etc/dledger/namesrv.yaml'
export const SECRETS_DIRECTORY = '/etc/dledger/secrets'
export const SECRET_FILES = {
  ca: 'ca.crt',
  caKey: 'ca.key',
  firstUser: 'first-user.yaml',
  profile: 'admin.yaml',
} as const
export const BROKER_UNIT = 'dledger-broker'
export const NAMESRV_UNIT = 'dledger-namesrv'
export const BACKUP_UNIT = 'dledger-backup'
export const INSTALL_SCRIPT = 'install.sh'

/** `host:port`, with brackets around an IPv6 address. */
export function endpointOf(host: string, port: number): string {
  return `${bracketed(host)}:${port}`
}

/** The host as it is written before a colon. */
export function bracketed(host: string): string {
  return host.includes(':') ? `[${host}]` : host
}

/** The name of the host's output directory. It has no colon, which scp would take for the end of a host name. */
export function directoryOf(host: string): string {
  return host.replaceAll(':', '_')
}
