/**
 * Format levels. An unknown command stops an older binary, so a command may enter the log only once every member
 * supports it. An `activate` command then raises the group to the level that introduced the command; the level never
 * decreases. `test/broker/machine/levels.test.ts` lists every kind and version with its level.
 */
import { ACCESS_KINDS } from './access/access-codec.ts'
import { BULK_KINDS } from './bulk/bulk-codec.ts'
import { CLUSTER_KINDS } from './cluster/cluster-codec.ts'
import { CONSUME_KINDS } from './consume/consume-codec.ts'
import { FORWARD_KINDS } from './forward/forward-codec.ts'
import { LITE_KINDS } from './lite/lite-codec.ts'
import { CLASSIC_KINDS } from './classic/classic-codec.ts'

/** Supported by every version. A new group starts at this level. */
export const FIRST_LEVEL = 1
/** The highest level that this version supports. Each release that adds kinds or versions increments it. */
export const NEWEST_LEVEL = 15

/** Adds topics of type LITE. */
export const LITE_LEVEL = 2
/** Entries record the time without a leader (`entry-codec.ts`), and claims do not count that time. */
export const PAUSES_LEVEL = 3
/** The deduplication window holds four times as many message ids (`dedupe.ts`). */
export const WIDE_DEDUPE_LEVEL = 3
/** Lite topics record when they became idle, and those with consumer positions are kept longer (`lite-idle.ts`). */
export const LITE_IDLE_LEVEL = 3
/** A group that left its lite topics after a redrive can read them again. */
export const LITE_RETURN_LEVEL = 3
/** Data that another machine in the log needs can be re-appended above the rising floor. */
export const PART_MOVES_LEVEL = 3

/**
 * A trim keeps the parked messages of FIFO groups. Only messages to be parked count against the limit on parked
 * messages, and when a lane is redelivered only its parked messages count against the in-flight limit. This adds no
 * command kind; commands applied below this level keep their old meaning.
 */
export const ORDER_LEVEL = 3

/** Large deletions and offset resets (`bulk-operation.ts`), floors, trims and ledger expiries are applied in steps. */
export const BULK_LEVEL = 5
/** If a topic is deleted and created again, its former consumer groups read it from the start (`deleted-topics.ts`). */
export const RECREATED_TOPICS_LEVEL = 5
/** No 32-bit id is allocated past its limit, and the page numbers of parked messages stay below 2^53. */
export const COUNTER_LIMITS_LEVEL = 5
/** The log records the grace period after an outage (`grace.ts`) and counts retention losses (`losses.ts`). */
export const RETENTION_LEVEL = 5
/** Entries can set log time back (`time-set-back.ts`). */
export const SET_BACK_LEVEL = 5

/** Adds users and their policies (`access/`). */
export const ACCESS_LEVEL = 6

/** Adds the broker groups of a cluster and the placements of topics (`cluster/`). */
export const CLUSTER_LEVEL = 7

/** Adds the state that clients of the Remoting protocol need (`classic/`). */
export const CLASSIC_LEVEL = 8

/** `apply` follows the rules for retention, deletion and age that docs/reference/machine-formats.md lists. */
export const INTEGRITY_LEVEL = 9

/** Adds settings and quotas (`settings/`). */
export const OPERATIONS_LEVEL = 10

/** Adds what the tools of classic RocketMQ need. docs/reference/machine-formats.md lists the changes. */
export const ECOSYSTEM_LEVEL = 11

/** The leader deduplicates sends before it proposes them, and `apply` stores every message (`duplicates.ts`). */
export const SPEED_LEVEL = 12

/** Adds MQTT (`mqtt/`) and light queues. */
export const MQTT_LEVEL = 13

/** Adds AMQP 1.0 (`amqp/`), and claims without a deadline. */
export const AMQP_LEVEL = 14

/** Adds the rules for finite resources and restarting clients that docs/reference/machine-formats.md lists. */
export const RESOURCES_LEVEL = 15

/** The newest version of the kinds that have more than one. */
export const NEWEST_VERSIONS: Readonly<Record<number, number>> = {
  1: 2,
  3: 5,
  5: 2,
  9: 2,
  10: 3,
  19: NEWEST_LEVEL,
  20: 3,
  21: 4,
  28: 3,
  29: 3,
  30: 3,
  53: 2,
  104: 3,
}

/** For the kinds that were added or changed after the first level: the level of each version, starting at version 1. */
const LEVELS: Readonly<Record<number, readonly number[]>> = {
  // createTopic, createGroup, changeInvisible, release, updateTopic and updateGroup. The numbers are literals because
  // the file that defines them imports this one.
  1: [1, 4],
  3: [1, 1, 2, 4, ECOSYSTEM_LEVEL],
  // contact.
  5: [1, CLUSTER_LEVEL],
  9: [1, 2],
  10: [1, 1, BULK_LEVEL],
  20: [1, 4, ECOSYSTEM_LEVEL],
  21: [1, 2, 4, ECOSYSTEM_LEVEL],
  // fire, recall and moveTimers.
  28: [1, CLASSIC_LEVEL, ECOSYSTEM_LEVEL],
  29: [1, CLASSIC_LEVEL, ECOSYSTEM_LEVEL],
  30: [1, CLASSIC_LEVEL, ECOSYSTEM_LEVEL],
  [CONSUME_KINDS.expire]: [2],
  [CONSUME_KINDS.redriveSelected]: [OPERATIONS_LEVEL],
  [FORWARD_KINDS.startForward]: [2],
  [FORWARD_KINDS.forward]: [2],
  [FORWARD_KINDS.stopForward]: [2],
  [LITE_KINDS.openLite]: [2],
  [LITE_KINDS.syncLite]: [2, RESOURCES_LEVEL],
  [LITE_KINDS.dropLite]: [2],
  [BULK_KINDS.bulkStep]: [BULK_LEVEL],
  // reclaimGroups.
  90: [INTEGRITY_LEVEL],
  // setLeases.
  94: [INTEGRITY_LEVEL],
  // changeSettings.
  100: [OPERATIONS_LEVEL],
  // setNameValue, stageMessages and appendStaged.
  115: [ECOSYSTEM_LEVEL],
  116: [ECOSYSTEM_LEVEL],
  120: [ECOSYSTEM_LEVEL],
  // setGrace.
  58: [RETENTION_LEVEL],
  ...Object.fromEntries(Object.values(ACCESS_KINDS).map((kind) => [kind, [ACCESS_LEVEL]])),
  ...Object.fromEntries(Object.values(CLUSTER_KINDS).map((kind) => [kind, [CLUSTER_LEVEL]])),
  ...Object.fromEntries(Object.values(CLASSIC_KINDS).map((kind) => [kind, [CLASSIC_LEVEL]])),
  [CLASSIC_KINDS.setConsumeMode]: [ECOSYSTEM_LEVEL],
  [CLASSIC_KINDS.setPopped]: [ECOSYSTEM_LEVEL],
  [CLASSIC_KINDS.setQueueMapping]: [ECOSYSTEM_LEVEL],
  // passFloor.
  137: [RESOURCES_LEVEL],
  // compact, purge and purgeTimers.
  102: [OPERATIONS_LEVEL],
  103: [OPERATIONS_LEVEL],
  104: [OPERATIONS_LEVEL, OPERATIONS_LEVEL, ECOSYSTEM_LEVEL],
  // mqttBatch and mqttMaintain.
  127: [MQTT_LEVEL],
  128: [MQTT_LEVEL],
  // amqpBatch and amqpMaintain.
  129: [AMQP_LEVEL],
  130: [AMQP_LEVEL],
  // noteRepeats.
  131: [RESOURCES_LEVEL],
  // mergeMoved.
  140: [RESOURCES_LEVEL],
  // moveEntries, of the ledgers.
  69: [PART_MOVES_LEVEL],
}

/** The level that a group must reach before the encoded command may enter its log. */
export function levelOf({ chunks: [head] }: { readonly chunks: readonly Uint8Array[] }): number {
  return LEVELS[head?.[0] ?? 0]?.[(head?.[1] ?? 1) - 1] ?? FIRST_LEVEL
}
