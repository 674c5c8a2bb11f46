/**
 * Administration of topics and consumer groups. Reads are served from this member's own state; changes are executed by
 * the leader, whichever member received them.
 */
import { faultOf, taggedIn, withDefaults } from '../../base/attributes/attribute.ts'
import { GROUP_OPTIONS } from '../../base/attributes/group.ts'
import {
  defaultQueueCount,
  TOPIC_ATTRIBUTES,
  TOPIC_RULES,
  type TopicSettings,
} from '../../base/attributes/topic.ts'
import { millis, type LogIndex, type Millis } from '../../base/brand.ts'
import { HOUR_MS } from '../../base/units.ts'
import type { RetentionConfig } from '../../config/config.ts'
import { BrokerError } from '../../base/errors.ts'
import { gapsField, type DescribedExtent } from '../../base/gaps.ts'
import { type NameSelector, selectByName } from '../../base/text/name-selector.ts'
import { checkGroup, checkMillis, checkNewTopic } from '../../base/text/request-rules.ts'
import { proposeInSteps } from '../bulk-driver.ts'
import type { CreationTimes } from '../traffic/creation-times.ts'
import { queueBacklog } from '../consume/offsets/group-lags.ts'
import { topicsReadBy } from '../machine/subscription/read-topics.ts'
import { HeldMessages } from './held-messages.ts'
import { parentTopicOf } from './lite-binding.ts'
import { groupPolicy, type PolicyUpdate, policyUpdateOf } from './policy-update.ts'
import type { Command, QueueNumber, Reply, StartPolicy } from '../machine/commands.ts'
import { MESSAGE_TYPE_NORMAL } from '../machine/index.ts'
import type { Balance } from '../machine/consume/balance.ts'
import { type Losses, NO_LOSSES } from '../machine/retention/losses.ts'
import type { MachineView } from '../machine/machine-view.ts'
import type { GroupView, TopicView } from '../machine/view.ts'
import { expectReply, requireTopic } from './name-resolver.ts'
import { type LiteTopicStatus, liteTopicStatuses, mostFirst } from '../lite/lite-status.ts'
import { allQueuesOf, messageCountOf } from './topic-queues.ts'
import type { ReplicatedLog } from '../replicated-log.ts'
import { retentionKindOf } from '../retention/retention-kinds.ts'

/** A request to create a group. `start` is default, earliest, latest or time, which needs `startTimeMs`. */
export interface GroupRequest extends PolicyUpdate {
  readonly name: string
  readonly start: string
  readonly startTimeMs: number
}

export interface TopicUpdate extends Partial<TopicSettings> {
  readonly name: string
}

export interface TopicSummary extends TopicSettings {
  readonly name: string
  readonly messageCount: number
  /** The messages in flight or parked below the minimum offset of their queue. `messageCount` omits them. */
  readonly heldMessages?: number
  readonly createdMs: number
  readonly isStatic?: boolean
}

export interface TopicDescription {
  readonly summary: TopicSummary
  readonly queues: readonly {
    readonly queueId: number
    readonly minOffset: number
    readonly nextOffset: number
    readonly heldMessages?: number
    readonly gaps?: DescribedExtent['gaps']
    readonly redriven?: { readonly offsets: readonly number[] }
  }[]
  readonly groups: readonly string[]
  readonly liteTopics: readonly LiteTopicStatus[]
  readonly liteTopicCount: number
}

export interface GroupSummary extends PolicyUpdate {
  readonly name: string
  readonly start: string
  readonly createdMs: number
  readonly lag: number
  readonly inFlight: number
  /** `remoting` while classic consumers are in the group or hold its positions. */
  readonly protocol?: string
  /** The parent topic of a group that reads lite topics. */
  readonly liteBindTopic?: string
}

export interface GroupQueueStatus {
  readonly topic: string
  readonly queueId: number
  readonly committed: number
  readonly cursor: number
  readonly nextOffset: number
  readonly inFlight: number
  readonly lag: number
  readonly minOffset: number
  /** Messages that retention deleted before they were delivered to the group. */
  readonly missed: number
  /** The offset that the group has committed itself, if any, and when it was stored. */
  readonly storedOffset?: number
  readonly storedAtMs?: number
  readonly liteTopic?: string
  /** POP, or absent for PULL. */
  readonly consumeMode?: string
  /** Set by `withBacklog`. */
  readonly retrying?: number
  readonly lagMs?: number
}

export interface GroupDescription {
  readonly summary: GroupSummary
  readonly queues: readonly GroupQueueStatus[]
  readonly losses: Losses
  readonly balance?: Balance
}

/** Creates, describes, updates and deletes topics and groups. Changes run only on the leader. */
export class CatalogAdmin {
  readonly #view: MachineView
  readonly #log: ReplicatedLog
  readonly #retention: RetentionConfig
  readonly #times: CreationTimes | undefined

  constructor(view: MachineView, log: ReplicatedLog, retention: RetentionConfig, times?: CreationTimes) {
    this.#times = times
    this.#view = view
    this.#log = log
    this.#retention = retention
  }

  /** Returns the index of the entry that a member must apply before it serves the topic. */
  async createTopic(
    name: string,
    messageType: number,
    queueCount: number,
    liteExpirationMs = 0,
    destination = 0,
  ): Promise<LogIndex> {
    checkNewTopic(name)
    const type = messageType === 0 ? MESSAGE_TYPE_NORMAL : messageType
    const queues = queueCount === 0 ? defaultQueueCount(type) : queueCount
    const fault = faultOf(TOPIC_ATTRIBUTES, { messageType: type, queueCount: queues, destination })
    if (fault !== undefined) throw new BrokerError('BAD_REQUEST', fault)
    const expiration = liteExpirationMs !== 0 && expirationOf(liteExpirationMs)
    return this.#create(
      {
        type: 'createTopic',
        name,
        messageType: type,
        queueCount: queues,
        ...expiration,
        ...(destination !== 0 && { destination }),
      },
      'topic',
    )
  }

  /**
   * Updates the given fields; a 0 queue count, type or permission, or an absent field, is unchanged. Returns the index of the
   * entry.
   */
  async updateTopic(update: TopicUpdate): Promise<LogIndex> {
    const { name, queueCount = 0, messageType = 0, permission = 0, retentionMs, liteExpirationMs } = update
    const retentionKind = retentionMs
      ? update.retentionKind ||
        retentionKindOf(retentionMs, this.#retention.hours * HOUR_MS, this.#view.topic(name))
      : null
    const tagged = {
      ...taggedIn(TOPIC_RULES, { ...update, retentionKind }),
      ...(messageType !== 0 && { messageType }),
    }
    const fault = faultOf(TOPIC_ATTRIBUTES, tagged)
    if (fault !== undefined) throw new BrokerError('BAD_REQUEST', fault)
    const command = {
      ...tagged,
      type: 'updateTopic',
      name,
      queueCount: queueCount === 0 ? null : queueCount,
      permission: permission === 0 ? null : permission,
      retentionMs: retentionMs === undefined ? null : checkMillis('the retention', retentionMs),
      ...(liteExpirationMs !== undefined && expirationOf(liteExpirationMs)),
    } as const
    return this.#change(command, 'topic')
  }

  async deleteTopic(name: string): Promise<LogIndex> {
    return this.#change({ type: 'deleteTopic', name }, 'done')
  }

  async createGroup({ name, start, startTimeMs, ...update }: GroupRequest): Promise<LogIndex> {
    checkGroup(name)
    // An application repeats this request at every start. What an operator or an upgrade has set must not make it fail.
    const { paused, deliveryRateMax, inFlightMax, unordered } = this.#view.group(name)?.policy ?? {}
    const kept = taggedIn(GROUP_OPTIONS, { paused, deliveryRateMax, inFlightMax, unordered })
    const policy = groupPolicy({ ...update, ...kept, ...taggedIn(GROUP_OPTIONS, update) })
    return this.#create(
      { type: 'createGroup', name, start: startPolicy(start, startTimeMs), ...policy },
      'group',
    )
  }

  /** Replaces the policy of an existing group. Omitted fields get their defaults, except the tagged attributes. */
  async updateGroup({ name, ...update }: PolicyUpdate & { readonly name: string }): Promise<LogIndex> {
    const kept = taggedIn(GROUP_OPTIONS, this.#view.group(name)?.policy ?? {})
    const policy = groupPolicy({ ...update, ...kept, ...taggedIn(GROUP_OPTIONS, update) })
    return this.#change({ type: 'updateGroup', name, ...policy }, 'group')
  }

  /** Unsubscribes the group from the topic. */
  leaveTopic(group: string, topic: string): Promise<LogIndex> {
    return this.#change({ type: 'leaveTopic', group, topic }, 'done')
  }

  deleteGroup(name: string): Promise<LogIndex> {
    return this.#change({ type: 'deleteGroup', name }, 'done')
  }

  listTopics(names?: NameSelector): readonly TopicSummary[] {
    const held = new HeldMessages(this.#view)
    return selectByName(this.#view.topics(), names).map((topic) => this.#topicSummary(topic, held))
  }

  describeTopic(name: string): TopicDescription {
    const topic = requireTopic(this.#view, name)
    const groups = [...this.#view.groups()].filter((group) =>
      [...topicsReadBy(this.#view, group)].some(({ id }) => id === topic.id),
    )
    const held = new HeldMessages(this.#view)
    return {
      summary: this.#topicSummary(topic, held),
      queues: topic.queues.map((number, queueId) => {
        const queue = this.#view.queue(number)
        const offsets = [...this.#view.redriven(number)].sort((one, other) => one - other)
        const redriven = offsets.length > 0 && { redriven: { offsets } }
        return {
          queueId,
          minOffset: queue?.minOffset ?? 0,
          nextOffset: queue?.nextOffset ?? 0,
          ...gapsField(queue?.gaps),
          ...redriven,
          ...held.fieldOf([number]),
        }
      }),
      groups: groups.map((group) => group.name),
      liteTopics: liteTopicStatuses(this.#view, topic, held),
      liteTopicCount: this.#view.liteCounts(topic.id).mine,
    }
  }

  listGroups(names?: NameSelector): readonly GroupSummary[] {
    return selectByName(this.#view.groups(), names).map((group) =>
      this.#groupSummary(group, this.#groupQueues(group)),
    )
  }

  describeGroup(name: string): GroupDescription {
    const group = this.#view.group(name)
    if (group === undefined) {
      throw new BrokerError('GROUP_NOT_FOUND', `consumer group "${name}" does not exist`)
    }
    const all = this.#groupQueues(group)
    const ofLite = all.filter(({ liteTopic }) => liteTopic !== undefined)
    const others = all.filter(({ liteTopic }) => liteTopic === undefined)
    const queues = [...others, ...mostFirst(ofLite, ({ lag }) => lag)]
    const losses = this.#view.losses().get(group.id) ?? NO_LOSSES
    const balance = this.#view.balance(group.id)
    return {
      summary: this.#groupSummary(group, all),
      queues,
      losses,
      ...(balance !== undefined && { balance }),
    }
  }

  #create(command: Command, kind: 'topic' | 'group'): Promise<LogIndex> {
    const creation = this.#change(command, kind)
    return this.#times?.measure(kind, creation) ?? creation
  }

  async #change(command: Command, wanted: Reply['type']): Promise<LogIndex> {
    const { index, reply } = await proposeInSteps({ view: this.#view, log: this.#log }, command)
    expectReply(reply, wanted)
    return index
  }

  #topicSummary(topic: TopicView, held: HeldMessages): TopicSummary {
    const messageCount = messageCountOf(this.#view, topic)
    const { name, createdAt: createdMs } = topic
    const settings = withDefaults(TOPIC_ATTRIBUTES, topic)
    return {
      name,
      messageCount,
      ...held.fieldOf(allQueuesOf(this.#view, topic)),
      createdMs,
      ...settings,
      ...(topic.queueMapping && { isStatic: true }),
    }
  }

  #groupQueues(group: GroupView): GroupQueueStatus[] {
    const numbers = [...topicsReadBy(this.#view, group)].flatMap((topic) => [
      ...allQueuesOf(this.#view, topic),
    ])
    return numbers.flatMap((number) => this.#groupQueue(group, number) ?? [])
  }

  #groupQueue(group: GroupView, number: QueueNumber): GroupQueueStatus | undefined {
    const queue = this.#view.queue(number)
    const topic = this.#view.topicById(queue?.topicId ?? 0)
    const consumer = this.#view.consumer(group.id, number)
    const stored = this.#view.pullOffset(group.id, number)
    const backlog = queueBacklog(this.#view, group.id, number)
    if (queue === undefined || topic === undefined || backlog === undefined) return undefined
    const cursor = consumer?.cursor ?? stored?.offset ?? backlog.next
    const inFlight = consumer?.inFlight ?? 0
    const { queueId, nextOffset, minOffset } = queue
    const liteTopic = this.#view.liteTopicOf(number)?.name
    return {
      topic: topic.name,
      queueId,
      committed: consumer?.committed ?? cursor,
      cursor,
      nextOffset,
      inFlight,
      lag: backlog.ready + backlog.inFlight,
      minOffset,
      missed: this.#view.missed(group.id, number),
      ...(stored !== undefined && { storedOffset: stored.offset, storedAtMs: stored.storedAt }),
      ...(liteTopic !== undefined && { liteTopic }),
      ...(group.classic?.popModes.has(topic.id) === true && { consumeMode: 'POP' }),
    }
  }

  #groupSummary(group: GroupView, queues: readonly GroupQueueStatus[]): GroupSummary {
    let lag = 0
    let inFlight = 0
    for (const queue of queues) {
      lag += queue.lag
      inFlight += queue.inFlight
    }
    const { name, policy, createdAt: createdMs, classic } = group
    const isClassic = classic !== undefined && (classic.isClassic || classic.members.length > 0)
    const parent = parentTopicOf(this.#view, group)
    const settings = { ...policyUpdateOf(policy), ...(parent && { liteBindTopic: parent.name }) }
    const summary = { name, start: group.start.from, ...settings, createdMs, lag, inFlight }
    return isClassic ? { ...summary, protocol: 'remoting' } : summary
  }
}

/** Clamps a value that the log cannot encode, so that the machine refuses it like any other that is too large. */
function expirationOf(ms: number): { readonly liteExpirationMs: Millis } {
  return { liteExpirationMs: millis(Math.min(ms, Number.MAX_SAFE_INTEGER)) }
}

/** Reads the start of a request. Throws BAD_REQUEST. */
export function startPolicy(start: string, timeMs: number): StartPolicy {
  switch (start) {
    case '':
    case 'default':
      return { from: 'default' }
    case 'earliest':
    case 'latest':
      return { from: start }
    case 'time':
      return { from: 'time', time: checkMillis('the start time', timeMs) }
    default:
      throw new BrokerError('BAD_REQUEST', `a group starts at default, earliest, latest or time: ${start}`)
  }
}
