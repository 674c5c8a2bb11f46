/** Exchanges numbered keepalives with each peer, and knows which links are impaired, in either direction. */
import type { NodeId } from '../../base/brand.ts'
import type { Logger } from '../../base/ports.ts'
import { encodeKeepalive } from '../peers/keepalive-codec.ts'
import { IdleLink } from './idle-link.ts'
import { type Arrivals, InboundLink } from './inbound-link.ts'

/** The padding exceeds a jumbo frame, so it fills a packet on any network. It still fits TCP's initial window. */
export const PADDING_BYTES = 10 * 1024
const PADDING = new Uint8Array(PADDING_BYTES)
/** The interval of padded keepalives while a link is suspect. More would add to the load of a slow network. */
export const SUSPECT_PADDING_TICKS = 8
/** The interval of padded keepalives while no link is suspect, so that an idle group finds a fault before its clients do. */
const IDLE_PADDING_TICKS = 48
/** A gap of this many ticks between two ticks is a pause of the process, in which peers may close its connections. */
const PAUSE_TICKS = 3
const PAUSE_NOTICE_TICKS = 8

export interface MonitoredConnection {
  /** Whether the operating system has taken everything that was sent. */
  readonly isDrained: boolean
  takeArrivals(): Arrivals
  sendKeepalive(body: readonly Uint8Array[]): void
  /** Another connection has carried this tick's keepalive to the peer. */
  countAsSent(): void
  /** Another connection has carried the peer's keepalive. */
  countAsReceived(): void
}

/** The connections with one peer. */
export interface PeerConnections {
  /** As in `InboundLink.tick`. */
  readonly slots: readonly (MonitoredConnection | undefined)[]
  /** The connection that carries padding. A network that drops the padding must not block urgent frames. */
  readonly bulk: MonitoredConnection | undefined
}

/** The throughput of each direction that is impaired, in bytes per tick. */
export interface Impairment {
  readonly inbound: number | undefined
  readonly outbound: number | undefined
}

/** Acts on the state of the links. */
export interface LinkObserver {
  tick(): void
  isOnProbation(peer: NodeId): boolean
}

interface Link {
  readonly inbound: InboundLink
  readonly idle: IdleLink
  paddedTick: number
  padded: MonitoredConnection | undefined
}

export class LinkMonitor {
  readonly tickMs: number
  observer: LinkObserver | undefined
  readonly #sender: number
  readonly #logger: Logger
  readonly #links = new Map<NodeId, Link>()
  #tick = 0
  #pausedTick = Number.NEGATIVE_INFINITY

  /** `sender` is as in `Keepalive`. */
  constructor(sender: number, tickMs: number, logger: Logger) {
    this.#sender = sender
    this.tickMs = tickMs
    this.#logger = logger
  }

  /** `undefined` if both directions work, and while the peer is silent. */
  impairmentOf(peer: NodeId): Impairment | undefined {
    const link = this.#links.get(peer)?.inbound
    if (link?.report === undefined) return undefined
    const [inbound, outbound] = [link.impairedBytesPerTick, link.report.impairedBytesPerTick]
    return inbound === undefined && outbound === undefined ? undefined : { inbound, outbound }
  }

  /** Whether the peer is heard, and both directions work. */
  isSound(peer: NodeId): boolean {
    return this.#links.get(peer)?.inbound.report !== undefined && this.impairmentOf(peer) === undefined
  }

  /** Whether the peer is heard, and each direction works or is recovering. */
  isTimely(peer: NodeId): boolean {
    const link = this.#links.get(peer)?.inbound
    if (link?.report === undefined) return false
    return [link, link.report].every((one) => one.impairedBytesPerTick === undefined || one.isRecovering)
  }

  /**
   * Whether the link is impaired or silent, and the peer has found its links to a majority to be much better. A very bad link
   * can deliver a heartbeat of the leader long after its last keepalive.
   */
  isBlamedBy(peer: NodeId): boolean {
    return this.#links.get(peer)?.inbound.isOnProbation === true && !this.isSound(peer)
  }

  /** `elapsedMs` is the time since the last tick. */
  tick(peers: ReadonlyMap<NodeId, PeerConnections>, elapsedMs: number): void {
    this.#tick++
    if (elapsedMs >= PAUSE_TICKS * this.tickMs) this.#pausedTick = this.#tick
    for (const peer of this.#links.keys()) if (!peers.has(peer)) this.#links.delete(peer)
    for (const [peer, connections] of peers) this.#receive(peer, connections)
    this.observer?.tick()
    // A fault of this member's own interface may have met the data of only one peer.
    const wantsPadding = [...this.#links.values()].some(({ inbound }) => inbound.isSuspect)
    for (const [peer, connections] of peers) this.#send(peer, connections, wantsPadding)
  }

  get #wasPaused(): boolean {
    return this.#tick - this.#pausedTick < PAUSE_NOTICE_TICKS
  }

  #linkOf(peer: NodeId): Link {
    const link = this.#links.get(peer) ?? {
      inbound: new InboundLink(),
      idle: new IdleLink(),
      paddedTick: this.#tick,
      padded: undefined,
    }
    this.#links.set(peer, link)
    return link
  }

  #receive(peer: NodeId, { slots }: PeerConnections): void {
    const { inbound, idle } = this.#linkOf(peer)
    const before = inbound.impairedBytesPerTick
    const arrivals = idle.complete(slots.map((connection) => connection?.takeArrivals()))
    for (const [slot, connection] of slots.entries())
      if (arrivals[slot]?.keepalive !== undefined) connection?.countAsReceived()
    inbound.tick(arrivals, this.#wasPaused)
    const isSound = this.isSound(peer) && !inbound.isSuspect && !this.#wasPaused
    idle.tick(isSound && arrivals.every((one) => one?.hasData === false))
    const after = inbound.impairedBytesPerTick
    if (before === undefined && after !== undefined)
      this.#logger.warn({ peer, bytesPerSecond: this.perSecond(after) }, 'link from peer is impaired')
    if (before !== undefined && after === undefined)
      this.#logger.info({ peer }, 'link from peer has recovered')
  }

  perSecond(bytesPerTick: number): number {
    return Math.round((bytesPerTick * 1000) / this.tickMs)
  }

  #send(peer: NodeId, { slots, bulk }: PeerConnections, wantsPadding: boolean): void {
    const link = this.#linkOf(peer)
    const isIdle = link.idle.isIdle && !wantsPadding
    const isRotating = isIdle && link.inbound.report?.isIdle === true
    const head = encodeKeepalive({
      sender: this.#sender,
      tick: this.#tick,
      wantsPadding,
      wasPaused: this.#wasPaused,
      impairedBytesPerTick: link.inbound.impairedBytesPerTick,
      isRecovering: link.inbound.isRecovering,
      isProbation: this.observer?.isOnProbation(peer) === true,
      isIdle,
      isRotating,
    })
    const isPadded = bulk?.isDrained === true && this.#isPaddingDue(link, bulk, wantsPadding)
    if (isPadded) {
      link.paddedTick = this.#tick
      link.padded = bulk
    }
    for (const [slot, connection] of slots.entries()) {
      if (isPadded && connection === bulk) connection.sendKeepalive([head, PADDING])
      else if (isRotating && slot !== this.#tick % slots.length) connection?.countAsSent()
      else connection?.sendKeepalive([head])
    }
  }

  /** A connection that padding has blocked is redialed, and would look sound until the next padding. */
  #isPaddingDue(
    { inbound, paddedTick, padded }: Link,
    bulk: MonitoredConnection,
    isSuspect: boolean,
  ): boolean {
    if (inbound.report === undefined) return false
    const ticks = this.#tick - paddedTick
    if (!isSuspect && !inbound.report.wantsPadding) return ticks >= IDLE_PADDING_TICKS
    return ticks >= SUSPECT_PADDING_TICKS || bulk !== padded
  }
}
