/** Workloads with the official Node client, one producer for each member and one consumer. */
import type { Producer } from 'rocketmq-client-nodejs'
import { adminOf } from '../../harness/clients/admin.ts'
import { sleep } from '../../harness/wait.ts'
import { createGroup, createTopic } from '../clients/admin.ts'
import type { HistoryEvent, Operation } from '../history.ts'
import { ownName } from '../own-name.ts'
import type { Judgement } from '../verdict.ts'
import { drained } from './workers.ts'
import { judgeQueue } from './judges.ts'
import { COMMIT, ROLLBACK, DrainingConsumer, startProducer } from './official-client.ts'
import { fateOf, MESSAGE_KINDS, type MessageKind } from './official-kinds.ts'
import { answerOf } from './transactions.ts'
import type { RunningWorkload, Workload, WorkloadSetting } from './workload.ts'

const FIFO = 2
const INVISIBLE_MS = 15_000
/**
 * The library keeps calling a dead node, and each failure adds an unknown outcome. A loop therefore resumes only when
 * its node answers again, which it polls at this interval.
 */
const PAUSE_MS = 1_500
/** The first logical process number of the senders, above those of the consumer. */
const PROCESS = 10_000_000

export const OFFICIAL_WORKLOADS: readonly Workload[] = MESSAGE_KINDS.map((kind) => ({
  name: kind.name,
  about: kind.about,
  async start(setting) {
    const address = setting.addresses[0] ?? ''
    const [topic, group] = [ownName(kind.name), ownName(`${kind.name}-readers`)]
    await createTopic(address, topic, kind.messageType)
    if (kind.messageType === FIFO) await createGroup(address, group, { fifo: true })
    const run = new OfficialRun(setting, kind, topic)
    await run.begin(group)
    return run
  },
}))

class OfficialRun implements RunningWorkload {
  readonly #setting: WorkloadSetting
  readonly #kind: MessageKind
  readonly #topic: string
  readonly #producers: Producer[] = []
  /** Messages that are acknowledged but not known to be delivered. */
  readonly #missing = new Set<string>()
  #consumer: DrainingConsumer | undefined
  #loops: Promise<void>[] = []
  #sending = true
  #drained = false
  #nextProcess = PROCESS

  constructor(setting: WorkloadSetting, kind: MessageKind, topic: string) {
    this.#setting = setting
    this.#kind = kind
    this.#topic = topic
  }

  /** Starts all producers before the first send, so that they can answer transaction checks. */
  async begin(group: string): Promise<void> {
    const { addresses, history, rate } = this.#setting
    const check = (key: string): number =>
      answerOf(history, this.#nextProcess++, key, fateOf(key)) === 'commit' ? COMMIT : ROLLBACK
    this.#producers.push(
      ...(await Promise.all(addresses.map((address) => startProducer(address, this.#topic, check)))),
    )
    this.#consumer = await DrainingConsumer.start(
      addresses[0] ?? '',
      this.#topic,
      group,
      INVISIBLE_MS,
      history,
    )
    const { loopsEach, share } = this.#kind
    const count = addresses.length * loopsEach
    const pauseMs = (count * 1_000) / (rate * share)
    this.#loops = Array.from({ length: count }, (_, n) => this.#send(n, pauseMs))
  }

  async stopSending(): Promise<void> {
    this.#sending = false
    await Promise.all(this.#loops)
  }

  async drain(): Promise<void> {
    this.#drained = await drained(() => {
      const bodies = this.#consumer?.bodies()
      for (const key of this.#missing) if (bodies?.has(key) === true) this.#missing.delete(key)
      return this.#missing.size
    })
  }

  async end(): Promise<void> {
    await this.#consumer?.stop()
    for (const producer of this.#producers) await producer.shutdown().catch(() => undefined)
  }

  judge(events: readonly HistoryEvent[], wasBusy: boolean): readonly Judgement[] {
    const { name, acknowledgedMin, findings, asSends } = this.#kind
    const rules = { invisibleMs: INVISIBLE_MS, acknowledgedMin, drained: this.#drained }
    return [judgeQueue(name, asSends?.(events) ?? events, rules, { ...findings(events, wasBusy), wasBusy })]
  }

  /** Sends sequentially through one member, and starts a new lane after each unknown outcome. */
  async #send(n: number, pauseMs: number): Promise<void> {
    const place = n % this.#producers.length
    const producer = this.#producers[place]
    if (producer === undefined) return
    let process = this.#nextProcess++
    let [failures, number] = [0, 0]
    const call = async <T>(operation: Operation, attempt: () => Promise<T>): Promise<T | undefined> => {
      const { history } = this.#setting
      const ref = history.invoke(process, operation)
      try {
        const answer = await attempt()
        history.ok(process, ref)
        return answer
      } catch (error) {
        // Unknown even without a connection: the library may have sent an earlier attempt over another one.
        history.info(process, ref, String(error))
        process = this.#nextProcess++
        ;[failures, number] = [failures + 1, 0]
        await this.#answersAgain(this.#setting.addresses[place] ?? '')
        return undefined
      }
    }
    while (this.#sending) {
      const due = performance.now() + pauseMs
      const lane = `o${n}.${failures}`
      const key = `${lane}:${number++}`
      if (await this.#kind.send({ producer, lane, call }, this.#topic, key)) this.#missing.add(key)
      await sleep(Math.max(0, due - performance.now()))
    }
  }

  async #answersAgain(address: string): Promise<void> {
    while (this.#sending && (await adminOf(address).describeMember()) === undefined) await sleep(PAUSE_MS)
    // Give the library time to reconnect.
    await sleep(PAUSE_MS)
  }
}
