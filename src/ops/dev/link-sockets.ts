/**
 * The peer sockets of a development member, which cut and delay its links on order. Only the member that dials knows
 * both ends of a connection from its first byte, so that member applies the faults of both directions.
 *
 * A cut behaves as dropped packets do under TCP: bytes and the end of a connection are held back, and arrive in order
 * after the heal. The transport gives up a silent connection within an election timeout, which bounds what is held.
 */
import { createServer, Socket, type TcpNetConnectOpts } from 'node:net'
import type { Clock } from '../../base/ports.ts'
import type { Sockets } from '../../dledger/peers/api.ts'
import type { LinkFault, MemberOrder } from './control.ts'

type LinkOrder = Extract<MemberOrder, { type: 'setLinkFaults' }>
type Effect = Omit<LinkFault, 'from' | 'to'>

const CUT: Effect = { isCut: true }
const ARRIVALS: ReadonlySet<string | symbol> = new Set(['data', 'end', 'error', 'close'])

export class LinkSockets implements Sockets {
  readonly createServer: Sockets['createServer'] = createServer
  readonly #clock: Clock
  readonly #open = new Set<LinkSocket>()
  #order: LinkOrder | undefined

  constructor(clock: Clock) {
    this.#clock = clock
  }

  readonly connect = (target: TcpNetConnectOpts): Socket => {
    const socket = new LinkSocket(target, this.#clock)
    this.#open.add(socket)
    socket.once('close', () => this.#open.delete(socket))
    this.#applyTo(socket)
    return socket
  }

  /** Replaces the faults of all open and future connections. */
  setFaults(order: LinkOrder): void {
    this.#order = order
    for (const socket of this.#open) this.#applyTo(socket)
  }

  #applyTo(socket: LinkSocket): void {
    const { member = 0, peerPorts = [], faults = [] } = this.#order ?? {}
    const peer = peerPorts.indexOf(socket.target.port) + 1
    socket.setEffects(
      faults.find(({ from, to }) => from === member && to === peer),
      faults.find(({ from, to }) => from === peer && to === member),
    )
  }
}

/** A socket whose writes and events pass through a lane each. A clear lane costs one check per write or read. */
class LinkSocket extends Socket {
  readonly target: TcpNetConnectOpts
  readonly #outbound: Lane
  readonly #inbound: Lane
  #isDialed = false
  #isAbandoned = false

  constructor(target: TcpNetConnectOpts, clock: Clock) {
    super(target)
    this.target = target
    this.#outbound = new Lane(clock)
    this.#inbound = new Lane(clock)
  }

  /** Dials as soon as neither direction is cut, because TCP's handshake needs both. */
  setEffects(outbound: Effect | undefined, inbound: Effect | undefined): void {
    if (!this.#isDialed) {
      if (this.destroyed || outbound?.isCut || inbound?.isCut) return this.#outbound.setEffect(CUT)
      this.#isDialed = true
      this.connect(this.target)
      // Node's `connect` assigns its own `write` to the instance, which would hide the method below.
      Reflect.deleteProperty(this, 'write')
    }
    this.#outbound.setEffect(outbound)
    this.#inbound.setEffect(inbound)
  }

  override write(chunk: Uint8Array | string, ...rest: unknown[]): boolean {
    if (this.#outbound.isClear) return super.write(chunk, ...(rest as []))
    // The owner of a destroyed socket may have reused the chunk.
    this.#outbound.add(() => this.#isAbandoned || super.write(chunk, ...(rest as [])))
    return true
  }

  override emit(event: string | symbol, ...values: unknown[]): boolean {
    if (!ARRIVALS.has(event) || this.#inbound.isClear) return super.emit(event, ...values)
    this.#inbound.add(() => super.emit(event, ...values))
    return true
  }

  /** The peer would take a close that crosses a cut for the exit of this process. */
  override destroy(error?: Error): this {
    if (error || this.readableEnded || !this.#isDialed || this.#outbound.isClear) return super.destroy(error)
    this.#isAbandoned = true
    this.#outbound.add(() => super.destroy())
    return this.unref()
  }
}

/** One direction of a connection. Jitter never reorders it, as TCP would not. */
class Lane {
  readonly #clock: Clock
  readonly #held: { readonly dueMono: number; readonly deliver: () => void }[] = []
  #effect: Effect | undefined
  #cancelTimer: (() => void) | undefined

  constructor(clock: Clock) {
    this.#clock = clock
  }

  get isClear(): boolean {
    return this.#effect === undefined && this.#held.length === 0
  }

  setEffect(effect: Effect | undefined): void {
    this.#effect = effect
    this.#schedule()
  }

  add(deliver: () => void): void {
    const { delayMs = 0, jitterMs = 0 } = this.#effect ?? {}
    this.#held.push({ dueMono: this.#clock.mono() + delayMs + jitterMs * (2 * Math.random() - 1), deliver })
    if (this.#held.length === 1) this.#schedule()
  }

  /** The time until the next delivery; `undefined` if the lane is empty or cut. */
  #waitMs(): number | undefined {
    const [next] = this.#held
    if (next === undefined || this.#effect?.isCut) return undefined
    return this.#effect === undefined ? 0 : Math.max(0, next.dueMono - this.#clock.mono())
  }

  #schedule(): void {
    this.#cancelTimer?.()
    const waitMs = this.#waitMs()
    if (waitMs === undefined) return
    this.#cancelTimer = this.#clock.timer(waitMs, () => {
      while (this.#waitMs() === 0) this.#held.shift()?.deliver()
      this.#schedule()
    })
  }
}
