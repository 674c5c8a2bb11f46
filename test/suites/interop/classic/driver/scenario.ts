/** What a classic case works with: topics, and the producers and consumers of one library. */
import { qualify } from '../../../../../src/base/text/namespaced-names.ts'
import type { Credentials } from '../../../../../src/rpc/client-security.ts'
import type { Agent, Came } from '../../driver/agent.ts'
import { type Grant, publish, subscribe } from '../../driver/users.ts'
import type { Client, Feature } from './clients.ts'
import type { Cluster } from './cluster.ts'

export const QUEUES_PER_GROUP = 4

export interface Case {
  readonly name: string
  readonly about: string
  readonly needs: readonly Feature[]
  /** The case runs only under this condition. `alone`: after the others, because it disturbs the cluster. */
  readonly when?: 'auth' | 'open' | 'alone'
  readonly run: (scenario: Scenario) => Promise<void>
}

export interface Outgoing {
  readonly body: string
  readonly tag?: string
  readonly keys?: readonly string[]
  readonly flag?: number
  readonly properties?: Readonly<Record<string, string>>
  readonly delayLevel?: number
  readonly deliverAt?: number
}

/** `queue` is `brokerName/queueId`. */
export interface Receipt {
  readonly id: string
  readonly offsetId: string
  readonly queue: string
  readonly offset: number
  readonly reply?: string
}

export interface Delivery extends Came {
  readonly flag: number
  readonly queue: string
  readonly offset: number
}

export type Resolution = 'commit' | 'rollback' | 'unknown'

export interface SendOptions {
  /** `twice` sends one message object two times. */
  readonly mode?: 'sync' | 'async' | 'oneway' | 'batch' | 'selector' | 'transaction' | 'request' | 'twice'
  readonly key?: string
  readonly end?: Resolution
}

interface ClientOptions extends Partial<Credentials> {
  /** The client's `setNamespaceV2`. */
  readonly namespace?: string
  readonly group?: string
  readonly trace?: boolean
  /** The heartbeat interval of a Java client. Default: 30 s. */
  readonly heartbeatMs?: number
  /** Permissions beyond the client's own topic and group. */
  readonly grants?: readonly Grant[]
}

export interface ProducerOptions extends ClientOptions {
  /** The answer to a transaction check. */
  readonly check?: Resolution
  readonly compression?: 'ZLIB' | 'LZ4' | 'ZSTD'
}

export interface ConsumerOptions extends ClientOptions {
  readonly kind?: 'push' | 'orderly' | 'pull' | 'lite'
  readonly expression?: string
  readonly sql?: boolean
  readonly broadcast?: boolean
  /** `setClientRebalance(false)`. */
  readonly brokerRebalance?: boolean
  readonly strategy?: 'average' | 'circle' | 'machine-room'
  /** Default: `first`. */
  readonly from?: 'first' | 'last' | 'timestamp'
  readonly timestamp?: number
  readonly maxRetries?: number
  /** The delay level of every retry. Default: the broker's back-off. */
  readonly retryLevel?: number
  readonly reply?: boolean
}

export interface Producer {
  readonly name: string
  readonly group: string
  readonly checks: readonly Delivery[]
  send(message: string | Outgoing | readonly Outgoing[], options?: SendOptions): Promise<Receipt>
  /** Sends one after the other. */
  sendAll(messages: readonly (string | Outgoing)[], options?: SendOptions): Promise<Receipt[]>
  readonly stop: () => Promise<void>
}

export interface Consumer {
  readonly name: string
  readonly group: string
  readonly received: readonly Delivery[]
  readonly stop: () => Promise<void>
}

export interface ScenarioOptions {
  readonly client: Client
  readonly agent: Agent
  readonly cluster: Cluster
  /** Starts every name that the case creates. */
  readonly prefix: string
  /** The agent of the official Node gRPC client, started on first use. */
  readonly grpcAgent: () => Agent
}

export class Scenario {
  readonly client: Client
  readonly agent: Agent
  readonly cluster: Cluster
  readonly grpcAgent: () => Agent
  readonly #prefix: string
  readonly #running = new Set<string>()
  #next = 1

  constructor(options: ScenarioOptions) {
    this.client = options.client
    this.agent = options.agent
    this.cluster = options.cluster
    this.grpcAgent = options.grpcAgent
    this.#prefix = options.prefix
  }

  get groupCount(): number {
    return this.cluster.groups.groups.length
  }

  /** A name that nothing else has. */
  name(kind: string): string {
    return `${this.#prefix}-${kind}${this.#next++}`
  }

  async topic(): Promise<string> {
    const name = this.name('t')
    await this.cluster.createTopic(name, QUEUES_PER_GROUP)
    return name
  }

  async producer(topic: string, options: ProducerOptions = {}): Promise<Producer> {
    const { name, group, received, stop } = await this.#start('producer', options, () =>
      publish(storedName(topic, options)),
    )
    const send: Producer['send'] = (message, more) => {
      const messages = typeof message === 'string' ? [{ body: message }] : [message].flat()
      return this.agent.ask('send', { name, topic, messages, mode: 'sync', ...more })
    }
    const sendAll: Producer['sendAll'] = async (messages, more) => {
      const receipts: Receipt[] = []
      for (const message of messages) receipts.push(await send(message, more))
      return receipts
    }
    return { name, group, checks: received, send, sendAll, stop }
  }

  /** Under access control the operator creates the group first, because the consumer's user lacks Create. */
  async consumer(topic: string, options: ConsumerOptions = {}): Promise<Consumer> {
    const { users, groups } = this.cluster
    const group = options.group ?? this.name('g')
    if (users !== undefined)
      await groups.member(0).admin.call('CreateGroup', { name: storedName(group, options) })
    const fields = { kind: 'push', topic, ...options, group }
    return this.#start('consumer', fields, () =>
      subscribe(storedName(topic, options), storedName(group, options)),
    )
  }

  async close(): Promise<void> {
    await Promise.allSettled([...this.#running].map((name) => this.#stop(name)))
  }

  /** Under access control, a client without credentials gets a user of its own with the least permissions. */
  async #start(op: string, options: ClientOptions, grants: () => Grant[]): Promise<Consumer> {
    const name = this.name(op.charAt(0))
    const group = options.group ?? this.name('g')
    const user =
      options.accessKey === undefined
        ? await this.cluster.users?.create(`${name}-user`, [...grants(), ...(options.grants ?? [])])
        : undefined
    const received: Delivery[] = []
    this.agent.on(name, (message) => received.push(message as Delivery))
    await this.agent.ask(op, { ...options, ...user, name, group })
    this.#running.add(name)
    return { name, group, received, stop: () => this.#stop(name) }
  }

  async #stop(name: string): Promise<void> {
    this.#running.delete(name)
    await this.agent.ask('stop', { name })
  }
}

function storedName(name: string, { namespace }: ClientOptions): string {
  return namespace === undefined ? name : qualify(namespace, name)
}
