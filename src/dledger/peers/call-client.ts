/**
 * The pending calls of one outgoing connection. Calls are concurrent, and replies are matched by call number. Every
 * call ends exactly once: by its reply, its timeout, its signal, or the end of the connection.
 */
import { BrokerError } from '../../base/errors.ts'
import type { Clock } from '../../base/ports.ts'
import { REQUESTS_WAITING_MAX } from '../../base/limits.ts'
import { NumberMap } from '../../base/memory/number-map.ts'
import type { Signal } from '../../base/signal.ts'
import type { CallOptions } from './api.ts'
import { callHead, numberHead, readError, readReply } from './call-codec.ts'
import type { Connection } from './connection.ts'
import { FrameError, FrameKind } from './frame-codec.ts'

const NUMBER_END = 0x1_0000_0000

interface Waiting {
  readonly kind: number
  readonly resolve: (reply: Uint8Array) => void
  readonly reject: (error: BrokerError) => void
  cancelTimer: () => void
  readonly signal: Signal | undefined
  readonly onAbort: () => void
}

export class CallClient {
  readonly #connection: Connection
  readonly #clock: Clock
  readonly #waiting = new NumberMap<number, Waiting>()
  #last = 0

  constructor(connection: Connection, clock: Clock) {
    this.#connection = connection
    this.#clock = clock
  }

  /** See `PeerTransport.call`. */
  call(kind: number, body: readonly Uint8Array[], options: CallOptions): Promise<Uint8Array> {
    const { signal } = options
    if (signal?.aborted === true) return Promise.reject(cancelled('none'))
    if (this.#waiting.size >= REQUESTS_WAITING_MAX) {
      return Promise.reject(new BrokerError('BUSY', 'too many calls to this member are pending'))
    }
    const number = this.#nextNumber()
    const chunks = [callHead(number, kind), ...body]
    if (!this.#connection.send(FrameKind.call, chunks, chunks.length)) {
      return Promise.reject(new BrokerError('BUSY', 'too many bytes are queued for this member'))
    }
    return new Promise((resolve, reject) => {
      const onAbort = (): void => this.#aborted(number, options.lingerMs ?? 0)
      const cancelTimer = this.#clock.timer(options.timeoutMs, () => {
        this.#giveUp(
          number,
          new BrokerError('TIMEOUT', 'the member did not answer in time', { outcome: 'unknown' }),
        )
      })
      this.#waiting.set(number, { kind, resolve, reject, cancelTimer, signal, onAbort })
      signal?.addEventListener('abort', onAbort)
    })
  }

  /** Handles a received frame. Throws `FrameError` if it is not allowed on this connection. */
  frame(kind: number, body: Uint8Array): void {
    if (kind === FrameKind.callReply) {
      const { number, reply } = readReply(body)
      this.#take(number)?.resolve(reply)
    } else if (kind === FrameKind.callError) {
      const { number, error } = readError(body)
      this.#take(number)?.reject(error)
    } else throw new FrameError(`frame kind ${kind} is not allowed on a call connection`)
  }

  /** Rejects all pending calls of this kind with `NO_LEADER` and an unknown outcome. */
  abandon(kind: number, reason: string): void {
    for (const number of this.#waiting.keys()) {
      if (this.#waiting.get(number)?.kind !== kind) continue
      this.#giveUp(number, new BrokerError('NO_LEADER', reason, { outcome: 'unknown' }))
    }
  }

  /** Rejects all pending calls, because the connection has ended. */
  ended(error: BrokerError): void {
    for (const number of this.#waiting.keys()) this.#take(number)?.reject(error)
  }

  #aborted(number: number, lingerMs: number): void {
    const waiting = this.#waiting.get(number)
    if (waiting === undefined) return
    if (lingerMs === 0) return this.#giveUp(number, cancelled('unknown'))
    this.#sendCancel(number)
    waiting.cancelTimer()
    waiting.cancelTimer = this.#clock.timer(lingerMs, () => {
      this.#take(number)?.reject(cancelled('unknown'))
    })
  }

  #giveUp(number: number, error: BrokerError): void {
    const waiting = this.#take(number)
    if (waiting === undefined) return
    this.#sendCancel(number)
    waiting.reject(error)
  }

  #sendCancel(number: number): void {
    this.#connection.send(FrameKind.callCancel, [numberHead(number)], 1)
  }

  /** Removes a pending call; `undefined` if it has already ended. */
  #take(number: number): Waiting | undefined {
    const waiting = this.#waiting.take(number)
    waiting?.cancelTimer()
    waiting?.signal?.removeEventListener('abort', waiting.onAbort)
    return waiting
  }

  #nextNumber(): number {
    do this.#last = (this.#last + 1) % NUMBER_END
    while (this.#waiting.has(this.#last))
    return this.#last
  }
}

function cancelled(outcome: 'none' | 'unknown'): BrokerError {
  return new BrokerError('CANCELLED', 'the call was cancelled', { outcome })
}
