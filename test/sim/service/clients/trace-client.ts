/** A client that asks random members to trace random messages. Its answers are judged when the clients have drained. */
import type { MemberQueries } from '../../../../src/admin/member-queries.ts'
import { assert } from '../../../../src/base/assert.ts'
import { Prng } from '../../../../src/base/prng.ts'
import { declareSubscription } from '../../../../src/broker/subscription/declare-subscription.ts'
import type { TraceMessageRequest } from '../../../../src/rpc/generated/query-types.ts'
import { callsOf } from '../../../../src/rpc/protos.ts'
import { TOPICS } from './catalog.ts'
import type { Cluster } from '../member/cluster.ts'
import type { Service } from '../member/member.ts'
import { keysIn } from './messages.ts'
import type { Producers } from './producers.ts'
import { judgeTrace, type TraceAnswer, UNUSED_SUBSCRIPTION } from '../checks/trace-oracle.ts'

const PAUSE_MS_MAX = 1200
/** A question is about one of this many latest messages of a topic. Old messages are rare, because their scans are long. */
const DEPTHS = [3, 3, 10, 10, 10, 30, 30, 200]
/** The topics of the accounted JMS and MQTT clients, whose messages are traced by queue and offset. */
const PUSHED_TOPICS = { amqp: ['jmsInput', 'jmsOutput', 'jmsEvents'], mqtt: ['MQTT'] } as const
const ANSWERS_MIN = 10

interface Question {
  readonly key: string
  readonly topic: string
  readonly sentMs: number
  readonly request: TraceMessageRequest
}

export class TraceClient {
  isAsking = true
  readonly #cluster: Cluster
  readonly #producers: Producers
  readonly #prng: Prng
  readonly #answers: TraceAnswer[] = []

  constructor(cluster: Cluster, producers: Producers) {
    this.#cluster = cluster
    this.#producers = producers
    this.#prng = new Prng(cluster.settings.seed + 31)
  }

  async run(): Promise<void> {
    const cluster = this.#cluster
    const prng = this.#prng
    const pushed = (['amqp', 'mqtt'] as const).filter((name) => cluster.settings.faults.has(name))
    const topics = [...TOPICS.map(({ name }) => name), ...pushed.flatMap((name) => PUSHED_TOPICS[name])]
    const subscription = { ...UNUSED_SUBSCRIPTION, user: '', start: 'earliest', startTimeMs: 0 }
    await cluster.call(({ broker }) => declareSubscription(broker, { ...subscription, mayCreateGroup: true }))
    while (this.isAsking) {
      const [{ service }, topic] = [prng.pick(cluster.members), prng.pick(topics)]
      if (service !== null) await cluster.callOn(service, () => this.#ask(service, topic))
      await cluster.sleep(prng.below(PAUSE_MS_MAX, 1))
    }
  }

  check(): void {
    const { sightings, tally } = this.#cluster
    for (const answer of this.#answers)
      for (const reached of judgeTrace(answer, sightings)) tally.add(`reached: trace ${reached}`)
    assert(this.#answers.length >= ANSWERS_MIN, 'the trace check is conclusive', {
      count: this.#answers.length,
    })
  }

  async #ask(service: Service, topic: string): Promise<void> {
    const { queries } = service.parts
    const isProduced = TOPICS.some(({ name }) => name === topic)
    const question = isProduced ? this.#byId(topic) : await this.#byOffset(service, queries, topic)
    if (question === undefined) return
    const askedMs = this.#cluster.nowMs
    const { response } = callsOf('dledger.v1.Query')['TraceMessage']
    const trace = response.decode(response.encode(await queries.admin.trace(question.request)))
    // Once the original has expired, the trace is that of a dead letter or a retry, and names that topic.
    if (trace.message?.topic === topic)
      this.#answers.push({ ...question, askedMs, answeredMs: this.#cluster.nowMs, trace })
  }

  #byId(topic: string): Question | undefined {
    const { nowMs } = this.#cluster
    const sent = [...this.#producers.owed.values()].filter(
      (one) => one.topic === topic && one.owedMs <= nowMs,
    )
    if (sent.length === 0) return undefined
    const { key, sentMs } = this.#prng.pick(sent.slice(-this.#prng.pick(DEPTHS)))
    return { key, topic, sentMs, request: { messageId: key, topic: '', queueOffset: 0, brokerGroups: [] } }
  }

  async #byOffset(
    { broker }: Service,
    { queries }: MemberQueries,
    topic: string,
  ): Promise<Question | undefined> {
    const prng = this.#prng
    const queue = broker.machine.queue(prng.pick(broker.machine.topic(topic)?.queues ?? [0]))
    if (queue === undefined) return undefined
    const [queueId, queueOffset] = [queue.queueId, queue.nextOffset - 1 - prng.below(prng.pick(DEPTHS))]
    const found = await queries.at(topic, queueId, queueOffset)
    const key = found && keysIn(found.stored)[0]
    if (key === undefined) return undefined
    return {
      key,
      topic,
      sentMs: 0,
      request: { messageId: '', topic, queueId, queueOffset, brokerGroups: [] },
    }
  }
}
