/** What a member knows about the other members of its group, for `member list` and `status`. */
import type { NodeId } from '../base/brand.ts'
import { codeOf, type Problem } from '../base/health/problems.ts'
import type { Broker } from '../broker/api/lifecycle.ts'
import type { BrokerConfig } from '../config/config.ts'
import type { LinkMonitor } from '../dledger/link-health/link-monitor.ts'
import type { IdentityStore } from '../dledger/membership/identity-store.ts'
import type { KnownMembers } from '../dledger/membership/known-members.ts'
import type { PeerTransport } from '../dledger/peers/index.ts'
import type { PeerStatus } from '../rpc/generated/admin-types.ts'

export interface MembershipFacts {
  readonly storage: { readonly identity: IdentityStore }
  readonly config: BrokerConfig
  readonly broker: Broker
  readonly members: KnownMembers
  /** How far a standby is behind; `undefined` if that is unknown here. */
  readonly behindMs: (standby: NodeId) => number | undefined
  readonly connected: (peer: NodeId) => boolean
  /** Why a peer is refused or refuses this member; `undefined` if neither. */
  readonly refusalOf: (peer: NodeId, isConnected: boolean) => Problem | undefined
  readonly peerTls: Pick<PeerTransport, 'usesTls' | 'tlsFailure'>
  readonly peerLinks?: LinkMonitor
}

/** The other members as this one sees them. */
export function peerStates(facts: MembershipFacts): PeerStatus[] {
  const progress = new Map(facts.broker.log.status.peers.map((peer) => [peer.peer, peer]))
  return facts.members.members
    .filter((member) => member.id !== facts.config.id)
    .map(({ id }) => {
      const known = progress.get(id)
      const behindMs = facts.behindMs(id)
      const tlsError = facts.peerTls.tlsFailure(id)
      const refusal = facts.refusalOf(id, facts.connected(id))
      return {
        id,
        connected: facts.connected(id),
        refusal: refusal?.text ?? '',
        ...(refusal !== undefined && { refusalCode: codeOf(refusal) }),
        usesTls: facts.peerTls.usesTls(id),
        ...(facts.peerLinks && linkFields(facts.peerLinks, id)),
        ...(behindMs === undefined ? {} : { behindMs }),
        ...(tlsError === '' ? {} : { tlsError }),
        ...(known === undefined
          ? {}
          : { matchIndex: known.matchIndex, silentMs: known.silentTicks * facts.config.raft.tickMs }),
      }
    })
}

function linkFields(links: LinkMonitor, peer: NodeId): Partial<PeerStatus> {
  const { inbound, outbound } = links.impairmentOf(peer) ?? {}
  return {
    ...(inbound !== undefined && { impairedInboundBytesPerSecond: links.perSecond(inbound) }),
    ...(outbound !== undefined && { impairedOutboundBytesPerSecond: links.perSecond(outbound) }),
    ...(links.observer?.isOnProbation(peer) === true && { onProbation: true }),
  }
}
