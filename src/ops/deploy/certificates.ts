/** Decides which certificates and keys a host needs, and issues them. A certificate that is still right is kept. */
import { createHash, X509Certificate } from 'node:crypto'
import { existsSync } from 'node:fs'
import { join } from 'node:path'
import { readConfigText } from '../../config/config-text.ts'
import type { Credentials } from '../../rpc/client-security.ts'
import { altNameOf } from '../../rpc/tls/authority.ts'
import {
  directoryOf,
  type HostSet,
  type HostFile,
  memberStemOf,
  SECRET_FILES,
} from '../deployment/host-set.ts'
import { hostFiles, secretPath } from '../deployment/host-files.ts'
import { firstUserText, furtherNames, Secrets } from '../deployment/secrets.ts'
import type { HostFacts } from './observe.ts'
import { refuseInput } from '../situation/admit.ts'
import { keyHashOf, type RevokedKeys } from '../../rpc/tls/revoked-keys.ts'
import { neededRevokedFiles } from './revoked-files.ts'

/** As for a server that renews its own certificate. */
const RENEWAL_MS = 60 * 86_400_000

export interface CertificateOptions {
  readonly directory: string
  readonly tlsNames: readonly string[]
  readonly administrator: Credentials | undefined
  /** False while `administrator` may be wrong, because the hosts may have the last copy of the right secret. */
  readonly replacesFirstUser: boolean
  readonly renewsAll: boolean
  readonly nowMs: number
  /** The union of all known lists. */
  readonly revoked: RevokedKeys
}

/** The files to write, in order. The CA key is needed only if something must be issued. */
export async function neededSecrets(
  set: HostSet,
  host: string,
  facts: HostFacts,
  options: CertificateOptions,
): Promise<HostFile[]> {
  if (set.security === 'open') return []
  const { directory, tlsNames, administrator, renewsAll, nowMs } = options
  const { files } = facts
  const installed = (name: string): X509Certificate[] => certificatesIn(files.get(secretPath(name)))
  const caPath = join(directory, SECRET_FILES.ca)
  const [authorities, trusted] = [
    certificatesIn(readConfigText(caPath, 'CA certificate')),
    installed(SECRET_FILES.ca),
  ]
  const isKept = (old: X509Certificate): boolean =>
    authorities.some(
      (one) => one.publicKey.equals(old.publicKey) && Date.parse(one.validTo) >= Date.parse(old.validTo),
    )
  if (!trusted.every(isKept) && !renewsAll)
    refuseInput(
      `${host} trusts a CA certificate that ${caPath} lacks. If the host was deployed from another directory, use that one, or rebuild it with "dledger pull NEW_DIRECTORY --host ${host}". If you are replacing the CA, copy the certificate into that file, or remove it from the hosts with --renew-certificates.`,
    )

  const servers = [
    ...set.groups.map((group) => ({ stem: memberStemOf(set, group.name), groups: [group] })),
    ...(set.nameServers === undefined ? [{ stem: 'namesrv', groups: set.groups }] : []),
  ]
  const stale = servers.filter(({ stem, groups }) => {
    const [certificate] = installed(`${stem}.crt`)
    if (certificate === undefined || !files.has(secretPath(`${stem}.key`))) return true
    if (isSignedBy(certificate, trusted) && !isSignedBy(certificate, authorities))
      refuseInput(
        `${caPath} lacks the CA of ${stem}.crt on ${host}: keep that CA until the certificates are renewed`,
      )
    const isExpiring = set.security === 'offlineCa' && Date.parse(certificate.validTo) - nowMs < RENEWAL_MS
    return (
      renewsAll ||
      isExpiring ||
      ![host, ...furtherNames(set, groups, tlsNames)].every((name) => hasName(certificate, name))
    )
  })
  for (const { stem } of servers) checkNotRevoked(host, `${stem}.crt`, facts, options)
  const isMissing = (name: string): boolean => !files.has(secretPath(name))
  const names = [
    ...(set.security === 'renewing' && (renewsAll || isMissing(SECRET_FILES.caKey))
      ? [SECRET_FILES.caKey]
      : []),
    // The certificate is the observed half of a pair, so it is written last.
    ...stale.flatMap(({ stem }) => [`${stem}.key`, `${stem}.crt`]),
  ]
  const text = authorities.join('')
  const bundle: HostFile[] =
    text === trusted.join('') ? [] : [{ path: secretPath(SECRET_FILES.ca), text, access: 'public' }]
  const copied = [
    ...neededRevokedFiles(options.revoked, facts),
    ...bundle,
    ...neededFirstUser(facts, options),
  ]
  if (names.length === 0) return copied
  if (!existsSync(join(directory, SECRET_FILES.caKey)))
    refuseInput(`${host} needs ${names.join(', ')}: put ${SECRET_FILES.caKey} into ${directory}`)
  const all = await hostFiles(
    set,
    host,
    await Secrets.create(set, { caDirectory: directory, tlsNames, administrator, nowMs }),
  )
  const issued = names.flatMap((name) => all.filter(({ path }) => path === secretPath(name)))
  if (
    trusted.length > 0 &&
    !issued.flatMap((file) => certificatesIn(file.text)).every((one) => isSignedBy(one, trusted))
  )
    refuseInput(`${host} does not trust the new CA yet: deploy ${caPath} before any certificate changes`)
  return [...copied, ...issued]
}

/** A stolen host gets no secret. It can delete or replace its own certificate, so the directory's copy counts too. */
function checkNotRevoked(
  host: string,
  name: string,
  { files }: HostFacts,
  { directory, revoked }: CertificateOptions,
): void {
  if (revoked.size === 0) return
  const copy = join(directory, directoryOf(host), name)
  const texts = [files.get(secretPath(name)), existsSync(copy) ? readConfigText(copy, 'certificate') : '']
  const deletion = existsSync(copy)
    ? ` and delete the .crt files in ${join(directory, directoryOf(host))}`
    : ''
  if (texts.flatMap((text) => certificatesIn(text).slice(0, 1)).some((one) => revoked.has(keyHashOf(one))))
    refuseInput(
      `the key of ${name} on ${host} is revoked. Replace the host, or leave it out with --without-host ${host}. To give it new keys, reinstall it${deletion}.`,
    )
}

/** The backup service signs in with this file, and a new group takes its first user from it. */
function neededFirstUser(
  { firstUserHash }: HostFacts,
  { administrator, replacesFirstUser }: CertificateOptions,
): HostFile[] {
  if (administrator === undefined || (firstUserHash !== undefined && !replacesFirstUser)) return []
  const text = firstUserText(administrator)
  if (createHash('sha256').update(text).digest('hex') === firstUserHash) return []
  return [{ path: secretPath(SECRET_FILES.firstUser), text, access: 'secret' }]
}

/** A damaged file counts as empty, and is therefore replaced. */
export function certificatesIn(pem: string = ''): X509Certificate[] {
  try {
    return Array.from(
      pem.matchAll(/-----BEGIN CERTIFICATE-----[^-]+-----END CERTIFICATE-----/g),
      ([block]) => new X509Certificate(block),
    )
  } catch {
    return []
  }
}

function isSignedBy(certificate: X509Certificate, authorities: readonly X509Certificate[]): boolean {
  return authorities.some(({ publicKey }) => certificate.verify(publicKey))
}

function hasName(certificate: X509Certificate, host: string): boolean {
  const name = altNameOf(host)
  return (
    (name?.type === 'ip' ? certificate.checkIP(name.value) : certificate.checkHost(name?.value ?? host)) !==
    undefined
  )
}
