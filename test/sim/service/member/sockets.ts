/** Simulated TCP for the production peer transport. Data waits during a cut, as it does while TCP retransmits. */
import { EventEmitter } from 'node:events'
import type { Prng } from '../../../../src/base/prng.ts'
import type { Sockets } from '../../../../src/dledger/peers/api.ts'
import type { Scheduler } from '../../shared/scheduler.ts'
import { stub } from '../checks/status.ts'

const RETRANSMIT_US = 200_000
const NO_BYTES = Buffer.alloc(0)

export interface SocketNetworkOptions {
  readonly scheduler: Scheduler
  readonly prng: Prng
  readonly linkUs: number
  /** Whether packets pass between two peer addresses. */
  readonly isLinked: (from: string, to: string) => boolean
}

/** The sockets of one process. */
export interface Stack extends Sockets {
  /** Called when the process has ended. */
  close(): void
}

export interface Receiver {
  readonly destroyed: boolean
  reset?(code: string): void
}

/** Sends in one direction of a connection. `arrive` is called for each piece of `bytes`, and at least once. */
export type Flow = (receiver: Receiver | undefined, arrive: (piece: Buffer) => void, bytes?: Buffer) => void

interface Packet {
  readonly due: number
  readonly receiver: Receiver | undefined
  readonly arrive: () => void
}

export class SocketNetwork {
  /** The two directions of a new connection. */
  openFlows = (from: string, to: string): readonly [Flow, Flow] => [
    this.#lineOf(from, to),
    this.#lineOf(to, from),
  ]
  readonly #options: SocketNetworkOptions
  readonly #listeners = new Map<string, (socket: SimSocket) => void>()
  readonly #lines = new Map<string, Flow>()
  readonly #open = new Set<SimSocket>()

  constructor(options: SocketNetworkOptions) {
    this.#options = options
  }

  isListening(address: string): boolean {
    return this.#listeners.has(address)
  }

  /** Resets one connection. */
  breakAny(): void {
    if (this.#open.size > 0) this.#options.prng.pick([...this.#open]).reset('ECONNRESET')
  }

  stackAt(address: string): Stack {
    const own = new Set<SimSocket>()
    let isClosed = false
    const adopt = (socket: SimSocket): SimSocket => {
      for (const set of [own, this.#open]) set.add(socket)
      socket.onDestroyed = () => own.delete(socket) && this.#open.delete(socket)
      if (isClosed) socket.abandon()
      return socket
    }
    return {
      connect: (target) => stub(this.#connect(adopt, address, `${target.host}:${target.port}`)),
      createServer: (_, accepted) =>
        stub(
          Object.assign(new EventEmitter(), {
            listen: (_address: unknown, listening: () => void) => {
              if (!isClosed) this.#listeners.set(address, (socket) => accepted(stub(adopt(socket))))
              listening()
            },
          }),
        ),
      close: () => {
        isClosed = true
        this.#listeners.delete(address)
        for (const socket of own) socket.abandon()
      },
    }
  }

  #connect(adopt: (socket: SimSocket) => SimSocket, from: string, to: string): SimSocket {
    const [there, back] = this.openFlows(from, to)
    const client = adopt(new SimSocket(there))
    there(client, () => {
      const accept = this.#listeners.get(to)
      if (accept === undefined) return back(client, () => client.reset('ECONNREFUSED'))
      const server = Object.assign(new SimSocket(back), { remoteAddress: from })
      back(undefined, () => client.connected(server))
      server.connected(client)
      accept(server)
    })
    return client
  }

  #lineOf(from: string, to: string): Flow {
    const line = this.#lines.get(`${from} ${to}`) ?? this.newLine(from, to)
    this.#lines.set(`${from} ${to}`, line)
    return line
  }

  /**
   * One direction between two processes, by default for all their connections. Whatever is sent at one instant arrives in one
   * event, which saves most events. `extraUs` adds to the latency of each event.
   */
  newLine(from: string, to: string, extraUs = (): number => 0): Flow {
    const { scheduler, prng, linkUs, isLinked } = this.#options
    let packets: Packet[] = []
    let [sentAt, due, isBlocked] = [-1, 0, false]
    const retransmit = (): void => {
      isBlocked = false
      deliver()
    }
    const deliver = (): void => {
      if (isBlocked) return
      if (isLinked(from, to)) {
        while ((packets[0]?.due ?? Infinity) <= scheduler.now) packets.shift()?.arrive()
        return
      }
      packets = packets.filter(({ receiver }) => receiver?.destroyed !== true)
      isBlocked = packets.length > 0
      if (isBlocked) scheduler.at(scheduler.now + RETRANSMIT_US, retransmit)
    }
    return (receiver, arrive, bytes = NO_BYTES) => {
      if (sentAt !== scheduler.now) {
        sentAt = scheduler.now
        due = Math.max(due, sentAt + prng.below(linkUs, 50) + extraUs())
        scheduler.at(due, deliver)
      }
      packets.push({ due, receiver, arrive: () => arrive(bytes) })
    }
  }
}

/** The part of `net.Socket` that the peer transport uses. */
class SimSocket extends EventEmitter {
  readonly writableLength = 0
  destroyed = false
  onDestroyed: () => void = () => undefined
  readonly #send: Flow
  readonly #unread: Buffer[] = []
  #unsent: Buffer[] = []
  #peer: SimSocket | undefined
  #isPaused = false

  constructor(send: Flow) {
    super()
    this.#send = send
  }

  connected(peer: SimSocket): void {
    this.#peer = peer
    if (this.destroyed) return this.end()
    this.emit('connect')
    for (const chunk of this.#unsent) this.write(chunk)
    this.#unsent = []
  }

  write(chunk: Uint8Array, written?: () => void): void {
    if (this.destroyed) return
    const [copy, peer] = [Buffer.from(chunk), this.#peer]
    if (peer === undefined) this.#unsent.push(copy)
    else this.#send(peer, (piece) => peer.#received(piece), copy)
    if (written !== undefined) queueMicrotask(written)
  }

  read(): Buffer | null {
    return this.#unread.shift() ?? null
  }

  unshift(chunk: Buffer): void {
    this.#unread.unshift(chunk)
    queueMicrotask(() => this.#flow())
  }

  pause(): void {
    this.#isPaused = true
  }

  resume(): void {
    this.#isPaused = false
    queueMicrotask(() => this.#flow())
  }

  end(): void {
    const peer = this.#peer
    if (peer !== undefined) this.#send(peer, () => peer.destroy())
  }

  destroy(): void {
    if (this.destroyed) return
    this.destroyed = true
    this.onDestroyed()
    this.end()
    queueMicrotask(() => this.emit('close'))
  }

  reset(code: string): void {
    if (!this.destroyed) this.emit('error', new Error(code))
    this.destroy()
  }

  /** The process has ended, so only the peer notices. */
  abandon(): void {
    this.destroy()
    this.emit = () => false
  }

  setNoDelay(): void {}
  setKeepAlive(): void {}
  cork(): void {}
  uncork(): void {}

  #received(chunk: Buffer): void {
    this.#unread.push(chunk)
    if (this.listenerCount('data') === 0) this.emit('readable')
    else this.#flow()
  }

  #flow(): void {
    while (!this.#isPaused && !this.destroyed && this.#unread.length > 0)
      this.emit('data', this.#unread.shift())
  }
}
