/**
 * Encodes and sends the core's messages. An append names a range of entries, whose bytes come from memory or, for a
 * lagging peer, from disk. Messages to one peer stay in order: while an append waits for a disk read, later messages
 * wait too, except those marked `mayOvertake`.
 */
import { rethrowInvariant } from '../../base/assert.ts'
import type { NodeId } from '../../base/brand.ts'
import { bufferPool } from '../../base/memory/buffer-pool.ts'
import { messageOf } from '../../base/errors.ts'
import type { Logger } from '../../base/ports.ts'
import type { AppendOut, Input, PlainMessage } from '../../raft/types.ts'
import { isDamage } from '../log/log-reader.ts'
import type { LogStore } from '../log/log-store.ts'
import { encodeAppend, encodeMessage } from '../peers/index.ts'
import { encodeReference } from '../relay/append-reference.ts'

/** The part of the peer transport that carries Raft messages. */
export interface RaftLink {
  /**
   * Returns false, and sends nothing, if the peer is not connected or its queue is full. `mayOvertake` permits
   * reordering. `sent` is called at most once, when the chunks are no longer needed.
   */
  sendRaft(to: NodeId, chunks: readonly Uint8Array[], mayOvertake?: boolean, sent?: () => void): boolean
  /** Writes the queued messages immediately. */
  flush(): void
}

/** As in `DLedgerOptions`. */
export interface PeerSenderOptions {
  readonly link: RaftLink
  readonly log: LogStore
  readonly logger: Logger
  readonly spares?: (peer: NodeId) => boolean
}

/** Messages that may wait for a disk read of one peer; later ones are dropped, as any message may be. */
const WAITING_MAX = 256

type SentMessage = PlainMessage | AppendOut
/** A message, or an encoded append reference. */
type Outgoing = SentMessage | Uint8Array

export class PeerSender {
  readonly #link: RaftLink
  readonly #log: LogStore
  readonly #logger: Logger
  readonly #spares: (peer: NodeId) => boolean
  readonly #input: (input: Input) => void
  /** The peers with an append that waits for the disk, and the messages queued after it. */
  readonly #queuedByPeer = new Map<NodeId, Outgoing[]>()

  /**
   * `input` reports an unreadable append to the core. An append that the link refuses is simply dropped: the link
   * reports lost connections itself, and a later heartbeat detects the gap.
   */
  constructor({ link, log, logger, spares }: PeerSenderOptions, input: (input: Input) => void) {
    this.#link = link
    this.#log = log
    this.#logger = logger
    this.#spares = spares ?? (() => false)
    this.#input = input
  }

  /** `relay`: the member from which the peer can read the records of an append. */
  send(to: NodeId, message: SentMessage, relay?: NodeId): void {
    if (message.type === 'append' && message.mayOvertake) {
      this.#link.sendRaft(to, [encodeAppend(message, 0)], true)
      return
    }
    // A reference is encoded before it is queued, while the log is still that of the append's term.
    const isRelayed = relay !== undefined && message.type === 'append' && message.first <= message.last
    this.#sendInOrder(to, isRelayed ? (encodeReference(message, relay, this.#log) ?? message) : message)
  }

  #sendInOrder(to: NodeId, message: Outgoing): void {
    const behind = this.#queuedByPeer.get(to)
    if (behind === undefined) this.#sendNow(to, message)
    else if (behind.length < WAITING_MAX) behind.push(message)
  }

  #sendNow(to: NodeId, message: Outgoing): void {
    if (message instanceof Uint8Array) {
      if (!this.#spares(to)) this.#link.sendRaft(to, [message])
      return
    }
    if (message.type !== 'append' || message.last < message.first) {
      const bytes = message.type === 'append' ? encodeAppend(message, 0) : encodeMessage(message)
      this.#link.sendRaft(to, [bytes])
      return
    }
    if (this.#spares(to)) return
    if (this.#isTruncated(message)) return
    const records = this.#log.cachedRecords(message.first, message.last)
    if (records !== undefined) this.#sendAppend(to, message, records)
    else void this.#sendFromDisk(to, message)
  }

  /** Whether another leader has truncated this log while the append was queued behind a disk read. */
  #isTruncated({ prevIndex, prevTerm, last }: AppendOut): boolean {
    if (last > this.#log.lastIndex) return true
    return this.#log.isIndexInMemory(prevIndex) && this.#log.termOf(prevIndex) !== prevTerm
  }

  /** Releases the records when they are sent. */
  #sendAppend(to: NodeId, message: AppendOut, records: readonly Uint8Array[]): void {
    const count = message.last - message.first + 1
    const release = (): void => records.forEach((record) => bufferPool.release(record))
    if (!this.#link.sendRaft(to, [encodeAppend(message, count), ...records], false, release)) release()
  }

  async #sendFromDisk(to: NodeId, message: AppendOut): Promise<void> {
    this.#queuedByPeer.set(to, [])
    try {
      const records = await this.#log.readRecords(message.first, message.last, Number.MAX_SAFE_INTEGER)
      this.#sendAppend(to, message, [records])
    } catch (error) {
      rethrowInvariant(error)
      this.#logger.warn({ peer: to, error: messageOf(error) }, 'append could not be read')
      this.#input({ type: 'unreachable', peer: to })
      if (isDamage(error)) this.#input({ type: 'damaged', term: message.term, last: message.last })
    }
    const waiting = this.#queuedByPeer.get(to) ?? []
    this.#queuedByPeer.delete(to)
    for (const next of waiting) this.#sendInOrder(to, next)
    this.#link.flush()
  }
}
