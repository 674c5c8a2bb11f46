/**
 * The receiver's side of snapshot transfer. It fetches the offered rows and log at a limited rate while the member
 * keeps running. Once the snapshot is verified and durable, the next offer passes it to the core, which decides whether
 * to install it.
 */
import { assert, rethrowInvariant } from '../../base/assert.ts'
import type { LogIndex, LogPosition, NodeId } from '../../base/brand.ts'
import { BytesError } from '../../base/bytes.ts'
import { BrokerError, messageOf } from '../../base/errors.ts'
import { PHRASES } from '../../base/health/event-phrases.ts'
import { REPAIR_BYTES_MAX } from '../../base/limits.ts'
import type { Clock } from '../../base/ports.ts'
import type { SnapshotMark } from '../../raft/index.ts'
import type { FetchedLog, LogSource } from '../repair/repair-codec.ts'
import { IncomingSnapshot, type IncomingSnapshotOptions } from './incoming-snapshot.ts'
import {
  encodeSnapshotCall,
  type OfferAnswer,
  type SnapshotLink,
  type SnapshotOffer,
} from './snapshot-calls.ts'
import { logBytesOf, type SnapshotHead } from './snapshot-head.ts'
import { unlessAborted } from './unless-aborted.ts'

/** The requested size of a page of rows. */
const PAGE_BYTES = 512 * 1024
/** A neighbour that did not supply records is skipped for this many times the duration of that attempt. */
const NEIGHBOUR_BACKOFF_FACTOR = 10
/** The timeout of a fetch from `#slowPeer`. The largest record needs about a minute at 256 KiB/s. */
const SLOW_FETCH_MS = 120_000

export interface SnapshotReceiverOptions extends IncomingSnapshotOptions {
  readonly link: SnapshotLink
  readonly source: LogSource
  readonly bytesPerSecond: number
  /** The peers to ask for the snapshot's log before the leader, because they are nearer. Default: none. */
  readonly neighbours?: (head: SnapshotHead) => readonly NodeId[]
  /** The local commit index. */
  readonly committedIndex: () => LogIndex
  /** Passes a complete snapshot, offered by the leader `from`, to the core. */
  readonly ready: (from: NodeId, offer: SnapshotOffer, mark: SnapshotMark) => void
  /** Called if a snapshot may not fit the disk, with a committed floor below which the local log may be deleted. */
  readonly makeRoom?: (floor: LogPosition) => void
  readonly signal: AbortSignal
}

/** How much of a snapshot's log has been received. */
export interface SnapshotProgress {
  readonly doneBytes: number
  readonly totalBytes: number
}

export class SnapshotReceiver {
  readonly #options: SnapshotReceiverOptions
  readonly #pace: Pace
  #incoming: IncomingSnapshot | null = null
  #running: Promise<void> | null = null
  /** The peer to fetch from. */
  #from: NodeId | null = null
  /** The peer with which a transfer timed out, possibly because the link is slow. */
  #slowPeer: NodeId | null = null
  /** The core has decided to install the received snapshot. */
  #isTaken = false
  /** Files of an earlier transfer may remain. */
  #mayHoldOld = true
  #progress: SnapshotProgress | undefined
  /** The neighbours of this transfer, each with the time from which it may be asked. */
  #neighbours = new Map<NodeId, number>()

  constructor(options: SnapshotReceiverOptions) {
    this.#options = options
    this.#pace = new Pace(options.bytesPerSecond, options.clock)
  }

  /** `undefined` unless a snapshot is being received. */
  get progress(): SnapshotProgress | undefined {
    return this.#progress
  }

  /** Handles a snapshot offer. */
  async offered(from: NodeId, offer: SnapshotOffer): Promise<OfferAnswer> {
    const { committedIndex, signal } = this.#options
    const index = committedIndex()
    const refusal = index >= offer.needed ? null : await this.#refusal(offer.head)
    signal.throwIfAborted()
    if (this.#isTaken) throw new BrokerError('CLOSED', 'this member is about to install a snapshot')
    if (index >= offer.needed) {
      if (this.#running === null && this.#mayHoldOld) this.#start(() => this.#discard())
      return { type: 'has', index }
    }
    if (refusal !== null) {
      if (this.#running === null && this.#incoming === null && this.#mayHoldOld)
        this.#start(() => this.#discard())
      return { type: 'refused', reason: refusal }
    }
    this.#from = from
    if (this.#running === null) {
      const incoming = this.#incoming
      const whole = incoming?.isSealed === true ? incoming.head : null
      if (whole !== null && whole.index >= offer.needed) this.#options.ready(from, offer, markOf(whole))
      else this.#start(() => this.#receive(offer))
    }
    return { type: 'working' }
  }

  /** Why this member cannot receive the snapshot; `null` if it can. */
  async #refusal(head: SnapshotHead): Promise<string | null> {
    const { segmentBytes, base } = head
    const { shape, disk } = this.#options
    if (segmentBytes !== shape.segmentBytes) {
      return `the log of the group has segments of ${segmentBytes} bytes, not of ${shape.segmentBytes}`
    }
    if (this.#incoming !== null || this.#running !== null) return null
    const { freeBytes } = await disk.space()
    const bytes = logBytesOf(head)
    // The rows, whose size is unknown, need space too.
    if (freeBytes <= 2 * bytes + segmentBytes) this.#options.makeRoom?.(base.position)
    return freeBytes > bytes ? null : `the log has ${bytes} bytes, and only ${freeBytes} are free`
  }

  /** Durably commits the snapshot. The next startup installs it. */
  async commit(before?: (head: SnapshotHead) => Promise<void>): Promise<void> {
    assert(
      this.#running === null && this.#incoming !== null && this.#incoming.head !== null,
      'a snapshot is fully received before it is committed',
    )
    const incoming = this.#incoming
    await before?.(this.#incoming.head)
    await incoming.commit()
  }

  /** Refuses further offers, so that the received files stay unchanged. */
  take(): void {
    this.#isTaken = true
  }

  /** Resolves when no work is in progress. Abort the signal first. */
  async close(): Promise<void> {
    await this.#running
    await this.#incoming?.close()
    this.#incoming = null
  }

  #start(run: () => Promise<void>): void {
    this.#running = run()
      .catch((error: unknown) => this.#onTransferError(error))
      .finally(() => {
        this.#running = null
        this.#progress = undefined
      })
  }

  async #receive(offer: SnapshotOffer): Promise<void> {
    const { logger } = this.#options
    this.#mayHoldOld = true
    const isNew = this.#incoming === null
    this.#incoming ??= await IncomingSnapshot.open(this.#options)
    const incoming = this.#incoming
    const head = await incoming.begin(offer.head, offer.needed)
    const { index, end } = head
    if (isNew)
      logger.info(
        { from: this.#from, index, end, at: incoming.isSealed ? end : incoming.log.end },
        PHRASES.snapshotReceiving,
      )
    this.#progress = progressOf(head, incoming.isSealed ? Infinity : incoming.log.integrity.bytes)
    await this.#fetchRows(incoming, head)
    await this.#fetchLog(incoming, head)
    await incoming.seal()
    logger.info({ index, end }, 'snapshot received completely')
  }

  async #fetchRows({ rows }: IncomingSnapshot, { index }: SnapshotHead): Promise<void> {
    const { link, signal } = this.#options
    while (!rows.isComplete) {
      const request = encodeSnapshotCall({ type: 'rows', index, after: rows.lastKey, bytesMax: PAGE_BYTES })
      const page = await unlessAborted(link.call(this.#peer, request), signal)
      await this.#paced(page.byteLength)
      await rows.append(page)
    }
  }

  /** Fetches the next batch while the previous one is written. */
  async #fetchLog(incoming: IncomingSnapshot, head: SnapshotHead): Promise<void> {
    if (incoming.isSealed) return
    const { log } = incoming
    this.#neighbours = new Map(this.#options.neighbours?.(head).map((peer) => [peer, 0]))
    let prefetch = log.lastIndex < head.index ? this.#fetch(log.lastIndex) : null
    while (prefetch !== null) {
      const { records, commitIndex } = await unlessAborted(prefetch, this.#options.signal)
      const accepted = log.acceptRecords(records, log.termOf(log.lastIndex))
      if (accepted.type === 'refused') throw incompleteSnapshot(accepted.reason)
      const last = Math.min(head.index, commitIndex)
      const wanted = accepted.records.filter((record) => record.index <= last)
      if (wanted.length === 0) throw new BrokerError('CANCELLED', `what follows ${log.lastIndex} is gone`)
      log.adopt(wanted, null)
      prefetch = log.lastIndex < head.index ? this.#fetch(log.lastIndex) : null
      // The next iteration awaits it, but may never run.
      prefetch?.catch(rethrowInvariant)
      await log.write([{ cut: null, records: wanted }])
      log.indexer.onApplied(log.lastIndex)
      this.#progress = progressOf(head, log.integrity.bytes)
      await this.#paced(records.byteLength)
    }
  }

  /**
   * Fetches the records after `last` from a neighbour, from the leader or, if its copy is corrupt, from any peer.
   */
  async #fetch(last: LogIndex): Promise<FetchedLog> {
    const { source, clock } = this.#options
    const first = (last + 1) as LogIndex
    for (const [peer, askFrom] of this.#neighbours) {
      const began = clock.mono()
      if (began < askFrom) continue
      const fetched = await this.#fetchCommitted(peer, first)
      if (fetched !== undefined) return fetched
      this.#neighbours.set(peer, began + NEIGHBOUR_BACKOFF_FACTOR * (clock.mono() - began))
    }
    const leader = this.#peer
    try {
      const timeoutMs = leader === this.#slowPeer ? SLOW_FETCH_MS : undefined
      return await source.fetch(leader, first, REPAIR_BYTES_MAX, timeoutMs)
    } catch (error) {
      if (error instanceof BrokerError && error.code === 'TIMEOUT') this.#slowPeer = leader
      if (!(error instanceof BrokerError && error.code === 'DATA_DAMAGED')) throw error
    }
    for (const peer of source.peers.filter((one) => one !== leader)) {
      const fetched = await this.#fetchCommitted(peer, first)
      if (fetched !== undefined) return fetched
    }
    // The data received so far is intact, and is kept for the next offer.
    throw new BrokerError(
      'CANCELLED',
      `what follows ${last} is damaged at the leader, and no other member gave it`,
    )
  }

  /** `undefined` unless the peer supplies the record at `first` and knows that it is committed. */
  async #fetchCommitted(peer: NodeId, first: LogIndex): Promise<FetchedLog | undefined> {
    this.#options.signal.throwIfAborted()
    try {
      const fetched = await this.#options.source.fetch(peer, first, REPAIR_BYTES_MAX)
      if (fetched.records.byteLength > 0 && first <= fetched.commitIndex) return fetched
    } catch (error) {
      if (!(error instanceof BrokerError || error instanceof BytesError)) throw error
    }
    return undefined
  }

  get #peer(): NodeId {
    this.#options.signal.throwIfAborted()
    return this.#from as NodeId
  }

  async #paced(bytes: number): Promise<void> {
    await this.#pace.passed(bytes, this.#options.signal)
  }

  /** Keeps the received data after a transport error. After any other error, the next offer starts over. */
  async #onTransferError(error: unknown): Promise<void> {
    rethrowInvariant(error)
    const { logger, signal } = this.#options
    if (signal.aborted) return
    const isOfLink = error instanceof BrokerError && LINK_CODES.has(error.code)
    logger.warn({ error: messageOf(error), again: !isOfLink }, PHRASES.snapshotFailed)
    if (isOfLink) return
    try {
      await this.#discard()
    } catch (cause) {
      rethrowInvariant(cause)
      logger.warn({ error: messageOf(cause) }, 'received snapshot could not be removed')
    }
  }

  async #discard(): Promise<void> {
    await this.#incoming?.close()
    this.#incoming = null
    await IncomingSnapshot.discard(this.#options.disk)
    this.#mayHoldOld = false
  }
}

/** The errors of a peer that is unreachable, busy, or no longer holds this snapshot. */
const LINK_CODES: ReadonlySet<string> = new Set([
  'NO_LEADER',
  'TIMEOUT',
  'CANCELLED',
  'BUSY',
  'CLOSED',
  'NOT_IMPLEMENTED',
])

function progressOf(head: SnapshotHead, receivedBytes: number): SnapshotProgress {
  const totalBytes = logBytesOf(head)
  return { doneBytes: Math.min(receivedBytes, totalBytes), totalBytes }
}

function markOf({ index, term, configuration }: SnapshotHead): SnapshotMark {
  return { index, term, configuration }
}

function incompleteSnapshot(reason: string): BrokerError {
  return new BrokerError('DATA_DAMAGED', `the log of the snapshot is rejected: ${reason}`)
}

/** A rate limiter, in bytes per second. */
class Pace {
  readonly #bytesPerMs: number
  readonly #clock: Clock
  #freeAt = 0

  constructor(bytesPerSecond: number, clock: Clock) {
    this.#bytesPerMs = bytesPerSecond / 1000
    this.#clock = clock
  }

  async passed(bytes: number, signal: AbortSignal): Promise<void> {
    const now = this.#clock.mono()
    this.#freeAt = Math.max(now, this.#freeAt) + bytes / this.#bytesPerMs
    if (this.#freeAt - now >= 1) await this.#clock.sleep(this.#freeAt - now, signal)
  }
}
