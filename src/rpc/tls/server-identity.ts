/**
 * The URI subject alternative name that marks a certificate as that of a server, so that a client certificate of the
 * same CA cannot act as one: `dledger://CLUSTER/GROUP/member` or `dledger://CLUSTER/namesrv`.
 *
 * The URI has no member id. Members of a group trust each other, and a host that gets a new id after a disk replacement
 * keeps its certificate. A trailing `/ID` is accepted and ignored.
 */

/** The role that a certificate grants its holder. */
export type ServerIdentity =
  | { readonly type: 'member'; readonly cluster: string; readonly group: string }
  | { readonly type: 'namesrv'; readonly cluster: string }

const IDENTITY = /^URI:dledger:\/\/([\w.@-]+)\/(?:namesrv|([\w.@-]+)\/member(?:\/\d+)?)$/

/** The URI of an identity. */
export function identityUri(identity: ServerIdentity): string {
  return `dledger://${identity.cluster}/${identity.type === 'member' ? `${identity.group}/member` : 'namesrv'}`
}

/**
 * The identities in `X509Certificate.subjectAltName` or `PeerCertificate.subjectaltname`. The caller must have verified
 * the chain. Node escapes the commas within a name, so a crafted name cannot pose as two.
 */
export function serverIdentities(subjectAltName: string | undefined): ServerIdentity[] {
  return (subjectAltName?.split(', ') ?? []).flatMap((name): ServerIdentity[] => {
    const [, cluster, group] = IDENTITY.exec(name) ?? []
    if (cluster === undefined) return []
    return [group === undefined ? { type: 'namesrv', cluster } : { type: 'member', cluster, group }]
  })
}
