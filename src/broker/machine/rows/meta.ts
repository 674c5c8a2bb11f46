/**
 * The single row that describes the machine as a whole. Its core counts toward the digest like any row. The digest
 * itself and the digest samples after it do not, so the row has its own checksum.
 *
 *   0  u8   version: 1; 2 once the floor has risen; 3 above the first format level; 4 once there was time without a
 *           leader; 5 once log time was set back
 *   1  u8   0, u16 0
 *   4  u64  applied index
 *  12  u64  log time
 *  20  u32  next topic id
 *  24  u32  next group id
 *  28  u32  next queue number
 *  32  u64  dedupe ring: head
 *  40  u64  dedupe ring: tail
 *  48  u64  conflicts: messages with the identity of an earlier one but a different body
 *  56  u64  request ring: head
 *  64  u64  request ring: tail
 *  72  u64  floor, u64 rising floor: from version 2 on
 *  88  u32  format level: from version 3 on
 *  92  u64  total log time without a leader: from version 4 on
 * 100  u64  total set-back of log time, u64 its earlier peak, u64 the next timer id at that point: in version 5
 *   .       end of the core; u32 and u32: the digest's sums
 *   .  u32  count of digest samples; each: u64 index, u32 and u32 sums
 *   .  u32  CRC-32 of all preceding bytes
 *
 * Rule: at every later level this row has the lowest key, and keeps the applied index, the level and the CRC in their places.
 * Older programs read them to save a backup (`peekMeta`).
 */
import type { LogIndex, LogPosition, Millis } from '../../../base/brand.ts'
import { BytesError, Reader, uint32At, uint64At, Writer } from '../../../base/bytes.ts'
import { crc32 } from '../../../base/crc32.ts'
import type { KvWrite } from '../../../base/ports.ts'
import { UnknownVersionError } from '../../../base/state-machine.ts'
import { digestText, laneA, laneB } from './digest.ts'
import { FIRST_LEVEL, NEWEST_LEVEL } from '../levels.ts'
import type { MachineState } from '../state.ts'
import {
  META_FLOOR_VERSION,
  META_LEVEL_VERSION,
  META_PAUSES_VERSION,
  META_SET_BACK_VERSION,
  ROW_VERSION,
  startKey,
  TABLE_META,
} from './tables.ts'

const CORE_BYTES = 72
const FLOOR_BYTES = 16
const LEVEL_BYTES = 4
const PAUSES_BYTES = 8
const SET_BACK_BYTES = 24
const CORE_BYTES_MAX = CORE_BYTES + FLOOR_BYTES + LEVEL_BYTES + PAUSES_BYTES + SET_BACK_BYTES
const DIGEST_SAMPLES_MAX = 64

/** The digest at one index. */
export interface DigestSample {
  readonly index: LogIndex
  readonly a: number
  readonly b: number
}

/** The fields of the row that are not loaded directly into the state. */
export interface SavedMeta {
  readonly a: number
  readonly b: number
  readonly samples: readonly DigestSample[]
  readonly dedupe: RingEnds
  readonly requests: RingEnds
}

/** Where a ring begins and ends. */
export interface RingEnds {
  readonly head: number
  readonly tail: number
}

/** Tracks the row's contribution to the digest, and the digest samples. */
export class Meta {
  #laneA = 0
  #laneB = 0
  #samples: DigestSample[] = []

  /** Updates the digest with the core. All other rows must be settled first. */
  settle(state: MachineState): void {
    const writer = new Writer(2 + CORE_BYTES_MAX)
    startKey(writer, TABLE_META)
    writeCore(writer, state)
    this.#count(state, writer.done())
  }

  #count(state: MachineState, keyAndCore: Uint8Array): void {
    const crc = crc32(keyAndCore)
    const a = laneA(crc)
    const b = laneB(crc, keyAndCore.byteLength)
    state.rows.digest.move(a - this.#laneA, b - this.#laneB)
    this.#laneA = a
    this.#laneB = b
  }

  /** Records the digest at the applied index. The state must be settled. */
  addDigestSample(state: MachineState): void {
    const { a, b } = state.rows.digest
    this.#samples.push({ index: state.appliedIndex, a, b })
    if (this.#samples.length > DIGEST_SAMPLES_MAX) this.#samples.shift()
  }

  /** The latest digest samples, newest last. */
  samples(): { readonly index: LogIndex; readonly digest: string }[] {
    return this.#samples.map(({ index, a, b }) => ({ index, digest: digestText(a, b) }))
  }

  /** Encodes the row. The state must be settled. */
  row(state: MachineState): KvWrite {
    const { a, b } = state.rows.digest
    const writer = new Writer(CORE_BYTES_MAX + 16 + 16 * this.#samples.length)
    writeCore(writer, state)
    writer.uint32(a).uint32(b).uint32(this.#samples.length)
    for (const sample of this.#samples) {
      writer.uint64(sample.index).uint32(sample.a).uint32(sample.b)
    }
    writer.uint32(crc32(writer.done()))
    return { key: startKey(new Writer(2), TABLE_META).done(), value: writer.done() }
  }

  /** Reads the row into `state`. Throws `BytesError` when it is damaged. */
  restore(state: MachineState, value: Uint8Array): SavedMeta {
    const reader = new Reader(value)
    if (value.byteLength < CORE_BYTES + 16) throw new BytesError('the meta row is too short')
    if (new Reader(value, value.byteLength - 4).uint32() !== crc32(value.subarray(0, -4))) {
      throw new BytesError('checksum mismatch in the meta row')
    }
    const version = reader.uint8()
    reader.skip(3)
    state.appliedIndex = reader.uint64() as LogIndex
    state.now = reader.uint64() as Millis
    state.nextTopicId = reader.uint32()
    state.nextGroupId = reader.uint32()
    state.nextQueue = reader.uint32()
    const dedupe = { head: reader.uint64(), tail: reader.uint64() }
    state.dedupe.conflicts = reader.uint64()
    const requests = { head: reader.uint64(), tail: reader.uint64() }
    if (version >= META_FLOOR_VERSION) {
      state.floor = reader.uint64() as LogPosition
      state.rising = reader.uint64() as LogPosition
    }
    if (version >= META_LEVEL_VERSION) state.raiseLevel(readLevel(reader))
    if (version >= META_PAUSES_VERSION) state.pausedMs = reader.uint64()
    if (version >= META_SET_BACK_VERSION) {
      state.setBackMs = reader.uint64()
      state.peak = { timeMs: reader.uint64(), nextTimerId: reader.uint64() }
    }
    const coreEnd = reader.at
    const a = reader.uint32()
    const b = reader.uint32()
    const count = reader.uint32()
    for (let i = 0; i < count; i++) {
      const index = reader.uint64() as LogIndex
      this.#samples.push({ index, a: reader.uint32(), b: reader.uint32() })
    }
    const core = value.subarray(0, coreEnd)
    const key = startKey(new Writer(2 + core.byteLength), TABLE_META)
    this.#count(state, key.raw(core).done())
    return { a, b, samples: this.#samples, dedupe, requests }
  }
}

/** Reads a meta row of any version, including later ones. Returns `undefined` for a damaged row, and for any other row. */
export function peekMeta(
  key: Uint8Array,
  value: Uint8Array,
): { readonly appliedIndex: LogIndex; readonly level: number } | undefined {
  if (key.byteLength !== 2 || key[1] !== TABLE_META || value.byteLength < CORE_BYTES + 16) return undefined
  if (uint32At(value, value.byteLength - 4) !== crc32(value.subarray(0, -4))) return undefined
  const level = (value[0] ?? 0) < META_LEVEL_VERSION ? FIRST_LEVEL : uint32At(value, CORE_BYTES + FLOOR_BYTES)
  return { appliedIndex: uint64At(value, 4) as LogIndex, level }
}

function writeCore(into: Writer, state: MachineState): void {
  const { dedupe, requests } = state
  const version = versionOf(state)
  into.uint8(version).uint8(0).uint16(0).uint64(state.appliedIndex).uint64(state.now)
  into.uint32(state.nextTopicId).uint32(state.nextGroupId).uint32(state.nextQueue)
  into.uint64(dedupe.ring.head).uint64(dedupe.ring.tail).uint64(dedupe.conflicts)
  into.uint64(requests.ring.head).uint64(requests.ring.tail)
  if (version >= META_FLOOR_VERSION) into.uint64(state.floor).uint64(state.rising)
  if (version >= META_LEVEL_VERSION) into.uint32(state.level)
  if (version >= META_PAUSES_VERSION) into.uint64(state.pausedMs)
  if (version >= META_SET_BACK_VERSION)
    into.uint64(state.setBackMs).uint64(state.peak.timeMs).uint64(state.peak.nextTimerId)
}

/** The oldest version that can represent the state. */
function versionOf({ level, rising, pausedMs, setBackMs }: MachineState): number {
  if (setBackMs > 0) return META_SET_BACK_VERSION
  if (pausedMs > 0) return META_PAUSES_VERSION
  if (level > FIRST_LEVEL) return META_LEVEL_VERSION
  return rising > 0 ? META_FLOOR_VERSION : ROW_VERSION
}

function readLevel(reader: Reader): number {
  const level = reader.uint32()
  if (level <= NEWEST_LEVEL) return level
  throw new UnknownVersionError(
    `the group uses formats of level ${level}, this program knows ${NEWEST_LEVEL}: run the newer version`,
  )
}
