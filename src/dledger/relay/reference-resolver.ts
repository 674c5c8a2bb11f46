/**
 * Turns append references into ordinary appends, by reading their records from the site's relay.
 *
 * The relay's log may have changed since the leader sent the reference. The records are the leader's if the last one
 * has the expected index and term (Log Matching, thesis 3.5) and they form one chain. This module checks the term; the
 * count, indexes and chain are checked as in every append. An unresolved reference is dropped, as any message may be.
 */
import { type LogIndex, logIndex, type NodeId } from '../../base/brand.ts'
import { BytesError } from '../../base/bytes.ts'
import { BrokerError, messageOf } from '../../base/errors.ts'
import { REPAIR_BYTES_MAX } from '../../base/limits.ts'
import type { Logger } from '../../base/ports.ts'
import { parseHeader, type RecordHeader } from '../log/files/record-codec.ts'
import type { LogStore } from '../log/log-store.ts'
import { decodeRaft } from '../peers/index.ts'
import type { LogSource } from '../repair/repair-codec.ts'
import { type AppendReference, decodeReference, isReference } from './append-reference.ts'

/** Later messages are dropped. The leader's window limits the bytes of those that wait. */
const WAITING_MAX = 1_024

export interface ReferenceResolverOptions {
  readonly log: LogStore
  readonly source: LogSource
  readonly logger: Logger
  /** Handles an ordinary Raft message. */
  readonly deliver: (from: NodeId, body: Uint8Array) => void
  readonly failed: (error: unknown) => void
}

export class ReferenceResolver {
  readonly #options: ReferenceResolverOptions
  /** The reference that is being resolved, and the appends that follow it. */
  #waiting: { readonly from: NodeId; readonly body: Uint8Array }[] = []
  /** Records that were read for the references that wait. */
  #readAhead: { readonly relay: NodeId; readonly records: Uint8Array } | undefined
  #isFailing = false

  constructor(options: ReferenceResolverOptions) {
    this.#options = options
  }

  /** Takes a reference, or an append that must wait for one. Returns false for a message to handle immediately. */
  take(from: NodeId, body: Uint8Array): boolean {
    const { length } = this.#waiting
    if (!isReference(body) && (length === 0 || !this.#isAheadOfLog(body))) return false
    if (length < WAITING_MAX) this.#waiting.push({ from, body })
    if (length === 0) this.#drain().catch(this.#options.failed)
    return true
  }

  stop(): void {
    this.#waiting = []
  }

  #isAheadOfLog(body: Uint8Array): boolean {
    const decoded = decodeRaft(body)
    if (decoded.type !== 'message' || decoded.message.type !== 'append') return false
    return decoded.message.prevIndex > this.#options.log.lastIndex
  }

  async #drain(): Promise<void> {
    const waiting = this.#waiting
    try {
      for (let next = waiting[0]; next !== undefined; next = waiting[0]) {
        const body = isReference(next.body) ? await this.#resolve(decodeReference(next.body)) : next.body
        if (waiting !== this.#waiting) return
        waiting.shift()
        this.#options.deliver(next.from, body)
      }
      this.#isFailing = false
    } catch (error) {
      if (!(error instanceof BrokerError || error instanceof BytesError)) throw error
      if (!this.#isFailing)
        this.#options.logger.warn({ error: messageOf(error) }, 'cannot read from the relay of this site')
      this.#isFailing = true
      waiting.length = 0
    } finally {
      this.#readAhead = undefined
    }
  }

  async #resolve({ relay, first, lastTerm, bytes, head }: AppendReference): Promise<Uint8Array> {
    const chunks = [head]
    let last: RecordHeader | undefined
    for (let left = bytes; left > 0;) {
      const next = last === undefined ? first : logIndex(last.index + 1)
      const records = await this.#read(relay, next, left)
      last = lastHeader(records)
      if (last === undefined)
        throw new BrokerError('CANCELLED', `member ${relay} did not supply entry ${next}`)
      chunks.push(records)
      left -= records.byteLength
    }
    if (last?.term !== lastTerm)
      throw new BrokerError('CANCELLED', `member ${relay} has entries of another term`)
    return Buffer.concat(chunks)
  }

  /**
   * Returns at most `bytes`. One fetch also covers the references that wait, because one arrives per tick: with a round
   * trip for each, a relay that answers more slowly would leave this member a whole window of appends behind.
   */
  async #read(relay: NodeId, first: LogIndex, bytes: number): Promise<Uint8Array> {
    let records = this.#readAhead?.relay === relay ? this.#readAhead.records : undefined
    if (records === undefined || !startsAt(records, first)) {
      const later = this.#waiting.slice(1).filter(({ body }) => isReference(body))
      const wanted = later.reduce((sum, { body }) => sum + decodeReference(body).bytes, bytes)
      records = (await this.#options.source.fetch(relay, first, Math.min(wanted, REPAIR_BYTES_MAX))).records
    }
    this.#readAhead = records.byteLength > bytes ? { relay, records: records.subarray(bytes) } : undefined
    return records.subarray(0, bytes)
  }
}

function startsAt(records: Uint8Array, index: LogIndex): boolean {
  const parsed = parseHeader(records, 0)
  return parsed.type === 'ok' && parsed.header.index === index
}

/** `undefined` if there are no records, or one is malformed or incomplete. */
function lastHeader(records: Uint8Array): RecordHeader | undefined {
  for (let at = 0; ;) {
    const parsed = parseHeader(records, at)
    if (parsed.type !== 'ok') return undefined
    at += parsed.header.length
    if (at >= records.byteLength) return at === records.byteLength ? parsed.header : undefined
  }
}
