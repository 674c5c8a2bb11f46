/** Decides whether a certificate, whose chain the caller has verified, belongs to a member of a broker group. */
import type { X509Certificate } from 'node:crypto'
import { identityUri, serverIdentities } from './server-identity.ts'

/** Which certificates count. An absent `cluster` or `group` matches every one. */
export interface MemberRule {
  readonly cluster?: string | undefined
  readonly group?: string | undefined
  /** `peerTls.names`: DNS names and URIs that mark a member in a certificate without a `dledger:` URI. */
  readonly names?: readonly string[] | undefined
}

/** Why the certificate is not that of such a member; `undefined` if it is. */
export function memberCertificateFault(
  { subjectAltName }: Pick<X509Certificate, 'subjectAltName'>,
  { cluster, group, names = [] }: MemberRule,
): string | undefined {
  const identities = serverIdentities(subjectAltName)
  const isMarked = identities.some(
    (one) =>
      one.type === 'member' && one.cluster === (cluster ?? one.cluster) && one.group === (group ?? one.group),
  )
  // Wildcards are not expanded, and the common name is ignored: anyone may be able to obtain either.
  const isListed = (subjectAltName?.split(', ') ?? []).some((altName) =>
    names.some((name) => altName === `URI:${name}` || altName.toLowerCase() === `dns:${name.toLowerCase()}`),
  )
  if (isMarked || (isListed && identities.length === 0)) return undefined
  const wanted = identityUri({ type: 'member', cluster: cluster ?? 'CLUSTER', group: group ?? 'GROUP' })
  const found =
    identities.length === 0
      ? 'neither that URI nor a name in peerTls.names'
      : identities.map(identityUri).join(' and ')
  return `the certificate does not identify a member (${wanted}): it has ${found}`
}
