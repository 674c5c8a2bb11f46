/**
 * Every limit of the system, and the invariants that relate them. A queue cannot overflow if all its producers are
 * limited here.
 */
import { assert } from './assert.ts'
import { KIB, MIB } from './units.ts'

// Messages (RocketMQ 5 proxy defaults)
/** The default of `messages.bodyBytesMax`. */
export const MESSAGE_BODY_BYTES_MAX = 4 * MIB
/**
 * The highest `messages.bodyBytesMax`: a classic frame, less room for its header, the properties and the growth of a
 * retried message. Rule: code that handles stored messages allows for this size, whatever the setting is.
 */
export const RAISED_BODY_BYTES_MAX = 16 * MIB - 512 * KIB
export const MESSAGE_PROPERTIES_BYTES_MAX = 16 * KIB
export const MESSAGE_PROPERTIES_COUNT_MAX = 128
/** The allowance for a message's ids, timestamps and trace context. */
export const MESSAGE_OVERHEAD_BYTES_MAX = 16 * KIB
export const BATCH_BYTES_MAX = 16 * MIB
export const BATCH_MESSAGES_MAX = 1024
/** The messages, ledger entries, recalls or readers in one call of a resend. */
export const RESEND_ITEMS_MAX = 512
/** A broker group remembers this many resent origins and recalled sends. `apply` depends on both. */
export const RESENT_ORIGINS_MAX = 2_097_152
export const RECALLED_SENDS_MAX = 131_072
/** Any name in a request, whether or not it can exist. `request-rules.ts` has the rules for names. */
export const NAME_BYTES_MAX = 255
export const TOPIC_NAME_LENGTH_MAX = 127
export const GROUP_NAME_LENGTH_MAX = 120
export const MESSAGE_ID_BYTES_MAX = 256
export const MESSAGE_GROUP_BYTES_MAX = 63
export const CLIENT_ID_BYTES_MAX = 512

// Requests
/** One gRPC request: the largest batch and room for its frame. */
export const REQUEST_BYTES_MAX = BATCH_BYTES_MAX + 1 * MIB
/** A text field and a list of a request, unless the front end's table of fields states another limit. */
export const FIELD_BYTES_MAX = 4 * KIB
export const LIST_ITEMS_MAX = 1024
/** The calls in one request of `dledger.v1.Calls`. */
export const SHARED_CALLS_MAX = 512
/** The messages of one such request that are in progress at a time. With its fields, that is about one largest request. */
export const SHARED_MESSAGES_MAX = 4 * BATCH_MESSAGES_MAX
/** All fields and list items of a gRPC or console request, and how deep they nest. */
export const REQUEST_FIELDS_MAX = 65_536
export const REQUEST_DEPTH_MAX = 16
/** A name in a JSON object or a map. V8 hashes a longer string by its length alone, so many of them take quadratic time. */
export const FIELD_NAME_LENGTH_MAX = 16_383
/** A filter expression in a request. */
export const FILTER_BYTES_MAX = 256 * KIB
/** The topics, and the consumer groups, of a registration with a name server. */
export const REGISTERED_NAMES_MAX = 65_536
export const RECEIVE_MESSAGES_MAX = 32
/** The batch of a gRPC push consumer that keeps up. */
export const PUSH_MESSAGES_MAX = 256
export const RECEIVE_BYTES_MAX = 8 * MIB
export const INVISIBLE_MS_MIN = 10_000
export const INVISIBLE_MS_MAX = 12 * 3600_000
export const POLLING_MS_MIN = 5_000
/** The polling time recommended to clients, and the default for a request without one. */
export const POLLING_MS_DEFAULT = 20_000
/** The longest polling time that is honored: network middleboxes drop connections that are idle for longer. */
export const POLLING_MS_MAX = 300_000
export const RENEW_MS = 60_000
/** How long an expired last attempt of this project's clients waits for a late acknowledgement before it is dead-lettered. */
export const LAST_ATTEMPT_GRACE_MS = 30_000
export const RENEW_BELOW_MS = 20_000
export const RENEW_TOTAL_MS_MAX = 3 * 3600_000
export const LEADER_GRACE_MS = 60_000
/** The different filters with which one consumer group can read a topic at a time. */
export const RUNNING_FILTERS_MAX = 16
/** A filter ends this long after its last use. It must exceed the interval at which RocketMQ's gRPC clients repeat their settings. */
export const FILTER_LIFETIME_MS = 600_000
/** Several filters stop ageing this long after their group's last read. It must exceed the interval of classic heartbeats. */
export const FILTER_PAUSE_AFTER_MS = 60_000
export const ANSWER_BEFORE_DEADLINE_MS = 500
export const REQUESTS_WAITING_MAX = 20_000
export const REQUEST_BYTES_WAITING_MAX = 256 * MIB
export const RECEIVERS_PARKED_MAX = 20_000
/** The memory of a member for waiting receives, unless its memory limit allows less. */
export const WAITING_RECEIVE_BYTES_MAX = 512 * MIB
/** The byte budget of all client calls of a process. Large calls can use 7/8 of it: more than may wait for the log. */
export const CLIENT_MEMORY_BYTES_DEFAULT = 384 * MIB
/** Room for a few of the largest requests. */
export const CLIENT_MEMORY_BYTES_MIN = 64 * MIB
/** The smallest memory limit under which a member withstands overload (`memory-plan.ts`). */
export const MEMORY_LIMIT_BYTES_MIN = 384 * MIB

// Filters
/** Per SQL filter. RocketMQ has no such limits; realistic expressions are far below them. */
export const SQL_CHARACTERS_MAX = 16_384
export const SQL_DEPTH_MAX = 64
/** Literals and properties, plus their unary operators. */
export const SQL_OPERANDS_MAX = 512
export const SQL_IN_TEXTS_MAX = 1_024
/** Compiled SQL filters that a member caches. */
export const SQL_FILTERS_CACHED_MAX = 256

// Queries
/** Messages that one query examines, as hash matches or in a sequential scan. */
export const INDEX_CANDIDATES_MAX = 10_000
/** Pending delayed and half messages that one query by id scans, and their bytes. */
export const WAITING_SCANNED_MAX = 100_000
export const WAITING_BYTES_MAX = 256 * MIB
/** As RocketMQ's maxNum of a query by key. */
export const QUERY_MESSAGES_MAX = 64
/** Message bodies in one response. */
export const QUERY_BYTES_MAX = 4 * MIB
/**
 * The dead letters that one call redrives by offset, and how many of one queue can be redriven ahead of older ones. Those stay
 * in the queue until the older ones are gone, because appending the older ones again would change their offsets and ages.
 */
export const REDRIVE_SELECTED_MAX = 64
export const REDRIVEN_AHEAD_MAX = 4_096
/** One response of a text search ends after it has examined this many bytes, or for this long. */
export const SEARCH_BYTES_MAX = 32 * MIB
export const SEARCH_MS_MAX = 2_000
export const SEARCH_TEXT_BYTES_MAX = 256
/** The log bytes that a trace reads, and the events that it reports. */
export const TRACE_BYTES_MAX = 256 * MIB
export const TRACE_EVENTS_MAX = 1_000
/** Concurrent queries on a member. */
export const QUERIES_MAX = 64

// The log
/** One entry holds the commands of one turn, or a single large command. */
export const ENTRY_BYTES_MAX = REQUEST_BYTES_MAX + 1 * MIB
/** Leaves room for the header of the command's entry. */
export const COMMAND_BYTES_MAX = ENTRY_BYTES_MAX - 1 * KIB
/** A turn stops gathering commands at this size. */
export const ENTRY_BYTES_TARGET = 1 * MIB
export const SEGMENT_BYTES = 256 * MIB
export const TAIL_CACHE_BYTES_MAX = 24 * MIB
/** Older records that were read recently. */
export const READ_CACHE_BYTES_MAX = 32 * MIB
/** Records in one page of the log index, at eight bytes each. */
export const INDEX_PAGE_RECORDS = 4_096
/** Index pages of applied entries that stay in memory while their segment has no index file. */
export const INDEX_TAIL_BYTES_MAX = 4 * MIB
/** Older index pages that were used recently. */
export const INDEX_CACHE_BYTES_MAX = 2 * MIB
/** Buffers that wait for reuse. Records have many sizes: with 8 MiB a busy leader allocates 60 MB a second. */
export const SPARE_BUFFER_BYTES_MAX = 32 * MIB
export const WRITE_BYTES_MAX = 32 * MIB
/** A write that is aligned to this size at both ends can bypass the page cache. */
export const BLOCK_BYTES = 4096
export const UNCOMMITTED_BYTES_MAX = 128 * MIB
/** The size of one log repair request to a peer. A larger record is transferred whole. */
export const REPAIR_BYTES_MAX = 1 * MIB
/** The duration of a scrub of the whole log: a week, like Ceph's deep scrub. */
export const SCRUB_PERIOD_MS = 7 * 24 * 3600_000
/** The size of one scrub read. A larger record is read whole. */
export const SCRUB_CHUNK_BYTES = 256 * KIB
export const SCRUB_BYTES_PER_SECOND_MAX = 32 * MIB
/** Under a size limit, a reader without progress for less than this is never absent, however fast the log turns over. */
export const ABSENCE_MS_MIN = 3_600_000
/** How often a leader checks whether the retention floor can rise. */
export const RETENTION_CHECK_MS = 10_000
/** The target size of a command that moves messages up. It is small because client commands queue behind it. */
export const MOVED_BYTES_TARGET = 64 * KIB
/** As RocketMQ's fileReservedTime. */
export const RETENTION_HOURS_DEFAULT = 72
/** Below format level 19, less time without a leader starts no grace period. Applying depends on it, so it must not change. */
export const OUTAGE_MS_MIN = 10_000
/** Extra log that is retained for lagging members. */
export const RETENTION_AWAY_BYTES = 1024 * MIB
/** The rate limit of a snapshot transfer. */
export const CATCH_UP_BYTES_PER_SECOND = 128 * MIB
/** Sends are refused when the disk has less than this left. */
export const DISK_RESERVE_BYTES = 512 * MIB

// Peers
export const PEER_FRAME_BYTES_MAX = ENTRY_BYTES_MAX + 2 * MIB
export const INFLIGHT_APPENDS_MAX = 64
export const INFLIGHT_APPEND_BYTES_MAX = 16 * MIB
export const APPEND_BYTES_MAX = 2 * MIB
export const APPEND_ENTRIES_MAX = 512
/** Above this many entries a new member gets a snapshot transfer, which is faster than replaying them. */
export const EMPTY_PEER_ENTRIES_MAX = 50_000

// The machine
export const TOPICS_MAX = 10_000
export const GROUPS_MAX = 10_000
/** Pairs of a consumer group and a topic in one broker group. */
export const TOPIC_SUBSCRIPTIONS_MAX = 500_000
/** The characters of a filter expression that a subscription records. */
export const RECORDED_FILTER_LENGTH_MAX = 4_096
/** Leaves room for the lite topics that one command opens, and for dead letter and retry topics, which are never refused. */
export const QUEUE_NUMBERS_END = 2 ** 32 - 2 ** 24
/** Of consumer groups and of ledgers. */
export const IDS_END = 2 ** 32 - 1
/** At this share of a count limit, `status` and the server log warn. The alert rule uses the same number. */
export const LIMIT_WARNING_SHARE = 0.8
/** The idle time after which an abandoned consumer group is reclaimed, by the used share of the catalog limits. */
export const GROUP_IDLE_TIMES = [
  { from: 0, ms: 86_400_000 },
  { from: 0.5, ms: 600_000 },
  { from: 0.7, ms: 1_000 },
] as const
export const QUEUES_PER_TOPIC_MAX = 1_024
/** The queues of a retry or LITE topic, and of every topic below format level 11. Lite queue ids start here. */
export const QUEUES_PER_SMALL_TOPIC_MAX = 64
/** The queues of all topics, without lite topics, up to which a topic can get more than `QUEUES_PER_SMALL_TOPIC_MAX`. */
export const QUEUES_MAX = 640_000
export const QUEUES_PER_TOPIC_DEFAULT = 8
export const IN_FLIGHT_PER_GROUP_QUEUE_MAX = 20_000
/** The in-flight slots that all groups share, and a group's per-queue limit when they run out (`group-limits.ts`). */
export const IN_FLIGHT_SHARED = 1 << 19
export const IN_FLIGHT_PER_GROUP_QUEUE_CONTENDED_MAX = 256
/** The highest attempt limit that a group can set. */
export const ATTEMPTS_MAX = 10_000
export const DELIVERY_ATTEMPTS_DEFAULT = 17
/** The `maxReconsumeTimes` of a concurrent classic consumer whose program sets none. */
export const CLASSIC_RETRIES_DEFAULT = 16
/** The highest limit that a group can set for its deliveries per second, and for its messages in flight. */
export const DELIVERY_RATE_MAX = 1_000_000
/** Messages in the deduplication window: at least a minute at peak rate. Fewer below format level 3. */
export const DEDUPE_IDS_MAX = 1 << 22
export const DEDUPE_IDS_FIRST_MAX = 1 << 20
/** The window is allocated and freed in blocks of up to this many messages. */
export const DEDUPE_BLOCK_SLOTS_MAX = 1 << 20
export const DEDUPE_MS = 120_000
/** Applied requests that are remembered, so that a retry through a new leader is recognized. */
export const REQUEST_WINDOW_MAX = 1 << 17
export const REQUEST_WINDOW_MS = 120_000
/** Open transactions and the bytes of their half messages, parked ones included: more are refused. */
export const OPEN_TRANSACTIONS_MAX = 100_000
export const OPEN_TRANSACTION_BYTES_MAX = 1024 * MIB
/** RocketMQ: transactionTimeOut, transactionCheckInterval, transactionCheckMax. */
export const TRANSACTION_CHECK_AFTER_MS = 6_000
export const TRANSACTION_CHECK_INTERVAL_MS = 30_000
export const TRANSACTION_CHECKS_MAX = 15
/** The longest delay of the first check that a message can request. */
export const TRANSACTION_CHECK_AFTER_MS_MAX = 3600_000
/** Ended transactions are remembered, to recognize retries, for this long, not counting time without a leader, and up to this count. */
export const ENDED_TRANSACTIONS_MS = 600_000
export const ENDED_TRANSACTIONS_MAX = 1 << 17
/** A commit's pointer reaches at most this far back in the log. An older half message is moved up first. */
export const TRANSACTION_REACH_BYTES = 64 * MIB
export const DIGEST_EVERY_ENTRIES = 1024
export const QUEUE_PAGE_POINTERS = 128
export const POINTER_BYTES = 20
/**
 * Parked FIFO messages, per group and topic and in total, at 9 bytes of memory each. At the limit, delivery of new
 * messages pauses.
 */
export const PARKED_PER_GROUP_TOPIC_MAX = 1 << 21
export const PARKED_MAX = 1 << 23
export const PARKED_PAGE_OFFSETS = 256
/** Active lanes (message groups) per consumer group and topic. At the limit, no new lane starts. */
export const LANES_PER_GROUP_TOPIC_MAX = 1 << 16
/** Pages of a queue that one command deletes at most. */
export const PAGES_DROPPED_MAX = 1024
/** The gaps of one queue. Its row lists them, and every send rewrites that row. */
export const QUEUE_GAPS_MAX = 32
/** Rows that one step of a deletion or offset reset removes, or work that takes as long. */
export const BULK_STEP_COST_MAX = 4_096
/** Pages of deleted queues that one write of the tables deletes. */
export const DEFERRED_DELETES_MAX = 8_192
/** Changed rows that may wait to be encoded. A digest or a table write encodes all of them in one turn of the event loop. */
export const UNSETTLED_ROWS_MAX = 32_768
/** Deleted creations of subscriptions that a broker group remembers, so that no other group brings them back. */
export const DELETED_CREATIONS_MAX = 20_000
/** Deleted topics that a consumer group remembers, to read them from the start should they be created again. */
export const DELETED_TOPICS_PER_GROUP_MAX = 256
/** Pending delayed messages, at about 6 bytes of memory each. */
export const TIMERS_MAX = 1 << 23
/** The longest delay. `messages.delayMsMax` can lower it (RocketMQ: timerMaxDelaySec). */
export const DELAY_MS_MAX = 40 * 24 * 3600_000
/** Forwards that can exist at a time. */
export const FORWARDS_MAX = 256

// Priorities
/** The priority factor is a percentage of receives. By default all receives follow priority. */
export const PRIORITY_FACTOR_MAX = 100

// Lite topics
/** RocketMQ: maxLiteTopicSize. */
export const LITE_TOPIC_NAME_BYTES_MAX = 64
/** Lite topics of one parent, and of all together: about a kilobyte of memory each. */
export const LITE_TOPICS_PER_TOPIC_MAX = 1 << 16
export const LITE_TOPICS_MAX = 1 << 17
/** The subscription quota announced to clients (RocketMQ: lite.sub.client.quota), and the tolerated excess. */
export const LITE_SUBSCRIPTION_QUOTA = 2_000
export const LITE_SUBSCRIPTION_SLACK = 300
/** The highest quota that a group can set. Each client's whole set is written to the log twice a minute. */
export const LITE_SUBSCRIPTION_QUOTA_MAX = 10_000
/** The total number of consumer group positions in lite topics, and of client subscriptions to them. */
export const LITE_POSITIONS_MAX = 1 << 18
export const LITE_SUBSCRIBED_MAX = 1 << 20
/** A client's lite subscription expires after this much log time without a resync or any other call. */
export const LITE_LEASE_MS = 90_000
/** How often a leader checks for expired subscriptions and empty lite topics. */
export const LITE_CHECK_MS = 10_000
/** An empty lite topic that never had a subscriber is kept for this long. */
export const LITE_EMPTY_MS = 600_000
/**
 * A lite topic in which a group has a position is kept for this long without messages and subscribers (RocketMQ: 30
 * days at most). The shorter time applies while lite topics or positions exceed half of their limit.
 */
export const LITE_IDLE_MS = 30 * 86_400_000
export const LITE_IDLE_NEAR_LIMIT_MS = 86_400_000
/** A topic can override that time, in minutes (RocketMQ: lite.topic.expiration). */
export const LITE_EXPIRATION_UNIT_MS = 60_000
export const LITE_EXPIRATION_MS_MAX = 43_200 * LITE_EXPIRATION_UNIT_MS

// Members of a group
/** Voters and learners together: five members at each of two sites, and a replacement. */
export const MEMBERS_MAX = 11
/** The limit below format level 15. */
export const MEMBERS_WITHOUT_SITES_MAX = 9

// Ledgers
export const LEDGERS_MAX = 1_000
export const LEDGER_NAME_LENGTH_MAX = 127
export const LEDGER_ENTRY_BYTES_MAX = 4 * MIB
export const LEDGER_APPEND_ENTRIES_MAX = 8_192
export const LEDGER_KEY_BYTES_MAX = 256
/** Candidates for the writer of one ledger, and of all ledgers together. */
export const LEDGER_CANDIDATES_MAX = 256
export const LEDGER_ALL_CANDIDATES_MAX = 16_384
export const LEDGER_CANDIDATE_ID_BYTES_MAX = 64
export const LEDGER_LABEL_BYTES_MAX = 256
export const LEDGER_LEASE_MS_MIN = 2_000
export const LEDGER_LEASE_MS_DEFAULT = 10_000
/** Also how long no candidate wins after a restore or a site failover. */
export const LEDGER_LEASE_MS_MAX = 60_000
/** The wait of one `WatchWriter`. A longer one is shortened. */
export const LEDGER_WATCH_MS_MAX = 30_000
/** The most that a ledger can retain. */
export const LEDGER_ENTRIES_MAX = 1 << 26
export const LEDGER_BYTES_MAX = 1024 * 1024 * MIB
/** The default retention size of a ledger. */
export const LEDGER_BYTES_DEFAULT = 1024 * MIB
export const LEDGER_SNAPSHOT_BYTES_MAX = 1024 * MIB
export const LEDGER_SNAPSHOT_CHUNK_BYTES_MAX = 1 * MIB
export const LEDGER_SNAPSHOT_CHUNKS_MAX = 65_536
/** The complete snapshots of a ledger: the newest one, and the replaced ones that readers hold. */
export const LEDGER_SNAPSHOTS_MAX = 16
/** A load holds a snapshot for the first time. A replaced snapshot can be held for the second time in total. */
export const LEDGER_SNAPSHOT_HOLD_MS = 30_000
export const LEDGER_SNAPSHOT_HOLD_MS_MAX = 600_000
/** The unfinished snapshots of a ledger, and how long each is kept without a new chunk. */
export const LEDGER_UPLOADS_MAX = 4
export const LEDGER_UPLOAD_IDLE_MS = 60_000
export const LEDGER_UPLOAD_ID_BYTES_MAX = 64
/** Concurrent ledger reads on a member. Each holds at most one response message. */
export const LEDGER_READS_MAX = 2_048
/** Idempotency keys are remembered for this much log time, and up to this count. */
export const LEDGER_KEYS_MS = 600_000
export const LEDGER_KEYS_MAX = 1 << 18
export const LEDGER_POINTER_BYTES = 24
/** A page is full at this many pointers, at this many entry bytes, or at this fraction of the retention size. */
export const LEDGER_PAGE_POINTERS = 256
export const LEDGER_PAGE_BYTES = 1 * MIB
export const LEDGER_PAGES_PER_BYTES_MAX = 16
/** Pages of all ledgers together: about 200 bytes of memory each. */
export const LEDGER_PAGES_MAX = 1 << 19

/** Settings and quotas that are set in one broker group, and in one change. Rule: `apply` depends on both. */
export const SETTINGS_MAX = 8_192
export const SETTING_CHANGES_MAX = 256
/** The keys of the name servers' key-value configuration, and their bytes with namespaces and values. The same rule. */
export const NAME_VALUES_MAX = 16_384
export const NAME_VALUES_BYTES_MAX = 1 * MIB

assert(
  RAISED_BODY_BYTES_MAX + MESSAGE_PROPERTIES_BYTES_MAX + MESSAGE_OVERHEAD_BYTES_MAX < BATCH_BYTES_MAX,
  'the largest message fits a batch',
)
assert(
  LIST_ITEMS_MAX === BATCH_MESSAGES_MAX,
  'the default limit of a list bounds a batch of acknowledgements',
)
assert(FIELD_BYTES_MAX <= 0xffff, 'a text field fits the 16-bit length of a command')
assert(REQUEST_BYTES_MAX < COMMAND_BYTES_MAX, 'the largest request fits an entry')
assert(ENTRY_BYTES_MAX < WRITE_BYTES_MAX, 'the largest entry fits one write')
assert(ENTRY_BYTES_MAX < SEGMENT_BYTES, 'the largest entry fits a segment')
assert(ENTRY_BYTES_MAX < PEER_FRAME_BYTES_MAX, 'the largest entry fits a peer frame')
assert(REPAIR_BYTES_MAX < PEER_FRAME_BYTES_MAX, 'a repair fits a peer frame')
assert(SCRUB_CHUNK_BYTES < SCRUB_BYTES_PER_SECOND_MAX, 'the scrub reads more than a chunk a second')
assert(INVISIBLE_MS_MIN < INVISIBLE_MS_MAX, 'the minimum invisible time is below the maximum')
assert(RENEW_BELOW_MS < RENEW_MS, 'a renewed claim is not due for renewal immediately')
assert(LEDGER_APPEND_ENTRIES_MAX < LEDGER_ENTRIES_MAX, 'the largest append fits a ledger')
assert(LEDGER_ENTRY_BYTES_MAX < BATCH_BYTES_MAX, 'the largest entry of a ledger fits a request')
assert(LEDGER_BYTES_DEFAULT <= LEDGER_BYTES_MAX, 'the default ledger size is within the maximum')

/** The default of `mqtt.connectionsMax` without a memory limit. */
export const STREAM_CONNECTIONS_DEFAULT = 100_000

/** The rows of one page of a list of `dledger.v1.Mqtt` or `dledger.v1.Amqp`. */
export const HOME_LIST_DEFAULT = 100
export const HOME_LIST_MAX = 1_000
/** The calls of each of these services that run on the leader at once. */
export const HOME_CALLS_MAX = 8

/**
 * A member's MQTT or AMQP connections end when the log has had no batch from that member for this long while it has a leader.
 * Rule: `apply` depends on this value, so a change needs a new format level.
 */
export const HOLDER_LEASE_MS = 10_000
/** The estimated memory that MQTT and AMQP may each use for their state in the home group. A memory limit lowers it. */
export const HOME_STATE_BYTES_MAX = 1024 * 1024 * 1024
