/** A rate quota and a stored quota, which clients exceed through all members. */
import { assert } from '../../../../src/base/assert.ts'
import { RETENTION_CHECK_MS } from '../../../../src/base/limits.ts'
import type { Prng } from '../../../../src/base/prng.ts'
import { Code } from '../../../../src/rpc/generated/apache-enums.ts'
import type { Cluster } from '../member/cluster.ts'
import { GrpcClient } from '../clients/grpc-client.ts'
import { HOUR_MS, RETENTION_MS } from '../settings.ts'
import type { Condition } from './condition.ts'

const MESSAGES_PER_SECOND = 3
const BURST_MS = 8000
const MESSAGE_BYTES = 500
/** Far less than a segment, so that the topic's own messages do not start a new one. */
const STORED_BYTES = 4 * MESSAGE_BYTES
const LIMIT_MS = 60_000

export class TopicQuotas implements Condition {
  readonly #cluster: Cluster
  readonly #prng: Prng
  readonly #client: GrpcClient
  #serial = 0

  constructor(cluster: Cluster, prng: Prng) {
    this.#cluster = cluster
    this.#prng = prng
    this.#client = new GrpcClient(cluster)
  }

  async start(): Promise<void> {
    const { operator } = this.#cluster
    for (const topic of ['metered', 'tenant']) await operator.createTopic(topic)
    await operator.set('quota.messagesPerSecond', MESSAGES_PER_SECOND, 'metered')
    await operator.set('quota.storedBytes', STORED_BYTES, 'tenant')
  }

  async episode(): Promise<void> {
    const cluster = this.#cluster
    await this.#exceedRate()
    await this.#exceedSize()
    await cluster.probe.expect('accepted', 'a quota does not refuse other topics')
    await cluster.operator.purge('tenant')
    await this.#sendUntil(Code.OK, 'a stored quota ends after a purge')
  }

  /** A retention of hours passes by a step of all clocks. */
  async whenQuiet(): Promise<void> {
    const cluster = this.#cluster
    const retentionMs = cluster.settings.retention.hours * HOUR_MS
    await this.#exceedSize()
    await cluster.during('a quiet retention time', async () => {
      if (retentionMs <= RETENTION_MS) await cluster.sleep(retentionMs)
      else for (const member of cluster.members) member.setWallOffset(retentionMs + HOUR_MS)
      await cluster.sleep(RETENTION_CHECK_MS)
      await this.#sendUntil(Code.OK, 'a stored quota ends after the retention')
    })
  }

  /** Each member can save up one second of the rate, and overdraw by one request. */
  async #exceedRate(): Promise<void> {
    const cluster = this.#cluster
    const { nowMs: startMs, members } = cluster
    let accepted = 0
    while (cluster.nowMs < startMs + BURST_MS) {
      const count = (code: number | undefined): void => void (accepted += Number(code === Code.OK))
      cluster.spawn(this.#send('metered').then(count))
      await cluster.sleep(250 / MESSAGES_PER_SECOND)
    }
    const acceptedMax = MESSAGES_PER_SECOND * (BURST_MS / 1000 + members.length) + members.length
    assert(accepted <= acceptedMax, 'a rate quota holds for all members together', { accepted, acceptedMax })
  }

  /** The message that crosses the limit is accepted, and so is one at a follower that has not applied the previous one. */
  async #exceedSize(): Promise<void> {
    await this.#sendUntil(Code.TOO_MANY_REQUESTS, 'a stored quota refuses sends')
    const bytes = await this.#cluster.operator.run('topic list', async ({ broker }) =>
      broker.usage.storedBytes(broker.machine.topic('tenant')?.id ?? 0),
    )
    assert(bytes <= 2 * STORED_BYTES, 'a stored quota holds', { bytes })
  }

  async #sendUntil(wanted: number, property: string): Promise<void> {
    const cluster = this.#cluster
    for (const endMs = cluster.nowMs + LIMIT_MS; ; await cluster.sleep(500)) {
      const code = await this.#send('tenant')
      if (code === wanted) return cluster.tally.add(`reached: ${property}`)
      assert(cluster.nowMs < endMs, property, { code })
    }
  }

  async #send(topic: string): Promise<number | undefined> {
    const member = this.#prng.pick(this.#cluster.members)
    return (await this.#client.send(member, topic, `quota-${++this.#serial}`, MESSAGE_BYTES))?.code
  }
}
