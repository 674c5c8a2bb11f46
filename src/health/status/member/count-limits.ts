/** The limits on what a broker group can hold. One table feeds the warnings of `status`, the metrics and the log. */
import { POLICY_ENTRIES_MAX, USERS_MAX } from '../../../base/access/access-limits.ts'
import { ownerText } from '../../../base/access/fair-share.ts'
import * as amqp from '../../../base/amqp/amqp-limits.ts'
import { BROKER_GROUPS_MAX } from '../../../base/cluster/broker-groups.ts'
import * as limits from '../../../base/limits.ts'
import * as mqtt from '../../../base/mqtt/mqtt-limits.ts'
import type { Clock, Logger } from '../../../base/ports.ts'
import { aligned, repeat, type Repeater } from '../../../base/tasks/repeat.ts'
import { tokenOffsetsEnd } from '../../../broker/api/classic.ts'
import type { RetainedBudgetState } from '../../../broker/api/lifecycle.ts'
import type { MachineCounts, MachineView } from '../../../broker/api/state.ts'
import type { Family } from '../../../observe/prometheus.ts'
import {
  type FindLargestOwner,
  groupWithMostSubscriptions,
  largestAmqpOwner,
  largestGroup,
  largestMqttOwner,
  largestRetainedOwner,
  largestTopic,
} from './largest-owners.ts'
import type { WaitingReceives } from '../../../rpc/limits/waiting-receives.ts'

const LOG_CHECK_MS = 10_000
const FEWER_SESSIONS = 'delete unused MQTT sessions, or shorten their expiry'
const NEW_GROUP = 'these numbers are never reused: add a broker group and drain this one'

type LedgerCounts = Readonly<Record<'ledgers' | 'ledgerPages' | 'ledgerIds', number>>
type Counts = MachineCounts &
  LedgerCounts &
  Readonly<
    Record<
      | 'subscriptions'
      | 'classicOffsetPercent'
      | 'retainedPercent'
      | 'mqttShapes'
      | 'mqttMemoryPercent'
      | 'amqpMemoryPercent',
      number
    >
  >

/** The metric label, the noun for people, the limit and the remedy. */
type CountLimit = readonly [resource: string, noun: string, max: number, remedy: string]

const COUNT_LIMITS: Readonly<Record<keyof Counts, CountLimit>> = {
  topics: ['topics', 'topics', limits.TOPICS_MAX, 'delete unused topics and consumer groups'],
  groups: ['consumer_groups', 'consumer groups', limits.GROUPS_MAX, 'delete unused consumer groups'],
  subscriptions: [
    'subscriptions',
    'subscriptions of consumer groups',
    limits.TOPIC_SUBSCRIPTIONS_MAX,
    'delete unused ones with "subscription delete"',
  ],
  timers: ['timers', 'delayed messages', limits.TIMERS_MAX, 'send fewer, or with shorter delays'],
  transactions: [
    'open_transactions',
    'open transactions',
    limits.OPEN_TRANSACTIONS_MAX,
    'commit or roll them back',
  ],
  transactionBytes: [
    'open_transaction_bytes',
    'bytes of open transactions',
    limits.OPEN_TRANSACTION_BYTES_MAX,
    'commit or roll them back',
  ],
  parked: [
    'parked_messages',
    'parked FIFO messages',
    limits.PARKED_MAX,
    'find the message groups that are blocked',
  ],
  retainedPercent: [
    'retained_data_percent',
    'percent of the disk quota for kept, overdue, delayed, half and retained messages and ledgers',
    100,
    'consume or delete some of them, or raise retention.bytes',
  ],
  forwards: ['forwards', 'forwards', limits.FORWARDS_MAX, 'stop unused forwards'],
  liteTopics: ['lite_topics', 'lite topics', limits.LITE_TOPICS_MAX, 'shorten their retention or expiration'],
  liteTopicsOfParent: [
    'lite_topics_per_topic',
    'lite topics of one topic',
    limits.LITE_TOPICS_PER_TOPIC_MAX,
    'shorten their retention or expiration',
  ],
  litePositions: [
    'lite_positions',
    'positions in lite topics',
    limits.LITE_POSITIONS_MAX,
    'delete unused consumer groups',
  ],
  liteSubscriptions: [
    'lite_subscriptions',
    'subscriptions of lite topics',
    limits.LITE_SUBSCRIBED_MAX,
    'unsubscribe from unused lite topics',
  ],
  mqttSessions: ['mqtt_sessions', 'MQTT sessions', mqtt.MQTT_SESSIONS_MAX, FEWER_SESSIONS],
  mqttFilters: ['mqtt_filters', 'distinct MQTT topic filters', mqtt.MQTT_FILTERS_MAX, FEWER_SESSIONS],
  mqttSubscriptions: [
    'mqtt_subscriptions',
    'MQTT subscriptions',
    mqtt.MQTT_SUBSCRIPTIONS_MAX,
    FEWER_SESSIONS,
  ],
  mqttShapes: [
    'mqtt_patterns_per_level',
    'wildcard patterns of the MQTT filters with one first level',
    mqtt.MQTT_SHAPES_MAX,
    'delete the sessions that use many',
  ],
  mqttRetained: ['mqtt_retained', 'retained MQTT messages', mqtt.MQTT_RETAINED_MAX, 'delete unused ones'],
  mqttReceipts: [
    'mqtt_receipts',
    'MQTT messages of QoS 2 that await their PUBREL',
    mqtt.MQTT_RECEIPTS_MAX,
    'delete the sessions that do not release them',
  ],
  mqttMemoryPercent: [
    'mqtt_memory_percent',
    'percent of the memory for MQTT',
    100,
    'delete unused sessions and retained messages, or raise the smallest memory limit',
  ],
  amqpConnections: [
    'amqp_connections',
    'AMQP connections',
    amqp.AMQP_CONNECTIONS_MAX,
    'share or pool connections',
  ],
  amqpLinks: ['amqp_consumers', 'AMQP consumers', amqp.AMQP_LINKS_MAX, 'close unused consumers and browsers'],
  amqpSubscriptions: [
    'amqp_subscriptions',
    'JMS subscriptions',
    amqp.AMQP_SUBSCRIPTIONS_MAX,
    'delete unused durable subscriptions',
  ],
  amqpTemporaries: [
    'amqp_temporaries',
    'temporary JMS destinations',
    amqp.AMQP_TEMPORARIES_MAX,
    'reuse them, or delete them after use',
  ],
  amqpMemoryPercent: [
    'amqp_memory_percent',
    'percent of the memory for AMQP',
    100,
    'close unused connections and consumers, or raise the smallest memory limit',
  ],
  users: ['users', 'users', USERS_MAX, 'delete unused users'],
  policyEntries: ['policy_entries', 'policy entries', POLICY_ENTRIES_MAX, 'replace them with prefixes'],
  brokerGroups: ['broker_groups', 'broker groups', BROKER_GROUPS_MAX, 'remove unused broker groups'],
  ledgers: ['ledgers', 'ledgers', limits.LEDGERS_MAX, 'delete unused ledgers'],
  ledgerPages: ['ledger_pages', 'pages of ledger entries', limits.LEDGER_PAGES_MAX, 'trim ledgers'],
  queueNumbers: ['queue_numbers', 'queue numbers', limits.QUEUE_NUMBERS_END, NEW_GROUP],
  groupIds: ['consumer_group_ids', 'consumer group ids', limits.IDS_END, NEW_GROUP],
  ledgerIds: ['ledger_ids', 'ledger ids', limits.IDS_END, NEW_GROUP],
  classicOffsetPercent: [
    'classic_id_percent',
    'percent of the classic message ids of one queue',
    100,
    'move its clients to a new topic',
  ],
}

const LARGEST_OWNERS: Readonly<Partial<Record<keyof Counts, FindLargestOwner>>> = {
  subscriptions: groupWithMostSubscriptions,
  timers: largestTopic((view, id) => view.timersByTopic.get(id)),
  transactions: largestTopic((view, id) => view.transactionsByTopic.get(id)),
  transactionBytes: largestTopic((view, id) => view.transactionBytesByTopic.get(id)),
  retainedPercent: largestRetainedOwner,
  parked: largestGroup('parked'),
  liteTopics: largestTopic((view, id) => [...view.liteTopics(id)].length),
  litePositions: largestGroup('litePositions'),
  liteSubscriptions: largestGroup('liteSubscriptions'),
  mqttSessions: largestMqttOwner('sessions'),
  mqttFilters: largestMqttOwner('filters'),
  mqttSubscriptions: largestMqttOwner('subscriptions'),
  mqttShapes: largestMqttOwner('shapes'),
  mqttRetained: largestMqttOwner('retained'),
  mqttReceipts: largestMqttOwner('receipts'),
  mqttMemoryPercent: largestMqttOwner('memoryBytes'),
  amqpConnections: largestAmqpOwner('connections'),
  amqpLinks: largestAmqpOwner('links'),
  amqpSubscriptions: largestAmqpOwner('subscriptions'),
  amqpTemporaries: largestAmqpOwner('temporaries'),
  amqpMemoryPercent: largestAmqpOwner('memoryBytes'),
}

export interface CountLimitsOptions {
  readonly view: MachineView
  readonly ledgers: { readonly counts: LedgerCounts }
  readonly memory: { readonly homeStateBytesMax: number }
  /** Absent without front ends. */
  readonly waitingReceives?: WaitingReceives
  /** Absent without a disk. */
  readonly room?: Pick<RetainedBudgetState, 'account' | 'quotaBytes' | 'kept'>
  readonly clock: Clock
  readonly logger: Logger
}

interface Usage {
  readonly resource: string
  readonly used: number
  readonly max: number
  /** `undefined` while there is room. */
  readonly warning: string | undefined
  readonly findLargestOwner: FindLargestOwner | undefined
}

export class CountLimits {
  readonly #options: CountLimitsOptions
  #logged: ReadonlySet<string> = new Set()
  readonly #checks: Repeater

  constructor(options: CountLimitsOptions) {
    this.#options = options
    this.#checks = repeat(options.clock, aligned(options.clock, LOG_CHECK_MS), () => this.#logNearLimits())
  }

  /** From now on, logs each limit once when it comes near. */
  start(): void {
    this.#checks.start()
  }

  stop(): void {
    this.#checks.stop()
  }

  #logNearLimits(): void {
    const near = this.#usages().filter(({ warning }) => warning !== undefined)
    for (const { resource, used, max } of near) {
      if (!this.#logged.has(resource))
        this.#options.logger.warn({ resource, used, max }, 'a limit is nearly reached')
    }
    this.#logged = new Set(near.map(({ resource }) => resource))
  }

  /** Only the leader warns of the replicated counts, so that `status` lists each once. */
  warnings(isLeading = true): string[] {
    return (isLeading ? this.#usages() : this.#memberUsages()).flatMap(({ warning, findLargestOwner }) => {
      if (warning === undefined) return []
      const owner = findLargestOwner?.(this.#options.view, this.#options.room?.kept.byTopic) ?? ''
      return owner === '' ? warning : `${warning}; the largest holder is ${owner}`
    })
  }

  metrics(): readonly Family[] {
    const usages = this.#usages()
    const family = (field: 'used' | 'max', help: string): Family => ({
      type: 'gauge',
      name: `rocketmq_dledger_resource_${field}`,
      help,
      samples: usages.map((usage) => ({ labels: { resource: usage.resource }, value: usage[field] })),
    })
    return [
      family('used', 'How much of a limited resource the broker group uses.'),
      family('max', 'The limit of a resource.'),
    ]
  }

  #usages(): Usage[] {
    return [...this.#groupUsages(), ...this.#memberUsages()]
  }

  #memberUsages(): Usage[] {
    const waiting = this.#options.waitingReceives
    if (waiting === undefined) return []
    const used = Math.floor((100 * waiting.usedBytes) / waiting.limitBytes)
    const warning =
      used >= 100 * limits.LIMIT_WARNING_SHARE
        ? `waiting receives use ${used} percent of their memory on this member: start fewer at once, raise the memory limit, or add a broker group`
        : undefined
    const findLargestOwner = (): string => ownerText(waiting.largestHolder)
    return [{ resource: 'waiting_receives_percent', used, max: 100, warning, findLargestOwner }]
  }

  #groupUsages(): Usage[] {
    const { view, ledgers, memory, room } = this.#options
    const [total, capacity] = [room?.account.totalBytes ?? 0, room?.quotaBytes ?? 0]
    const counts: Counts = {
      ...view.counts,
      ...ledgers.counts,
      subscriptions: view.subscriptions.count,
      classicOffsetPercent: classicOffsetPercent(view),
      retainedPercent: capacity > 0 ? Math.floor((100 * total) / capacity) : 0,
      mqttShapes: view.mqtt.shapes.mostOfOneLevel,
      mqttMemoryPercent: Math.floor((100 * view.mqtt.memoryBytes) / memory.homeStateBytesMax),
      amqpMemoryPercent: Math.floor((100 * view.amqp.memoryBytes) / memory.homeStateBytesMax),
    }
    return Object.entries(COUNT_LIMITS).map(([key, [resource, noun, max, remedy]]) => {
      const used = counts[key as keyof Counts]
      const isNear = used >= max * limits.LIMIT_WARNING_SHARE
      const warning = isNear
        ? `the broker group uses ${used} of at most ${max} ${noun}: ${remedy}`
        : undefined
      return { resource, used, max, warning, findLargestOwner: LARGEST_OWNERS[key as keyof Counts] }
    })
  }
}

/** The highest percentage of its classic message ids that any queue has used. */
function classicOffsetPercent(view: MachineView): number {
  // The ids of a queue are limited only if its queue number is high, so the highest number tells whether any queue is.
  if (tokenOffsetsEnd(view.counts.queueNumbers) === Number.POSITIVE_INFINITY) return 0
  let share = 0
  for (const { queues } of view.topics()) {
    for (const queue of queues)
      share = Math.max(share, (view.queue(queue)?.nextOffset ?? 0) / tokenOffsetsEnd(queue))
  }
  return Math.floor(100 * share)
}
