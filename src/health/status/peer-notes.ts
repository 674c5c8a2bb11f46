/** A member's notes about the protection of its peer port and connections. Pure. */
import type { AuthMode, PeerTlsMode } from '../../config/config.ts'
import type { PeerStatus } from '../../rpc/generated/admin-types.ts'

const GUIDE = 'docs/operating/securing-a-group.md'

export interface PeerPortFacts {
  readonly peerTlsMode: PeerTlsMode
  readonly authMode: AuthMode
  /** Whether the peer port is bound to a loopback address. */
  readonly isLoopback: boolean
}

/** What is wrong with a peer port that accepts plaintext; `undefined` if nothing is. */
export function openPeerPortNote({ peerTlsMode, authMode, isLoopback }: PeerPortFacts): string | undefined {
  if (peerTlsMode === 'required' || (isLoopback && authMode !== 'enforce')) return undefined
  const open = `the peer port accepts unauthenticated plaintext connections (peerTls.mode: ${peerTlsMode})`
  const risk = authMode === 'enforce' ? ', so anyone who reaches it can bypass access control' : ''
  return `${open}${risk}; see ${GUIDE}`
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
