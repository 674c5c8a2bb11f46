/**
 * The tables of the machine's rows: each one's number and key, followed by the later versions of its value.
 *
 * A key is u8 0x6d, the u8 table number, and the fields that the table's comment lists. All numbers are big-endian, so the
 * rows of one queue are adjacent and in offset order. Every value starts with a u8 version.
 */
import { BytesError, type Reader, Writer } from '../../../base/bytes.ts'
import { UnknownVersionError } from '../../../base/state-machine.ts'

const FIRST_BYTE = 0x6d

/** All rows of the machine have keys with `MACHINE_ROWS_START <= key < MACHINE_ROWS_END`. */
export const MACHINE_ROWS_START = Uint8Array.of(FIRST_BYTE)
/** The first key after the machine's rows. */
export const MACHINE_ROWS_END = Uint8Array.of(FIRST_BYTE + 1)

/** The first version of every row's value. */
export const ROW_VERSION = 1

/** No further key. */
export const TABLE_META = 1
/** The version of a meta row that holds the floor. */
export const META_FLOOR_VERSION = 2
/** The version of a meta row that also holds the format level. */
export const META_LEVEL_VERSION = 3
/** The version of a meta row that also holds the time without a leader. */
export const META_PAUSES_VERSION = 4
/** The version of a meta row that also records that log time was set back. */
export const META_SET_BACK_VERSION = 5

/** Key: u32 topic id. */
export const TABLE_TOPIC = 2
/** The version of a topic row that holds permission and retention. */
export const TOPIC_RULES_VERSION = 2
/** The version of a topic row that holds the expiration of its lite topics as well. */
export const TOPIC_EXPIRATION_VERSION = 3
/** The version of a topic row that holds tagged attributes as well. */
export const TOPIC_TAGGED_VERSION = 4

/** Key: u32 group id. */
export const TABLE_GROUP = 3
/** The version of a group row that holds order and back-off. */
export const GROUP_POLICY_VERSION = 2
/** The version of a group row that holds attributes as well. */
export const GROUP_ATTRIBUTES_VERSION = 3
/** The version of a group row that holds tagged attributes as well. */
export const GROUP_TAGGED_VERSION = 4

/** Key: u32 queue number. */
export const TABLE_QUEUE = 4
/** The version of a queue row with a mark above its minimum offset. */
export const QUEUE_RELEASED_VERSION = 2
/** The version of a queue row with gaps. */
export const QUEUE_GAPS_VERSION = 3

/** Key: u32 queue number, u64 page number. 128 pointers of a consume queue. */
export const TABLE_PAGE = 5
/** The version of a page that holds a FIFO message. */
export const PAGE_ORDER_VERSION = 2
/** The version of a page that holds the position of a moved message. */
export const PAGE_MOVED_VERSION = 3

/** Key: u32 group id, u32 queue number. A group's cursor in a queue. */
export const TABLE_CONSUMER = 6
/** The version of a consumer row that was reset or has missed messages. */
export const CONSUMER_HISTORY_VERSION = 2

/** Key: u32 group id, u32 queue number, u64 offset. */
export const TABLE_CLAIM = 7
/** The version of a FIFO group's claim row, which holds its lane and its place in the lane. */
export const CLAIM_LANE_VERSION = 2

/** Key: u64 page number. 128 messages of the deduplication window below level 12. */
export const TABLE_DEDUPE = 8
/** Key: u64 page number. 128 requests of the request window. */
export const TABLE_REQUEST = 9
/** Key: u32 queue number, u64 offset. A message that was moved above the floor. */
export const TABLE_MOVED = 10
/** Key: u32 group id, u32 topic id, u64 lane, u64 page number. Parked FIFO messages. */
export const TABLE_PARKED = 11

/** Key: u64 due time, u64 timer id. A pending delayed message. */
export const TABLE_TIMER = 14
/** The version of a timer or transaction row whose producer chose the queue. */
export const CHOSEN_QUEUE_VERSION = 2
/** The version of a timer row whose queue id needs two bytes. */
export const TIMER_WIDE_QUEUE_VERSION = 3
/** The version of a timer row whose message is for MQTT subscribers. */
export const TIMER_MQTT_VERSION = 4

/** No further key. The next timer id. */
export const TABLE_TIMER_ENDS = 15
/** The timer ends row after a timer was fired early. */
export const TIMER_ENDS_EARLY_VERSION = 2

/** Key: u64 transaction. An open transaction. */
export const TABLE_TRANSACTION = 18
/** Key: u64 page number. 128 recently ended transactions. */
export const TABLE_ENDED_TRANSACTION = 19
/** No further key. Head and tail of the ring of ended transactions. */
export const TABLE_ENDED_ENDS = 20

/** Key: u32 group id, u32 queue number. A client-managed offset. */
export const TABLE_PULL_OFFSET = 21
/** The version of a stored offset whose clients have not caught up with a reset. */
export const PULL_OFFSET_RESET_VERSION = 2

/** Key: u32 source topic id, u32 target topic id. A topic that is forwarded to another. */
export const TABLE_FORWARD = 24

/** Key: u32 topic id, u32 queue number. A lite topic within a topic of type LITE. */
export const TABLE_LITE_TOPIC = 28
/** The version of the row of a lite topic that was used and may be idle now. */
export const LITE_IDLE_VERSION = 2

/** Key: u32 group id, 8 bytes of the client. The lite topics that a client reads. */
export const TABLE_LITE_SUBSCRIPTION = 29
/** No further key. The deletion or offset reset that is running. */
export const TABLE_BULK_OPERATION = 55
/** Key: u32 group id. Topics that were deleted while the group read them. */
export const TABLE_DELETED_TOPICS = 56
/** No further key. The grace period after an outage. */
export const TABLE_GRACE = 58
/** Key: u32 group id. Counts of messages that retention removed unconsumed. */
export const TABLE_LOSS = 59
/** Key: name. A user with its secrets and policy entries. */
export const TABLE_USER = 60
/** Key: name. A broker group of the cluster. */
export const TABLE_BROKER_GROUP = 61
/** Key: u32 topic id. The groups that take a topic's ordered messages. */
export const TABLE_PLACEMENT = 62

/** Key: u32 group id. Protocol, members, subscriptions and queue locks. */
export const TABLE_CLASSIC_GROUP = 63
/** The version of the row of a classic group that pops a topic or is told to. */
export const CLASSIC_POP_VERSION = 2

/** Key: u32 group id. A group that a client created, and its last use. */
export const TABLE_AUTOMATIC_GROUP = 81
/** Key: name. A deadline on the `timeWithLeader` clock. */
export const TABLE_LEASE = 83
/** Key: u8 scope, name, key. A setting or quota that was set through the log. */
export const TABLE_SETTING = 85
/** No further key. The latest compaction, and the copies. */
export const TABLE_COMPACTION = 86
/** Key: u32 queue number. Dead letters that were redriven ahead of older ones. */
export const TABLE_REDRIVEN = 87
/** Key: u32 topic id. The logical queue ids of a static topic. */
export const TABLE_QUEUE_MAPPING = 89
/** Key: text16 namespace, text16 key. A value of the name servers' key-value configuration. */
export const TABLE_NAME_VALUE = 91
/** No further key. Where the log has forked. */
export const TABLE_FORKS = 93
/** Key: u32 group id. The messages that have ended for a group, by reason. */
export const TABLE_ENDED_COUNTS = 94
/** Key: u64 page number. 128 messages of the deduplication window. */
export const TABLE_SEND_PAGE = 95
/** Key: u32 group id, u32 queue number, u64 offset. First deliveries of one receive. */
export const TABLE_CLAIM_RANGE = 96
/** Key: u64 page number. The origins that a resend has stored. */
export const TABLE_RESENT = 97
/** Key: u64 page number. The sends that were recalled. */
export const TABLE_RECALLED = 98

// MQTT. Key: u64 id. See `mqtt-rows.ts`.
export const TABLE_MQTT_COUNTERS = 100
export const TABLE_MQTT_HOLDER = 101
export const TABLE_MQTT_SESSION = 102
export const TABLE_MQTT_FILTER = 103
export const TABLE_MQTT_SHARE = 104
export const TABLE_MQTT_SUBSCRIPTION = 105
export const TABLE_MQTT_HELD = 106
/** The version of a held message's row that names its user and client (`NumberedTable.later`). */
const MQTT_HELD_VERSION = 2
export const TABLE_MQTT_CLUSTER = 107
/** The version of a cluster row whose sources have checks. Version 2 adds the relay's progress. */
const MQTT_CLUSTER_VERSION = 3
/** The version of a session row that holds the time of its last progress. */
const MQTT_SESSION_VERSION = 2

// AMQP. Key: u64 id. See `amqp-rows.ts`.
export const TABLE_AMQP_COUNTERS = 110
export const TABLE_AMQP_HOLDER = 111
export const TABLE_AMQP_CONNECTION = 112
export const TABLE_AMQP_SUBSCRIPTION = 113
export const TABLE_AMQP_TEMPORARY = 114
export const TABLE_AMQP_LINK = 115

/** Key: u64 id. See `lost-connections.ts`. */
export const TABLE_AMQP_LOST = 116
/** Key: u64 id. The reason that a consumer gave for rejecting a message. */
export const TABLE_AMQP_REASON = 119
/** Key: u64 topic id. See `dead-letter-origins.ts`. */
export const TABLE_DEAD_LETTER_ORIGIN = 126

/** Key: u32 group id, text16 topic name. */
export const TABLE_SUBSCRIPTION = 130
/** The version of a subscription row that holds its creations. */
export const SUBSCRIPTION_CREATIONS_VERSION = 2
/** The version that also holds the time of its last progress. */
export const SUBSCRIPTION_PROGRESS_VERSION = 3

/** Key: u32 queue number. The messages that wait for a first reader. */
export const TABLE_UNOWNED = 131
/** Key: u64 topic id. The count of released messages that matched no filter. */
export const TABLE_UNMATCHED = 132
/** Key: text16 topic name, text16 group name, u64 identity. See `deleted-creations.ts`. */
export const TABLE_DELETED_CREATION = 133
/** Key: name. The topics that another broker group holds. */
export const TABLE_PEER_TOPICS = 134

/** The newest version of each table that has more than one. A reader refuses any later version. */
const NEWEST_VERSIONS: Readonly<Record<number, number>> = {
  [TABLE_META]: META_SET_BACK_VERSION,
  [TABLE_TOPIC]: TOPIC_TAGGED_VERSION,
  [TABLE_GROUP]: GROUP_TAGGED_VERSION,
  [TABLE_QUEUE]: QUEUE_GAPS_VERSION,
  [TABLE_PAGE]: PAGE_MOVED_VERSION,
  [TABLE_CLAIM]: CLAIM_LANE_VERSION,
  [TABLE_TIMER_ENDS]: TIMER_ENDS_EARLY_VERSION,
  [TABLE_CONSUMER]: CONSUMER_HISTORY_VERSION,
  [TABLE_LITE_TOPIC]: LITE_IDLE_VERSION,
  [TABLE_TIMER]: TIMER_MQTT_VERSION,
  [TABLE_TRANSACTION]: CHOSEN_QUEUE_VERSION,
  [TABLE_PULL_OFFSET]: PULL_OFFSET_RESET_VERSION,
  [TABLE_CLASSIC_GROUP]: CLASSIC_POP_VERSION,
  [TABLE_SUBSCRIPTION]: SUBSCRIPTION_PROGRESS_VERSION,
  [TABLE_MQTT_SESSION]: MQTT_SESSION_VERSION,
  [TABLE_MQTT_HELD]: MQTT_HELD_VERSION,
  [TABLE_MQTT_CLUSTER]: MQTT_CLUSTER_VERSION,
}

/** Starts the key of a row. */
export function startKey(into: Writer, table: number): Writer {
  return into.uint8(FIRST_BYTE).uint8(table)
}

/** Reads the start of a key and returns the table. Throws `BytesError` for a key outside the machine's range. */
export function readTable(key: Reader): number {
  if (key.uint8() !== FIRST_BYTE)
    throw new BytesError('the key is outside the key range of the state machine')
  return key.uint8()
}

/** Reads the version of a value. Throws `UnknownVersionError` for one that is not known. */
export function readRowVersion(value: Reader, table: number): void {
  const version = value.uint8()
  const newest = NEWEST_VERSIONS[table] ?? ROW_VERSION
  if (version < ROW_VERSION || version > newest) {
    throw new UnknownVersionError(
      `a row of table ${table} has version ${version}, this program knows ${newest}`,
    )
  }
}

/** The key of a consume queue page. */
export function pageRowKey(queue: number, page: number): Uint8Array {
  return startKey(new Writer(14), TABLE_PAGE).uint32(queue).uint64(page).done()
}

/** The keys of the pages `[start, end)` of a queue, in ascending order. */
export function* pageRowKeys(queue: number, start: number, end: number): Generator<Uint8Array, undefined> {
  for (let page = start; page < end; page++) yield pageRowKey(queue, page)
}
