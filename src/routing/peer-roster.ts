/**
 * Keeps the transport's list of peers in step with the group's membership, and exchanges the membership with peers.
 *
 * Rule: the transport dials the members in `KnownMembers.reach`, and at most one *candidate*, which is a member that is about to
 * join. Raft messages are accepted only from `reach`.
 */
import { rethrowInvariant } from '../base/assert.ts'
import type { LogIndex, NodeId } from '../base/brand.ts'
import { BrokerError, messageOf } from '../base/errors.ts'
import type { Clock, Logger } from '../base/ports.ts'
import { splitEndpoint } from '../config/config.ts'
import type { IdentityStore } from '../dledger/membership/identity-store.ts'
import type { KnownMembers, LoggedMembers } from '../dledger/membership/known-members.ts'
import type { MemberAddresses } from '../dledger/membership/member-details.ts'
import { OverriddenAddresses } from '../dledger/membership/overridden-addresses.ts'
import type { PeerAdmission } from '../dledger/membership/peer-admission.ts'
import type { ConnectionEvent, PeerTransport } from '../dledger/peers/index.ts'
import type { ConfigurationAt } from '../raft/types.ts'
import type { Calls } from './calls/calls.ts'
import { MEMBERS_CALL } from './replication-calls.ts'

/** A joining member that does not answer the greeting within this time is considered unreachable. */
const MEET_MS_MAX = 5_000
/** Several times the longest redial backoff: a running peer reports its configuration when it has connected. */
const LEARN_MS_MAX = 5_000
const POLL_MS = 50

export interface PeerRosterOptions {
  /** The members as the configuration file lists them. */
  readonly file: readonly MemberAddresses[]
  readonly members: KnownMembers
  readonly identity: IdentityStore
  readonly admission: PeerAdmission
  readonly transport: PeerTransport
  readonly calls: Calls
  readonly clock: Clock
  readonly logger: Logger
  /** Called when `members` may have changed. */
  readonly onChanged: () => void
}

export class PeerRoster {
  readonly #options: PeerRosterOptions
  readonly #overridden: OverriddenAddresses
  #reach: ReadonlySet<NodeId> = new Set()
  /** Set by `meet`. Cleared when `meet` fails, or when a configuration lists the candidate. */
  #candidate: MemberAddresses | null = null
  /** Why the greeting with the candidate was refused; empty if it was not. */
  #candidateRefusal = ''

  constructor(options: PeerRosterOptions) {
    this.#options = options
    this.#overridden = new OverriddenAddresses(options.file, options.logger)
  }

  /** The peers whose Raft messages are accepted. */
  get reach(): ReadonlySet<NodeId> {
    return this.#reach
  }

  /** Applies the membership from the log: updates the connections and persists the members' addresses. */
  membersChanged(logged: LoggedMembers): void {
    const { members, identity, logger } = this.#options
    members.follow(logged)
    this.updateTransport()
    this.#overridden.check(members.members)
    if (logged.latest.index === 0) return
    const known = members.members.map(({ id, peer, client }) => ({ id, peer, client }))
    identity.rememberMembers(known).catch((error: unknown) => {
      rethrowInvariant(error)
      logger.warn({ error: messageOf(error) }, 'could not store the member addresses')
    })
  }

  appliedTo(index: LogIndex): void {
    if (this.#options.members.appliedTo(index)) this.updateTransport()
  }

  /** Adopts the configuration that a peer has sent, if it is newer than the known one. */
  configurationReceived(peer: number, configuration: ConfigurationAt): void {
    const { members, logger } = this.#options
    if (!members.learn(configuration)) return
    logger.info({ peer, index: configuration.index }, 'members learned from a peer')
    this.updateTransport()
  }

  connectionChanged(event: ConnectionEvent): void {
    const canCall = event.type === 'up' && event.channel === 'call' && event.direction === 'out'
    if (canCall) void this.#sendConfiguration(event.peer)
    if (event.type === 'refused' && event.peer === this.#candidate?.id) this.#candidateRefusal = event.reason
  }

  /** As `PeerLink.meet`. */
  async meet(candidate: MemberAddresses, signal: AbortSignal): Promise<string> {
    const { admission, transport, clock } = this.#options
    this.#candidate = candidate
    this.#candidateRefusal = ''
    this.updateTransport()
    try {
      const end = clock.mono() + MEET_MS_MAX
      while (!transport.connected(candidate.id, 'call') || admission.folderOf(candidate.id) === undefined) {
        if (this.#candidateRefusal !== '') throw new BrokerError('PEER_REFUSED', this.#candidateRefusal)
        if (clock.mono() > end) throw notMet(candidate, transport.tlsFailure(candidate.id))
        await clock.sleep(POLL_MS, signal)
      }
      return admission.folderOf(candidate.id) ?? ''
    } catch (error) {
      this.#candidate = null
      this.updateTransport()
      throw error
    }
  }

  /** Waits until a configuration is known. False if no peer reports one within `LEARN_MS_MAX`. */
  async awaitConfiguration(signal: AbortSignal): Promise<boolean> {
    const { members, clock } = this.#options
    const end = clock.mono() + LEARN_MS_MAX
    while (members.advertised.index === 0) {
      if (clock.mono() > end) return false
      await clock.sleep(POLL_MS, signal)
    }
    return true
  }

  /** Updates the set of peers that this member dials and accepts messages from. */
  updateTransport(): void {
    const { file, members, transport, onChanged } = this.#options
    const { reach } = members
    if (reach.some(({ id }) => id === this.#candidate?.id)) this.#candidate = null
    this.#reach = new Set(reach.map(({ id }) => id))
    const dialled = this.#candidate === null ? reach : [...reach, this.#candidate]
    transport.setMembers(
      dialled.flatMap(({ id, peer }) => {
        const address = splitEndpoint(peer)
        // Without the file's address, a group whose members all moved would have no quorum to record that.
        const written = file.find((member) => member.id === id)?.peer ?? peer
        const fallback = written === peer ? undefined : splitEndpoint(written)
        return address === undefined ? [] : [{ id, ...address, fallback }]
      }),
      (id) => members.statusOf(id) === 'newcomer',
    )
    onChanged()
  }

  /** Sends the known membership to a peer, which may be new or out of date. */
  async #sendConfiguration(peer: NodeId): Promise<void> {
    const { members, calls, logger } = this.#options
    try {
      await calls.toMember(MEMBERS_CALL, peer, members.advertised)
    } catch (error) {
      if (!(error instanceof BrokerError)) throw error
      logger.debug({ peer, error: error.message }, 'could not send the member list to a peer')
    }
  }
}

function notMet({ id, peer }: MemberAddresses, tlsFailure: string): BrokerError {
  if (tlsFailure !== '') {
    return new BrokerError('PEER_REFUSED', `TLS with member ${id} at ${peer} fails: ${tlsFailure}`)
  }
  const message = `member ${id} does not answer at ${peer}: start it first, with an empty data folder and "join" in its configuration`
  return new BrokerError('PEER_REFUSED', message)
}
