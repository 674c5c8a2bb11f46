/** The keys of simulated servers, and the lists that they enforce. A running server has loaded its host's list at once. */
import { X509Certificate } from 'node:crypto'
import { NAMESRV_UNIT, SECRETS_DIRECTORY } from '../../../src/ops/deployment/host-set.ts'
import { Memo } from '../../../src/ops/deployment/memo.ts'
import { SilenceError } from '../../../src/ops/probe.ts'
import type { RevocationReport } from '../../../src/rpc/tls/revocation-list.ts'
import { keyHashOf, REVOKED_FILE, revokedKeysDigest } from '../../../src/rpc/tls/revoked-keys.ts'
import type { MemberConfig } from './units.ts'
import { answers, type Host, hostNamed, type World } from './world.ts'

interface Server {
  readonly host: Host
  readonly config: MemberConfig
}

const HASHES = new Memo<string>()

export function refuses({ host }: Server, other: Server): boolean {
  const { tls } = other.config
  return tls !== undefined && listOn(host).includes(hashOf(other.host.files[tls.cert] ?? ''))
}

export function listOn({ files }: Host): string[] {
  return [...(files[`${SECRETS_DIRECTORY}/${REVOKED_FILE}`]?.match(/^[\da-f]{64}$/gm) ?? [])]
}

/** The keys of the host's servers. */
export function keysOn(host: Host): string[] {
  return [...secretsOn(host)].flatMap(([name, text]) =>
    name.endsWith('.crt') && name !== 'ca.crt' ? hashOf(text) : [],
  )
}

export function secretsOn({ files }: Host): Map<string, string> {
  return new Map(
    Object.entries(files)
      .filter(([path]) => path.startsWith(SECRETS_DIRECTORY))
      .map(([path, text]) => [path.slice(SECRETS_DIRECTORY.length + 1), text]),
  )
}

export function reportOf(host: Host): RevocationReport {
  const keys = new Set(listOn(host))
  return { revokedKeyCount: keys.size, revokedKeysDigest: revokedKeysDigest(keys) }
}

export function askNameServer(world: World, address: string): RevocationReport {
  const host = hostNamed(world, address.replace(/:\d+$/, ''))
  if (!answers(host) || !(NAMESRV_UNIT in host.running)) throw new SilenceError('connect ECONNREFUSED')
  return reportOf(host)
}

function hashOf(pem: string): string {
  return HASHES.get(pem, () => keyHashOf(new X509Certificate(pem)))
}
