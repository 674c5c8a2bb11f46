/**
 * The `cluster` channel: call connections between members of different broker groups. It shares only the port, the
 * framing and the TLS settings with the channels within a group: no frame on it reaches Raft or `PeerHandlers`.
 */
import { Prng } from '../../base/prng.ts'
import type { Signal } from '../../base/signal.ts'
import { RefusalLog } from '../../rpc/limits/refusal-log.ts'
import { supersedes } from '../membership/cluster-lineage.ts'
import type {
  CallOptions,
  GroupIdentity,
  PeerAddress,
  PeerHandlers,
  PeerTransportOptions,
  Refusal,
} from './api.ts'
import { CallServer } from './call-server.ts'
import type { Connection } from './connection.ts'
import { Dialer } from './dialer.ts'
import { type Hello, PEER_PROTOCOL_VERSION } from './greeting-codec.ts'
import { TlsUpgrade } from './tls-upgrade.ts'

const GROUP_REMOVED = 'it has not joined, or was removed'

/** Connections from one other group. A further one closes the oldest. */
export const GROUP_CONNECTIONS_MAX = 32

/** Serves the other groups. */
export interface ClusterHandlers {
  /** The recorded cluster id of another group; `undefined` if the group is not recorded. */
  clusterIdOf(group: string): string | undefined
  /** Whether this member may tell a peer of that format level that its group was removed. The peer then drains itself. */
  mayReportRemoval(level: number): boolean
  /** As `PeerHandlers.onCall`. */
  onCall(group: string, kind: number, body: Uint8Array, signal: Signal): Promise<readonly Uint8Array[]>
  /** A member of the group has connected. */
  onAccepted(group: string): void
}

/** `refused`: the member runs and does not admit this one. `down`: a connection ended. `unreached`: a dial failed. */
export type GroupConnectionEvent =
  | { readonly type: 'up' }
  | {
      readonly type: 'down' | 'unreached' | 'refused'
      readonly reason: string
      readonly code?: Refusal['code']
    }

/** A connection to a member of another group. It is dialed again until it is closed. */
export interface GroupConnection {
  readonly isTls: boolean
  /** As `PeerTransport.call`. */
  call(kind: number, body: readonly Uint8Array[], options: CallOptions): Promise<Uint8Array>
  /** As `PeerTransport.abandonCalls`. */
  abandonCalls(kind: number, reason: string): void
  /** Skips the pause before the next dial. */
  kick(): void
  /** No event follows. Calls in flight end with outcome `unknown`. */
  close(reason: string): void
}

export class ClusterChannel {
  readonly #options: PeerTransportOptions
  readonly #prng: Prng
  readonly #refusals: RefusalLog
  readonly #outbound = new Map<Dialer, TlsUpgrade>()
  /** In the order of their arrival. */
  readonly #inbound = new Map<Connection, GroupIdentity>()
  #handlers: ClusterHandlers | undefined
  #isClosed = false

  constructor(options: PeerTransportOptions) {
    this.#options = options
    this.#prng = new Prng(options.seed)
    this.#refusals = new RefusalLog(options.clock, options.logger, 'member of another broker group refused')
  }

  /** For the transport, which applies changes of the TLS settings. */
  get dialers(): Dialer[] {
    return [...this.#outbound.keys()]
  }

  /** For the transport, which applies changes of the TLS settings. */
  get inbound(): Connection[] {
    return [...this.#inbound.keys()]
  }

  /** Until this is called, every other group is refused. */
  serve(handlers: ClusterHandlers): void {
    this.#handlers = handlers
  }

  /** Closes the connections of groups that are no longer recorded, or whose cluster a recovery has superseded. */
  groupsChanged(): void {
    for (const [connection, origin] of this.#inbound) {
      const fault = this.#originFault(origin)
      if (fault !== undefined) connection.end('local', fault.reason)
    }
  }

  /** Connects to a member of `group`, or of its successor after a recovery. Never calls `onEvent` synchronously. */
  dial(
    group: GroupIdentity,
    member: PeerAddress,
    onEvent: (event: GroupConnectionEvent) => void,
  ): GroupConnection {
    const options = this.#optionsToward(group)
    const handlers: PeerHandlers = {
      // Data directories concern Raft, which does not cross groups.
      judgePeer: () => ({ accepted: true }),
      onRaft: () => undefined,
      onCall: () => Promise.resolve([]),
      onConnection: (event) => {
        if (!this.#outbound.has(dialer)) return
        if (event.type === 'up') onEvent({ type: 'up' })
        else if (event.type === 'down') onEvent({ type: 'down', reason: event.reason })
        else if (event.type === 'refused')
          onEvent({ type: 'refused', reason: event.reason, code: event.code })
        // A refusal first ends its connection locally, and is reported next.
        else if (event.ending !== 'local') onEvent({ type: 'unreached', reason: dialer.failure })
      },
    }
    const dialer = new Dialer(options, handlers, member, 'call', this.#prng.split())
    if (!this.#isClosed) {
      this.#outbound.set(dialer, new TlsUpgrade(options, handlers, this.#prng.split()))
      dialer.start()
    }
    return {
      get isTls() {
        return dialer.up?.isTls === true
      },
      call: (kind, body, callOptions) => dialer.call(kind, body, callOptions),
      abandonCalls: (kind, reason) => dialer.abandonCalls(kind, reason),
      kick: () => dialer.kick(),
      close: (reason) => {
        this.#outbound.delete(dialer)
        dialer.stop(reason)
      },
    }
  }

  /** For the listener: why a greeting is refused, after TLS has authenticated its group. */
  refusalOf(hello: Hello): Refusal | undefined {
    const reason = this.#targetFault(hello)
    const refusal: Refusal | undefined =
      reason === undefined ? this.#originFault(originOf(hello)) : { reason }
    if (refusal === undefined) return undefined
    this.#refusals.add({ brokerGroup: hello.fromGroup, peer: hello.fromId, reason: refusal.reason })
    const isUnsure =
      refusal.code === 'group-removed' && this.#handlers?.mayReportRemoval(hello.level) !== true
    return isUnsure ? { reason: refusal.reason } : refusal
  }

  /** For the listener: takes over a connection whose greeting was accepted. */
  accepted(connection: Connection, hello: Hello): void {
    const handlers = this.#handlers
    if (handlers === undefined || this.#isClosed) return connection.end('local', 'the transport is closing')
    const origin = originOf(hello)
    const others = this.inbound.filter((other) => this.#inbound.get(other)?.name === origin.name)
    if (others.length >= GROUP_CONNECTIONS_MAX)
      others[0]?.end('replaced', 'its group has too many connections')
    const onCall: PeerHandlers['onCall'] = (_from, kind, body, signal) =>
      handlers.onCall(origin.name, kind, body, signal)
    const server = new CallServer(hello.fromId, connection, { onCall })
    this.#inbound.set(connection, origin)
    connection.handTo({
      frame: (kind, body) => server.frame(kind, body),
      ended: () => {
        this.#inbound.delete(connection)
        server.ended()
      },
    })
    handlers.onAccepted(origin.name)
  }

  /** See `Connection.tick`. */
  tick(judge: boolean): void {
    for (const connection of this.#inbound.keys()) connection.tick(judge)
    for (const [dialer, upgrade] of this.#outbound) {
      dialer.tick(judge)
      upgrade.tick([dialer])
    }
  }

  close(): void {
    this.#isClosed = true
    const { dialers } = this
    this.#outbound.clear()
    for (const dialer of dialers) dialer.stop('the transport is closing')
    for (const connection of this.inbound) connection.end('local', 'the transport is closing')
  }

  #optionsToward({ name, clusterId }: GroupIdentity): PeerTransportOptions {
    const own = this.#options
    return {
      ...own,
      group: name,
      clusterId,
      origin: { name: own.group, clusterId: own.clusterId },
      logger: own.logger.child({ brokerGroup: name }),
      tls: () => {
        const tls = own.tls?.()
        return tls && { ...tls, certificateFault: (certificate) => tls.certificateFault(certificate, name) }
      },
    }
  }

  #targetFault(hello: Hello): string | undefined {
    const { group, clusterId, ownId, servedLevel = 0 } = this.#options
    if (hello.protocolVersion !== PEER_PROTOCOL_VERSION) {
      return `Peer protocol version ${hello.protocolVersion} is not supported here, only ${PEER_PROTOCOL_VERSION}`
    }
    if (hello.level < servedLevel)
      return `The dialing member supports formats up to level ${hello.level}, and "${group}" needs level ${servedLevel}: stop all members of its broker group, install the newer version on each, and start them`
    if (hello.group !== group) return `This is broker group "${group}", not "${quoted(hello.group)}"`
    if (!isSameOrSuccessor(clusterId, hello.clusterId)) {
      return `Broker group "${group}" has cluster id "${clusterId}" here, not "${quoted(hello.clusterId)}"`
    }
    return hello.toId === ownId
      ? undefined
      : `This is member ${ownId} of "${group}", not member ${hello.toId}`
  }

  #originFault({ name, clusterId }: GroupIdentity): Refusal | undefined {
    const { group } = this.#options
    if (this.#handlers === undefined) return { reason: `This member of "${group}" is still starting` }
    const recorded = name === group ? undefined : this.#handlers.clusterIdOf(name)
    if (recorded === undefined) {
      const isJoined = this.#handlers.clusterIdOf(group) !== undefined
      const why = isJoined ? GROUP_REMOVED : `"${group}" has not joined a cluster`
      const reason = `Broker group "${quoted(name)}" is not in the cluster of "${group}": ${why}`
      return { reason, code: isJoined ? 'group-removed' : 'other' }
    }
    if (isSameOrSuccessor(clusterId, recorded)) return undefined
    // This refusal must not be `group-removed`: the peer would drain itself, and stay drained after a failover to its branch.
    if (supersedes(recorded, clusterId))
      return { reason: `"${group}" knows broker group "${name}" in the later epoch "${recorded}"` }
    return {
      code: 'group-removed',
      reason: `"${group}" knows broker group "${name}" with cluster id "${recorded}", not "${quoted(clusterId)}": ${GROUP_REMOVED}`,
    }
  }
}

function originOf({ fromGroup = '', fromClusterId = '' }: Hello): GroupIdentity {
  return { name: fromGroup, clusterId: fromClusterId }
}

function isSameOrSuccessor(clusterId: string, recorded: string): boolean {
  return clusterId === recorded || supersedes(clusterId, recorded)
}

/** Keeps a refusal that quotes a greeting within the size limit of its reply. */
function quoted(text: string): string {
  return text.slice(0, 128)
}
