/** `client.admin`, over dledger.v1.Admin. The member that is called extends each call to all broker groups. */
import { z } from 'zod'
import { broken } from '../../base/assert.ts'
import { BrokerError } from '../../base/errors.ts'
import { storedName } from '../../base/text/display-names.ts'
import type { Draft } from '../../rpc/draft.ts'
import type { AdminCalls, Coverage } from '../../rpc/generated/admin-types.ts'
import { MessageType } from '../../rpc/generated/apache-enums.ts'
import type {
  Admin,
  GroupInfo,
  GroupOptions,
  LagOptions,
  SubscriptionInfo,
  SubscriptionOptions,
  SubscriptionUpdate,
  TopicInfo,
  TopicOptions,
  TopicType,
} from '../api/admin-api.ts'
import { CALL_OPTIONS, parseArgument, signalOf } from '../api/arguments.ts'
import type { CallOptions } from '../api/call-options.ts'
import type { Connection } from '../calls/connection.ts'
import { DledgerError, type ErrorCode } from '../api/dledger-error.ts'
import { type Naming, StoredNames } from './stored-names.ts'

const TYPE = z.enum(['NORMAL', 'FIFO', 'DELAY', 'TRANSACTION', 'LITE', 'PRIORITY', 'MIXED'])
const TYPE_NUMBERS: Readonly<Record<TopicType, number>> = { ...MessageType, MIXED: 127 }

// The broker checks names and upper limits. These schemas reject what the wire format would change or treat as unset.
const NAME = z.string().min(1)
const COUNT = z.uint32().min(1)
const TOPIC_OPTIONS = CALL_OPTIONS.extend({ type: TYPE.default('NORMAL'), queues: COUNT.optional() })
const SUBSCRIPTION_UPDATE = CALL_OPTIONS.extend({ keepUnconsumed: z.boolean() })
const SUBSCRIPTION_OPTIONS = CALL_OPTIONS.extend({
  from: z
    .union([z.enum(['earliest', 'latest']), z.date().min(0)], {
      error: 'expected earliest, latest or a Date',
    })
    .optional(),
})
const GROUP_OPTIONS = SUBSCRIPTION_OPTIONS.extend({
  fifo: z.boolean().optional(),
  attemptsMax: COUNT.optional(),
  backoffMs: z.array(z.int().min(0)).min(1).optional(),
})
const LAG_OPTIONS = CALL_OPTIONS.extend({ topic: NAME.optional() })

/** The fields of a request that name a topic or a group, as the application writes them. */
type Names = { readonly name: string } | { readonly group: string; readonly topic: string }

export class ClusterAdmin implements Admin {
  readonly #connection: Connection
  readonly #names: StoredNames

  constructor(connection: Connection) {
    this.#connection = connection
    this.#names = new StoredNames(connection.options.namespace)
  }

  async createTopic(name: string, options: TopicOptions = {}): Promise<void> {
    const { signal, type, queues } = parseArgument('options', TOPIC_OPTIONS, options)
    await this.#call('CreateTopic', { name }, { messageType: TYPE_NUMBERS[type], queueCount: queues }, signal)
  }

  async describeTopic(name: string, options?: CallOptions): Promise<TopicInfo> {
    const { response, naming } = await this.#call('DescribeTopic', { name }, {}, signalOf(options))
    const summary = response.summary ?? broken('a topic has a summary')
    return {
      name,
      type: TYPE.options.find((type) => TYPE_NUMBERS[type] === summary.messageType) ?? 'NORMAL',
      queues: summary.queueCount,
      messages: summary.messageCount,
      groups: response.groups.flatMap((group) => naming.own(group) ?? []),
      createdAt: new Date(summary.createdMs),
    }
  }

  async deleteTopic(name: string, options?: CallOptions): Promise<void> {
    await this.#call('DeleteTopic', { name }, {}, signalOf(options)).catch(ignoring('TOPIC_NOT_FOUND'))
  }

  async createGroup(name: string, options: GroupOptions = {}): Promise<void> {
    const { signal, from, backoffMs, ...policy } = parseArgument('options', GROUP_OPTIONS, options)
    const settings = { ...policy, ...startOf(from), backoffDelaysMs: backoffMs }
    await this.#call('CreateGroup', { name }, settings, signal)
  }

  async describeGroup(name: string, options?: CallOptions): Promise<GroupInfo> {
    const { response } = await this.#call('DescribeGroup', { name }, {}, signalOf(options))
    const summary = response.summary ?? broken('a group has a summary')
    const { fifo, attemptsMax, paused = false, lag, inFlight } = summary
    return { name, fifo, attemptsMax, paused, lag, inFlight, createdAt: new Date(summary.createdMs) }
  }

  async deleteGroup(name: string, options?: CallOptions): Promise<void> {
    await this.#call('DeleteGroup', { name }, {}, signalOf(options)).catch(ignoring('GROUP_NOT_FOUND'))
  }

  async createSubscription(group: string, topic: string, options: SubscriptionOptions = {}): Promise<void> {
    const { signal, from } = parseArgument('options', SUBSCRIPTION_OPTIONS, options)
    await this.#call('CreateSubscription', { group, topic }, startOf(from), signal)
  }

  async describeSubscription(group: string, topic: string, options?: CallOptions): Promise<SubscriptionInfo> {
    const { response } = await this.#call('DescribeSubscription', { group, topic }, {}, signalOf(options))
    const { backlog, inFlight, createdMs } = response.subscription ?? broken('a subscription has a summary')
    return { group, topic, lag: backlog, inFlight, createdAt: new Date(createdMs) }
  }

  async updateSubscription(group: string, topic: string, update: SubscriptionUpdate): Promise<void> {
    const { signal, keepUnconsumed } = parseArgument('update', SUBSCRIPTION_UPDATE, update)
    await this.#call('UpdateSubscription', { group, topic }, { keepUnconsumed }, signal)
  }

  async deleteSubscription(group: string, topic: string, options?: CallOptions): Promise<void> {
    const deletion = this.#call('DeleteSubscription', { group, topic }, {}, signalOf(options))
    await deletion.catch(ignoring('GROUP_NOT_FOUND', 'TOPIC_NOT_FOUND'))
  }

  async lag(group: string, options: LagOptions = {}): Promise<number> {
    const { signal, topic } = parseArgument('options', LAG_OPTIONS, options)
    if (topic === undefined) return (await this.describeGroup(group, { signal })).lag
    return (await this.describeSubscription(group, topic, { signal })).lag
  }

  #call<Method extends keyof AdminCalls>(
    method: Method,
    names: Names,
    fields: Draft<AdminCalls[Method]['request']>,
    signal: AbortSignal | undefined,
  ): Promise<{ readonly response: AdminCalls[Method]['response']; readonly naming: Naming }> {
    const entries = Object.entries(names)
    for (const [field, name] of entries) parseArgument(field, NAME, name)
    return this.#connection.run({ signal, key: 'admin' }, async (channels, request) => {
      const naming = await this.#names.at(channels, request)
      const stored: object = Object.fromEntries(
        entries.map(([field, name]) => [field, naming.stored(storedName(name))]),
      )
      const response = await channels.admin.call(method, { ...stored, ...fields }, request).catch(rethrow)
      const answer: object = response
      if (method.startsWith('Describe')) requireAllGroups(answer)
      return { response, naming }
    })
  }
}

function startOf(from: SubscriptionOptions['from']): { start: string; startTimeMs?: number } {
  return from instanceof Date ? { start: 'time', startTimeMs: from.getTime() } : { start: from ?? 'default' }
}

/** A partial answer would pass for a smaller backlog. */
function requireAllGroups({ coverage }: { readonly coverage?: Coverage }): void {
  const [missing] = coverage?.missing ?? []
  if (missing === undefined) return
  throw new DledgerError('UNAVAILABLE', `the answer lacks ${missing.brokerGroup}: ${missing.error}`)
}

/** In these calls ILLEGAL_OPERATION refuses the request itself, so a retry at another member cannot succeed. */
function rethrow(error: unknown): never {
  if (!(error instanceof BrokerError) || error.code !== 'ILLEGAL_OPERATION') throw error
  throw new BrokerError('BAD_REQUEST', error.message, { outcome: error.outcome, cause: error })
}

function ignoring(...codes: readonly ErrorCode[]): (error: unknown) => void {
  return (error) => {
    if (!(error instanceof DledgerError) || !codes.includes(error.code)) throw error
  }
}
