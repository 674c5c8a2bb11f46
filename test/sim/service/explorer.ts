/**
 * Users who do anything: random operations of all clients and of administrators on a few shared names, whether they
 * make sense or not. Nobody is owed their messages, so only the audits and the watchdog judge what comes of them.
 */
import type { Prng } from '../../../src/base/prng.ts'
import { ADMIN_OPERATIONS } from './admin-operations.ts'
import { LITE_TOPIC } from './catalog.ts'
import { CLIENT_OPERATIONS, endTransaction } from './client-operations.ts'
import type { Cluster } from './cluster.ts'
import { type Operation, Scratch } from './scratch.ts'

/** Several users, so that operations race. */
const USERS = 4
const PAUSE_MS_MAX = 300

export class Explorer {
  /** While false, nothing new is done, and every check of a transaction is answered. */
  isExploring = true
  readonly #scratch: Scratch
  /** Each operation as often as its weight, which each seed scales, so that each has its own rare and common ones. */
  readonly #choices: readonly (readonly [name: string, operation: Operation])[]

  constructor(cluster: Cluster, prng: Prng) {
    this.#scratch = new Scratch(cluster, prng)
    this.#choices = Object.entries({ ...CLIENT_OPERATIONS, ...ADMIN_OPERATIONS }).flatMap(
      ([name, [weight, operation]]) =>
        Array.from({ length: weight * prng.pick([1, 2, 4]) }, () => [name, operation] as const),
    )
  }

  start(): void {
    for (let user = 0; user < USERS; user++) this.#scratch.cluster.spawn(this.#run())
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

  /** Leaves a lite subscription and an empty group behind, because the shared names are never left alone for long. */
  async #abandon(): Promise<void> {
    const names = { clientId: 'gone', group: 'gone', topic: LITE_TOPIC.name, names: ['gone'] }
    const request = { requestKey: this.#scratch.key(), ...names, version: 1, start: null }
    await this.#scratch.cluster.retryOnLeader(({ broker }) => broker.lite.sync({ ...request, action: 'add' }))
    await this.#scratch.cluster.retryOnLeader(({ broker }) => broker.operations.contact('unused', [], 'gone'))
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
