/** The commands of an operator. Each is retried through elections, and fails the run unless it succeeds in time. */
import { assert } from '../../../../src/base/assert.ts'
import type { SettingChange } from '../../../../src/base/attributes/settings.ts'
import { messageOf } from '../../../../src/base/errors.ts'
import { MESSAGE_TYPE_NORMAL } from '../../../../src/broker/machine/catalog/topics.ts'
import { SettingsOperations } from '../../../../src/broker/settings/settings-operations.ts'
import type { Cluster } from '../member/cluster.ts'
import type { Service } from '../member/member.ts'

const COMMAND_LIMIT_MS = 90_000

export class Operator {
  readonly #cluster: Cluster

  constructor(cluster: Cluster) {
    this.#cluster = cluster
  }

  async run<T>(command: string, run: (service: Service) => Promise<T>): Promise<T> {
    const cluster = this.#cluster
    const endMs = cluster.nowMs + COMMAND_LIMIT_MS
    let refusal = 'no leader answers'
    const noteRefusal = (error: unknown): never => {
      refusal = messageOf(error)
      throw error
    }
    cluster.note(`operator: ${command}`)
    for (;;) {
      const answer = await cluster.call((service) => run(service).catch(noteRefusal))
      if (answer !== undefined) return answer.value
      assert(cluster.nowMs < endMs, 'an operator’s command succeeds', { command, refusal })
    }
  }

  async createTopic(name: string, messageType: number = MESSAGE_TYPE_NORMAL): Promise<void> {
    await this.run(`topic create ${name}`, ({ admin }) => admin.createTopic(name, messageType, 1))
  }

  /** Sets a key of the broker group, or of `topic`. The bounds of a key are not checked, because all sizes are small. */
  async set(key: SettingChange['key'], value: number | undefined, topic = ''): Promise<void> {
    const change: SettingChange = { scope: topic === '' ? 'group' : 'topic', name: topic, key, value }
    await this.run(`config set ${key}=${value}`, ({ broker }) =>
      new SettingsOperations(broker).change(this.#cluster.newRequestKey(), [change], true),
    )
  }

  async purge(topic: string): Promise<void> {
    await this.run(`topic purge ${topic}`, ({ broker }) => broker.retention.purge.run(topic))
  }

  /** As `log compact --ignore-lagging`. */
  async compact(): Promise<void> {
    const request = { ignoreLagging: true }
    const { floor, target } = await this.run('log compact', ({ broker }) =>
      broker.retention.compaction.plan(request),
    )
    for (let start = floor; start < target;) {
      start = await this.run(`log compact from ${start} to ${target}`, ({ broker }) =>
        broker.retention.compaction.step({ ...request, target }),
      )
    }
  }
}
