/**
 * Decides whether new data may enter the log. Only this class asks the guards, and `write-checks.ts` says which of them apply
 * to each source. A write with its own command passes `admit` or `admitEntries`. A source that puts many writes into one command
 * takes the same steps singly, because it checks the capacity once and refuses each write alone.
 */
import type { HoldingsView, Owner } from '../../base/access/fair-share.ts'
import { unreachable } from '../../base/assert.ts'
import type { BrokerError } from '../../base/errors.ts'
import type { EncodedCommand } from '../../dledger/replication/proposals.ts'
import type { LeaderClock } from '../clock/leader-clock.ts'
import type { SendRequest } from '../leader-port.ts'
import { PendingGrowth } from '../lease/pending-growth.ts'
import { MESSAGE_TYPE_DELAY, sentCount } from '../machine/index.ts'
import type { LedgerView } from '../machine/ledger/view.ts'
import type { TopicId } from '../machine/primitives.ts'
import type { TopicView } from '../machine/view.ts'
import type { GroupDiskSpace } from '../retention/space/group-disk-space.ts'
import type { RetainedBudget } from '../retention/keeping/retained-budget.ts'
import type { SendPacer } from '../retention/space/send-pacer.ts'
import { requireNoEarlyDelivery } from './early-delivery.ts'
import { type CapacityCheck, WRITE_CHECKS, type WriteSource } from './write-checks.ts'

export class Admission {
  readonly #guards: Guards
  /** What the wills and retained messages of the MQTT batches in progress add to the data that retention keeps. */
  readonly #heldBytes = new PendingGrowth()

  constructor(guards: Guards) {
    this.#guards = guards
  }

  /**
   * Runs the checks of the source, and then `propose`. Unless a message is delayed, it calls `propose` or throws the refusal
   * before it returns, so writes enter the log in the order of their calls. `topic` is `undefined` if the command creates it.
   */
  admit<T>(
    source: WriteSource,
    topic: TopicView | undefined,
    size: WriteSize,
    propose: () => Promise<T>,
  ): Promise<T> {
    const { keptBytes, dueTime } = WRITE_CHECKS[source]
    this.requireCapacity(source)
    if (keptBytes === 'applies' && topic !== undefined) this.#guards.budget.keep(topic, size)
    return dueTime === 'applies' && size.messageTypes.has(MESSAGE_TYPE_DELAY)
      ? this.#reserveIfNotEarly(source, topic, size, propose)
      : this.#reserve(source, topic, size, propose)
  }

  /** As `admit`, for `bytes` more in a ledger. */
  admitEntries<T>(
    source: WriteSource,
    ledger: LedgerView,
    bytes: number,
    propose: () => Promise<T>,
  ): Promise<T> {
    this.requireCapacity(source)
    if (WRITE_CHECKS[source].pendingBytes !== 'applies') return propose()
    return this.#guards.budget.admitEntries(ledger, bytes, propose)
  }

  /** As `admitEntries`, for a chunk of a snapshot that the quota must not refuse. */
  admitBeyondShare<T>(
    source: WriteSource,
    ledger: LedgerView,
    bytes: number,
    propose: () => Promise<T>,
  ): Promise<T> {
    this.requireCapacity(source)
    return this.#guards.budget.admitBeyondShare(ledger, bytes, propose)
  }

  /** The first step of `admit`. A caller takes it early so that a refused write reads nothing and creates no topic. */
  requireCapacity(source: WriteSource): void {
    const shortage = this.shortage(source)
    if (shortage !== undefined) throw shortage.error
  }

  /** As `requireCapacity`, but returns the refusal. */
  shortage(source: WriteSource): Shortage | undefined {
    for (const check of CAPACITY_CHECKS.get(source) ?? []) {
      const error = this.#capacityRefusal(check)
      if (error !== null) return { check, error }
    }
    return undefined
  }

  /** Charges messages of a batch that are not delayed to their topic, or returns the refusal. */
  tryKeep(source: WriteSource, topic: TopicView, bytes: number): BrokerError | undefined {
    return WRITE_CHECKS[source].keptBytes === 'applies'
      ? this.#guards.budget.tryKeep(topic, bytes)
      : undefined
  }

  /**
   * Checks delayed messages of a batch. `total` includes the earlier ones of the batch, and must fit the share of each topic.
   * Nothing is reserved, so the batches that other members have in progress can exceed a share together.
   */
  async admitDelayed(
    source: WriteSource,
    topicIds: readonly TopicId[],
    messages: readonly Uint8Array[],
    total: { readonly timers: number; readonly bytes: number },
  ): Promise<void> {
    const { dueTime, pendingBytes } = WRITE_CHECKS[source]
    if (dueTime === 'applies') await requireNoEarlyDelivery(this.#guards.time, messages)
    if (pendingBytes !== 'applies') return
    for (const topicId of topicIds) this.#guards.budget.require(topicId, { ...total, halves: 0 })
  }

  /** Reserves the growth by a will or a retained message until `release(batch)`. False if it exceeds the share of its owner. */
  tryHold(
    source: WriteSource,
    batch: object,
    owner: Owner,
    growthBytes: number,
    held: HoldingsView,
  ): boolean {
    if (WRITE_CHECKS[source].pendingBytes !== 'applies') return true
    const demand = this.#guards.budget.demandOf('mqtt', growthBytes)
    return this.#heldBytes.take(batch, demand, owner, held) === undefined
  }

  /** Ends the reservations of a batch that has been applied or has failed. */
  release(batch: object): void {
    this.#heldBytes.release(batch)
  }

  /** The checks of the type `inLog`. */
  commandRefusal(command: EncodedCommand): BrokerError | null {
    return sentCount(command) === 0 ? null : this.#capacityRefusal('memory')
  }

  /** Returns `answer` itself unless the source is being slowed. */
  pace<T>(source: WriteSource, answer: Promise<T>): Promise<T> {
    return WRITE_CHECKS[source].pacing === 'applies' ? this.#guards.pacer.pace(answer) : answer
  }

  #capacityRefusal(check: CapacityCheck): BrokerError | null {
    switch (check) {
      case 'diskSpace':
        return this.#guards.space.writeRefusal()
      case 'logBound':
        return this.#guards.pacer.writeRefusal()
      case 'memory':
        return this.#guards.memory?.admit() ?? null
      default:
        return unreachable(check)
    }
  }

  async #reserveIfNotEarly<T>(
    source: WriteSource,
    topic: TopicView | undefined,
    size: WriteSize,
    propose: () => Promise<T>,
  ): Promise<T> {
    await requireNoEarlyDelivery(this.#guards.time, size.messages)
    return this.#reserve(source, topic, size, propose)
  }

  #reserve<T>(
    source: WriteSource,
    topic: TopicView | undefined,
    size: WriteSize,
    propose: () => Promise<T>,
  ): Promise<T> {
    if (WRITE_CHECKS[source].pendingBytes !== 'applies') return propose()
    return this.#guards.budget.admit(topic?.id ?? 0, size, propose)
  }
}

export interface Guards {
  readonly space: Pick<GroupDiskSpace, 'writeRefusal'>
  readonly pacer: Pick<SendPacer, 'writeRefusal' | 'pace'>
  readonly budget: RetainedBudget
  /** Absent without memory limits. */
  readonly memory: MemoryAdmission | undefined
  readonly time: Pick<LeaderClock, 'now' | 'dueTime' | 'verify'>
}

/** The leader's view of the memory of all members. */
export interface MemoryAdmission {
  /** An error while the memory of a member is exhausted. */
  admit(): BrokerError | null
}

export type WriteSize = Pick<SendRequest, 'messageTypes' | 'count' | 'bytes' | 'messages'>

export interface Shortage {
  readonly check: CapacityCheck
  readonly error: BrokerError
}

/** By source, the capacity checks that apply, in their order. */
const CAPACITY_CHECKS: ReadonlyMap<string, readonly CapacityCheck[]> = new Map(
  Object.entries(WRITE_CHECKS).map(([source, checks]) => [
    source,
    Object.keys(checks)
      .filter((check) => check === 'diskSpace' || check === 'logBound' || check === 'memory')
      .filter((check) => checks[check] === 'applies'),
  ]),
)
