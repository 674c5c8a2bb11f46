/**
 * Serves RocketMQ's `apache.rocketmq.v2.Admin` on every member. Reads see every write that was acknowledged before
 * them. As the protocol requires, errors are reported in the status of the response.
 */
import type { BrokerAdmin } from '../../../admin/broker-admin.ts'
import { ALL_CLIENTS, type ClientAdmin } from '../../../admin/client-admin.ts'
import type { QueryAdmin } from '../../../admin/query-admin.ts'
import type { AccessControl } from '../../../auth/access-control.ts'
import { BrokerError } from '../../../base/errors.ts'
import type { Clock } from '../../../base/ports.ts'
import { checkGroup, checkTopic } from '../../../base/text/request-rules.ts'
import type { Broker } from '../../../broker/api/lifecycle.ts'
import type { Queries } from '../../../broker/api/queries.ts'
import type { LogLevel } from '../../../config/config.ts'
import { PortCaller } from '../../../messaging/port-caller.ts'
import { Refusal } from '../../../messaging/refusal.ts'
import { encodeSend } from '../../../messaging/send/encode-send.ts'
import { SEND } from '../../../messaging/send/send.ts'
import type { Messaging } from '../../../messaging/service.ts'
import { OK, statusOf } from '../../../messaging/status.ts'
import { PROGRAM_VERSION } from '../../../observe/version.ts'
import type { Draft } from '../../../rpc/draft.ts'
import { durationMs } from '../../../rpc/durations.ts'
import type {
  AdminSendMessageRequest,
  ApacheAdminCalls,
  ResetGroupOffsetRequest,
  VerifyMessageRequest,
} from '../../../rpc/generated/apache-admin-types.ts'
import type { Resource, Status } from '../../../rpc/generated/apache-definition.ts'
import { Code } from '../../../rpc/generated/apache-enums.ts'
import type { ConnectedClient } from '../../../rpc/generated/clients-types.ts'
import type { CallContext, Method } from '../../../rpc/service.ts'
import { typedService } from '../../../rpc/typed-service.ts'
import { describeAccumulation, runningInfo, timeSpan } from './group-calls.ts'
import { listMessages, newMessageOf } from './message-calls.ts'
import { clientInfo, describeSubscription, listSubscription } from './subscription-calls.ts'
import { describeTopicStatus, topicOf, topicRoute } from './topic-calls.ts'
import { Traffic } from './traffic.ts'

const READ_MS_MAX = 10_000
/** Indexed by the protocol's level numbers. */
const LEVELS: readonly LogLevel[] = ['debug', 'debug', 'info', 'warn', 'error']
/** The client id of messages that an operator sends. */
const SENDER = 'admin'

/** The field that every response but `ChangeLogLevelResponse` has. */
interface Answered {
  readonly status: Status | null
}

export interface ApacheAdminOptions {
  readonly broker: Broker
  readonly brokerAdmin: BrokerAdmin
  readonly messaging: Messaging
  readonly access?: AccessControl
  readonly queries: Queries
  readonly queryAdmin: QueryAdmin
  readonly clients: ClientAdmin
  readonly setLogLevel: (level: LogLevel) => void
  readonly clock: Clock
  readonly cluster: string
  readonly brokerName: string
  /** This member's client address, as `host:port`. */
  readonly address: string
}

export class ApacheAdmin {
  readonly #options: ApacheAdminOptions
  readonly #traffic: Traffic

  constructor(options: ApacheAdminOptions) {
    this.#options = options
    this.#traffic = new Traffic(options.broker.machine, () => options.clock.mono())
  }

  /** The methods for the client port. */
  methods(): readonly Method[] {
    const { broker, brokerAdmin, queries, queryAdmin, clients, address } = this.#options
    const { catalog } = brokerAdmin
    const { machine: view, reader } = broker
    return typedService<ApacheAdminCalls>('apache.rocketmq.v2.Admin', {
      ChangeLogLevel: async (_context, { level }) => ({ remark: this.#setLogLevel(level) }),
      DescribeTopicStatus: (_context, { topic }) =>
        this.#read(() => describeTopicStatus(topicOf(view, topic))),
      GetTopicRoute: (_context, { topic }) =>
        this.#read(() => topicRoute(topicOf(view, topic), this.#options)),
      ListSubscription: (_context, request) =>
        this.#read(async () => {
          requireOne(request.topic, request.group)
          return listSubscription(view, await this.#clients(request.group), request)
        }),
      DescribeSubscription: (_context, request) =>
        this.#read(async () => {
          requireOne(request.topic, request.group)
          return describeSubscription(view, await this.#clients(request.group), request)
        }),
      DeleteSubscription: (_context, { group, topic }) =>
        answered(async () => {
          await brokerAdmin.leaveTopic(checkGroup(group?.name), checkTopic(topic?.name))
          return {}
        }),
      DescribeGroupAccumulation: (_context, { group, topics, liteTopic }) =>
        this.#read(() => {
          const { queues } = catalog.describeGroup(checkGroup(group?.name))
          return describeAccumulation({ view, reader }, queues, namesOf(topics), liteTopic)
        }),
      QueryTimeSpan: (_context, { group, topics }) =>
        this.#read(async () => {
          const { queues } = catalog.describeGroup(checkGroup(group?.name))
          const names = namesOf(topics)
          const asked = queues.filter(({ topic }) => names.length === 0 || names.includes(topic))
          const queueTimeSpanList = await Promise.all(asked.map((queue) => timeSpan({ view, reader }, queue)))
          return { queueTimeSpanList }
        }),
      ResetGroupOffset: (_context, request) => answered(() => this.#reset(request)),
      ListConsumerConnection: (_context, { group, topic, liteTopic = '' }) =>
        answered(async () => {
          const parameters = {
            group: checkGroup(group?.name),
            topic: topic?.name ?? '',
            liteTopic,
            brokerGroups: [],
          }
          return { clientInfo: (await clients.list(parameters)).clients.map(clientInfo) }
        }),
      GetConsumerRunningInfo: (_context, { group, clientId }) =>
        this.#read(async () => {
          const { queues } = catalog.describeGroup(checkGroup(group?.name))
          const members = await this.#clients(group)
          return runningInfo(
            members.find((client) => client.clientId === clientId),
            queues,
          )
        }),
      PrintThreadStackTrace: (_context, { clientId }) =>
        answered(async () => ({ threadStackTrace: (await clients.stack(clientId)).text })),
      VerifyMessage: (_context, request) => this.#read((signal) => this.#verify(request, signal)),
      QueryMessage: (_context, request) =>
        answered(() => queryAdmin.read((signal) => listMessages(queries, request, address, signal))),
      AdminSendMessage: (context, request) => answered(() => this.#send(context, request)),
      GetProxyRuntimeStats: () =>
        answered(async () => {
          const all = await this.#clients(undefined)
          const producers = all.filter(({ kind }) => kind === 'producer').length
          return {
            proxyName: this.#options.brokerName,
            version: PROGRAM_VERSION,
            ...this.#traffic.rates(),
            connections: all.length,
            producers,
            consumers: all.length - producers,
          }
        }),
    })
  }

  /** Answers from this member's state after a read barrier. */
  #read<T extends object>(make: (signal: AbortSignal) => T | Promise<T>): Promise<T & Answered> {
    const { brokerAdmin } = this.#options
    return answered(async () => {
      const signal = AbortSignal.timeout(READ_MS_MAX)
      await brokerAdmin.caughtUp(signal)
      return make(signal)
    })
  }

  async #clients(group: Resource | null | undefined): Promise<readonly ConnectedClient[]> {
    return (await this.#options.clients.list({ ...ALL_CLIENTS, group: group?.name ?? '', role: 'grouped' }))
      .clients
  }

  #setLogLevel(level: number): string {
    const name = LEVELS[level]
    if (name === undefined) return `there is no level ${level}`
    this.#options.setLogLevel(name)
    return `this member logs ${name} and above until it is started again`
  }

  async #reset({ group, topic, resetTimestamp }: ResetGroupOffsetRequest): Promise<object> {
    const value = durationMs(resetTimestamp)
    if (value === undefined) throw new BrokerError('BAD_REQUEST', 'the reset timestamp is missing')
    const request = { group: checkGroup(group?.name), topic: checkTopic(topic?.name), to: 'time', value }
    await this.#options.brokerAdmin.resetOffsets({ ...request, brokerGroups: [] })
    return {}
  }

  /** Returns the status that the client reported. */
  async #verify(
    { clientId, topic, messageId }: VerifyMessageRequest,
    signal: AbortSignal,
  ): Promise<Draft<Answered>> {
    const { queries, clients } = this.#options
    const name = checkTopic(topic?.name)
    const [found] = await queries.byId(messageId, name, signal)
    if (found === undefined) {
      throw new Refusal(Code.MESSAGE_NOT_FOUND, `topic "${name}" has no message with id "${messageId}"`)
    }
    const { queueId, offset } = found
    return { status: await clients.verify({ clientId, topic: name, queueId, offset, brokerGroups: [] }) }
  }

  async #send(context: CallContext, request: AdminSendMessageRequest): Promise<Draft<object>> {
    const { messaging, access, clock, address } = this.#options
    const message = newMessageOf(request)
    const messageId = message.systemProperties?.messageId
    const send = encodeSend([message], { bornMs: clock.wall(), bornHost: address })
    const caller = new PortCaller(access, context, SENDER, send.payload.byteLength)
    return { status: await messaging.call(SEND, caller, send, () => OK).catch(statusOf), messageId }
  }
}

/** Adds the status OK to a response that has no status. On an error, the response holds only the error's status. */
async function answered<T extends object>(make: () => Promise<T>): Promise<T & Answered> {
  try {
    return { status: OK, ...(await make()) }
  } catch (error) {
    return { status: statusOf(error) } as T & Answered
  }
}

function requireOne(topic: Resource | undefined, group: Resource | undefined): void {
  if (topic === undefined && group === undefined)
    throw new BrokerError('BAD_REQUEST', 'give a topic or a group')
}

function namesOf(topics: readonly Resource[]): readonly string[] {
  return topics.map(({ name }) => name)
}
