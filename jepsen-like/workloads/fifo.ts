/** Message groups: each lane sends sequentially, and several consumers must receive its messages in that order. */
import { BrokerError } from '../../src/base/errors.ts'
import { outOfTurn } from '../../src/ops/verify/checkers/order.ts'
import { createGroup, createTopic } from '../clients/admin.ts'
import { newMessageId } from '../clients/light.ts'
import type { SeenMessage } from '../history.ts'
import type { HistoryEvent } from '../history.ts'
import { ownName } from '../own-name.ts'
import type { Judgement } from '../verdict.ts'
import { Consumers, INVISIBLE_MS } from './consumers.ts'
import { Workers } from './workers.ts'
import { judgeQueue, describeCases } from './judges.ts'
import type { RunningWorkload, Workload, WorkloadSetting } from './workload.ts'

export const FIFO_TOPIC = ownName('fifo')
const GROUP = ownName('fifo-readers')
const FIFO = 2
const LANES = 12
const RECEIVERS = 3
const BATCH = 16
/** This workload's share of the run's rate. */
const SHARE = 0.2
const ACKNOWLEDGED_MIN = 50
/**
 * Two in this many messages of a lane are not acked on their first attempt. A backlog builds up after the first, so the
 * second is in the middle of a batch.
 */
const LEFT_EVERY = 200
const LEFT = [20, 25]

export const FIFO_GROUPS: Workload = {
  name: 'fifo',
  about: 'messages of one message group come in order, each only after the one before is done',
  async start(setting: WorkloadSetting): Promise<RunningWorkload> {
    const address = setting.addresses[0] ?? ''
    await createTopic(address, FIFO_TOPIC, FIFO)
    await createGroup(address, GROUP, { fifo: true })
    return new FifoRun(setting)
  },
}

class FifoRun implements RunningWorkload {
  readonly #workers: Workers
  readonly #consumers: Consumers
  #drained = false

  constructor(setting: WorkloadSetting) {
    this.#workers = new Workers(setting)
    const clients = Array.from({ length: LANES }, (_, n) => this.#workers.light(n))
    this.#consumers = new Consumers(this.#workers, {
      topic: FIFO_TOPIC,
      group: GROUP,
      count: RECEIVERS,
      batch: BATCH,
      leaves: isLeft,
      isPaused: setting.groups?.areFifoConsumersPaused,
    })
    const broken = new Set<number>()
    this.#workers.sends(LANES, setting.rate * SHARE, async (n, process, round) => {
      // A lane stops after a failed send, which might still be stored after its successors.
      if (broken.has(n)) return
      const lane = `lane${n}`
      const message = { key: `${lane}:${round}`, messageId: newMessageId(), type: 'fifo', lane } as const
      const answer = await this.#workers.withRetries(process, { f: 'send', key: message.key }, async () => {
        await clients[n]?.send(FIFO_TOPIC, message)
        return {}
      })
      if (answer instanceof BrokerError) broken.add(n)
      else this.#consumers.expect(message.key)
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
    const rules = {
      invisibleMs: INVISIBLE_MS,
      acknowledgedMin: ACKNOWLEDGED_MIN,
      drained: this.#drained,
      inOrder: true,
    }
    const bad = describeCases('messages out of turn', outOfTurn(events))
    return [judgeQueue('fifo', events, rules, { bad, wasBusy, waitedMs: LEFT.length * INVISIBLE_MS })]
  }
}

/** Staggered, so that lanes do not leave messages unacknowledged at the same time. */
function isLeft({ key, attempt }: SeenMessage): boolean {
  const [lane, number] = key.slice('lane'.length).split(':').map(Number)
  const place = ((number ?? 0) + (lane ?? 0) * 15) % LEFT_EVERY
  return attempt === 1 && LEFT.includes(place)
}
