/** The condition `explorers`: runs the three explorers in a directed seed, where the accounts are their only check. */
import { assert } from '../../../../src/base/assert.ts'
import type { Prng } from '../../../../src/base/prng.ts'
import { MESSAGE_TYPE_LITE } from '../../../../src/broker/machine/catalog/topics.ts'
import { AmqpExplorer } from '../clients/amqp-explorer.ts'
import { classicMember } from '../clients/classic-session.ts'
import type { Cluster } from '../member/cluster.ts'
import { Explorer } from '../clients/explorer.ts'
import type { ServiceMember } from '../member/member.ts'
import { MqttExplorer } from '../clients/mqtt-explorer.ts'
import type { Condition } from './condition.ts'

const EXPLORE_MS = 60_000
const LITE_EXPIRY_MS = 60_000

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
    await this.#expireResetLiteTopic()
  }

  /** A lite topic expires with an offset of a group that has never read it. The explorers rarely reach this. */
  async #expireResetLiteTopic(): Promise<void> {
    const cluster = this.#cluster
    const [topic, group, clientId] = ['expiring', 'bystander', 'bystander']
    const lease = { clientId: 'brief', group: 'brief', topic, names: ['room'], start: null }
    const sync = (action: 'add' | 'remove', version: number): Promise<unknown> =>
      cluster.retryOnLeader(({ broker }) =>
        broker.lite.sync({ requestKey: cluster.newRequestKey(), ...lease, action, version }),
      )
    const subscription = { topic, expressionType: 'TAG', expression: '*', version: 1 }
    const target = { group, topic, to: 'earliest', value: 0, queueId: undefined }
    await cluster.retryOnLeader(({ admin }) => admin.createTopic(topic, MESSAGE_TYPE_LITE, 0, LITE_EXPIRY_MS))
    await sync('add', 1)
    await cluster.retryOnLeader(async ({ broker }) => {
      await broker.classic.register(group, classicMember(clientId, false), [subscription])
      await broker.classic.commitOffset({
        requestKey: cluster.newRequestKey(),
        group,
        topic,
        queueId: 0,
        offset: 0,
      })
      const places = await broker.offsetReset.reset({ requestKey: cluster.newRequestKey(), ...target })
      assert(places.length === 2, 'the reset reaches the lite topic', { places })
    })
    await sync('remove', 2)
    const hasExpired = ({ service }: ServiceMember): boolean => {
      const view = service?.broker.machine
      const parent = view?.topic(topic)
      return view !== undefined && parent !== undefined && [...view.liteTopics(parent.id)].length === 0
    }
    await cluster.until('a lite topic expires', 3 * LITE_EXPIRY_MS, () => cluster.leaders.some(hasExpired))
  }
}
