/**
 * The calls that run for one incoming connection: bounded by count and bytes, cancelled by their caller or by
 * the end of the connection. What a cancelled call answers is dropped.
 */
import type { NodeId } from '../../base/brand.ts'
import { asBrokerError } from '../../base/defects.ts'
import { BrokerError } from '../../base/errors.ts'
import { REQUESTS_WAITING_MAX } from '../../base/limits.ts'
import { NumberMap } from '../../base/number-map.ts'
import { Aborter, type Signal } from '../../base/signal.ts'
import type { PeerHandlers } from './api.ts'
import { errorBody, numberHead, readCall, readCancel } from './call-codec.ts'
import type { Connection } from './connection.ts'
import { FrameError, FrameKind } from './frame-codec.ts'

/** Requests of calls that run for one connection hold at most so many bytes: 128 MiB. */
export const CALL_BYTES_RUNNING_MAX = 128 * 1024 * 1024

type CallHandlers = Pick<PeerHandlers, 'onCall' | 'holdReply'>

export class CallServer {
  readonly #peer: NodeId
  readonly #connection: Connection
  readonly #handlers: CallHandlers
  /** The calls that somebody still waits for. */
  readonly #running = new NumberMap<number, Aborter>()
  /** One for each held reply that is not written yet. */
  readonly #releases = new Set<() => void>()
  // Rule: both count the calls whose handler is at work, also of those that were given up.
  #count = 0
  #bytes = 0

  constructor(peer: NodeId, connection: Connection, handlers: CallHandlers) {
    this.#peer = peer
    this.#connection = connection
    this.#handlers = handlers
  }

  /** A frame of the connection. Throws `FrameError` when it may not come here. */
  frame(kind: number, body: Uint8Array): void {
    if (kind === FrameKind.call) this.#start(body)
    else if (kind === FrameKind.callCancel) this.#giveUp(readCancel(body))
    else throw new FrameError(`frame kind ${kind} may not come on a connection for calls`)
  }

  /** The connection is gone: every handler learns it, no answer leaves. */
  ended(): void {
    for (const number of this.#running.keys()) this.#giveUp(number)
    for (const release of this.#releases) release()
  }

  #start(body: Uint8Array): void {
    const { number, kind, request } = readCall(body)
    if (this.#running.has(number)) throw new FrameError('two calls have the same number')
    if (this.#count >= REQUESTS_WAITING_MAX || this.#bytes + body.byteLength > CALL_BYTES_RUNNING_MAX) {
      this.#answerError(number, new BrokerError('BUSY', 'the member works on too many calls of this one'))
      return
    }
    const aborter = new Aborter()
    this.#running.set(number, aborter)
    void this.#run(number, aborter, kind, request)
  }

  async #run(number: number, signal: Signal, kind: number, request: Uint8Array): Promise<void> {
    this.#count++
    this.#bytes += request.byteLength
    try {
      const reply = await this.#handlers.onCall(this.#peer, kind, request, signal)
      // The caller may have given up, and used the number again, while the handler was at work.
      if (signal.aborted) return
      this.#running.take(number)
      this.#send(FrameKind.callReply, [numberHead(number), ...reply], this.#hold(kind, reply))
    } catch (error) {
      const failure = asBrokerError(error, { peer: this.#peer, kind })
      if (signal.aborted) return
      this.#running.take(number)
      this.#answerError(number, failure)
    } finally {
      this.#count--
      this.#bytes -= request.byteLength
    }
  }

  #hold(kind: number, reply: readonly Uint8Array[]): (() => void) | undefined {
    const done = this.#handlers.holdReply?.(kind, reply)
    if (done === undefined) return undefined
    const release = (): void => {
      if (this.#releases.delete(release)) done()
    }
    this.#releases.add(release)
    return release
  }

  #answerError(number: number, error: BrokerError): void {
    this.#send(FrameKind.callError, [errorBody(number, error)])
  }

  /** A caller that does not read its answers loses the connection rather than single answers. */
  #send(kind: number, chunks: readonly Uint8Array[], release?: () => void): void {
    if (this.#connection.send(kind, chunks, chunks.length, release)) return
    release?.()
    this.#connection.end('silent', 'the peer does not read its answers')
  }

  #giveUp(number: number): void {
    this.#running.take(number)?.abort(new BrokerError('CANCELLED', 'the caller gave up'))
  }
}
