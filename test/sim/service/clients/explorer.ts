/**
 * A fuzzer that runs random client and administrative operations, valid or not, on a few shared names. The accounts,
 * the audits and the watchdog check the results.
 */
import type { Prng } from '../../../../src/base/prng.ts'
import { ADMIN_OPERATIONS } from './admin-operations.ts'
import { ABSENT_GROUP, LITE_TOPIC } from './catalog.ts'
import { CLIENT_OPERATIONS, endTransaction } from './client-operations.ts'
import type { Cluster } from '../member/cluster.ts'
import { type Operation, Scratch } from '../member/scratch.ts'

/** Concurrent users, so that operations race. */
const USERS = 4
const PAUSE_MS_MAX = 300

export class Explorer {
  /** While false, no new operation starts, and every transaction check is answered. */
  isExploring = true
  readonly #scratch: Scratch
  /** Each operation, repeated by its weight. Each seed scales the weights, so that seeds differ in their operation mix. */
  readonly #choices: readonly (readonly [name: string, operation: Operation])[]

  constructor(cluster: Cluster, prng: Prng) {
    this.#scratch = new Scratch(cluster, prng)
    this.#choices = Object.entries({ ...CLIENT_OPERATIONS, ...ADMIN_OPERATIONS }).flatMap(
      ([name, [weight, operation]]) =>
        Array.from({ length: weight * prng.pick([1, 2, 4]) }, () => [name, operation] as const),
    )
  }

  start(): void {
    const users = Array.from({ length: USERS }, () => this.#run())
    this.#scratch.cluster.spawn(Promise.all(users).then(() => this.#forgetAbsentGroup()))
    this.#scratch.cluster.spawn(this.#abandon())
  }

  /** Answers the broker's check of a transaction. Returns whether the producer was reached. */
  checkTransaction(topic: string, id: string): boolean {
    const scratch = this.#scratch
    const { cluster, prng } = scratch
    if (this.isExploring && prng.chance(0.7)) return prng.chance(0.5)
    cluster.spawn(
      cluster.call((service) => endTransaction(service, scratch, { topic, id })).then(() => undefined),
    )
    return true
  }

  /** Creates a lite subscription and an empty group that stay idle, because the shared names rarely do. */
  async #abandon(): Promise<void> {
    const names = { clientId: 'gone', group: 'gone', topic: LITE_TOPIC.name, names: ['gone'] }
    const request = { requestKey: this.#scratch.key(), ...names, version: 1, start: null }
    await this.#scratch.cluster.retryOnLeader(({ broker }) => broker.lite.sync({ ...request, action: 'add' }))
    await this.#scratch.cluster.retryOnLeader(({ broker }) => broker.operations.contact('unused', [], 'gone'))
  }

  /** A cluster with an unreachable broker group does not become healthy. */
  #forgetAbsentGroup(): Promise<void> {
    return this.#scratch.cluster.retryOnLeader(async ({ broker }) => {
      if (broker.brokerGroups.groups.has(ABSENT_GROUP)) await broker.clusterChanges.forgetGroup(ABSENT_GROUP)
    })
  }

  async #run(): Promise<void> {
    const scratch = this.#scratch
    const { cluster, prng } = scratch
    while (this.isExploring) {
      const [name, operation] = prng.pick(this.#choices)
      const service = cluster.leaders[0]?.service
      if (service && (await cluster.callOn(service, () => operation(service, scratch)))) {
        cluster.tally.add(`explored: ${name}`)
      }
      await cluster.sleep(prng.below(PAUSE_MS_MAX, 1))
    }
  }
}
