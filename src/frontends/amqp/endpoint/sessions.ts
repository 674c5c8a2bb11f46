/** The sessions of an open connection. The server uses the client's channel numbers and link handles as its own. */
import {
  FRAME_BYTES_MAX,
  LINKS_PER_CONNECTION_MAX,
  SESSIONS_PER_CONNECTION_MAX,
} from '../../../base/amqp/amqp-limits.ts'
import { assert, unreachable } from '../../../base/assert.ts'
import { decodePerformative } from '../codec/decode.ts'
import type { FrameReader } from '../codec/frame-reader.ts'
import {
  type Attach,
  type Begin,
  type Close,
  type Open,
  type Performative,
  ProtocolFault,
} from '../codec/performatives.ts'
import { CONDITION, faultOf } from './faults.ts'
import type { Host } from './host.ts'
import type { Fault } from './ports.ts'
import { HANDLES_MAX, Session } from './session.ts'
import { Settlements } from './settlements.ts'
import { Transactions } from './transactions.ts'

/** The estimated memory of a session and of a link. */
const SESSION_BYTES = 1_024
const LINK_BYTES = 2_048
const TOO_MANY_LINKS = faultOf(CONDITION.limit, `a connection has at most ${LINKS_PER_CONNECTION_MAX} links`)

export class Sessions {
  readonly #host: Host
  readonly #byChannel = new Map<number, Session>()
  /** The links of all sessions, including refused links that the client has not detached yet. */
  #linkCount = 0

  constructor(host: Omit<Host, 'settlements' | 'transactions' | 'sources' | 'blocked' | 'review'>) {
    const settlements = new Settlements({ ...host, work: host.shared.work })
    const transactions = new Transactions({ ...host, settlements })
    this.#host = {
      ...host,
      settlements,
      transactions,
      sources: new Map(),
      blocked: new Set(),
      review: () => this.review(),
    }
  }

  /**
   * Detaches the links whose permission was revoked, and returns a fault only if the whole connection must end. Qpid JMS never
   * reconnects after a `close` with `unauthorized-access`.
   */
  review(): Fault | undefined {
    const { permissions, sources, containerId } = this.#host
    if (permissions.review(() => sources.values(), containerId) === undefined) return undefined
    const fault = permissions.review(() => [], containerId)
    if (fault !== undefined) return fault
    for (const source of sources.values()) {
      const revocation = permissions.sourceFault(source, containerId)
      if (revocation !== undefined) source.fail(revocation)
    }
    return undefined
  }

  handle(channel: number, frame: Exclude<Performative, Open | Close>, payload: Uint8Array): void {
    if (frame.type === 'begin') return this.#begin(channel, frame)
    const session = this.#byChannel.get(channel)
    if (session === undefined) throw new ProtocolFault(CONDITION.framing, `channel ${channel} has no session`)
    if (frame.type !== 'end' && !session.admits(frame)) return
    switch (frame.type) {
      case 'transfer':
        return session.transfer(frame, payload)
      case 'disposition':
        return session.disposition(frame)
      case 'flow':
        return session.flow(frame)
      case 'attach':
        return this.#attach(session, frame)
      case 'detach':
        session.detach(frame)
        return this.#countLinks(-1)
      case 'end':
        this.#byChannel.delete(channel)
        this.#countLinks(-session.linkCount)
        this.#host.memory.keep(-SESSION_BYTES)
        return session.end(frame.error !== undefined)
      default:
        unreachable(frame)
    }
  }

  drained(): void {
    const { blocked, shared } = this.#host
    for (const task of blocked) shared.work.add(task)
    blocked.clear()
  }

  /** Applies the acknowledgements among the frames that the connection will no longer handle. */
  salvage(frames: FrameReader): void {
    for (
      let frame = frames.next(FRAME_BYTES_MAX);
      frame !== undefined;
      frame = frames.next(FRAME_BYTES_MAX)
    ) {
      if (frame.body.length === 0) continue
      const { performative } = decodePerformative(frame.body)
      if (performative.type === 'disposition') this.#byChannel.get(frame.channel)?.disposition(performative)
      // A later session on the same channel reuses delivery ids, so its dispositions must not settle this session's deliveries.
      if (performative.type === 'end') {
        this.#byChannel.get(frame.channel)?.stop()
        this.#byChannel.delete(frame.channel)
      }
    }
  }

  /** Ends the connection in the log, which ends its links and returns its unsettled deliveries. */
  close(isLost: boolean, isExcused: boolean): void {
    const { connection, requests, settlements, shared } = this.#host
    try {
      for (const session of this.#byChannel.values()) session.stop()
      if (isExcused) for (const { unsettled } of this.#byChannel.values()) unsettled.excuseAll()
      settlements.flush()
    } finally {
      requests.submit({ type: 'close', connection, isLost }, () => shared.watch.delete(connection))
    }
  }

  #begin(channel: number, begin: Begin): void {
    if (channel >= SESSIONS_PER_CONNECTION_MAX)
      throw new ProtocolFault(
        CONDITION.framing,
        `a connection has at most ${SESSIONS_PER_CONNECTION_MAX} sessions`,
      )
    // The server begins no sessions, so it ignores `remote-channel`, which AMQP.Net Lite 2.4.8 sets to 0.
    if (this.#byChannel.has(channel))
      throw new ProtocolFault(CONDITION.illegalState, `unexpected begin on channel ${channel}`)
    this.#host.memory.keep(SESSION_BYTES)
    this.#byChannel.set(channel, new Session(this.#host, channel, begin))
  }

  #attach(session: Session, attach: Attach): void {
    if (this.#linkCount === HANDLES_MAX) throw new ProtocolFault(CONDITION.limit, TOO_MANY_LINKS.description)
    session.attach(attach, this.#linkCount < LINKS_PER_CONNECTION_MAX ? undefined : TOO_MANY_LINKS)
    this.#countLinks(1)
  }

  #countLinks(change: number): void {
    this.#linkCount += change
    assert(this.#linkCount >= 0, 'each link is removed once')
    this.#host.memory.keep(change * LINK_BYTES)
  }
}
