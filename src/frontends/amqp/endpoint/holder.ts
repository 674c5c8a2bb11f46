/** The part of the holder that is specific to AMQP: the reads of links, their retries, and the changes that concern them. */
import { IDLE_TIMEOUT_MS_DEFAULT } from '../../../base/amqp/amqp-limits.ts'
import { type AmqpStore, DONE, refusedAs, type Request, type Result } from '../../../broker/api/amqp.ts'
import { Holder, type HolderOptions, type HolderProtocol } from '../../../core/holder/holder.ts'
import type { Transport } from '../../../core/holder/ports.ts'
import { Connection } from './connection.ts'
import { CONDITION, CONNECTION_ENDED, faultOf, STOPPING } from './faults.ts'
import type { Authenticate, Fault } from './ports.ts'
import { ReadQueue } from './read-queue.ts'
import type { Counters, Shared } from './shared.ts'
import { Watch } from './watch.ts'

const AMQP: HolderProtocol<Request, Result, Fault> = {
  name: 'AMQP',
  batches: { done: DONE, ended: refusedAs('ended', CONNECTION_ENDED.description) },
  stopping: STOPPING,
  unavailable: (text) => faultOf(CONDITION.forced, text),
  redirected: (text) => faultOf(CONDITION.forced, text),
  describe: ({ condition, description }) => ({ cause: condition, reason: description }),
}

export interface AmqpHolderOptions extends HolderOptions<Request, Result> {
  readonly store: AmqpStore
  readonly authenticate: Authenticate
  /** The limit on the encoded sections of one message. */
  readonly messageBytesMax: () => number
  readonly idleTimeoutMs?: number | undefined
}

export class AmqpHolder extends Holder<Request, Result, Fault, Connection> {
  readonly counters: Counters = {
    published: 0,
    refused: 0,
    delivered: 0,
    skipped: 0,
    committed: 0,
    rolledBack: 0,
    ended: new Map(),
  }
  readonly #shared: Shared

  constructor(options: AmqpHolderOptions) {
    super(AMQP, options)
    const { store } = options
    this.#shared = {
      ...options,
      ...this.parts,
      idleTimeoutMs: options.idleTimeoutMs ?? IDLE_TIMEOUT_MS_DEFAULT,
      counters: this.counters,
      watch: new Watch({
        ...options,
        aborter: () => this.aborter,
        failed: (error) => this.readFailed(error),
      }),
      reads: new ReadQueue(),
      retries: new Set(),
      pauses: new Map(),
      read: (receipts) => this.tryRead((signal) => store.read({ index: this.#readIndex, receipts }, signal)),
      scan: (request) => this.tryRead((signal) => store.scan({ index: this.#readIndex, ...request }, signal)),
    }
  }

  protected get isHolding(): boolean {
    return !this.#shared.watch.isEmpty
  }

  protected connectionOf(transport: Transport): Connection {
    return new Connection(transport, this.#shared)
  }

  protected tick(): boolean {
    const { clock, pauses, retries, work } = this.#shared
    for (const [key, endMono] of pauses) if (clock.mono() >= endMono) pauses.delete(key)
    for (const task of retries) work.add(task)
    retries.clear()
    return false
  }

  protected reset(): void {
    this.#shared.watch.reset()
  }

  /** A read reflects every result and every change that this member has seen. */
  get #readIndex(): number {
    return Math.max(this.#shared.stream.index, this.#shared.watch.index)
  }
}
