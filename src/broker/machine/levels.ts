/**
 * Format levels. An unknown command stops an older binary, so a command may enter the log only once every member
 * supports it. An `activate` command then raises the group to the level that introduced the command; the level never
 * decreases. Each command's declaration gives the levels of its versions (`command-table.ts`).
 *
 * Each feature has its own constant, and src/broker/machine/formats.md lists the formats of each level.
 */

/** Supported by every version. A new group starts at this level. */
export const FIRST_LEVEL = 1
/** The highest level that this version supports. Each release that adds kinds or versions increments it. */
export const NEWEST_LEVEL = 19
/** The level of the last release. The machine reads every level, but a leader serves only from this one (`activation.ts`). */
export const SERVED_LEVEL = 18

/** Topics can be of type LITE, and a group can read its lite topics exclusively (`lite/`). */
export const LITE_LEVEL = 2
/** A forward passes the messages of one topic on to another (`forward/`). */
export const FORWARDS_LEVEL = 2
/** `expire` marks messages as consumed whose time to live expired before their delivery. */
export const EXPIRE_LEVEL = 2
/** `changeInvisible` can suspend a delivery, which then does not count as an attempt. */
export const UNCOUNTED_DELIVERIES_LEVEL = 2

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
/** A trim keeps the parked messages of FIFO groups. */
export const TRIM_KEEPS_PARKED_LEVEL = 3
/** The limits on the parked and in-flight messages of a FIFO group count only what a claim adds (`ordered-claim.ts`). */
export const FIFO_LIMITS_LEVEL = 3

/** A consumer group has a priority factor and a quota of lite topics (`group-policy.ts`). */
export const GROUP_ATTRIBUTES_LEVEL = 4
/** A topic sets the idle time after which its lite topics expire. */
export const LITE_EXPIRATION_LEVEL = 4

/** Large deletions and offset resets (`bulk-operation.ts`), floors, trims and ledger expiries are applied in steps. */
export const BULK_LEVEL = 5
/** If a topic is deleted and created again, its former consumer groups read it from the start (`deleted-topics.ts`). */
export const RECREATED_TOPICS_LEVEL = 5
/** No 32-bit id is allocated past its limit, and the page numbers of parked messages stay below 2^53. */
export const COUNTER_LIMITS_LEVEL = 5
/** The log records the grace period of retention after an outage (`grace.ts`). */
export const RETENTION_GRACE_LEVEL = 5
/** `apply` counts the messages that each consumer group loses to retention (`losses.ts`). */
export const LOSS_COUNTERS_LEVEL = 5
/** `release` can keep the attempts of deliveries that reached a client before it shut down. */
export const COUNTED_RELEASE_LEVEL = 5
/** Entries can set log time back (`time-set-back.ts`). */
export const SET_BACK_LEVEL = 5

/** Adds users and their policies (`access/`). */
export const ACCESS_LEVEL = 6

/** Adds the broker groups of a cluster and the placements of topics (`cluster/`). */
export const CLUSTER_LEVEL = 7
/** `contact` records when a consumer group started to read a topic. */
export const GROUP_START_TIMES_LEVEL = 7

/** Adds the state that clients of the Remoting protocol need (`classic/`). */
export const CLASSIC_LEVEL = 8
/** A send can choose its queue, also for a delayed or transactional message. */
export const CHOSEN_QUEUE_LEVEL = 8
/** `deferChecks` postpones the checks of open transactions. */
export const DEFERRED_CHECKS_LEVEL = 8

/** The log holds the leases of classic consumers and queue locks, so they survive a change of leader (`leases.ts`). */
export const LEASES_LEVEL = 9
/** Creating a topic marks the offsets of the classic groups that already subscribe to its name as stale. */
export const STALE_OFFSETS_LEVEL = 9
/** `leaveTopic` also removes the group's classic subscription. */
export const CLASSIC_UNSUBSCRIBE_LEVEL = 9
/** Automatically created consumer groups are marked, and deleted when they are abandoned (`automatic-groups.ts`). */
export const ABANDONED_GROUPS_LEVEL = 9
/** A claim whose bytes are below the floor ends as a loss, and the status reports an unreadable message as a problem. */
export const UNREADABLE_MESSAGES_LEVEL = 9
/**
 * An entry that deletes a queue or a group also deletes the offsets, locks and loss counters that name it
 * (`dangling.ts`).
 */
export const DANGLING_ROWS_LEVEL = 9
/** Text in a command keeps a leading byte order mark, and invalid UTF-8 is refused (`command-reader.ts`). */
export const STRICT_TEXT_LEVEL = 9
/** After log time was set back, `fire` takes a retry whose remaining delay is shorter than the step. */
export const POSTPONED_RETRIES_LEVEL = 9
/** The refusal of a second topic to a lite group does not name the group's first topic. */
export const LITE_REFUSAL_TEXT_LEVEL = 9

/** The log holds settings and quotas (`settings/`). */
export const SETTINGS_LEVEL = 10
/** A policy can have the action `Backup`. */
export const BACKUP_ACTION_LEVEL = 10
/** An operator can purge a topic and compact the log (`compact`, `purge` and `purgeTimers`). */
export const COMPACTION_LEVEL = 10
/** `redriveSelected` redrives chosen dead letters. */
export const SELECTED_REDRIVE_LEVEL = 10

/**
 * Topics and groups have tagged attributes (`tagged-attributes.ts`), which include a topic's read count, write count
 * and new type.
 */
export const TAGGED_ATTRIBUTES_LEVEL = 11
/** A topic can have more than 64 queues, and a timer's queue id can take two bytes. */
export const LARGE_TOPICS_LEVEL = 11
/** A classic group has a consume mode for each topic, and its consumers can pop. */
export const POP_LEVEL = 11
/** `setQueueMapping` stores the logical queue ids of a static topic. */
export const STATIC_TOPICS_LEVEL = 11
/** A large classic batch takes several entries (`stageMessages` and `appendStaged`). */
export const STAGED_BATCHES_LEVEL = 11
/** `send` opens a transaction for a half message in a topic of any type. */
export const ANY_TOPIC_TRANSACTIONS_LEVEL = 11
/** The setting `sends.closed` closes a broker group for sends (`send-fence.ts`). */
export const WRITE_PERMISSION_LEVEL = 11
/** A closed broker group or topic still stores classic sends for `remoting.routeGraceMs`. */
export const ROUTE_GRACE_LEVEL = 11
/** `setNameValue` stores the key-value configuration of the name servers. */
export const NAME_VALUES_LEVEL = 11
/** The name of a broker group can contain `@`. */
export const AT_SIGN_NAMES_LEVEL = 11

/** The leader deduplicates sends before it proposes them, and `apply` stores every message (`duplicates.ts`). */
export const LEADER_DEDUPE_LEVEL = 12

/** Adds MQTT (`mqtt/`). */
export const MQTT_LEVEL = 13
/** The queue numbers of topics skip the range of light queues. */
export const LIGHT_QUEUES_LEVEL = 13

/** Adds AMQP 1.0 (`amqp/`), and claims without a deadline. */
export const AMQP_LEVEL = 14

/** A broker group can have sites, standbys and up to 11 members. */
export const SITES_LEVEL = 15
/** The delivery number in a client's receipt is masked with the cluster id (`delivery-mask.ts`). */
export const MASKED_RECEIPTS_LEVEL = 15
/** `apply` refuses MQTT and AMQP rows, lite topics, their subscriptions and ledger pages beyond their owner's share. */
export const OWNER_SHARES_LEVEL = 15
/** `syncLite` carries the group's start in each lite topic that is new to it. */
export const LITE_START_POSITIONS_LEVEL = 15
/** An entry that sets log time back lowers the creation times of consumer groups to the new time. */
export const CREATION_TIME_SET_BACK_LEVEL = 15
/** A trim of a recreated topic counts as a loss of the groups that have no position in it yet. */
export const RECREATED_TOPIC_LOSSES_LEVEL = 15
/**
 * The identity by which a send is deduplicated covers a gRPC message's attributes, and an AMQP message's connection
 * and sections.
 */
export const MESSAGE_IDENTITY_LEVEL = 15
/** `noteRepeats` records dropped repeats for traces. */
export const TRACED_REPEATS_LEVEL = 15
/**
 * Retention keeps the messages of a topic with a longer retention than the log's, and unconsumed ones where required
 * (`keepers.ts`).
 */
export const KEPT_MESSAGES_LEVEL = 15
/** `passFloor` raises the floor without dropping in-flight or parked messages. */
export const PASS_FLOOR_LEVEL = 15
/** `mergeMoved` merges moved pointers into their pages, so memory does not limit their number (`merge-moved.ts`). */
export const MERGE_MOVED_LEVEL = 15
/** An MQTT publish or will can have the name `$SYS/broker/connection/NAME/state`. */
export const MQTT_BRIDGE_STATE_LEVEL = 15
/** An `Mqtt` resource of a policy can have `+`, blanks and non-ASCII text. */
export const MQTT_RESOURCE_SYNTAX_LEVEL = 15
/** An MQTT receipt holds the identity of its publish, and the operation `repeat` reports a dropped repeat. */
export const MQTT_REPEATS_LEVEL = 15
/** The operation `suspend` takes a member out of its share's assignments. */
export const MQTT_SHARE_SUSPENSION_LEVEL = 15
/** The step `denyWill` marks a will, which is discarded only if it is still denied when it is due. */
export const MQTT_DENIED_WILLS_LEVEL = 15
/** An MQTT session stores up to 1,024 unfinished deliveries instead of 256. */
export const MQTT_UNFINISHED_LIMIT_LEVEL = 15
/** Only shared subscriptions count toward the subscription limit of an MQTT session. */
export const MQTT_LARGE_SESSIONS_LEVEL = 15
/** A delayed or transactional send reaches MQTT subscribers when it fires or commits. */
export const MQTT_DEFERRED_SENDS_LEVEL = 15
/**
 * `amqpBatch` has the operations `explain`, which stores the reason for a rejection, and `inspect`, which reads the
 * catalog.
 */
export const AMQP_EXPLAIN_INSPECT_LEVEL = 15
/** The address of an AMQP link or subscription can have wildcards. */
export const AMQP_WILDCARDS_LEVEL = 15
/** The AMQP outcome `fail` hides a message for its group's own back-off. */
export const AMQP_BACKOFF_LEVEL = 15
/** `apply` records lost AMQP connections, and the claims of a lost holder's connections use no attempt. */
export const AMQP_LOST_CONNECTIONS_LEVEL = 15
/** An AMQP `commit` has up to 10,000 messages, and a message up to 64 KiB of application properties. */
export const AMQP_SIZE_LIMITS_LEVEL = 15
/**
 * A topic records its kind of JMS destination and has `keepUnconsumed` and `jmsPriority`, and
 * `catalog/destinations.ts` refuses what would break it.
 */
export const JMS_DESTINATIONS_LEVEL = 15
/** `deleteTopic` can delete a topic only if it is unused, which confines a JMS destination to the home group. */
export const DELETE_UNUSED_TOPIC_LEVEL = 15
/** The group of a JMS queue starts at the oldest message, whatever its start policy. */
export const JMS_QUEUE_START_LEVEL = 15
/** In a named queue of a topic, a selector belongs to its link and not to the subscription. */
export const JMS_LINK_SELECTORS_LEVEL = 15
/** The queues `DLQ` and `ActiveMQ.DLQ` receive the dead letters of the other JMS groups (`common-dead-letters.ts`). */
export const JMS_COMMON_DEAD_LETTERS_LEVEL = 15
/**
 * The dead letter topic of an ended JMS subscription keeps the subscription's user and topics
 * (`dead-letter-origins.ts`).
 */
export const JMS_DEAD_LETTER_ORIGINS_LEVEL = 15
/** A relay queue keeps its relayed messages behind a cursor, which the step `resumeRelay` can set back (`mqtt/relay.ts`). */
export const MQTT_RELAY_CURSOR_LEVEL = 16
/** `setForks` records where restores, recoveries and site failovers have forked the log (`consume/fork-table.ts`). */
export const FORKS_LEVEL = 16
/** A queue has release marks, and neither `trim` nor `floor` ends a kept message (`retention/release-mark.ts`). */
export const RELEASE_MARK_LEVEL = 16
/** Each group counts its ended messages by reason (`consume/balance.ts`), and commands state the reason. */
export const BALANCE_LEVEL = 16
/** A reset keeps the messages that the group holds below a queue's minimum, unless it moves past them. */
export const RESET_KEEPS_HELD_LEVEL = 16
/** A group with the default start begins at the first kept message of a keeping topic, and alike in all queues of any other. */
export const TOPIC_START_LEVEL = 16
/** A JMS group cannot bind to a lite topic, which would make it FIFO. */
export const JMS_GROUP_NOT_LITE_LEVEL = 16
/** `updateGroup` cannot make a JMS group FIFO, which it could while a wildcard matched no topic. */
export const JMS_GROUP_NOT_FIFO_LEVEL = 16
/** A FIFO message that only waited behind another uses no attempt (`fifo/waiting-attempts.ts`). */
export const WAITING_ATTEMPTS_LEVEL = 16
/** Claims and acknowledgements are ranges (`consume/claim-range.ts`). */
export const CLAIM_RANGES_LEVEL = 16
/** The group records the origins that were resent, and the sends that were recalled (`resend/origin-set.ts`). */
export const ORIGINS_LEVEL = 17
/** The home group records a check of each source's last batch, which reveals reused offsets (`mqtt/relay.ts`). */
export const MQTT_RELAY_CHECK_LEVEL = 17
/** The readers of a topic are recorded as subscriptions (`subscription/subscriptions.ts`), which every rule reads. */
export const SUBSCRIPTIONS_LEVEL = 17
/** A topic records whether its retention outranks the size limit (`RETENTION_KINDS`). */
export const RETENTION_KIND_LEVEL = 17
/** Every member can isolate the namespace in the header of a classic request (`namespaces.isolateClassic`). */
export const CLASSIC_NAMESPACES_LEVEL = 17
/** A policy entry can have the action `AutoCreate`. */
export const AUTO_CREATE_ACTION_LEVEL = 17
/** One `ack` can carry several requests, each with its own key. */
export const MERGED_ACKS_LEVEL = 17
/** `fire` can take timers before they are due. */
export const EARLY_FIRE_LEVEL = 17
/** A ledger can elect a writer, and refuses the appends of others. */
export const LEDGER_WRITERS_LEVEL = 17
/** A ledger can change its limits, and can keep a snapshot. */
export const LEDGER_SNAPSHOTS_LEVEL = 17

/** `ack` and `changeInvisible` can accept a delivery whose invisible time has ended (`consume/late-receipts.ts`). */
export const LATE_RECEIPTS_LEVEL = 18
/** A ledger's snapshot can be discarded, and an upload aborted. */
export const LEDGER_DISCARD_LEVEL = 18
/** An operator can depose the writer of a ledger. */
export const LEDGER_DEPOSE_LEVEL = 18
/** A trim, and an append that is forwarded to the leader, can name the creation time of their ledger. */
export const LEDGER_CREATION_TIME_LEVEL = 18
/** The messages that a deleted last subscription had in flight or parked wait for the next reader (`retention/first-reader.ts`). */
export const HELD_FOR_NEXT_READER_LEVEL = 18
/** A consumer group has the attribute `lossyFilters`, which the classic groups of lower levels get at the activation. */
export const LOSSY_FILTERS_LEVEL = 18

/** The activation clears the attribute `lossyFilters`. */
export const LOSSLESS_FILTERS_LEVEL = 19
/**
 * Subscriptions and MQTT sessions record their progress, and a trim states what it found owed (`retention/overdue`). Durable JMS
 * subscriptions keep no more than others, and there is no grace period.
 */
export const OVERDUE_LEVEL = 19
/** Every member accepts a record that starts a segment although it would fit the previous one (`segment-closer.ts`). */
export const CLOSED_SEGMENTS_LEVEL = 19
/** Every consumer group reads message groups in order, unless it has the attribute `unordered` (`fifo/message-groups.ts`). */
export const MESSAGE_GROUP_ORDER_LEVEL = 19
/** Every member takes `namespaces.isolate` from the log. Without isolation, a topic admits only its first namespace. */
export const RECORDED_NAMESPACES_LEVEL = 19
/** The leader starts a topic's first subscription at the oldest retained message. `apply` does not change. */
export const FIRST_SUBSCRIPTION_LEVEL = 19

/** A new group stops at the first level with settings, to record its isolation. No release has left a group at either level. */
export function isFoundingLevel(level: number): boolean {
  return level === FIRST_LEVEL || level === SETTINGS_LEVEL
}

/** Whether a group at this level serves classic clients, but cannot isolate their namespaces. */
export function ignoresClassicNamespaces(level: number): boolean {
  return level >= CLASSIC_LEVEL && level < CLASSIC_NAMESPACES_LEVEL && !isFoundingLevel(level)
}
/** Subscriptions have identities, and can keep nothing (`subscription/creations.ts`). The topics of peers are replicated. */
export const CREATIONS_LEVEL = 18

/** Every member refuses a blank secret, so a backup can have blanks in place of secrets (`access/blank-secrets.ts`). */
export const SEALED_BACKUPS_LEVEL = 19
/** A member that supports this level looks among all refusals of another broker group for its leader's report of a removal. */
export const LEADER_REPORTS_REMOVAL_LEVEL = 19
