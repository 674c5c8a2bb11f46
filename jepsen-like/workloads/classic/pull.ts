/** A classic producer and pull consumer, with the light Remoting client. Both follow the name server's route. */
import { sleep } from '../../../harness/wait.ts'
import { BrokerError } from '../../../src/base/errors.ts'
import { checkQueue } from '../../../src/ops/verify/checkers/queue.ts'
import { misplacedIn } from '../../checkers/classic-places.ts'
import { createTopic } from '../../clients/admin.ts'
import { ClassicClient, type ClassicQueue } from '../../clients/classic.ts'
import type { HistoryEvent } from '../../history.ts'
import { ownName } from '../../own-name.ts'
import type { Judgement } from '../../verdict.ts'
import { Workers, type Process } from '../workers.ts'
import { describeCases } from '../judges.ts'
import type { RunningWorkload, Workload, WorkloadSetting } from '../workload.ts'

export const CLASSIC_TOPIC = ownName('classic')
const GROUP = ownName('classic-readers')
const QUEUES = 2
/** One for each queue of three broker groups. */
const RECEIVERS = 3 * QUEUES
const SENDERS = 2
/** This workload's share of the run's rate. */
const SHARE = 0.2
const ROUTE_MS = 1_000
/** As the Java client's latency fault tolerance does, a producer avoids a broker group that has just failed. */
const AVOID_MS = 3_000
const ACKNOWLEDGED_MIN = 50

export const CLASSIC_PULL: Workload = {
  name: 'classic-pull',
  about: 'a light Remoting client sends, pulls and commits offsets',
  isClassic: true,
  async start(setting: WorkloadSetting): Promise<RunningWorkload> {
    if (setting.classic === undefined) throw new Error('classic-pull needs a name server')
    await createTopic(setting.addresses[0] ?? '', CLASSIC_TOPIC, 1, QUEUES)
    return new PullRun(setting, setting.classic.nameServer)
  },
}

class PullRun implements RunningWorkload {
  readonly #workers: Workers
  readonly #producer: ClassicClient
  readonly #consumer: ClassicClient
  #queues: readonly ClassicQueue[] = []
  readonly #failedAt = new Map<string, number>()
  /** By queue. After a failure the consumer continues from the stored offset, as after a rebalance. */
  readonly #offsets = new Map<string, number>()
  readonly #missing = new Set<string>()
  readonly #received = new Set<string>()
  #drained = false

  constructor(setting: WorkloadSetting, nameServer: string) {
    this.#workers = new Workers(setting)
    this.#producer = this.#workers.owned(new ClassicClient(CLASSIC_TOPIC, GROUP))
    this.#consumer = this.#workers.owned(new ClassicClient(CLASSIC_TOPIC, GROUP))
    this.#workers.receives(1, () => this.#refresh(nameServer))
    this.#workers.receives(RECEIVERS, (n, process) => this.#consume(n, process))
    this.#workers.sends(SENDERS, setting.rate * SHARE, (n, process, round) => this.#send(n, process, round))
  }

  stopSending(): Promise<void> {
    return this.#workers.stopSending()
  }

  async drain(): Promise<void> {
    this.#drained = await this.#workers.drain(() => this.#missing.size)
  }

  end(): Promise<void> {
    return this.#workers.end()
  }

  judge(events: readonly HistoryEvent[]): readonly Judgement[] {
    const judge = 'classic-pull'
    const found = checkQueue(events, {
      invisibleMs: 0,
      acknowledgedMin: ACKNOWLEDGED_MIN,
      drained: this.#drained,
    })
    const bad = [
      ...describeCases('acknowledged messages lost', found.lost),
      ...describeCases('messages from nowhere', found.phantom),
      ...describeCases('places or messages doubled', misplacedIn(events)),
    ]
    if (bad.length > 0) return [{ judge, verdict: false, details: bad }]
    const details = [`${found.acknowledged} sends were acknowledged, and ${this.#missing.size} not received`]
    return [{ judge, verdict: found.verdict, details }]
  }

  /** A client keeps its route while the name server has none. */
  async #refresh(nameServer: string): Promise<boolean> {
    this.#queues = await this.#producer.route(nameServer).catch((error: unknown) => {
      if (!(error instanceof BrokerError)) throw error
      return this.#queues
    })
    const addresses = new Set(this.#queues.map(({ address }) => address))
    await Promise.allSettled([sleep(ROUTE_MS), ...[...addresses].map((one) => this.#consumer.heartbeat(one))])
    return true
  }

  async #send(n: number, process: Process, round: number): Promise<void> {
    const since = performance.now() - AVOID_MS
    const usable = this.#queues.filter(
      ({ brokerName, isWritable }) => isWritable && (this.#failedAt.get(brokerName) ?? since) <= since,
    )
    const queue = usable[(n + round) % usable.length]
    if (queue === undefined) return
    const key = `c${n}-${round}`
    const answer = await this.#workers.once(process, { f: 'send', key }, async () => ({
      value: await this.#producer.send(queue, key),
    }))
    if (answer instanceof BrokerError) this.#failedAt.set(queue.brokerName, performance.now())
    else if (!this.#received.has(key)) this.#missing.add(key)
  }

  async #consume(n: number, process: Process): Promise<boolean> {
    const queue = this.#queues[n]
    if (queue === undefined) return false
    const id = `${queue.brokerName}/${queue.queueId}`
    const answer = await this.#workers.once(process, { f: 'receive' }, async () => {
      const offset = this.#offsets.get(id) ?? (await this.#consumer.storedOffset(queue))
      const { messages, nextOffset } = await this.#consumer.pull(queue, offset)
      return { id, value: nextOffset, seen: messages.map(({ key, offset: at }) => ({ key, at, attempt: 0 })) }
    })
    if (answer instanceof BrokerError) {
      this.#offsets.delete(id)
      return false
    }
    for (const { key } of answer.seen) {
      this.#received.add(key)
      this.#missing.delete(key)
    }
    this.#offsets.set(id, answer.value)
    await this.#consumer.commit(queue, answer.value).catch(() => this.#offsets.delete(id))
    return answer.seen.length > 0
  }
}
