/** Computes a broker group's inbound and outbound message rates from two samples of its offsets. */
import { allQueuesOf } from '../../../broker/api/catalog.ts'
import type { MachineView } from '../../../broker/api/state.ts'

const SAMPLE_MS_MIN = 1_000

interface Sample {
  readonly mono: number
  readonly sent: number
  readonly handedOut: number
}

/** Measures between successive calls of `rates`, over at least one second. */
export class Traffic {
  readonly #view: MachineView
  readonly #mono: () => number
  #last: Sample
  #rates = { inTps: 0, outTps: 0 }

  constructor(view: MachineView, mono: () => number) {
    this.#view = view
    this.#mono = mono
    this.#last = this.#sample()
  }

  /** Stored messages and first deliveries per second. */
  rates(): { readonly inTps: number; readonly outTps: number } {
    const now = this.#sample()
    const ms = now.mono - this.#last.mono
    if (ms < SAMPLE_MS_MIN) return this.#rates
    const perSecond = (count: number): number => Math.max(0, (1000 * count) / ms)
    this.#rates = {
      inTps: perSecond(now.sent - this.#last.sent),
      outTps: perSecond(now.handedOut - this.#last.handedOut),
    }
    this.#last = now
    return this.#rates
  }

  #sample(): Sample {
    let sent = 0
    let handedOut = 0
    for (const topic of this.#view.topics()) {
      for (const queue of allQueuesOf(this.#view, topic)) sent += this.#view.queue(queue)?.nextOffset ?? 0
    }
    for (const group of this.#view.groups()) {
      for (const id of group.topics) {
        const topic = this.#view.topicById(id)
        for (const queue of topic === undefined ? [] : allQueuesOf(this.#view, topic)) {
          handedOut += this.#view.consumer(group.id, queue)?.cursor ?? 0
        }
      }
    }
    return { mono: this.#mono(), sent, handedOut }
  }
}
