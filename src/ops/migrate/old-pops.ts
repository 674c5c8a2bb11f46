/**
 * Finds the messages that pop and gRPC consumers of an old broker hold or have failed. The group's offset has passed them.
 * RocketMQ records each pop (`PopCheckPoint`) and acknowledgement (`AckMsg`) as a timed message to its revive topic, and
 * moves what is unacknowledged to a retry topic when the invisible time ends.
 */
import { z } from 'zod'
import { parseShape } from '../../admin/rocketmq/parse-shape.ts'
import { decodeFastjson } from '../../frontends/classic/codec/fastjson.ts'
import { type MessageRecord, propertiesOf } from '../../frontends/classic/message/record-reader.ts'
import { countText } from '../format.ts'
import type { Obstacle } from './obstacles.ts'
import { type OldBroker, type OldCluster, queueCountOf } from './old-cluster.ts'

const REVIVE_GROUP = 'CID_RMQ_SYS_REVIVE_GROUP'
/** Group, topic, queue id, start offset and pop time. */
const POP = z.object({ c: z.string(), t: z.string(), q: z.int(), so: z.int(), pt: z.int() })
/** Invisible time, count, bits of the acknowledged messages, and their distances from the start offset. */
const CHECKPOINT = POP.extend({
  it: z.int(),
  n: z.int().max(127),
  bm: z.int(),
  d: z.array(z.int()).nullish(),
})
/** One offset, or those of a batch. */
const ACK = POP.extend({ ao: z.int().default(-1), aol: z.array(z.int()).nullish() })
/** The field names of `AckMsg` before they were shortened. */
const LONG_ACK = z
  .object({
    consumerGroup: z.string(),
    topic: z.string(),
    queueId: z.int(),
    startOffset: z.int(),
    popTime: z.int(),
    ackOffset: z.int(),
  })
  .transform((ack) => ({
    c: ack.consumerGroup,
    t: ack.topic,
    q: ack.queueId,
    so: ack.startOffset,
    pt: ack.popTime,
    ao: ack.ackOffset,
    aol: null,
  }))
const ANY_ACK = z.union([ACK, LONG_ACK])

export class OldPops {
  readonly reviveTopic: string
  readonly #broker: OldBroker
  readonly #popped = new Map<string, z.output<typeof CHECKPOINT>>()
  readonly #acknowledged = new Set<string>()

  constructor(broker: OldBroker) {
    this.#broker = broker
    this.reviveTopic = `rmq_sys_REVIVE_LOG_${broker.cluster}`
  }

  /** Takes a message for the revive topic. The order and repeats do not matter. Throws `BrokerError`. */
  add(record: MessageRecord): void {
    const [value, what] = [decodeFastjson(record.body), `a pop record of ${this.#broker.peer.name}`]
    if (propertiesOf(record).get('TAGS') === 'ck') {
      const pop = parseShape(CHECKPOINT, value, what)
      for (let n = 0; n < pop.n; n++)
        if (((pop.bm >>> n) & 1) === 0) this.#popped.set(keyOf(pop, pop.so + (pop.d?.[n] ?? n)), pop)
    } else {
      const ack = parseShape(ANY_ACK, value, what)
      for (const offset of ack.aol ?? [ack.ao]) this.#acknowledged.add(keyOf(ack, offset))
    }
  }

  /** Call it after the records that are still timed have been added, because they move to the revive topic. */
  async pending({ topics, groups }: OldCluster): Promise<Obstacle[]> {
    const { peer, config } = this.#broker
    for (let queueId = 0; queueId < queueCountOf(this.#broker.topics.get(this.reviveTopic)); queueId++) {
      const queue = { topic: this.reviveTopic, queueId }
      // This group stores the last offset that it has handled, not the next one.
      const next = ((await peer.position(REVIVE_GROUP, queue)) ?? -1) + 1
      for await (const record of peer.readFrom(queue, next)) this.add(record)
    }
    const byGroup = new Map<string, { count: number; dueMs: number }>()
    for (const [key, { c: group, t: topic, pt, it }] of this.#popped) {
      if (this.#acknowledged.has(key) || !topics.has(topic) || !groups.has(group)) continue
      const { count = 0, dueMs = 0 } = byGroup.get(group) ?? {}
      byGroup.set(group, { count: count + 1, dueMs: Math.max(dueMs, pt + it) })
    }
    const texts = [...byGroup].map(
      ([group, { count, dueMs }]) =>
        `group "${group}" has ${countText(count, 'popped message')} in flight or awaiting a retry on ${peer.name}: stop its consumers, and run again after ${new Date(dueMs).toJSON()}`,
    )
    if (config.get('popConsumerKVServiceEnable') === 'true')
      texts.push(
        `${peer.name} does not let popped messages be read (popConsumerKVServiceEnable): stop the consumers, and wait for their longest retry delay`,
      )
    return texts.map((text) => ({ kind: 'in-flight', text }))
  }
}

function keyOf({ c, t, q, so, pt }: z.output<typeof POP>, offset: number): string {
  return [c, t, q, so, pt, offset].join(' ')
}
