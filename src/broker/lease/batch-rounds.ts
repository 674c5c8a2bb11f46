/**
 * Lets the batches of busy holders share a log entry. A holder has one batch in flight, so holders that are out of step would
 * each pay for an entry, which costs every member more than a small batch does. Holders that are answered together return
 * together, so they wait little once they are in step.
 *
 * The cost is some latency for clients that send at their own pace. In prototypes with 16 blocking producers, a message
 * took 14% more CPU time without this wait, and 28% more with two batches in flight for each member as well.
 */
import { ENTRY_BYTES_TARGET } from '../../base/limits.ts'
import type { Clock } from '../../base/ports.ts'
import type { Applied, EncodedCommand } from '../../dledger/replication/proposals.ts'
import type { Reply } from '../machine/commands.ts'
import type { ReplicatedLog } from '../replicated-log.ts'

const WAIT_MS_MAX = 5
/** A batch of this size is worth an entry of its own. */
const ENOUGH_BYTES = ENTRY_BYTES_TARGET / 4

export interface BatchRoundsOptions {
  readonly log: Pick<ReplicatedLog, 'propose'>
  readonly clock: Clock
}

export class BatchRounds {
  readonly #options: BatchRoundsOptions
  /** By member, until when the next batch of a busy holder is expected. */
  readonly #expectedMono = new Map<string, number>()
  /** The members whose batches wait for the others. */
  readonly #deferred = new Set<string>()
  /** Twice the time that the last batch without a wait took, up to `WAIT_MS_MAX`. */
  #waitMs = 0

  constructor(options: BatchRoundsOptions) {
    this.#options = options
  }

  /** Proposes a batch with `messageCount` messages. Only a small batch with several messages waits, or is waited for. */
  async propose(member: string, messageCount: number, command: EncodedCommand): Promise<Applied<Reply>> {
    const { log, clock } = this.#options
    const startedMono = clock.mono()
    const isBusy = messageCount > 1 && command.size < ENOUGH_BYTES
    this.#expectedMono.delete(member)
    const isDeferred = isBusy && this.#waitMs > 0 && this.#isAnyMissing(startedMono)
    if (isDeferred) this.#deferred.add(member)
    else this.#deferred.clear()
    if (isBusy) this.#expectedMono.set(member, Number.POSITIVE_INFINITY)
    try {
      return await log.propose(isDeferred ? { ...command, isDeferred, deferralMs: this.#waitMs } : command)
    } finally {
      const endedMono = clock.mono()
      if (!isDeferred) this.#waitMs = Math.min(WAIT_MS_MAX, Math.floor(2 * (endedMono - startedMono)))
      this.#deferred.delete(member)
      if (isBusy) this.#expectedMono.set(member, endedMono + this.#waitMs)
    }
  }

  #isAnyMissing(nowMono: number): boolean {
    for (const [member, endMono] of this.#expectedMono) {
      if (endMono <= nowMono) this.#expectedMono.delete(member)
      else if (!this.#deferred.has(member)) return true
    }
    return false
  }
}
