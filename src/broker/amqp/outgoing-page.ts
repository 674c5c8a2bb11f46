/** Collects stored messages as AMQP clients get them, up to the size of one reply. */
import { addressOfTopic } from '../../base/amqp/names.ts'
import { canExpireIn } from '../delivery/verdict.ts'
import { isDeadLetterTopic } from '../machine/catalog/topics.ts'
import type { MachineView } from '../machine/machine-view.ts'
import { ORIGIN_PROPERTY, REASON_PROPERTY, withoutExpiry } from '../message/amqp-dead-letter.ts'
import { topicOf } from '../queue/stored-field.ts'
import { DecompressionBudget } from '../message/compression.ts'
import { outgoingOf } from '../message/amqp-outgoing.ts'
import { plainMessage } from '../message/plain-message.ts'
import type { Outgoing } from './amqp-store.ts'

/** A page takes no more messages once it has this size. */
const PAGE_BYTES_TARGET = 512 * 1024

export class OutgoingPage {
  readonly #budget: DecompressionBudget
  readonly #view: MachineView
  #bytes = 0

  constructor(view: MachineView, bodyBytesMax: number) {
    this.#budget = new DecompressionBudget(bodyBytesMax)
    this.#view = view
  }

  get isFull(): boolean {
    return this.#bytes >= PAGE_BYTES_TARGET || this.#budget.isSpent
  }

  /** `deliveryCount` is the number of earlier attempts. */
  async add(stored: Uint8Array, deliveryCount: number, queue: number, offset: number): Promise<Outgoing> {
    const outgoing = outgoingOf(await plainMessage(stored, this.#budget), deliveryCount, this.#budget)
    this.#bytes += outgoing.bytes.length
    const view = this.#view
    if (canExpireIn(view, queue)) return outgoing
    const added = new Map<string, string>()
    const reason = view.amqp.reasons.ofDeadLetter(queue, offset)
    if (reason !== undefined) added.set(REASON_PROPERTY, reason)
    if (isDeadLetterTopic(view.topicById(view.queue(queue)?.topicId ?? 0)?.name ?? ''))
      added.set(ORIGIN_PROPERTY, addressOfTopic(topicOf(stored) ?? ''))
    return { bytes: withoutExpiry(outgoing.bytes, added), expiresAtMs: 0 }
  }
}
