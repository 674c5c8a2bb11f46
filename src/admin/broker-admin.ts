/**
 * Administration of topics, consumer groups and forwards, on any member. Reads are linearizable and answered locally.
 * Changes run on the leader; a change to a topic completes when every reachable member serves it and the
 * leader has registered it with the name servers.
 */
import { rethrowInvariant } from '../base/assert.ts'
import type { LogIndex, NodeId } from '../base/brand.ts'
import { BrokerError } from '../base/errors.ts'
import type { NameSelector } from '../base/text/name-selector.ts'
import { checkValues } from '../base/text/request-rules.ts'
import type { Signal } from '../base/signal.ts'
import type { CatalogAdmin } from '../broker/catalog/catalog-admin.ts'
import type { Broker } from '../broker/broker.ts'
import { withBacklog } from '../broker/catalog/queue-backlog.ts'
import { ForwardAdmin, type ForwardingRequest } from '../broker/forward/forward-admin.ts'
import type {
  CreateGroupRequest,
  CreateTopicRequest,
  RedriveDeadLettersRequest,
  RedriveDeadLettersResponse,
  ResetOffsetsRequest,
  ResetOffsetsResponse,
  StopForwardRequest,
  TopicDescription,
  UpdateGroupRequest,
  UpdateTopicRequest,
} from '../rpc/generated/admin-types.ts'
import type { AdminRouter } from '../routing/admin-router.ts'
import { isConsumeCall, redriveDeadLetters, resetOffsets, runConsumeCall } from './consume-calls.ts'
import { createPlacedTopic } from './placed-topic.ts'
import type { AdminCall, InternalCalls } from '../routing/internal-calls.ts'

/** A change waits this long for the other members to serve it. */
const SERVING_MS_MAX = 3_000
/** A read waits this long for this member to hold what was acknowledged before it. */
export const READ_MS_MAX = 5_000

export interface BrokerAdminOptions {
  readonly ownId: NodeId
  readonly members: () => readonly NodeId[]
  readonly broker: Broker
  readonly catalog: CatalogAdmin
  readonly atLeader: AdminRouter
  readonly calls: InternalCalls
  /** Resolves when this member has sent what it has applied to the name servers, or after a short limit. */
  readonly routesPublished: () => Promise<void>
  /** Deletes a consumer group with `remove` and returns the warnings if it was in use. */
  readonly deleteGroup: (name: string, remove: () => Promise<unknown>) => Promise<readonly string[]>
}

/** The ids of the members that have applied a change, and of those that did not confirm it in time. */
export interface ServingMembers {
  readonly serving: readonly number[]
  readonly unreachable: readonly number[]
}

/** Every operation throws `BrokerError`. */
export class BrokerAdmin {
  /** The catalog on this member. A read from it is linearizable only after `caughtUp`. */
  readonly catalog: CatalogAdmin
  readonly #options: BrokerAdminOptions
  readonly #forwards: ForwardAdmin

  constructor(options: BrokerAdminOptions) {
    this.#options = options
    this.catalog = options.catalog
    this.#forwards = new ForwardAdmin(options.broker.machine, options.broker.log)
  }

  async createTopic(request: CreateTopicRequest): Promise<ServingMembers> {
    return this.serving(await this.#atLeader({ method: 'createTopic', request }))
  }

  async updateTopic(request: UpdateTopicRequest): Promise<ServingMembers> {
    return this.serving(await this.#atLeader({ method: 'updateTopic', request }))
  }

  async deleteTopic(name: string): Promise<void> {
    await this.#atLeader({ method: 'deleteTopic', request: { name } })
  }

  listTopics(names?: NameSelector): Promise<ReturnType<CatalogAdmin['listTopics']>> {
    return this.#read(() => this.catalog.listTopics(names))
  }

  describeTopic(
    name: string,
  ): Promise<ReturnType<CatalogAdmin['describeTopic']> & Pick<TopicDescription, 'placement'>> {
    return this.#read(() => {
      const description = this.catalog.describeTopic(name)
      const stored = this.#options.broker.machine.topic(name)?.placement
      if (stored === undefined) return description
      const placement = {
        epoch: stored.epoch,
        brokerGroups: stored.groups,
        nextBrokerGroups: stored.next ?? [],
      }
      return { ...description, placement }
    })
  }

  async startForward(request: ForwardingRequest): Promise<void> {
    await this.#atLeader({ method: 'startForward', request })
  }

  async stopForward(request: StopForwardRequest): Promise<void> {
    await this.#atLeader({ method: 'stopForward', request })
  }

  listForwards(): Promise<ReturnType<ForwardAdmin['list']>> {
    return this.#read(() => this.#forwards.list())
  }

  async createGroup(request: CreateGroupRequest): Promise<void> {
    await this.#atLeader({ method: 'createGroup', request })
  }

  async updateGroup(request: UpdateGroupRequest): Promise<void> {
    await this.#atLeader({ method: 'updateGroup', request })
  }

  /** Deletes a consumer group and returns the warnings if it was in use. */
  deleteGroup(name: string): Promise<readonly string[]> {
    return this.#options.deleteGroup(name, () => this.#atLeader({ method: 'deleteGroup', request: { name } }))
  }

  /** Removes the subscription of a consumer group to a topic. */
  async leaveTopic(group: string, topic: string): Promise<void> {
    await this.#options.atLeader.call({ method: 'leaveTopic', request: { group, topic } })
  }

  listGroups(names?: NameSelector): Promise<ReturnType<CatalogAdmin['listGroups']>> {
    return this.#read(() => this.catalog.listGroups(names))
  }

  describeGroup(name: string): Promise<ReturnType<CatalogAdmin['describeGroup']>> {
    return this.#read(() => this.catalog.describeGroup(name))
  }

  /** As `describeGroup`, with the retries and the lag in time of each queue. */
  async describeBacklog(name: string): Promise<ReturnType<CatalogAdmin['describeGroup']>> {
    const { broker } = this.#options
    const description = await this.describeGroup(name)
    const source = { view: broker.machine, reader: broker.reader, now: broker.storeTime() }
    return { ...description, queues: await withBacklog(source, name, description.queues) }
  }

  resetOffsets(request: ResetOffsetsRequest): Promise<ResetOffsetsResponse> {
    return resetOffsets(this.#options.atLeader, request)
  }

  redriveDeadLetters(request: RedriveDeadLettersRequest): Promise<RedriveDeadLettersResponse> {
    return redriveDeadLetters(this.#options.atLeader, request)
  }

  /** Makes a topic with the defaults, on this member, which must lead; resolves when the members serve it. */
  async createDefaultTopic(name: string): Promise<void> {
    const request = { name, messageType: 0, queueCount: 0 }
    await this.serving(await this.#change({ method: 'createTopic', request }))
  }

  /** How far a read must see that begins now, as the leader says (thesis 6.4). */
  async readIndex(): Promise<LogIndex> {
    return (await this.#options.atLeader.read({ method: 'readIndex', request: {} })) as LogIndex
  }

  /** Resolves once this member holds all that was acknowledged before the call. */
  async caughtUp(signal: AbortSignal): Promise<void> {
    await this.#options.broker.log.waitApplied(await this.readIndex(), signal)
  }

  async #read<T>(make: () => T): Promise<T> {
    await this.caughtUp(AbortSignal.timeout(READ_MS_MAX))
    return make()
  }

  /** Runs a call of another member on this one, which must lead. */
  async run(call: AdminCall): Promise<unknown> {
    checkValues('the request', call.request)
    return isConsumeCall(call) ? runConsumeCall(this.#options.broker, call) : this.#change(call)
  }

  /** Runs a call on this member, which must lead. Returns the index of the entry that made the change. */
  async #change(call: AdminCall): Promise<LogIndex> {
    const { catalog, broker } = this.#options
    const request = call.request as { readonly name: string }
    switch (call.method) {
      case 'readIndex':
        if (!broker.log.leading) throw new BrokerError('NOT_LEADER', 'this member does not lead')
        return broker.log.requests.readIndex()
      case 'createTopic': {
        const { name, messageType, queueCount, liteExpirationMs, placement } =
          call.request as CreateTopicRequest
        const create = (): Promise<LogIndex> =>
          catalog.createTopic(name, messageType, queueCount, liteExpirationMs)
        return placement === undefined ? create() : createPlacedTopic(broker, name, placement, create)
      }
      case 'updateTopic':
        return catalog.updateTopic(call.request as UpdateTopicRequest)
      case 'updateGroup':
        return catalog.updateGroup(call.request as UpdateGroupRequest)
      case 'leaveTopic': {
        const { group, topic } = call.request as { readonly group: string; readonly topic: string }
        return catalog.leaveTopic(group, topic)
      }
      case 'deleteTopic':
        return catalog.deleteTopic(request.name)
      case 'startForward':
        return this.#forwards.start(call.request as ForwardingRequest)
      case 'stopForward':
        return this.#forwards.stop(call.request as ForwardingRequest)
      case 'createGroup':
        return catalog.createGroup(call.request as CreateGroupRequest)
      case 'deleteGroup':
        return catalog.deleteGroup(request.name)
      default:
        throw new BrokerError('NOT_IMPLEMENTED', `unknown administration call ${call.method}`)
    }
  }

  /** Waits until this member has applied the entry. The leader also publishes the routes, because only it registers topics. */
  async servingHere(index: LogIndex, signal: Signal): Promise<void> {
    const { broker, routesPublished } = this.#options
    await broker.log.waitApplied(index, signal)
    if (broker.log.leading) await routesPublished()
  }

  /** Waits until the members that can be reached have applied the entry. */
  async serving(index: LogIndex): Promise<ServingMembers> {
    const { ownId, members, calls } = this.#options
    const serving: number[] = []
    const unreachable: number[] = []
    await Promise.all(
      members().map(async (id) => {
        try {
          if (id === ownId) await this.servingHere(index, AbortSignal.timeout(SERVING_MS_MAX))
          else await calls.waitApplied(id, index, SERVING_MS_MAX)
          serving.push(id)
        } catch (error) {
          rethrowInvariant(error)
          unreachable.push(id)
        }
      }),
    )
    return { serving: serving.sort((a, b) => a - b), unreachable: unreachable.sort((a, b) => a - b) }
  }

  /**
   * Runs a change at the leader. A repeat after an unknown outcome is safe: making what is there already, with the same
   * settings, answers the same.
   */
  async #atLeader(call: AdminCall): Promise<LogIndex> {
    const { atLeader, broker } = this.#options
    const settle = (error: BrokerError): LogIndex | undefined => {
      return isDeletedAlready(call, error) ? broker.machine.appliedIndex : undefined
    }
    return (await atLeader.call(call, settle)) as LogIndex
  }
}

/** The first try of a deletion may have succeeded. */
function isDeletedAlready(call: AdminCall, error: BrokerError): boolean {
  return (
    (call.method === 'deleteTopic' && error.code === 'TOPIC_NOT_FOUND') ||
    (call.method === 'deleteGroup' && error.code === 'GROUP_NOT_FOUND')
  )
}
