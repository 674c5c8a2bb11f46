/**
 * Format levels. An unknown command stops an older binary, so a command may enter the log only once every member
 * supports it. An `activate` command then raises the group to the level that introduced the command; the level never
 * decreases. Each command's declaration gives the levels of its versions (`command-table.ts`).
 */

/** Supported by every version. A new group starts at this level. */
export const FIRST_LEVEL = 1
/** The highest level that this version supports. Each release that adds kinds or versions increments it. */
export const NEWEST_LEVEL = 15

/** Adds topics of type LITE, forwards, `expire`, and deliveries that do not count as an attempt. */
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

/** Adds group attributes and the expiration of lite topics. */
export const ATTRIBUTES_LEVEL = 4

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
