/**
 * Pending delayed messages (RocketMQ: timer wheel). A timer is a table row, ordered by due time. Memory holds only its
 * CRC-32, and the row itself until it is drained. A command that removes or changes a timer therefore carries the row
 * as the leader read it, and `apply` compares the CRC.
 *
 * A timing wheel would roll distant timers over repeatedly, and a heap would take about 200 bytes of memory for each
 * timer. The cost of the table is that startup reads all timers.
 *
 * The leader proposes the due timers, and `apply` checks them against their CRCs and log time. Even a faulty leader can
 * thus fire only a timer that exists, and only once. A timer fires before its due time only if the command sets
 * `ignoresDueTime`, or if it is a retry that a step back of log time has postponed (`isPostponedRetry`).
 *
 * Timer row, under u64 due time and u64 timer id: u8 version, u32 topic id, u64 position, u32 size, u32 tag CRC-32;
 * in version 2 then u8 queue id, in version 3 instead u16 queue id, in version 4 u16 queue id (0xffff for none) and u8 1.
 * Timer ends row, a singleton: u8 version, u64 next timer id; in version 2 then u64 highest id that was fired early.
 */
import { assert } from '../../../base/assert.ts'
import type { LogPosition, Millis } from '../../../base/brand.ts'
import { BytesError, Reader, uint32At, Writer } from '../../../base/bytes.ts'
import { crc32 } from '../../../base/crc32.ts'
import { TopicTally } from '../catalog/topic-tally.ts'
import type { Pointer, Timer, TimerName, TopicId } from '../commands.ts'
import { laneA, laneB } from '../rows/digest.ts'
import { DueCounts } from './due-counts.ts'
import { Row, type RowTracker } from '../rows/rows.ts'
import {
  MACHINE_ROWS_START,
  CHOSEN_QUEUE_VERSION,
  TIMER_ENDS_EARLY_VERSION,
  TIMER_MQTT_VERSION,
  TIMER_WIDE_QUEUE_VERSION,
  ROW_VERSION,
  startKey,
  TABLE_TIMER,
  TABLE_TIMER_ENDS,
} from '../rows/tables.ts'
import { NO_WIDE_QUEUE, optionalBytes } from './timer-codec.ts'
import { TimerSums } from './timer-sums.ts'

const KEY_BYTES = 18
const VALUE_BYTES = 21
const ROW_BYTES = KEY_BYTES + VALUE_BYTES
/** A drain is requested after this many changes. Each timer is a row, and a busy second has tens of thousands. */
const CHANGES_PER_DRAIN = 4_096
const TWO_32 = 0x1_0000_0000
const UINT64_HIGH_MAX = 0x1f_ffff

/** A timer that has changed since the last drain. */
class TimerRow extends Row {
  timer: Timer

  constructor(timer: Timer) {
    super()
    this.timer = timer
  }

  override sizeHint(): number {
    return ROW_BYTES
  }

  override writeKey(into: Writer): void {
    writeKey(into, this.timer)
  }

  override writeValue(into: Writer): void {
    writeValue(into, this.timer)
  }
}

/** The row that stores the next timer id. */
class TimerEnds extends Row {
  nextId = 1
  firedEarlyIdMax = 0

  override sizeHint(): number {
    return this.firedEarlyIdMax === 0 ? 11 : 19
  }

  override writeKey(into: Writer): void {
    startKey(into, TABLE_TIMER_ENDS)
  }

  override writeValue(into: Writer): void {
    if (this.firedEarlyIdMax === 0) into.uint8(ROW_VERSION).uint64(this.nextId)
    else into.uint8(TIMER_ENDS_EARLY_VERSION).uint64(this.nextId).uint64(this.firedEarlyIdMax)
  }
}

/** All timers. */
export class Timers {
  /** The total size of the pending messages in the log. */
  bytes = 0
  readonly dueCounts = new DueCounts()
  /** The number of pending timers by topic. A deleted topic keeps its timers until they are due. */
  readonly topicCounts = new TopicTally()
  readonly topicBytes = new TopicTally()
  readonly #rows: RowTracker
  readonly #sums = new TimerSums()
  /** Rows that have changed since the last drain, by timer id. */
  readonly #fresh = new Map<number, TimerRow>()
  readonly #ends = new TimerEnds()
  #created: Timer[] = []
  /** The number of timers added, moved or removed since the last drain. */
  #changes = 0

  constructor(rows: RowTracker) {
    this.#rows = rows
  }

  get memoryBytes(): number {
    return this.#sums.memoryBytes
  }

  /** The number of pending timers. */
  get count(): number {
    return this.#sums.size
  }

  /** The id of the next timer. Rule: none is reused. */
  get nextId(): number {
    return this.#ends.nextId
  }

  /** The highest id of a timer that was fired regardless of its due time, or 0. */
  get firedEarlyIdMax(): number {
    return this.#ends.firedEarlyIdMax
  }

  noteFiredEarly(id: number): void {
    this.#ends.firedEarlyIdMax = Math.max(this.#ends.firedEarlyIdMax, id)
    this.#rows.touch(this.#ends)
  }

  get isDrainDue(): boolean {
    return this.#changes >= CHANGES_PER_DRAIN
  }

  add(
    dueMs: Millis,
    topicId: TopicId,
    { position, size, tagHash }: Pointer,
    queueId?: number,
    isForMqtt = false,
  ): Timer {
    const id = this.#ends.nextId++
    this.#changes++
    this.#rows.touch(this.#ends)
    const plain: Timer = { id, dueMs, topicId, position, size, tagHash }
    const placed = queueId === undefined ? plain : { ...plain, queueId }
    const timer = isForMqtt ? { ...placed, isForMqtt } : placed
    const row = new TimerRow(timer)
    this.#sums.set(id, crcOf(timer))
    this.#fresh.set(id, row)
    this.bytes += size
    this.dueCounts.add(dueMs, 1)
    this.topicCounts.add(topicId, 1)
    this.topicBytes.add(topicId, size)
    this.#rows.touch(row)
    this.#created.push(timer)
    return timer
  }

  /** A timer whose row has changed since the last drain. */
  inMemory(id: number): Timer | undefined {
    return this.has(id) ? this.#fresh.get(id)?.timer : undefined
  }

  /** The timers added or moved since the last call, for the shell. */
  takeAdded(): readonly Timer[] {
    const created = this.#created
    if (created.length > 0) this.#created = []
    return created
  }

  /** Whether a timer with this id is pending. */
  has(id: number): boolean {
    return this.#sums.get(id) !== undefined
  }

  /** Whether a pending timer has exactly these values. */
  holds(timer: Timer): boolean {
    return this.#sums.get(timer.id) === crcOf(timer)
  }

  /** Removes a timer, for which `holds` must be true. */
  remove(timer: Timer): void {
    const row = this.#row(timer)
    this.#sums.delete(timer.id)
    this.#fresh.delete(timer.id)
    this.bytes -= timer.size
    this.dueCounts.add(timer.dueMs, -1)
    this.topicCounts.add(timer.topicId, -1)
    this.topicBytes.add(timer.topicId, -timer.size)
    this.#rows.remove(row)
  }

  /** Points a timer to the new position of its message. */
  move(timer: Timer, position: LogPosition): void {
    const row = this.#row(timer)
    row.timer = { ...timer, position }
    this.#sums.set(timer.id, crcOf(row.timer))
    this.#rows.touch(row)
    this.#created.push(row.timer)
  }

  /** Called after a drain, when all changed rows can be read from the table. */
  drained(): void {
    this.#fresh.clear()
    this.#changes = 0
  }

  /**
   * Loads a row and returns true if it is a timer row. Startup reads one for every pending timer, so it keeps only the
   * CRC and allocates no object.
   */
  restore(key: Uint8Array, value: Uint8Array): boolean {
    const isKey = key.byteLength === KEY_BYTES && key[0] === MACHINE_ROWS_START[0] && key[1] === TABLE_TIMER
    if (!isKey || !isTimerValue(value)) return false
    // Due time, id and position are below 2^53.
    const highest = Math.max(uint32At(key, 2), uint32At(key, 10), uint32At(value, 5))
    const id = uint32At(key, 10) * TWO_32 + uint32At(key, 14)
    if (highest > UINT64_HIGH_MAX || this.has(id)) return false
    // This equals `crcOf` of the timer, because a timer has exactly one encoding.
    const crc = crc32(value, crc32(key))
    this.#sums.set(id, crc)
    this.#rows.digest.move(laneA(crc), laneB(crc, KEY_BYTES + value.byteLength))
    this.bytes += uint32At(value, 13)
    this.dueCounts.add(uint32At(key, 2) * TWO_32 + uint32At(key, 6), 1)
    this.topicCounts.add(uint32At(value, 1), 1)
    this.topicBytes.add(uint32At(value, 1), uint32At(value, 13))
    return true
  }

  /** Loads the row with the next timer id. Throws `BytesError`. */
  restoreEnds(key: Uint8Array, value: Uint8Array): void {
    const reader = new Reader(value, 1)
    const nextId = reader.uint64()
    if (value[0] === TIMER_ENDS_EARLY_VERSION) this.#ends.firedEarlyIdMax = reader.uint64()
    reader.end()
    new Reader(key, 2).end()
    this.#ends.nextId = nextId
    this.#rows.restore(this.#ends, key, value)
  }

  /** The row object of a pending timer. It is re-created if the timer exists only in the table. */
  #row(timer: Timer): TimerRow {
    assert(this.holds(timer), 'the timer to update matches its stored state', { id: timer.id })
    this.#changes++
    const known = this.#fresh.get(timer.id)
    if (known !== undefined) return known
    const row = new TimerRow(timer)
    const crc = crcOf(timer)
    row.saved = true
    row.laneA = laneA(crc)
    row.laneB = laneB(crc, ROW_BYTES + optionalBytes(timer))
    this.#fresh.set(timer.id, row)
    return row
  }
}

function isTimerValue(value: Uint8Array): boolean {
  if (value[0] === TIMER_MQTT_VERSION) return value.byteLength === VALUE_BYTES + 3 && value.at(-1) === 1
  if (value[0] === TIMER_WIDE_QUEUE_VERSION) return value.byteLength === VALUE_BYTES + 2
  if (value[0] === CHOSEN_QUEUE_VERSION) return value.byteLength === VALUE_BYTES + 1
  return value[0] === ROW_VERSION && value.byteLength === VALUE_BYTES
}

/** Decodes a timer row; `undefined` for other bytes. */
export function readTimer(key: Uint8Array, value: Uint8Array): Timer | undefined {
  if (key.byteLength !== KEY_BYTES || !isTimerValue(value)) return undefined
  try {
    const keyReader = new Reader(key, 2)
    const dueMs = keyReader.uint64() as Millis
    const id = keyReader.uint64()
    const reader = new Reader(value, 1)
    const topicId = reader.uint32()
    const position = reader.uint64() as LogPosition
    const timer = { id, dueMs, topicId, position, size: reader.uint32(), tagHash: reader.uint32() }
    if (value[0] === ROW_VERSION) return timer
    const queueId = value[0] === CHOSEN_QUEUE_VERSION ? reader.uint8() : reader.uint16()
    const placed = queueId === NO_WIDE_QUEUE ? timer : { ...timer, queueId }
    return value[0] === TIMER_MQTT_VERSION ? { ...placed, isForMqtt: true } : placed
  } catch (error) {
    if (error instanceof BytesError) return undefined
    throw error
  }
}

/** The first key after the timer rows. */
export const TIMER_ROWS_END = startKey(new Writer(2), TABLE_TIMER + 1).done()

/** The key of a timer's row. */
export function timerRowKey(timer: TimerName): Uint8Array {
  const key = new Writer(KEY_BYTES)
  writeKey(key, timer)
  return key.done()
}

function writeKey(into: Writer, timer: TimerName): void {
  startKey(into, TABLE_TIMER).uint64(timer.dueMs).uint64(timer.id)
}

function writeValue(into: Writer, timer: Timer): void {
  const { topicId, position, size, tagHash, queueId = NO_WIDE_QUEUE } = timer
  const version = ROW_VERSION + optionalBytes(timer)
  into.uint8(version)
  into.uint32(topicId).uint64(position).uint32(size).uint32(tagHash)
  if (version === CHOSEN_QUEUE_VERSION) into.uint8(queueId)
  if (version === TIMER_WIDE_QUEUE_VERSION) into.uint16(queueId)
  if (version === TIMER_MQTT_VERSION) into.uint16(queueId).uint8(1)
}

function crcOf(timer: Timer): number {
  const row = new Writer(ROW_BYTES + 3)
  writeKey(row, timer)
  writeValue(row, timer)
  return crc32(row.done())
}
