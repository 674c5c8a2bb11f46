/** Reads each new message of a topic once. The positions are only here, so any member can serve the next poll. */
import { QUERY_MESSAGES_MAX } from '../../base/limits.ts'
import type { Draft } from '../../rpc/draft.ts'
import type { Coverage, QueueStatus, TopicDescription } from '../../rpc/generated/admin-types.ts'
import type {
  BrowseMessagesRequest,
  MessagesResponse,
  QueuePlace,
  StoredMessage,
} from '../../rpc/generated/query-types.ts'

export interface FollowerOptions {
  readonly describe: () => Promise<TopicDescription>
  readonly browse: (request: Draft<BrowseMessagesRequest>) => Promise<MessagesResponse>
  readonly filter: Pick<BrowseMessagesRequest, 'tags' | 'sql'>
  /** `undefined` starts at the end of each queue. */
  readonly fromMs: number | undefined
  /** Without `fromMs`, where a broker group starts that misses the first poll. */
  readonly nowMs: number
}

export interface Poll {
  readonly messages: readonly StoredMessage[]
  /** The messages that were deleted before they could be read. */
  readonly deleted: number
  /** The broker groups that did not answer. They continue from their positions. */
  readonly missing: readonly string[]
  readonly hasMore: boolean
}

export class TopicFollower {
  readonly #options: FollowerOptions
  /** The next offset to read, by `keyOf`. */
  readonly #offsets = new Map<string, number>()
  /** Each queue's minimum at its last poll. An offset below it is that of a held message, not of a new deletion. */
  readonly #minOffsets = new Map<string, number>()
  /** The broker groups that have had the topic. The name is empty outside a cluster. */
  readonly #started = new Set<string>()
  #createdMs = Number.POSITIVE_INFINITY

  constructor(options: FollowerOptions) {
    this.#options = options
  }

  /** A poll that throws passes no message, so the caller can repeat it. */
  async poll(): Promise<Poll> {
    const { describe, browse, filter } = this.#options
    const topic = await describe()
    const queues = [...topic.queues, ...topic.liteTopics]
    await this.#startGroups(queues)
    this.#forgetIfRecreated(topic)
    // A restore can shorten a queue.
    for (const queue of queues)
      this.#offsets.set(keyOf(queue), Math.min(this.#offsetIn(queue), queue.nextOffset))
    const behind = queues.filter((queue) => this.#offsetIn(queue) < queue.nextOffset)
    const next = behind.map((queue) => ({
      queueId: queue.queueId,
      brokerGroup: queue.brokerGroup,
      offset: this.#offsetIn(queue),
    }))
    const page =
      next.length === 0
        ? undefined
        : await browse({ ...filter, next, messagesMax: QUERY_MESSAGES_MAX, withBody: true })
    const { messages = [], next: rest = [] } = page ?? {}
    const missing = [...missingOf(topic.coverage), ...missingOf(page?.coverage)]
    const read = new Map(messages.map((one) => [keyOf(one), one.queueOffset + 1]))
    const unread = new Map(rest.map((one) => [keyOf(one), one.offset]))
    const answered = behind.filter(({ brokerGroup = '' }) => !missing.includes(brokerGroup))
    let deleted = 0
    for (const queue of answered) {
      const key = keyOf(queue)
      deleted += Math.max(
        0,
        queue.minOffset - Math.max(this.#offsetIn(queue), this.#minOffsets.get(key) ?? 0),
      )
      this.#minOffsets.set(key, queue.minOffset)
      this.#offsets.set(key, unread.get(key) ?? Math.max(queue.nextOffset, read.get(key) ?? 0))
    }
    return { messages, deleted, missing, hasMore: answered.some((queue) => unread.has(keyOf(queue))) }
  }

  /** A queue that is new is read from its first message. */
  #offsetIn(queue: QueueStatus): number {
    return this.#offsets.get(keyOf(queue)) ?? queue.minOffset
  }

  /** The creation time is the earliest of all broker groups, so it is compared only if all have the topic. */
  #forgetIfRecreated({ summary, queues }: TopicDescription): void {
    if (summary === null || groupsOf(queues).size < this.#started.size) return
    if (summary.createdMs > this.#createdMs) {
      this.#offsets.clear()
      this.#minOffsets.clear()
    }
    this.#createdMs = summary.createdMs
  }

  async #startGroups(queues: readonly QueueStatus[]): Promise<void> {
    const { browse, fromMs, nowMs } = this.#options
    const beginMs = fromMs ?? (this.#started.size === 0 ? undefined : nowMs)
    for (const group of groupsOf(queues)) {
      if (this.#started.has(group)) continue
      const brokerGroups = group === '' ? [] : [group]
      const first =
        beginMs === undefined ? undefined : await browse({ beginMs, brokerGroups, messagesMax: 1 })
      const offsets = new Map(first?.next.map((one) => [keyOf(one), one.offset]))
      for (const one of first?.messages ?? []) offsets.set(keyOf(one), one.queueOffset)
      for (const queue of queues.filter(({ brokerGroup = '' }) => brokerGroup === group)) {
        this.#minOffsets.set(keyOf(queue), queue.minOffset)
        this.#offsets.set(
          keyOf(queue),
          Math.min(queue.nextOffset, offsets.get(keyOf(queue)) ?? queue.nextOffset),
        )
      }
      this.#started.add(group)
    }
  }
}

function groupsOf(queues: readonly QueueStatus[]): Set<string> {
  return new Set(queues.map(({ brokerGroup = '' }) => brokerGroup))
}

function missingOf(coverage: Coverage | undefined): string[] {
  return coverage?.missing.map(({ brokerGroup }) => brokerGroup) ?? []
}

function keyOf({ queueId, brokerGroup = '' }: Pick<QueuePlace, 'queueId' | 'brokerGroup'>): string {
  return `${queueId}.${brokerGroup}`
}
