/**
 * The condition `namespaces`: clients of several namespaces use the same topics in two broker groups that do not isolate them.
 * The oracle sees only the clients' results, and checks the promise of docs/using/namespaces.md.
 */
import { assert } from '../../../../src/base/assert.ts'
import type { Prng } from '../../../../src/base/prng.ts'
import { RECORDED_NAMESPACES_LEVEL } from '../../../../src/broker/machine/levels.ts'
import { Code } from '../../../../src/rpc/generated/apache-enums.ts'
import type { Cluster } from '../member/cluster.ts'
import { GrpcClient } from '../clients/grpc-client.ts'
import { initialFrames } from '../member/initial-state.ts'
import type { Condition } from './condition.ts'

const NAMESPACES = ['live', 'staging', 'test', '']
const LIMIT_MS = 90_000
const IDLE_MS = 40_000
const REQUESTS_PER_PHASE = 6

/** What the clients have seen of one topic since its creation. */
interface History {
  readonly topic: string
  readonly served: Set<string>
  readonly refused: Set<string>
}

export class RivalNamespaces implements Condition {
  readonly #first: Cluster
  readonly #groups: readonly [Cluster, Cluster]
  readonly #prng: Prng
  #sendCount = 0

  constructor(cluster: Cluster, prng: Prng) {
    this.#first = cluster
    this.#groups = [cluster, cluster.newGroup('west')]
    this.#prng = prng
  }

  async start(): Promise<void> {
    const [, second] = this.#groups
    await second.restore(initialFrames(second.settings))
    for (const member of second.members) member.start()
    for (const own of this.#groups) {
      await own.operator.run('cluster join', async ({ broker }) => {
        for (const one of new Set([own, ...this.#groups]))
          await broker.clusterChanges.setGroup(one.record, own.group)
      })
    }
  }

  async episode(): Promise<void> {
    const [first, second] = this.#groups
    await first.until('all members record namespaces', LIMIT_MS, () =>
      this.#members.every(({ service }) => (service?.broker.machine.level ?? 0) >= RECORDED_NAMESPACES_LEVEL),
    )
    await this.#compete('rival0', [first, second], [])
    await this.#compete('rival1', [first], [second])
    await this.#compete('rival2', [second], [first])
    for (const { operator } of this.#groups)
      await operator.run('topic delete rival0', ({ admin }) => admin.deleteTopic('rival0'))
    await this.#compete('rival0', [first, second], [])
  }

  /** Creates the topic in `holders`, and later extends it to `added`. */
  async #compete(topic: string, holders: readonly Cluster[], added: readonly Cluster[]): Promise<void> {
    const cluster = this.#first
    const history: History = { topic, served: new Set(), refused: new Set() }
    for (const { operator } of holders) await operator.createTopic(topic)
    await this.#settle()
    await this.#use(history)
    await cluster.during('crash of a leader with topic owners', async () => {
      const { leaders } = this.#prng.pick(holders)
      for (const member of leaders) member.stop(true)
      await this.#use(history)
      for (const member of leaders) member.start()
    })
    await this.#settle()
    const [owner] = history.served
    assert(owner !== undefined, 'a topic serves some namespace', { topic })
    for (const { operator } of added) await operator.createTopic(topic)
    // The owner is idle while the routes expire and its rivals try the new broker group.
    if (added.length > 0) await cluster.sleep(IDLE_MS)
    await this.#use(
      history,
      NAMESPACES.filter((namespace) => namespace !== owner),
    )
    await this.#use(history)
    await this.#settle()
    for (const member of this.#members) await this.#send(history, owner, member)
  }

  /** A first use is not recorded while a broker group of the topic is unavailable. */
  async #settle(): Promise<void> {
    await this.#first.until('both groups have a leader', LIMIT_MS, () =>
      this.#groups.every(({ leaders }) => leaders.length > 0),
    )
    await this.#first.sleep(5000)
  }

  async #use(history: History, namespaces = NAMESPACES): Promise<void> {
    const use = async (namespace: string): Promise<void> => {
      for (let count = 0; count < REQUESTS_PER_PHASE; count++) {
        await this.#first.sleep(this.#prng.below(count === 0 ? 5 : 500))
        const member = this.#prng.pick(this.#members)
        if (this.#prng.chance(0.6)) await this.#send(history, namespace, member)
        else if ((await this.#clientOf(namespace).consume(member, history.topic)).length > 0)
          this.#judge(history, namespace, Code.OK)
      }
    }
    await Promise.all(namespaces.map(use))
  }

  async #send(history: History, namespace: string, member: Cluster['members'][number]): Promise<void> {
    const status = await this.#clientOf(namespace).send(member, history.topic, `rival-${++this.#sendCount}`)
    this.#judge(history, namespace, status?.code)
  }

  #judge({ topic, served, refused }: History, namespace: string, code: number | undefined): void {
    if (code === Code.OK && namespace !== '') served.add(namespace)
    else if (code === Code.FORBIDDEN) refused.add(namespace)
    else return
    const facts = { topic, served: [...served], refused: [...refused] }
    assert(served.size <= 1, 'a topic serves only one namespace', facts)
    assert(served.isDisjointFrom(refused), 'a topic never refuses its first namespace', facts)
    assert(!refused.has(''), 'a client without a namespace is never refused', facts)
    this.#first.tally.add(code === Code.OK ? 'reached: owner served' : 'reached: namespace refused')
  }

  #clientOf(namespace: string): GrpcClient {
    return new GrpcClient(this.#first, undefined, namespace)
  }

  get #members(): Cluster['members'][number][] {
    return this.#groups.flatMap(({ members }) => members)
  }
}
