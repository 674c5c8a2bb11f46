/** The topics (one of each type), consumer groups and ledger whose messages are checked, and the load on each. */
import {
  DEAD_LETTER_PREFIX,
  MESSAGE_TYPE_DELAY,
  MESSAGE_TYPE_FIFO,
  MESSAGE_TYPE_LITE,
  MESSAGE_TYPE_NORMAL,
  MESSAGE_TYPE_PRIORITY,
  MESSAGE_TYPE_TRANSACTION,
  TOPIC_TYPE_MIXED,
} from '../../../../src/broker/machine/catalog/topics.ts'
import type { Protocol } from './messages.ts'

/** A topic and its load. */
export interface TopicPlan {
  readonly name: string
  readonly messageType: number
  readonly queueCount: number
  /** The mean time between two sends. */
  readonly everyMs: number
  /** The maximum number of messages in a send. */
  readonly countMax: number
  /** Body sizes to draw from. */
  readonly sizes: readonly number[]
}

/** A consumer group and the behavior of its one consumer. */
export interface GroupPlan {
  readonly name: string
  readonly topic: string
  /** Default: `grpc`. A `switching` group changes its protocol between sessions. */
  readonly protocol?: Protocol | 'broadcasting' | 'switching'
  /** If set, the group selects only even messages, with a filter in this language. */
  readonly filter?: 'tag' | 'sql'
  /** For a classic group: the longest delay of a retry. */
  readonly invisibleMs: number
  /** The maximum pause between two sessions. */
  readonly pauseMsMax: number
  /** The probability that the consumer neither processes nor acknowledges a delivery. */
  readonly failChance?: number
  readonly attemptsMax?: number
  /** A classic consumer of a FIFO group locks its queues. */
  readonly fifo?: boolean
  readonly start?: 'latest'
  /** The group whose dead-letter queue this group reads. */
  readonly deadLettersOf?: string
}

/** Fills the log, so that retention has work. */
const BULK = { name: 'bulk', everyMs: 800, countMax: 8, sizes: [300, 2000, 4000, 6000] }
const LIGHT = { queueCount: 1, everyMs: 1200, countMax: 3, sizes: [20, 100] }

/** The parent of the lite topics. */
export const LITE_TOPIC: TopicPlan = { ...LIGHT, name: 'lite', messageType: MESSAGE_TYPE_LITE }
/** Its consumer group dead-letters most messages. */
export const POISON_TOPIC: TopicPlan = { ...LIGHT, name: 'poison', messageType: MESSAGE_TYPE_NORMAL }
/** Deleted and recreated while its consumer group is subscribed. */
export const RECREATED_TOPIC: TopicPlan = { ...LIGHT, name: 'recreated', messageType: MESSAGE_TYPE_NORMAL }

/** The topics that producers send to. */
export const TOPICS: readonly TopicPlan[] = [
  { ...BULK, messageType: MESSAGE_TYPE_NORMAL, queueCount: 2 },
  { ...LIGHT, name: 'fifo', messageType: MESSAGE_TYPE_FIFO },
  { ...LIGHT, name: 'delay', messageType: MESSAGE_TYPE_DELAY, sizes: [20, 20, 20, 20, 3000] },
  { ...LIGHT, name: 'transaction', messageType: MESSAGE_TYPE_TRANSACTION, countMax: 1, everyMs: 800 },
  LITE_TOPIC,
  { ...LIGHT, name: 'priority', messageType: MESSAGE_TYPE_PRIORITY, queueCount: 2 },
  { ...LIGHT, name: 'mixed', messageType: TOPIC_TYPE_MIXED, queueCount: 2 },
  { ...LIGHT, name: 'normal', messageType: MESSAGE_TYPE_NORMAL },
  POISON_TOPIC,
  RECREATED_TOPIC,
]

/** The message groups of the FIFO topic, and the lite topics of the lite topic. */
export const LANES = ['a', 'b', 'c']

export const LEDGER = 'journal'
/** The ledger's retention limit. These entries span a longer time than the log retains. */
export const LEDGER_ENTRIES_MAX = 150

const BRIEF = { invisibleMs: 3000, pauseMsMax: 25_000 }
const CLASSIC = { ...BRIEF, protocol: 'classic' } as const

/** The consumer groups. A pause of 90 s exceeds the log's retention. */
export const GROUPS: readonly GroupPlan[] = [
  { ...BRIEF, name: 'prompt', topic: 'bulk', pauseMsMax: 5000 },
  { ...BRIEF, name: 'lagging', topic: 'bulk', pauseMsMax: 90_000 },
  { ...BRIEF, name: 'ordered', topic: 'fifo', fifo: true, pauseMsMax: 90_000 },
  { ...BRIEF, name: 'scheduled', topic: 'delay' },
  { ...BRIEF, name: 'committed', topic: 'transaction' },
  { ...BRIEF, name: 'chat', topic: 'lite', fifo: true, pauseMsMax: 60_000 },
  // Keeps deliveries in flight until the floor passes them.
  { ...BRIEF, name: 'holding', topic: 'priority', invisibleMs: 45_000, failChance: 0.2 },
  { ...BRIEF, name: 'failing', topic: 'poison', attemptsMax: 1, failChance: 0.8, pauseMsMax: 5000 },
  { ...BRIEF, name: 'latest', topic: 'recreated', start: 'latest' },
  { ...BRIEF, name: 'auditor', ...deadLettersOf('failing'), pauseMsMax: 90_000 },
  { ...BRIEF, name: 'selecting', topic: 'normal', filter: 'sql' },
  { ...BRIEF, name: 'tagged', topic: 'mixed', filter: 'tag', fifo: true },
  { ...CLASSIC, name: 'pushing', topic: 'normal', failChance: 0.2 },
  { ...CLASSIC, name: 'orderly', topic: 'fifo', fifo: true, filter: 'sql', pauseMsMax: 90_000 },
  { ...CLASSIC, name: 'rejecting', topic: 'mixed', attemptsMax: 2, failChance: 0.5 },
  { ...CLASSIC, name: 'classicAuditor', ...deadLettersOf('rejecting'), pauseMsMax: 60_000 },
  { ...BRIEF, name: 'broadcast', topic: 'delay', protocol: 'broadcasting' },
  { ...BRIEF, name: 'migrating', topic: 'normal', protocol: 'switching', failChance: 0.2 },
  { ...BRIEF, name: 'migratingMixed', topic: 'mixed', protocol: 'switching', failChance: 0.2 },
  { ...BRIEF, name: 'migratingInOrder', topic: 'fifo', protocol: 'switching', fifo: true },
]

export function hasLanes({ fifo, topic }: GroupPlan): boolean {
  return fifo === true || topic === 'mixed'
}

function deadLettersOf(group: string): Pick<GroupPlan, 'topic' | 'deadLettersOf'> {
  return { topic: DEAD_LETTER_PREFIX + group, deadLettersOf: group }
}

/** The explorer records a broker group of this name, which has no members that run. */
export const ABSENT_GROUP = 'other'
