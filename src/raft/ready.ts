/**
 * Collects the output of one step, in order. It also holds back messages that depend on the disk: a vote, or a reply
 * that reveals the term, is sent only once term and vote are durable (thesis 3.8).
 */
import { assert } from '../base/assert.ts'
import type { LogIndex, NodeId } from '../base/brand.ts'
import type {
  ChangeOutcome,
  ConfigurationAt,
  Entry,
  Envelope,
  HardState,
  OutMessage,
  Payload,
  PeerLoss,
  ReadIndex,
  Ready,
  RoleChange,
  SnapshotMark,
  TransferOutcome,
  Write,
} from './types.ts'

/** The parts of a `Ready` that the core supplies at the end of a step. */
export interface StepEnd {
  readonly writeId: number
  readonly hardState: HardState
  readonly applyTo: LogIndex
  readonly commitIndex: LogIndex
  /** The configuration in effect. */
  readonly configuration: ConfigurationAt
}

/** Most lists are empty in most steps, so they share one array and are copied when they grow. */
const NONE: readonly never[] = []

/** The `Ready` under construction, and the messages held across steps. */
export class ReadyBuilder {
  #hardStateChanged = false
  #restore: SnapshotMark | null = null
  #truncateFrom: LogIndex | null = null
  #entries: Entry[] = []
  /** Entries of this step that came in as proposals. */
  #proposed: Entry[] = []
  #send: Envelope[] = []
  /** Messages held until the latest hard state is durable. Rule: all of them are of the current term. */
  #held: Envelope[] = []
  #refused: readonly Payload[] = NONE
  #roleChange: RoleChange | null = null
  #changes: readonly ChangeOutcome[] = NONE
  #transfers: readonly TransferOutcome[] = NONE
  #reads: readonly ReadIndex[] = NONE
  #readsRefused: number[] = []
  #losses: readonly PeerLoss[] = NONE
  #reportedConfiguration: ConfigurationAt

  /** `configuration` is in effect at startup and is not reported. */
  constructor(configuration: ConfigurationAt) {
    this.#reportedConfiguration = configuration
  }

  get hasWrite(): boolean {
    const cuts = this.#truncateFrom !== null || this.#restore !== null
    return this.#hardStateChanged || cuts || this.#entries.length > 0
  }

  /** Includes term and vote in the next write. */
  hardStateChanged(): void {
    this.#hardStateChanged = true
  }

  append(entry: Entry, proposed: boolean): void {
    this.#entries.push(entry)
    if (proposed) this.#proposed.push(entry)
  }

  /**
   * Truncates the log at `index`. Entries appended there in this step are dropped and their proposals refused. The disk
   * is truncated only if earlier writes, which end at `writtenLast`, reach `index`.
   */
  truncateFrom(index: LogIndex, writtenLast: LogIndex): void {
    this.#entries = this.#entries.filter((entry) => entry.index < index)
    this.refuse(this.#proposed.filter((entry) => entry.index >= index).map((entry) => entry.payload))
    this.#proposed = this.#proposed.filter((entry) => entry.index < index)
    if (index > writtenLast) return
    if (this.#truncateFrom === null || index < this.#truncateFrom) this.#truncateFrom = index
  }

  /** A snapshot supersedes all log changes of this step. */
  restore(mark: SnapshotMark): void {
    this.refuse(this.#proposed.map((entry) => entry.payload))
    this.#entries = []
    this.#proposed = []
    this.#truncateFrom = null
    this.#restore = mark
  }

  /** Sends without waiting for the disk. */
  send(to: NodeId, message: OutMessage): void {
    this.#send.push({ to, message })
  }

  /** Sends once the latest hard state is durable; `durable` means that it already is. */
  sendWhenDurable(to: NodeId, message: OutMessage, durable: boolean): void {
    if (durable) this.#send.push({ to, message })
    else this.#held.push({ to, message })
  }

  /** Sends the held messages, because the latest hard state is durable. */
  releaseHeld(): void {
    for (const envelope of this.#held) this.#send.push(envelope)
    this.#held = []
  }

  /** Drops the held messages, which a new term makes obsolete. */
  dropHeld(): void {
    this.#held = []
  }

  refuse(payloads: readonly Payload[]): void {
    this.#refused = this.#refused.concat(payloads)
  }

  changeRole(change: RoleChange): void {
    this.#roleChange = change
  }

  changeEnded(outcome: ChangeOutcome): void {
    this.#changes = [...this.#changes, outcome]
  }

  transferEnded(outcome: TransferOutcome): void {
    this.#transfers = [...this.#transfers, outcome]
  }

  allowReads(ids: readonly number[], index: LogIndex): void {
    this.#reads = this.#reads.concat(ids.map((id) => ({ id, index })))
  }

  refuseReads(ids: readonly number[]): void {
    for (const id of ids) this.#readsRefused.push(id)
  }

  peerLost(loss: PeerLoss): void {
    this.#losses = [...this.#losses, loss]
  }

  /** Ends the step: returns the collected output and resets the builder, except for held messages. */
  build(end: StepEnd): Ready {
    const ready: Ready = {
      write: this.hasWrite ? this.#takeWrite(end) : null,
      send: this.#send,
      applyTo: end.applyTo,
      commitIndex: end.commitIndex,
      roleChange: this.#roleChange,
      refused: this.#refused,
      configuration: end.configuration === this.#reportedConfiguration ? null : end.configuration,
      changes: this.#changes,
      transfers: this.#transfers,
      reads: this.#reads,
      readsRefused: this.#readsRefused.length > 0 ? this.#readsRefused : NONE,
      losses: this.#losses,
    }
    this.#send = []
    this.#refused = NONE
    this.#roleChange = null
    this.#changes = NONE
    this.#transfers = NONE
    this.#reads = NONE
    if (this.#readsRefused.length > 0) this.#readsRefused = []
    this.#losses = NONE
    this.#reportedConfiguration = end.configuration
    assert(!this.hasWrite, 'a new step begins empty')
    return ready
  }

  #takeWrite(end: StepEnd): Write {
    const write: Write = {
      id: end.writeId,
      hardState: this.#hardStateChanged ? end.hardState : null,
      restore: this.#restore,
      truncateFrom: this.#truncateFrom,
      entries: this.#entries,
    }
    this.#hardStateChanged = false
    this.#restore = null
    this.#truncateFrom = null
    this.#entries = []
    this.#proposed = []
    return write
  }
}
