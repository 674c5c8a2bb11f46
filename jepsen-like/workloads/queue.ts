/** Several light clients that send with retries, receive and ack. */
import { BrokerError } from '../../src/base/errors.ts'
import { createGroup, createTopic, startForward } from '../clients/admin.ts'
import { newMessageId } from '../clients/light.ts'
import type { HistoryEvent } from '../history.ts'
import { ownName } from '../own-name.ts'
import type { Judgement } from '../verdict.ts'
import { Consumers, INVISIBLE_MS } from './consumers.ts'
import { Workers } from './workers.ts'
import { judgeQueue } from './judges.ts'
import { reread } from './reread.ts'
import type { RunningWorkload, Workload, WorkloadSetting } from './workload.ts'

export const QUEUE_TOPIC = ownName('queue')
export const FORWARD_SOURCE = ownName('forward-source')
const FORWARD_TARGET = ownName('forward-target')
const GROUP = ownName('readers')
const FORWARD_GROUP = ownName('forward-readers')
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
    await createGroup(address, GROUP, { from: 'earliest' })
    const flow = { name: 'queue', source: QUEUE_TOPIC, topic: QUEUE_TOPIC, group: GROUP, share: 1 }
    return new QueueRun(setting, flow)
  },
}

export const FORWARD: Workload = {
  name: 'forward',
  about: 'as queue, but a forward copies the messages to the topic that is consumed',
  async start(setting: WorkloadSetting): Promise<RunningWorkload> {
    const address = setting.addresses[0] ?? ''
    for (const topic of [FORWARD_SOURCE, FORWARD_TARGET]) await createTopic(address, topic, 1, QUEUES)
    await createGroup(address, FORWARD_GROUP, { from: 'earliest' })
    await startForward(address, FORWARD_SOURCE, FORWARD_TARGET)
    const flow = {
      name: 'forward',
      source: FORWARD_SOURCE,
      topic: FORWARD_TARGET,
      group: FORWARD_GROUP,
      share: 0.3,
    }
    return new QueueRun(setting, flow)
  },
}

/** Messages are sent to `source`, at `share` of the run's rate, and `group` receives them from `topic`. */
interface Flow {
  readonly name: string
  readonly source: string
  readonly topic: string
  readonly group: string
  readonly share: number
}

class QueueRun implements RunningWorkload {
  readonly #workers: Workers
  readonly #consumers: Consumers
  readonly #flow: Flow
  readonly #acknowledged: string[] = []
  #drained = false
  #paddingBytes = 0

  constructor(setting: WorkloadSetting, flow: Flow) {
    this.#flow = flow
    this.#workers = new Workers(setting)
    const clients = Array.from({ length: SENDERS }, (_, n) => this.#workers.light(n))
    this.#consumers = new Consumers(this.#workers, {
      topic: flow.topic,
      group: flow.group,
      count: RECEIVERS,
      batch: BATCH,
      staysSpread: setting.groups === undefined,
    })
    // With several groups, a retry may store a second copy in another group. Without retries, any duplicate is a bug.
    const method = setting.groups === undefined ? 'withRetries' : 'once'
    this.#workers.sends(SENDERS, setting.rate * flow.share, async (n, process, round) => {
      const message = { key: `s${n}-${round}`, messageId: newMessageId(), paddingBytes: this.#paddingBytes }
      const answer = await this.#workers[method](process, { f: 'send', key: message.key }, async () => {
        await clients[n]?.send(flow.source, message)
        return {}
      })
      if (answer instanceof BrokerError) return
      this.#consumers.expect(message.key)
      this.#acknowledged.push(message.key)
    })
  }

  padBodies(bytes: number): void {
    this.#paddingBytes = bytes
  }

  /** On a slow machine, the senders continue until there are enough messages for a verdict. */
  async stopSending(): Promise<void> {
    await this.#workers.drain(() => ACKNOWLEDGED_MIN - this.#acknowledged.length)
    await this.#workers.stopSending()
  }

  async drain(): Promise<void> {
    this.#drained = await this.#workers.drain(() => this.#consumers.missing)
  }

  reread(): Promise<Judgement> {
    const { name, topic } = this.#flow
    return reread(this.#workers.setting, { judge: `${name} reread`, topic, keys: this.#acknowledged })
  }

  end(): Promise<void> {
    return this.#workers.end()
  }

  judge(events: readonly HistoryEvent[], wasBusy: boolean): readonly Judgement[] {
    const rules = { invisibleMs: INVISIBLE_MS, acknowledgedMin: ACKNOWLEDGED_MIN, drained: this.#drained }
    return [judgeQueue(this.#flow.name, events, rules, { wasBusy })]
  }
}
