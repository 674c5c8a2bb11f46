/**
 * Empties the spool. The sends of one topic are stored in the order in which they were spooled. Consecutive sends are
 * merged into batches, so that the spool drains faster than a producer can fill it. A topic whose sends are refused with
 * UNAUTHENTICATED is suspended for a pause: the user may lack a permission on that topic alone, and may yet get it.
 */
import { join } from 'node:path'
import { appendTo } from '../../base/collections.ts'
import { BATCH_MESSAGES_MAX } from '../../base/limits.ts'
import type { Connection } from '../connection.ts'
import { DledgerError, type ErrorCode } from '../dledger-error.ts'
import { isTransient, publicError } from '../error-mapping.ts'
import { type Send, transmit } from '../send.ts'
import { nameOf, type SpoolFile, type SpoolStore } from './spool-store.ts'

const ROUND_FILES_MAX = 64
const ROUND_BYTES_MAX = 4 * 1024 * 1024
const RETRY_PAUSE_MS = 1_000
/** These are faults of the client's settings or state. They say nothing about a message, so it stays pending. */
const CLIENT_FAULTS: readonly ErrorCode[] = ['CLOSED', 'NOT_IMPLEMENTED', 'TLS_FAILED']

interface Spooled {
  readonly file: SpoolFile
  readonly send: Send
}

/** Consecutive sends of one client id and namespace to one topic. */
type Batch = [Spooled, ...Spooled[]]

export class Resender {
  readonly #connection: Connection
  readonly #store: SpoolStore
  readonly #directory: string
  readonly #signal: AbortSignal
  /** The topic of each file that has been read, so that the files of a suspended topic are not read again. */
  readonly #topicKeys = new WeakMap<SpoolFile, string>()
  readonly #suspendedKeys = new Set<string>()
  /** All suspensions end one pause after the latest, so that many refused topics leave time for the topics behind them. */
  #resumeMono = 0

  /** `signal` aborts when the client closes. */
  constructor(connection: Connection, store: SpoolStore, directory: string, signal: AbortSignal) {
    this.#connection = connection
    this.#store = store
    this.#directory = directory
    this.#signal = signal
  }

  /** Resends or rejects the oldest pending sends. Waits out failures, and returns early only when the client closes. */
  async round(): Promise<void> {
    // Rule: suspensions end only here, so a round never takes a send whose predecessor it has skipped.
    if (this.#connection.options.clock.mono() >= this.#resumeMono) this.#suspendedKeys.clear()
    const files = this.#store.oldest(ROUND_FILES_MAX, ROUND_BYTES_MAX, (file) => this.#isSuspended(file))
    if (files.length === 0) return this.#connection.pause(RETRY_PAUSE_MS, this.#signal)
    const sends = await Promise.all(files.map((file) => this.#persist(() => this.#store.read(file))))
    if (this.#signal.aborted) return
    const intact: Spooled[] = []
    for (const [i, file] of files.entries()) {
      const send = sends[i]
      if (send === undefined) {
        const reason = new DledgerError('SPOOL_DAMAGED', 'its file is corrupt', { outcome: 'unknown' })
        await this.#reject(file, reason)
        continue
      }
      this.#topicKeys.set(file, topicKeyOf(send))
      intact.push({ file, send })
    }
    await Promise.all(batchesOf(intact).map((batch) => this.#resend(batch)))
  }

  #isSuspended(file: SpoolFile): boolean {
    const key = this.#topicKeys.get(file)
    return key !== undefined && this.#suspendedKeys.has(key)
  }

  async #resend(batch: Batch): Promise<void> {
    if (this.#isSuspended(batch[0].file)) return
    const send = { ...batch[0].send, messages: batch.flatMap((spooled) => spooled.send.messages) }
    const result = await this.#persist(() =>
      transmit(this.#connection, send, {}).catch((thrown: unknown) => {
        const error = publicError(thrown)
        if (isRefusal(error)) return error
        throw error
      }),
    )
    if (result === undefined) return
    if (!(result instanceof DledgerError)) {
      await this.#persist(() => this.#store.remove(batch.map(({ file }) => file)))
    } else if (result.code === 'UNAUTHENTICATED') {
      this.#suspendedKeys.add(topicKeyOf(send))
      this.#resumeMono = this.#connection.options.clock.mono() + RETRY_PAUSE_MS
      this.#connection.options.report(result)
    } else if (batch.length === 1) {
      await this.#reject(batch[0].file, result)
    } else {
      // The broker refuses a batch as a whole, so each send is judged alone.
      for (const spooled of batch) await this.#resend([spooled])
    }
  }

  async #reject(file: SpoolFile, reason: DledgerError): Promise<void> {
    const rejected = await this.#persist(() => this.#store.reject(file, reason.code))
    if (rejected === undefined) return
    const message = `a spooled send was set aside as ${join(this.#directory, nameOf(rejected))}: ${reason.message}`
    // An attempt before the send was spooled, or by an earlier process, may have stored it.
    this.#connection.options.report(
      new DledgerError(reason.code, message, { outcome: 'unknown', cause: reason }),
    )
  }

  /** Repeats one step until it succeeds, so that a disk error never repeats a send. `undefined` after `close`. */
  async #persist<T>(step: () => Promise<T>): Promise<T | undefined> {
    for (;;) {
      try {
        return await step()
      } catch (error) {
        if (this.#signal.aborted) return undefined
        this.#connection.options.report(publicError(error))
        await this.#connection.pause(RETRY_PAUSE_MS, this.#signal)
      }
    }
  }
}

function topicKeyOf({ namespace, topic }: Send): string {
  return JSON.stringify([namespace, topic])
}

function isRefusal(error: DledgerError): boolean {
  return !isTransient(error) && !CLIENT_FAULTS.includes(error.code)
}

/** One batch per topic, from the longest prefix that has one client id and namespace, and fits the limit of a batch. */
function batchesOf(all: readonly Spooled[]): Batch[] {
  const batches = new Map<string, Batch>()
  let messageCount = 0
  for (const spooled of all) {
    const { clientId, namespace, topic, messages } = spooled.send
    messageCount += messages.length
    const isSameSender = clientId === all[0]?.send.clientId && namespace === all[0].send.namespace
    if (batches.size > 0 && (!isSameSender || messageCount > BATCH_MESSAGES_MAX)) break
    appendTo(batches, topic, spooled)
  }
  return [...batches.values()]
}
