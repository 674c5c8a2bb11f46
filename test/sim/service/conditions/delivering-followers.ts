/** Consumers of four kinds read through a follower, and a fault strikes between the leader's reply and the follower's. */
import { isDeepStrictEqual } from 'node:util'
import { assert } from '../../../../src/base/assert.ts'
import type { Prng } from '../../../../src/base/prng.ts'
import { RequestCode } from '../../../../src/frontends/classic/codes.ts'
import type { Message } from '../../../../src/rpc/generated/apache-definition.ts'
import { Code } from '../../../../src/rpc/generated/apache-enums.ts'
import type { Cluster } from '../member/cluster.ts'
import { type ClassicRead, classicReads } from '../clients/classic-reads.ts'
import { bodyOfSize, GrpcClient, INVISIBLE_MS } from '../clients/grpc-client.ts'
import type { Service, ServiceMember } from '../member/member.ts'
import type { Condition } from './condition.ts'

export const READERS = ['receive', 'pull', 'classic pull', 'pop'] as const
export const DELIVERY_FAULTS = ['no fault', 'lag', 'killed leader', 'killed follower'] as const

type Reader = (typeof READERS)[number]
type Fault = (typeof DELIVERY_FAULTS)[number] | 'cancellation'

/** Longer than the sends of a round take, and shorter than an election timeout. */
const LAG_MS = 280
const SETTLE_MS = 1500
const LIMIT_MS = 60_000
/** Offsets in a classic record with IPv4 addresses. */
const RECORD = { reconsumeTimes: 72, bodyLength: 84, body: 88 }

interface Seen {
  readonly body: string
  readonly attempt: number
  readonly whole: unknown
}

export class DeliveringFollowers implements Condition {
  readonly #cluster: Cluster
  readonly #prng: Prng
  readonly #client: GrpcClient
  readonly #classicReads = new WeakMap<Service, ClassicRead>()
  #serial = 0

  constructor(cluster: Cluster, prng: Prng) {
    this.#cluster = cluster
    this.#prng = prng
    this.#client = new GrpcClient(cluster)
  }

  start(): Promise<void> {
    return this.#untilReady()
  }

  async episode(): Promise<void> {
    await this.#cluster.during('faults during deliveries', async () => {
      for (const reader of READERS) for (const fault of DELIVERY_FAULTS) await this.#round(reader, fault)
      await this.#round('receive', 'cancellation')
    })
  }

  async #untilReady(): Promise<void> {
    const cluster = this.#cluster
    const isReady = ({ service }: ServiceMember): boolean =>
      service?.parts.deliveries.wantsReferences === true
    await cluster.until('every member asks for references again', LIMIT_MS, () =>
      cluster.members.every(isReady),
    )
    for (const { service } of cluster.members) if (service !== null) this.#classicReadAt(service)
    await cluster.sleep(SETTLE_MS)
  }

  #classicReadAt(service: Service): ClassicRead {
    return this.#classicReads.getOrInsertComputed(service, ({ parts }) => classicReads(parts))
  }

  async #round(reader: Reader, fault: Fault): Promise<void> {
    const [cluster, prng] = [this.#cluster, this.#prng]
    const topic = `delivered-${++this.#serial}`
    await cluster.operator.createTopic(topic)
    if (reader === 'pop') {
      await cluster.operator.run('setConsumeMode', ({ broker }) =>
        broker.classic.setMode({ group: topic, topic, mode: 'POP', shareCount: 0 }),
      )
    }
    const [leader] = cluster.leaders
    const follower = prng.pick(cluster.members.filter((member) => member !== leader))
    const deliveries = follower.service?.parts.deliveries
    assert(leader !== undefined && deliveries !== undefined, 'the group is whole between rounds')
    await this.#read(reader, follower, topic)

    const endLag = fault === 'no fault' ? undefined : delayRaft(follower)
    const sent = await this.#send(leader, topic)
    const [before, client] = [{ ...deliveries.counts }, new AbortController()]
    const resolve = deliveries.resolve.bind(deliveries)
    let isReached = false
    const strike = (): void => {
      if (fault === 'cancellation') client.abort()
      if (fault === 'killed leader') leader.stop(prng.chance(0.5))
      if (fault === 'killed follower') follower.stop(prng.chance(0.5))
      endLag?.()
    }
    deliveries.resolve = (...reply) => {
      deliveries.resolve = resolve
      isReached = true
      cluster.spawn(cluster.sleep(prng.below(20)).then(strike))
      return resolve(...reply)
    }
    let seen = await this.#read(reader, follower, topic, fault === 'cancellation' ? client.signal : undefined)
    const facts = { reader, fault }
    assert(isReached, 'the leader answers a follower with references', facts)
    if (fault === 'no fault' || fault === 'lag') {
      const source = fault === 'lag' ? 'fetched' : 'local'
      const count = deliveries.counts[source] - before[source]
      assert(count === sent.length, 'a follower reads its own log unless it lags', { ...facts, count })
      assert(
        deliveries.wantsReferences === (fault !== 'lag'),
        'a member that lags asks for no references',
        facts,
      )
      if (reader.endsWith('pull')) {
        const atLeader = await this.#read(reader, leader, topic)
        assert(isDeepStrictEqual(seen, atLeader), 'a follower delivers the same fields as the leader', facts)
      }
    }

    if (reader === 'classic pull' && fault === 'no fault') await this.#checkCut(leader, follower, topic)
    for (const member of cluster.members) member.start()
    await this.#untilReady()
    if (seen.length === 0) seen = await this.#read(reader, follower, topic)
    const bodies = seen.map(({ body }) => body)
    assert(isDeepStrictEqual(bodies, sent), 'the bodies arrive as sent', { ...facts, seen: seen.length })
    // The claims of a killed member expire.
    const isFree = fault === 'killed follower' || seen.every(({ attempt }) => attempt === 1)
    assert(isFree, 'a failed read costs no attempt', facts)
    cluster.tally.add(`reached: ${reader} at a follower with ${fault}`)
  }

  /** A record can be larger than its stored message, so near `maxMsgBytes` the follower ends the answer early. */
  async #checkCut(leader: ServiceMember, follower: ServiceMember, topic: string): Promise<void> {
    const fields = { consumerGroup: topic, topic, queueId: 0, maxMsgNums: 32, queueOffset: 0, sysFlag: 4 }
    const pull = async ({ service }: ServiceMember, maxMsgBytes: number): Promise<[number, unknown]> => {
      const answer =
        service &&
        (await this.#classicReadAt(service)({
          code: RequestCode.PULL_MESSAGE,
          fields: { ...fields, maxMsgBytes },
        }))
      return [answer?.body.length ?? 0, answer?.fields['nextBeginOffset']]
    }
    const [bytes] = await pull(leader, 0)
    const isSame = isDeepStrictEqual(await pull(follower, bytes - 1), await pull(leader, bytes - 1))
    assert(isSame, 'a follower ends an answer where the leader does')
  }

  /** Returns the bodies, which differ in length. */
  async #send(leader: ServiceMember, topic: string): Promise<string[]> {
    const sizes = Array.from({ length: this.#prng.below(5, 2) }, () => this.#prng.below(6000, 100))
    for (const size of sizes) {
      const status = await this.#client.send(leader, topic, `delivered-${++this.#serial}`, size)
      assert(status?.code === Code.OK, 'a leader with one current follower accepts a send', {
        code: status?.code,
      })
    }
    return sizes.map(bodyOfSize)
  }

  async #read(reader: Reader, member: ServiceMember, topic: string, signal?: AbortSignal): Promise<Seen[]> {
    if (reader === 'pull') return (await this.#client.pull(member, topic)).map(seenOf)
    if (reader === 'receive') {
      const messages = await this.#client.receive(member, topic, signal)
      const status = await this.#client.acknowledge(member, topic, messages)
      assert(
        messages.length === 0 || status?.code === Code.OK,
        'the leader accepts the handles of a follower',
      )
      return messages.map(seenOf)
    }
    const names = { consumerGroup: topic, topic, queueId: 0, maxMsgNums: 32 }
    const request =
      reader === 'pop'
        ? { code: RequestCode.POP_MESSAGE, fields: { ...names, invisibleTime: INVISIBLE_MS, pollTime: 500 } }
        : { code: RequestCode.PULL_MESSAGE, fields: { ...names, queueOffset: 0, sysFlag: 4 } }
    const { service } = member
    const answer =
      service && (await this.#cluster.callOn(service, () => this.#classicReadAt(service)(request)))
    if (!answer) return []
    const { body, fields, remark } = answer.value
    const seen: Seen[] = []
    for (let at = 0; at < body.length; at += body.readInt32BE(at)) {
      const record = body.subarray(at, at + body.readInt32BE(at))
      seen.push({
        body: record.toString('utf8', RECORD.body, RECORD.body + record.readInt32BE(RECORD.bodyLength)),
        attempt: record.readInt32BE(RECORD.reconsumeTimes) + 1,
        whole: { record, fields: { ...fields }, remark },
      })
    }
    return seen
  }
}

/** Delays the Raft messages for a member, but not its calls, until the result is called. The messages stay in order. */
function delayRaft({ server, service }: ServiceMember): () => void {
  assert(service !== null, 'the follower runs')
  const { clock } = service
  const received = server.received.bind(server)
  const waiting: (() => void)[] = []
  let [lagMs, dueMs] = [LAG_MS, 0]
  server.received = (from, body) => {
    if (lagMs === 0 && waiting.length === 0) return received(from, body)
    dueMs = Math.max(dueMs, clock.mono() + lagMs)
    waiting.push(() => received(from, body))
    clock.timer(dueMs - clock.mono(), () => waiting.shift()?.())
  }
  return () => void (lagMs = 0)
}

function seenOf(message: Message): Seen {
  const attempt = message.systemProperties?.deliveryAttempt ?? 0
  return { body: Buffer.from(message.body).toString(), attempt, whole: message }
}
