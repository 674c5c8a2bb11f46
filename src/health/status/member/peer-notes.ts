/** A member's notes about the protection of its peer port and connections. Pure. */
import type { AuthMode, PeerTlsMode } from '../../../config/config.ts'
import type { PeerStatus } from '../../../rpc/generated/admin-types.ts'

const GUIDE = 'docs/operating/securing-a-group.md'

/** A warning if the hosts that the peer port trusts have more rights there than access control gives them. */
export function peerPortBypassNotes(peerTlsMode: PeerTlsMode, authMode: AuthMode): string[] {
  if (peerTlsMode === 'required' || authMode !== 'enforce') return []
  return [
    `this host and those in trustedNetworks can bypass access control through the peer port (peerTls.mode: ${peerTlsMode}); see ${GUIDE}`,
  ]
}

/** The connections that are still plaintext in mode `prefer`, and that `required` would therefore close. */
export function fallbackNotes(mode: PeerTlsMode, peers: readonly PeerStatus[]): string[] {
  if (mode !== 'prefer') return []
  return peers
    .filter(({ connected, usesTls }) => connected && usesTls !== true)
    .map(
      ({ id, tlsError }) =>
        `the connection to member ${id} is plaintext: ${tlsError || 'TLS is being tried'}`,
    )
}
