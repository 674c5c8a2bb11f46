/** Sends through the spool: directly while it is empty and the broker group answers, and otherwise behind its backlog. */
import { EventEmitter, once } from 'node:events'
import { join } from 'node:path'
import type { CallOptions, Message, RejectedSend, SendResult, Spool, SpoolStatus } from '../api.ts'
import { signalOf } from '../arguments.ts'
import type { Connection } from '../connection.ts'
import { DledgerError, type Outcome } from '../dledger-error.ts'
import { isTransient, publicError } from '../error-mapping.ts'
import { type PreparedMessage, type Send, transmit } from '../send.ts'
import { Resender } from './resender.ts'
import { nameOf, type SpoolStore } from './spool-store.ts'

export interface SpoolerOptions {
  readonly store: SpoolStore
  readonly directory: string
  readonly afterMs: number
}

export class Spooler implements Spool {
  readonly #connection: Connection
  readonly #options: SpoolerOptions
  /** Aborts when the connection closes. */
  readonly #closed: AbortSignal
  /** Emits `change` after each append and each round of resending. */
  readonly #events = new EventEmitter().setMaxListeners(0)
  readonly #running: Promise<void>

  /** Starts to resend what is pending. */
  constructor(connection: Connection, options: SpoolerOptions) {
    this.#connection = connection
    this.#options = options
    this.#closed = connection.closed
    this.#running = this.#run()
  }

  async send(send: Send, signal: AbortSignal | undefined): Promise<SendResult[]> {
    const { store, afterMs } = this.#options
    let outcome: Outcome = 'none'
    if (store.status().pending === 0) {
      try {
        return await transmit(this.#connection, send, { signal, timeoutMs: afterMs })
      } catch (thrown) {
        const error = publicError(thrown)
        if (!isTransient(error)) throw error
        outcome = error.outcome
      }
    }
    if (this.#closed.aborted || signal?.aborted === true) throw this.#connection.interruption(outcome)
    try {
      await store.append(send)
    } catch (thrown) {
      const error = publicError(thrown)
      throw outcome === 'none'
        ? error
        : new DledgerError(error.code, error.message, { outcome, cause: error.cause })
    } finally {
      this.#events.emit('change')
    }
    return send.messages.map(({ messageId }) => ({ status: 'spooled', messageId }))
  }

  status(): SpoolStatus {
    return this.#options.store.status()
  }

  async flush(options?: CallOptions): Promise<void> {
    const scope = this.#connection.scope(signalOf(options))
    try {
      while (this.status().pending > 0) {
        if (scope.signal.aborted) throw this.#connection.interruption('unknown')
        await this.#changed(scope.signal)
      }
    } finally {
      scope.end()
    }
  }

  async *rejected(): AsyncIterableIterator<RejectedSend> {
    const { store, directory } = this.#options
    for (const file of store.rejected()) {
      this.#checkOpen()
      const send = await store.read(file)
      yield {
        code: send === undefined || file.code === undefined ? 'SPOOL_DAMAGED' : file.code,
        file: join(directory, nameOf(file)),
        topic: send?.topic ?? '',
        messages: send?.messages.map(publicMessage) ?? [],
        discard: async () => {
          this.#checkOpen()
          await store.remove([file])
        },
      }
    }
  }

  /** After the connection was closed, resolves when appends and resending have stopped. */
  async stopped(): Promise<void> {
    await this.#running
    await this.#options.store.settled()
  }

  async #run(): Promise<void> {
    const { store, directory } = this.#options
    const resender = new Resender(this.#connection, store, directory, this.#closed)
    while (!this.#closed.aborted) {
      if (store.oldest(1, 0).length === 0) {
        await this.#changed(this.#closed)
      } else {
        await resender.round()
        this.#events.emit('change')
      }
    }
  }

  /** Resolves at the next change, or when the signal aborts. */
  async #changed(signal: AbortSignal): Promise<void> {
    await once(this.#events, 'change', { signal }).catch(() => {})
  }

  /** After `close`, the directory can belong to another client. */
  #checkOpen(): void {
    if (this.#closed.aborted) throw this.#connection.interruption('none')
  }
}

function publicMessage({ bornMs: _bornMs, deliverAtMs, ...message }: PreparedMessage): Message {
  return deliverAtMs === undefined ? message : { ...message, deliverAt: new Date(deliverAtMs) }
}
