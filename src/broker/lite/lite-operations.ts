/** Lite topics on the leader: creates them on the first send or subscription, and updates client subscriptions. */
import { randomBytes } from 'node:crypto'
import { millis, type Millis } from '../../base/brand.ts'
import { BrokerError } from '../../base/errors.ts'
import { LITE_SUBSCRIPTION_SLACK } from '../../base/limits.ts'
import type { BrokerContext } from '../context.ts'
import { clientHash } from '../consume/client-liveness.ts'
import { expectReply, type NameResolver } from '../catalog/name-resolver.ts'
import { type GroupStart, startOffset } from '../consume/offsets/group-start.ts'
import { topicStart } from '../machine/catalog/topic-start.ts'
import type {
  Command,
  GroupId,
  QueueNumber,
  QueuePlace,
  Reply,
  StartPolicy,
  RequestKey,
  TopicId,
} from '../machine/commands.ts'
import { attributesOf, encodeCommand, MESSAGE_TYPE_LITE, overQuotaText } from '../machine/index.ts'
import type { LiteAction, LiteStart, SyncLite } from '../machine/lite/lite-commands.ts'
import { firstKept } from '../machine/retention/keeping.ts'
import type { GroupView, TopicView } from '../machine/view.ts'
import { offsetByTime } from '../queue/offset-by-time.ts'
import type { Receivers } from '../consume/receive/receivers.ts'
import { ignoreDiskFull } from '../retention/space/group-disk-space.ts'
import { requireLiteMemory } from '../memory-budgets.ts'

/** Attempts of a command whose lite topics are deleted between the lookup and `apply`. */
const TRIES_MAX = 4
/** Positions of a wildcard group that one command adds. */
const POSITIONS_PER_COMMAND_MAX = 1024

export interface SyncLiteRequest {
  readonly requestKey: RequestKey
  readonly clientId: string
  readonly group: string
  /** The parent. */
  readonly topic: string
  readonly action: LiteAction
  /** Validated lite topic names. */
  readonly names: readonly string[]
  /** The version of the client's set; 0 if it has none. */
  readonly version: number
  /** The group's start in added lite topics; `null`: its position, or else its creation. A time allows only one topic. */
  readonly start: LiteStart | { readonly from: 'time'; readonly time: Millis } | null
}

export interface LiteOperationsOptions extends Pick<BrokerContext, 'view' | 'log' | 'reader'> {
  readonly names: NameResolver
  readonly receivers: Pick<Receivers, 'subscribed'>
}

export class LiteOperations {
  readonly #options: LiteOperationsOptions
  /** The calls of `completeBinding` in progress. */
  readonly #completions = new Map<GroupId, Promise<void>>()

  constructor(options: LiteOperationsOptions) {
    this.#options = options
  }

  /** Creates the lite topics that are missing. Throws LITE_TOPIC_QUOTA, ILLEGAL_LITE_TOPIC and others. */
  async open(topicId: TopicId, names: Iterable<string>): Promise<void> {
    const { view } = this.#options
    const missing = [...names].filter((name) => view.liteTopic(topicId, name) === undefined)
    if (missing.length === 0) return
    requireLiteMemory(view, topicId, new Set(missing).size)
    expectReply(await this.#propose({ type: 'openLite', topicId, names: missing }), 'done')
  }

  /** Creates the lite topics and runs `store`. Retries if it returns `undefined`: they were deleted meanwhile. */
  async withOpen<T>(
    topicId: TopicId,
    names: Iterable<string>,
    store: () => Promise<T | undefined>,
  ): Promise<T> {
    for (let tries = 0; tries < TRIES_MAX; tries++) {
      await this.open(topicId, names)
      const result = await store()
      if (result !== undefined) return result
    }
    throw new BrokerError('BUSY', 'lite topics are being deleted faster than they can be used')
  }

  /**
   * Changes a client's lite subscription. Idempotent. Throws ILLEGAL_TOPIC for a topic that is not of type LITE or is
   * not the group's, ILLEGAL_GROUP for a group that reads other topics, and LITE_SUBSCRIPTION_QUOTA.
   */
  async sync(request: SyncLiteRequest): Promise<void> {
    const { names, view } = this.#options
    const topic = await names.topic(request.topic)
    if (topic.messageType !== MESSAGE_TYPE_LITE) {
      throw new BrokerError('ILLEGAL_TOPIC', `topic ${topic.name} is not of type LITE: it has no lite topics`)
    }
    const adds = request.action === 'add' || request.action === 'replace'
    if (adds) this.#requireQuota(request)
    const group = await (adds ? names.contact(request.group, topic) : names.group(request.group))
    if (group.isWildcard) {
      // Clients resend their whole set periodically, so only an addition is an error.
      if (request.action !== 'add' || request.names.length === 0) return
      const text = `consumer group ${group.name} is a wildcard group: its clients get all lite topics, and subscribe to none`
      throw new BrokerError('ILLEGAL_GROUP', text)
    }
    const client = clientHash(request.clientId)
    await this.withOpen(topic.id, adds ? request.names : [], async () => {
      const queues = request.names.flatMap((name) => view.liteTopic(topic.id, name)?.queue ?? [])
      const missed = request.action === 'replace' && request.start === null && topic.placement !== undefined
      const unplaced = missed ? queues.filter((queue) => view.consumer(group.id, queue) === undefined) : []
      // Clients add a lite topic before they resend their set, so this group missed the addition: it skips nothing.
      if (unplaced.length > 0) {
        const ids = { request: randomBytes(16), groupId: group.id, topicId: topic.id, client }
        const { version } = request
        await this.#propose({
          type: 'syncLite',
          ...ids,
          action: 'replace',
          version,
          start: { from: 'min' },
          queues: unplaced,
        })
      }
      const reply = await this.#propose({
        type: 'syncLite',
        request: request.requestKey,
        groupId: group.id,
        topicId: topic.id,
        client,
        action: request.action,
        version: request.version,
        start: await this.#start(request, queues),
        queues,
        ...(adds && request.start === null && (await this.#newPositions(group, topic, queues))),
      })
      return reply.type === 'changedMeanwhile' ? undefined : expectReply(reply, 'done')
    })
    if (adds) this.#options.receivers.subscribed(group.id, topic.id, client)
  }

  /** Gives a wildcard group its positions in the lite topics that are older than its binding. A full disk postpones it. */
  completeBinding(groupId: GroupId): Promise<void> {
    let completion = this.#completions.get(groupId)
    if (completion === undefined) {
      completion = this.#addPositions(groupId)
        .catch(ignoreDiskFull)
        .finally(() => this.#completions.delete(groupId))
      this.#completions.set(groupId, completion)
    }
    return completion
  }

  async #addPositions(groupId: GroupId): Promise<void> {
    const { view } = this.#options
    const [group, topic] = [view.groupById(groupId), view.topicById(view.incompleteBinding(groupId) ?? 0)]
    if (group === undefined || topic === undefined) return
    const all = Array.from(view.liteTopics(topic.id), ({ queue }) => queue)
    for (let at = 0; at < all.length; at += POSITIONS_PER_COMMAND_MAX) {
      const chosen = await this.#newPositions(group, topic, all.slice(at, at + POSITIONS_PER_COMMAND_MAX))
      if (view.incompleteBinding(groupId) !== topic.id) return
      if (chosen.newPositions === undefined) continue
      const ids = { request: randomBytes(16), groupId, topicId: topic.id, client: clientHash('') }
      const nothing = { action: 'add', version: 0, start: null, queues: [] } as const
      expectReply(await this.#propose({ type: 'syncLite', ...ids, ...nothing, ...chosen }), 'done')
    }
  }

  /** Refuses an oversized set before its lite topics are created. A client may always resend its current set. */
  #requireQuota(request: SyncLiteRequest): void {
    const { view } = this.#options
    const group = view.group(request.group)
    const quota = attributesOf(group?.policy).liteSubscriptionQuota
    const known = group && view.liteSubscription(group.id, clientHash(request.clientId))
    if (request.names.length > Math.max(quota + LITE_SUBSCRIPTION_SLACK, known?.queues.size ?? 0)) {
      throw new BrokerError('LITE_SUBSCRIPTION_QUOTA', overQuotaText(quota))
    }
  }

  /** The group's start in the lite topics that are new to it. */
  async #newPositions(
    group: GroupView,
    topic: TopicView,
    queues: readonly QueueNumber[],
  ): Promise<Pick<SyncLite, 'newPositions'>> {
    const { view, names, reader } = this.#options
    // As in RocketMQ, a lite topic that still has its first message is no reason to start there.
    const isLatest = group.start.from === 'default' && !topicStart(view, topic).isKept
    const policy: StartPolicy = isLatest ? { from: 'latest' } : group.start
    const newPositions: QueuePlace[] = []
    let start: GroupStart | undefined
    for (const number of queues) {
      const queue = view.consumer(group.id, number) === undefined ? view.queue(number) : undefined
      if (queue === undefined) continue
      // Most lite topics are empty or younger than the group, and need neither a search nor the other broker groups.
      const isYounger = policy.from !== 'time' && (view.liteTopicOf(number)?.createdAt ?? 0) > group.createdAt
      let offset = queue.minOffset
      if (!isYounger && offset < queue.nextOffset) {
        start ??= { ...(await names.startOf(group.name, topic)), policy }
        offset = await startOffset(reader, queue, start, firstKept(queue))
      }
      newPositions.push({ queue: number, offset })
    }
    return newPositions.length === 0 ? {} : { newPositions }
  }

  async #start({ start }: SyncLiteRequest, queues: readonly QueueNumber[]): Promise<LiteStart | null> {
    if (start?.from !== 'time') return start
    const [queue] = queues
    const view = queue === undefined ? undefined : this.#options.view.queue(queue)
    if (view === undefined) return null
    if (queues.length > 1) throw new BrokerError('BAD_REQUEST', 'a start time applies to only one lite topic')
    return { from: 'offset', value: await offsetByTime(this.#options.reader, view, millis(start.time)) }
  }

  async #propose(command: Command): Promise<Reply> {
    return (await this.#options.log.propose(encodeCommand(command))).reply
  }
}
