/**
 * Sizes the batches of push consumers. Such a consumer has one receive in progress for each topic, so it gets one batch for
 * each commit. It also receives ahead of its handlers, so a request for more does not show that it keeps up.
 *
 * Rule: with a grown batch, a client holds no more messages of a topic than it has just acknowledged promptly.
 *
 * The counts are local to the leader. Without them, a client gets the usual batch.
 *
 * The C++, Python and Rust clients ignore the batch size in their settings, so their batches do not grow.
 */
import { assert } from '../../../base/assert.ts'
import type { BrokerContext } from '../../context.ts'
import { RENEW_MS } from '../../../base/limits.ts'
import type { ReceiveRequest } from '../../leader-port.ts'
import type { Receipt, TopicId } from '../../machine/commands.ts'
import { clientHash } from '../client-liveness.ts'

/** An acknowledgement is prompt within this time of its claim, and then counts for at most as long. */
export const PROMPT_ACK_MS = 500
const PERIOD_MS = PROMPT_ACK_MS / 2
/** Half the default cache of the official clients, which pause their receives when the cache is full. */
export const GROWN_HELD_MAX = 512
/** At this many pairs of client and topic, all counts start again. */
const TALLIES_MAX = 4096

/** The prompt acknowledgements of one client and topic, in two consecutive periods. */
interface Tally {
  period: number
  current: number
  previous: number
}

export class PushBatches {
  readonly #context: Pick<BrokerContext, 'view' | 'clock'>
  readonly #byClient = new Map<string, Map<TopicId, Tally>>()
  #tallyCount = 0

  constructor(context: Pick<BrokerContext, 'view' | 'clock'>) {
    this.#context = context
  }

  /** The most messages that the receive may claim now. */
  sizeOf({ clientId, messagesMax, grownMessagesMax = 0 }: ReceiveRequest, topicId: TopicId): number {
    const tally = this.#byClient.get(clientId)?.get(topicId) ?? this.#track(clientId, topicId)
    this.#advance(tally)
    const heldMax = Math.min(tally.current + tally.previous, GROWN_HELD_MAX)
    if (heldMax <= messagesMax) return messagesMax
    const room = heldMax - this.#context.view.heldBound(clientHash(clientId), topicId, heldMax)
    assert(room >= 0 && room <= heldMax, 'the count of held messages is within its bound')
    return Math.max(messagesMax, Math.min(room, grownMessagesMax))
  }

  /** Counts an applied acknowledgement. `valid` has the result of each receipt. */
  acknowledged(
    clientId: string,
    receipts: readonly (Receipt | undefined)[],
    valid: readonly boolean[],
  ): void {
    assert(valid.length === receipts.length, 'each receipt has a result')
    const tallies = this.#byClient.get(clientId)
    if (tallies === undefined) return
    const { view } = this.#context
    for (let i = 0; i < receipts.length; i++) {
      const receipt = receipts[i]
      if (receipt === undefined || valid[i] !== true) continue
      const tally = tallies.get(view.queue(receipt.queue)?.topicId ?? 0)
      // A push consumer's receipt has the first deadline of its claim, which renewals do not change.
      if (tally === undefined || RENEW_MS - view.msUntilDeadline(receipt) > PROMPT_ACK_MS) continue
      this.#advance(tally)
      tally.current++
    }
  }

  clear(): void {
    this.#byClient.clear()
    this.#tallyCount = 0
  }

  #track(clientId: string, topicId: TopicId): Tally {
    if (this.#tallyCount >= TALLIES_MAX) this.clear()
    const tally: Tally = { period: 0, current: 0, previous: 0 }
    const tallies = this.#byClient.get(clientId) ?? new Map<TopicId, Tally>()
    this.#byClient.set(clientId, tallies.set(topicId, tally))
    this.#tallyCount++
    assert(this.#byClient.size <= this.#tallyCount, 'each tracked client has a counted tally')
    return tally
  }

  #advance(tally: Tally): void {
    const period = Math.floor(this.#context.clock.mono() / PERIOD_MS)
    if (period === tally.period) return
    tally.previous = period === tally.period + 1 ? tally.current : 0
    tally.current = 0
    tally.period = period
  }
}
