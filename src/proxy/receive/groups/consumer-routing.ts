/** Decides which broker groups of a cluster get a consumer's unary call, and merges their answers. */
import { BrokerError } from '../../../base/errors.ts'
import { groupOfHandle } from '../../../base/cluster/group-handle.ts'
import { ownerOf } from '../../../base/cluster/placement.ts'
import type { Clock } from '../../../base/ports.ts'
import { checkTopic } from '../../../base/text/request-rules.ts'
import { topicMissing } from '../../../broker/catalog/name-resolver.ts'
import { Deadline } from '../../../routing/deadline.ts'
import type { GroupCallHead, TopicRoute } from '../../../routing/groups/api.ts'
import type { GroupRouters } from '../../../routing/groups/group-routers.ts'
import { isRetryable } from '../../../routing/retry.ts'
import type { RoutedCall } from '../../../routing/router.ts'
import type { MessageQueue } from '../../../rpc/generated/apache-definition.ts'
import { Code, LiteSubscriptionAction } from '../../../rpc/generated/apache-enums.ts'
import type { AckMessageRequest } from '../../../rpc/generated/apache-service.ts'
import * as codecs from '../../codecs.ts'
import { commonStatus, statusOf } from '../../status.ts'
import { ackRefusal } from '../ack-message.ts'

type Call = RoutedCall<GroupCallHead>
type Items = readonly Uint8Array[]

const CLIENTS_MAX = 50_000
const TOPICS_PER_CLIENT_MAX = 1_024

/** One for each proxy. */
export class ConsumerRouting {
  readonly #groups: GroupRouters
  readonly #clock: Clock
  /** The topics that each client has named on this member. */
  readonly #topics = new Map<string, Set<string>>()

  constructor(groups: GroupRouters, clock: Clock) {
    this.#groups = groups
    this.#clock = clock
  }

  /** Records that the client reads the topic, so that the topic's broker groups get its heartbeats. */
  reads(clientId: string, topic: string): void {
    const topics = this.#topics.get(clientId) ?? new Set<string>()
    if (topics.size === 0 && this.#topics.size >= CLIENTS_MAX) this.#topics.clear()
    if (topics.size < TOPICS_PER_CLIENT_MAX) this.#topics.set(clientId, topics.add(topic))
  }

  /** The reply; `undefined` for a method that is not routed here. */
  route(call: Call): Promise<Items> | undefined {
    const { request } = call
    const { method } = call.head
    if (method === 'ackMessage') return this.#ack(call)
    if (method === 'release' || method === 'handedOver') return this.#report(call)
    if (method === 'changeInvisible') {
      return this.#at(this.#issuer(codecs.changeRequests.decode(request).receiptHandle), call)
    }
    if (method === 'forwardDead') return this.#forwardDead(call)
    if (method === 'pullMessage') return this.#atQueue(call, codecs.pullRequests.decode(request))
    if (method === 'updateOffset') return this.#atQueue(call, codecs.updateOffsetRequests.decode(request))
    if (method === 'getOffset') return this.#atQueue(call, codecs.getOffsetRequests.decode(request))
    if (method === 'queryOffset') return this.#atQueue(call, codecs.queryOffsetRequests.decode(request))
    if (method === 'syncLite') return this.#syncLite(call)
    if (method === 'contact') return this.#contact(call)
    if (method === 'heartbeat') return this.#toReaders(call, codecs.heartbeatRequests.decode(request))
    if (method === 'notifyTermination')
      return this.#toReaders(call, codecs.terminationRequests.decode(request))
    return undefined
  }

  /** Throws TOPIC_NOT_FOUND. */
  async routeOf(call: Call, name: string | undefined): Promise<TopicRoute> {
    const topic = checkTopic(name)
    const route = this.#groups.routes.cached(topic) ?? (await this.#groups.lookUpFor(topic, call))
    if (route === undefined) throw new BrokerError('TOPIC_NOT_FOUND', topicMissing(topic))
    return route
  }

  /** The broker group that issued a handle. An unknown issuer maps to the local group, which refuses the handle. */
  #issuer(handle: string): string {
    const group = groupOfHandle(handle)
    return group !== undefined && this.#groups.has(group) ? group : this.#groups.links.ownGroup
  }

  #at(group: string, call: Call): Promise<Items> {
    return this.#groups.routerOf(group).call(call)
  }

  /** One of several parallel calls, each of which needs its own deadline. */
  async #leg(group: string, call: Call, request = call.request): Promise<Items | BrokerError> {
    const dueMono = this.#clock.mono() + call.deadline.remainingMs()
    const deadline = new Deadline(this.#clock, dueMono, call.deadline.signal)
    try {
      return await this.#at(group, { ...call, request, deadline })
    } catch (error) {
      if (error instanceof BrokerError) return error
      throw error
    } finally {
      deadline.close()
    }
  }

  #available(groups: Iterable<string>): string[] {
    return [...new Set(groups)].filter((group) => this.#groups.links.isAvailable(group))
  }

  #byIssuer({ entries }: AckMessageRequest): Map<string, AckMessageRequest['entries'][number][]> {
    const parts = new Map<string, AckMessageRequest['entries'][number][]>()
    for (const entry of entries) {
      const group = this.#issuer(entry.receiptHandle)
      const part = parts.get(group) ?? []
      part.push(entry)
      parts.set(group, part)
    }
    return parts
  }

  async #ack(call: Call): Promise<Items> {
    const decoded = codecs.ackRequests.decode(call.request)
    const parts = this.#byIssuer(decoded)
    if (parts.size < 2) {
      return this.#at(this.#issuer(decoded.entries[0]?.receiptHandle ?? ''), call)
    }
    const replies = await Promise.all(
      [...parts].map(async ([group, entries]) => {
        const request = codecs.ackRequests.encode({ ...decoded, entries })
        const reply = await this.#leg(group, call, request)
        const bytes = reply instanceof BrokerError ? ackRefusal(request, statusOf(reply)) : reply[0]
        return [group, codecs.ackResponses.decode(bytes ?? new Uint8Array(0)).entries.values()] as const
      }),
    )
    const results = new Map(replies)
    const entries = decoded.entries.flatMap(
      ({ receiptHandle }) => results.get(this.#issuer(receiptHandle))?.next().value ?? [],
    )
    const status = commonStatus(entries.flatMap((entry) => entry.status ?? []))
    return [codecs.ackResponses.encode({ status, entries })]
  }

  /** A release without handles names a request key, which any group may hold. */
  async #report(call: Call): Promise<Items> {
    const decoded = codecs.ackRequests.decode(call.request)
    const legs =
      decoded.entries.length === 0
        ? this.#available(this.#groups.links.directory.groups.keys()).map((group) => this.#leg(group, call))
        : [...this.#byIssuer(decoded)].map(([group, entries]) =>
            this.#leg(group, call, codecs.ackRequests.encode({ entries })),
          )
    await Promise.all(legs)
    return []
  }

  /** Without a handle, every group looks for the message among those that the client holds. */
  async #forwardDead(call: Call): Promise<Items> {
    const { receiptHandle, topic } = codecs.forwardRequests.decode(call.request)
    if (receiptHandle !== '') return this.#at(this.#issuer(receiptHandle), call)
    const shards = groupsOf(await this.routeOf(call, topic?.name))
    return this.#toAll(call, shards, new Set(shards))
  }

  /** A queue without a broker name goes to the local group if it has the topic, or else to the topic's first group. */
  async #atQueue(
    call: Call,
    { messageQueue }: { readonly messageQueue: MessageQueue | null },
  ): Promise<Items> {
    const named = messageQueue?.broker?.name ?? ''
    if (named !== '') return this.#at(named, call)
    const shards = groupsOf(await this.routeOf(call, messageQueue?.topic?.name))
    const { ownGroup } = this.#groups.links
    return this.#at(shards.includes(ownGroup) ? ownGroup : (shards[0] ?? ownGroup), call)
  }

  /**
   * Every group gets the whole subscription, so a placement change needs no new one. An addition must reach the groups
   * that own the added lite topics.
   */
  async #syncLite(call: Call): Promise<Items> {
    const { topic, action, liteTopicSet } = codecs.syncLiteRequests.decode(call.request)
    const route = await this.routeOf(call, topic?.name)
    const shards = groupsOf(route)
    const placed = route.placement?.groups ?? shards.slice(0, 1)
    const added = action === LiteSubscriptionAction.PARTIAL_ADD ? liteTopicSet : []
    return this.#toAll(call, shards, new Set(added.map((name) => ownerOf(name, placed))))
  }

  async #contact(call: Call): Promise<Items> {
    const shards = new Set<string>()
    for (const { topic } of codecs.subscriptions.decode(call.request).subscriptions) {
      const name = topic?.name ?? ''
      this.reads(call.head.clientId, name)
      const route = await this.#groups.routeOf(name, call.deadline.signal).catch((error: unknown) => {
        if (!isRetryable(error)) throw error
      })
      for (const group of route ? groupsOf(route) : []) shards.add(group)
    }
    await Promise.all([...shards].map((group) => this.#leg(group, call)))
    return []
  }

  /** Sends a heartbeat or termination to the groups of the client's topics, or to all groups if no topic is known. */
  #toReaders(call: Call, decoded: { readonly group?: unknown }): Promise<Items> {
    const { clientId, method } = call.head
    const topics = decoded.group === undefined ? [] : [...(this.#topics.get(clientId) ?? [])]
    const shards = topics.flatMap((topic) => this.#groups.routes.cached(topic)?.shards ?? [])
    const { ownGroup, directory } = this.#groups.links
    const isEnd = method === 'notifyTermination'
    if (isEnd) this.#topics.delete(clientId)
    if (shards.length > 0)
      return this.#toAll(
        call,
        shards.map(({ group }) => group),
        new Set(),
      )
    // The consumer may have received through another member.
    if (isEnd && decoded.group !== undefined)
      return this.#toAll(call, [...directory.groups.keys()], new Set())
    if (decoded.group === undefined) return this.#at(ownGroup, call)
    // Any group may be renewing the client's claims. Unlike a heartbeat, `clientSeen` creates no consumer group.
    const seen: Call = { ...call, head: { ...call.head, method: 'clientSeen' } }
    const others = this.#available(directory.groups.keys()).filter((group) => group !== ownGroup)
    const told = others.map((group) => this.#leg(group, seen))
    return Promise.all([this.#at(ownGroup, call), ...told]).then(([reply]) => reply)
  }

  /** Returns the first refusal, or else the first reply. An unreachable group fails the call only if it is required. */
  async #toAll(call: Call, groups: readonly string[], required: ReadonlySet<string>): Promise<Items> {
    const asked = [...new Set([...required, ...this.#available(groups)])]
    const results = await Promise.all(asked.map((group) => this.#leg(group, call)))
    const replies: Items[] = []
    for (const [i, result] of results.entries()) {
      if (!(result instanceof BrokerError)) replies.push(result)
      else if (required.has(asked[i] ?? '') || !isRetryable(result)) throw result
    }
    const reply = replies.find((items) => !isOk(items)) ?? replies[0]
    if (reply !== undefined) return reply
    throw new BrokerError('NO_LEADER', `no answer from broker groups ${groups.join(', ')}`)
  }
}

function groupsOf({ shards }: TopicRoute): string[] {
  return shards.map(({ group }) => group)
}

/** These replies hold only a status, which is field 1 of every response. */
function isOk([reply]: Items): boolean {
  return reply !== undefined && codecs.ackResponses.decode(reply).status?.code === Code.OK
}
