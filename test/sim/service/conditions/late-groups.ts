/**
 * The condition `lateGroups`: consumer groups of every protocol first consume long after their creation, from a topic that
 * has been purged or trimmed. Each must get every retained message that was sent since it was created.
 */
import { queueGroupName } from '../../../../src/base/amqp/names.ts'
import { assert } from '../../../../src/base/assert.ts'
import { RETENTION_CHECK_MS } from '../../../../src/base/limits.ts'
import type { Prng } from '../../../../src/base/prng.ts'
import { Aborter } from '../../../../src/base/signal.ts'
import type { ClassicPullRequest } from '../../../../src/broker/classic/classic-operations.ts'
import { parseFilter } from '../../../../src/broker/filter/parse-filter.ts'
import { plainPolicy } from '../../../../src/broker/machine/catalog/group-policy.ts'
import { encodeCommand } from '../../../../src/broker/machine/index.ts'
import { withConnection } from '../clients/amqp-connection.ts'
import { classicMember } from '../clients/classic-session.ts'
import type { Cluster } from '../member/cluster.ts'
import { GrpcClient } from '../clients/grpc-client.ts'
import type { Service } from '../member/member.ts'
import { keyOf, keysIn } from '../clients/messages.ts'
import { POLL_MS } from '../clients/session.ts'
import type { Condition } from './condition.ts'
import { produce } from './new-messages.ts'

const DELIVERY_LIMIT_MS = 30_000
const EVERYTHING = parseFilter('tag', '*')

type Protocol = 'grpc' | 'amqp' | 'pull' | 'pop'

/** What happens to a topic before its groups first consume. Every history ends with a further send. */
const HISTORIES = [
  ['send', 'purge', 'createGroups'],
  ['createGroups', 'send', 'purge'],
  ['send', 'purge', 'send', 'createGroups'],
  ['send', 'createGroups', 'send', 'expire'],
] as const

export class LateGroups implements Condition {
  readonly #cluster: Cluster
  readonly #prng: Prng
  readonly #protocols: readonly Protocol[]

  constructor(cluster: Cluster, prng: Prng) {
    this.#cluster = cluster
    this.#prng = prng
    this.#protocols = cluster.hasClassicClients ? ['grpc', 'amqp', 'pull', 'pop'] : ['grpc', 'amqp']
  }

  async start(): Promise<void> {
    for (const at of HISTORIES.keys()) await this.#cluster.operator.createTopic(`late${at}`)
  }

  async episode(): Promise<void> {
    const cluster = this.#cluster
    const runs = HISTORIES.map(async (history, at) => {
      const topic = `late${at}`
      for (const event of history) {
        if (event === 'send') await produce(cluster, topic)
        if (event === 'purge') await cluster.operator.purge(topic)
        if (event === 'expire') await this.#expire(topic)
        if (event === 'createGroups') await this.#createGroups(topic)
      }
      const owed = await produce(cluster, topic)
      await cluster.sleep(this.#prng.below(5000))
      await Promise.all(this.#protocols.map((protocol) => this.#consume(protocol, topic, new Set(owed))))
    })
    await Promise.all(runs)
  }

  async #createGroups(topic: string): Promise<void> {
    for (const protocol of this.#protocols) {
      const name = groupOf(protocol, topic)
      const command = { type: 'createGroup', name, start: { from: 'default' }, ...plainPolicy(5) } as const
      await this.#cluster.operator.run(`group create ${name}`, ({ broker }) =>
        broker.log.propose(encodeCommand(command)),
      )
    }
  }

  async #expire(name: string): Promise<void> {
    const cluster = this.#cluster
    const retain = (retentionMs: number): Promise<unknown> =>
      cluster.operator.run(`topic update ${name}`, ({ admin }) =>
        admin.updateTopic({ name, queueCount: 0, permission: 0, retentionMs }),
      )
    await retain(1000)
    await cluster.sleep(RETENTION_CHECK_MS + 2000)
    await retain(0)
  }

  async #consume(protocol: Protocol, topic: string, owed: Set<string>): Promise<void> {
    const cluster = this.#cluster
    const endMs = cluster.nowMs + DELIVERY_LIMIT_MS
    const receive = {
      grpc: () => this.#receive(topic),
      amqp: () => this.#take(topic),
      pull: () => this.#pull(topic),
      pop: () => this.#pop(topic),
    }[protocol]
    while (cluster.accounts.retainedKeys(topic).some((key) => owed.has(key))) {
      assert(cluster.nowMs < endMs, 'a group gets what was sent since its creation', {
        protocol,
        topic,
        owed: [...owed],
      })
      for (const key of await receive()) owed.delete(key)
      await cluster.sleep(POLL_MS)
    }
    if (owed.size === 0) cluster.tally.add(`reached: late ${protocol} group served`)
  }

  #receive(topic: string): Promise<readonly string[]> {
    return new GrpcClient(this.#cluster).consume(this.#prng.pick(this.#cluster.members), topic)
  }

  async #take(topic: string): Promise<readonly string[]> {
    const context = { cluster: this.#cluster, network: this.#cluster.holders.amqp, prng: this.#prng }
    const keys: string[] = []
    await withConnection(context, { containerId: topic }, async (session) => {
      const link = await session.receiver(topic)
      for (const { id, bytes } of link.detached === undefined ? await link.drain() : []) {
        keys.push(...keysIn(bytes))
        session.settle(id)
      }
    })
    return keys
  }

  /** Like the Java client, the consumer starts at the end if the broker names no offset. */
  #pull(topic: string): Promise<readonly string[]> {
    const [group, queue] = [groupOf('pull', topic), { topic, queueId: 0 }]
    return this.#asClassic(group, topic, async (service) => {
      const { broker } = service
      const named =
        (await broker.classic.getOffset(group, queue)) ?? (await broker.classic.startOffset(group, queue))
      const offset = named ?? (await broker.queueReads.queryOffset(queue, 'end'))
      return (await broker.classic.pull({ ...queue, ...pollOf(service), group, offset })).messages
    })
  }

  #pop(topic: string): Promise<readonly string[]> {
    const group = groupOf('pop', topic)
    const request = { group, topic, invisibleMs: 3000, startsAtOldest: false, needsOrder: false }
    return this.#asClassic(group, topic, async (service) => {
      await service.broker.classic.setMode({ group, topic, mode: 'POP', shareCount: 0 })
      return service.broker.classic.pop({
        ...request,
        ...pollOf(service),
        requestKey: this.#cluster.newRequestKey(),
      })
    })
  }

  async #asClassic(
    group: string,
    topic: string,
    read: (service: Service) => Promise<readonly { readonly stored: Uint8Array }[]>,
  ): Promise<readonly string[]> {
    const member = { ...classicMember(group, false), consumeFromWhere: 'CONSUME_FROM_LAST_OFFSET' }
    const answer = await this.#cluster.call(async (service) => {
      await service.broker.classic.register(group, member, [
        { topic, expressionType: 'TAG', expression: '*', version: 1 },
      ])
      return read(service)
    })
    return answer?.value.map(({ stored }) => keyOf(stored)) ?? []
  }
}

function groupOf(protocol: Protocol, topic: string): string {
  if (protocol === 'grpc') return topic
  return protocol === 'amqp' ? queueGroupName(topic) : `${topic}-${protocol}`
}

function pollOf({
  clock,
}: Service): Pick<ClassicPullRequest, 'filter' | 'messagesMax' | 'pollUntilMono' | 'signal'> {
  return { filter: EVERYTHING, messagesMax: 32, pollUntilMono: clock.mono() + POLL_MS, signal: new Aborter() }
}
