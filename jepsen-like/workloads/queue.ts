/** Send with retry, receive and acknowledge, with the light client: several senders and receivers of one topic. */
import { BrokerError } from '../../src/base/errors.ts'
import { createGroup, createTopic } from '../clients/admin.ts'
import { newMessageId } from '../clients/light.ts'
import type { HistoryEvent } from '../history.ts'
import { ownName } from '../own-name.ts'
import type { Judgement } from '../verdict.ts'
import { Consumers, INVISIBLE_MS } from './consumers.ts'
import { Crew } from './crew.ts'
import { judgeQueue } from './judges.ts'
import type { RunningWorkload, Workload, WorkloadSetting } from './workload.ts'

export const QUEUE_TOPIC = ownName('queue')
const GROUP = ownName('readers')
const QUEUES = 8
const SENDERS = 12
const RECEIVERS = 4
const BATCH = 32
const ACKNOWLEDGED_MIN = 100

export const QUEUE: Workload = {
  name: 'queue',
  about: 'the light client sends with retry, receives and acknowledges',
  topics: [{ name: QUEUE_TOPIC, messageType: 1, queueCount: QUEUES }],
  async start(setting: WorkloadSetting): Promise<RunningWorkload> {
    const address = setting.addresses[0] ?? ''
    await createTopic(address, QUEUE_TOPIC, 1, QUEUES)
    // The queues of an aged group have lost their start, so by default a new consumer group would begin at their end
    // and skip the messages that were stored before its first receive.
    await createGroup(address, { name: GROUP, start: 'earliest' })
    return new QueueRun(setting)
  },
}

class QueueRun implements RunningWorkload {
  readonly #crew: Crew
  readonly #consumers: Consumers
  #drained = false

  constructor(setting: WorkloadSetting) {
    this.#crew = new Crew(setting)
    const clients = Array.from({ length: SENDERS }, (_, n) => this.#crew.light(n))
    this.#consumers = new Consumers(this.#crew, {
      topic: QUEUE_TOPIC,
      group: GROUP,
      count: RECEIVERS,
      batch: BATCH,
    })
    // With several groups, a client's retry may store a second copy in another group. Without retries, every copy is a fault.
    const method = setting.groups === undefined ? 'untilKnown' : 'once'
    this.#crew.sends(SENDERS, setting.rate, async (n, process, round) => {
      const message = { key: `s${n}-${round}`, messageId: newMessageId() }
      const answer = await this.#crew[method](process, { f: 'send', key: message.key }, async () => {
        await clients[n]?.send(QUEUE_TOPIC, message)
        return {}
      })
      if (!(answer instanceof BrokerError)) this.#consumers.expect(message.key)
    })
  }

  stopSending(): Promise<void> {
    return this.#crew.stopSending()
  }

  async drain(): Promise<void> {
    this.#drained = await this.#crew.drain(() => this.#consumers.missing)
  }

  end(): Promise<void> {
    return this.#crew.end()
  }

  judge(events: readonly HistoryEvent[], wasBusy: boolean): readonly Judgement[] {
    const rules = { invisibleMs: INVISIBLE_MS, acknowledgedMin: ACKNOWLEDGED_MIN, drained: this.#drained }
    return [judgeQueue('queue', events, rules, { wasBusy })]
  }
}
