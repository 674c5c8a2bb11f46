/** The condition `explorers`: runs the three explorers in a directed seed, where the accounts are their only check. */
import type { Prng } from '../../../../src/base/prng.ts'
import { AmqpExplorer } from '../amqp-explorer.ts'
import type { Cluster } from '../cluster.ts'
import { Explorer } from '../explorer.ts'
import { MqttExplorer } from '../mqtt-explorer.ts'
import type { Condition } from './condition.ts'

const EXPLORE_MS = 60_000

export class ExplorersAlone implements Condition {
  readonly #cluster: Cluster
  readonly #explorers: readonly [Explorer, MqttExplorer, AmqpExplorer]

  constructor(cluster: Cluster, prng: Prng) {
    const { mqtt, amqp } = cluster.holders
    this.#cluster = cluster
    this.#explorers = [
      new Explorer(cluster, prng.split()),
      new MqttExplorer(cluster, mqtt, prng.split()),
      new AmqpExplorer({ cluster, network: amqp, prng: prng.split() }),
    ]
  }

  async start(): Promise<void> {
    this.#cluster.checkTransaction = (topic, id) => this.#explorers[0].checkTransaction(topic, id)
  }

  async episode(): Promise<void> {
    for (const explorer of this.#explorers) await explorer.start()
    await this.#cluster.sleep(EXPLORE_MS)
    for (const explorer of this.#explorers) explorer.isExploring = false
    await this.#cluster.sleep(EXPLORE_MS / 2)
  }
}
