/** Delayed messages: all must be delivered, and none early. */
import { BrokerError } from '../../src/base/errors.ts'
import { checkDelays } from '../checkers/delays.ts'
import { createTopic } from '../clients/admin.ts'
import { newMessageId } from '../clients/light.ts'
import type { HistoryEvent } from '../history.ts'
import { ownName } from '../own-name.ts'
import type { Judgement } from '../verdict.ts'
import { Consumers, INVISIBLE_MS } from './consumers.ts'
import { Workers } from './workers.ts'
import { judgeQueue, type MoreFindings, describeCases } from './judges.ts'
import type { RunningWorkload, Workload, WorkloadSetting } from './workload.ts'

const TOPIC = ownName('delay')
const GROUP = ownName('delay-readers')
const DELAY = 3
const SENDERS = 6
const RECEIVERS = 2
const BATCH = 32
const SHARE = 0.1
/** Used in rotation, so that some delays expire during a fault and some much later. */
export const DELAYS_MS = [300, 1_000, 2_500, 5_000, 9_000]
const EARLY_MS_MAX = 20
const LATE_MS_MAX = 10_000
const ACKNOWLEDGED_MIN = 30

export const DELAYED: Workload = {
  name: 'delay',
  about: 'delayed messages come, and never early',
  async start(setting: WorkloadSetting): Promise<RunningWorkload> {
    await createTopic(setting.addresses[0] ?? '', TOPIC, DELAY)
    return new DelayRun(setting)
  },
}

class DelayRun implements RunningWorkload {
  readonly #workers: Workers
  readonly #consumers: Consumers
  #drained = false

  constructor(setting: WorkloadSetting) {
    this.#workers = new Workers(setting)
    const clients = Array.from({ length: SENDERS }, (_, n) => this.#workers.light(n))
    this.#consumers = new Consumers(this.#workers, {
      topic: TOPIC,
      group: GROUP,
      count: RECEIVERS,
      batch: BATCH,
    })
    this.#workers.sends(SENDERS, setting.rate * SHARE, async (n, process, round) => {
      const delayMs = DELAYS_MS[(n + round) % DELAYS_MS.length] ?? 0
      const due = performance.now() + delayMs
      const dueMs = Date.now() + delayMs
      const message = { key: `d${n}-${round}`, messageId: newMessageId(), type: 'delay', dueMs } as const
      const answer = await this.#workers.withRetries(
        process,
        { f: 'send', key: message.key, due },
        async () => {
          await clients[n]?.send(TOPIC, message)
          return {}
        },
      )
      if (!(answer instanceof BrokerError)) this.#consumers.expect(message.key)
    })
  }

  stopSending(): Promise<void> {
    return this.#workers.stopSending()
  }

  async drain(): Promise<void> {
    this.#drained = await this.#workers.drain(() => this.#consumers.missing)
  }

  end(): Promise<void> {
    return this.#workers.end()
  }

  judge(events: readonly HistoryEvent[], wasBusy: boolean): readonly Judgement[] {
    const rules = { invisibleMs: INVISIBLE_MS, acknowledgedMin: ACKNOWLEDGED_MIN, drained: this.#drained }
    const more = delayFindings(events, wasBusy)
    return [judgeQueue('delay', events, rules, { ...more, wasBusy })]
  }
}

/** The early and late deliveries, and lateness statistics. */
export function delayFindings(events: readonly HistoryEvent[], wasBusy: boolean): MoreFindings {
  const { early, late, lateness } = checkDelays(events, { earlyMsMax: EARLY_MS_MAX, lateMsMax: LATE_MS_MAX })
  const { count, p50, p99, max } = lateness
  const notes = [`late in quiet times: p50 ${p50} ms, p99 ${p99} ms, at most ${max} ms, of ${count} messages`]
  const tooEarly = describeCases('messages came early', early)
  const tooLate = describeCases('messages came late', late)
  return wasBusy ? { bad: tooEarly, doubts: tooLate, notes } : { bad: [...tooEarly, ...tooLate], notes }
}
