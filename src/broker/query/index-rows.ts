/**
 * The row formats of the message index (RocketMQ: IndexFile). All numbers are big-endian. Every value begins with a u8
 * version, 3, and is followed by a CRC-32 (index-store.ts). Words (ids and keys) are stored in runs of several
 * thousand, in indexing order. A key holds 2^53 - 1 minus the run number, so that the newest run sorts first.
 *
 *   1 words     u8 1, u8 highest byte of the hash, u64 run -> for each word: u32 hash, u32 queue, u48 offset;
 *               then u32 generation, if the run was rewritten
 *   2 progress  u8 2, u32 queue -> u64 offset. Only version 0.2 writes these; the run rows have the same facts.
 *   3 run       u8 3, u64 run -> for each queue that it covers: u32 queue, u64 end offset
 *   4 summary   u8 4 -> u64 applied index that the index has seen, u64 last run, u32 sum over progress and run rows
 *   5 profile   u8 5, u64 run -> u32 generation, u32 entries, for each sample: u32 queue, u64 offset
 *   6 garbage   u8 6 -> u64 bytes of the rows that were deleted or replaced since the last compaction
 *
 * Versions before 1.0 ignore the generation and rows 5 and 6, so they can still use the index. Pure.
 */
import { queueOffset } from '../../base/brand.ts'
import { Reader, viewOf, Writer } from '../../base/bytes.ts'
import type { QueueNumber } from '../machine/commands.ts'
import type { MessageLocation } from './message-location.ts'

const WORDS = 1
const PROGRESS = 2
const RUN = 3
const SUMMARY = 4
const PROFILE = 5
const GARBAGE = 6
const VERSION = 3
const TWO_32 = 0x1_0000_0000
/** Bytes of one word in a row. */
const WORD_BYTES = 14
const GENERATION_BYTES = 4
/** The key, version, generation and checksum of a words row. */
const ROW_OVERHEAD_BYTES = 19
/** Rows that the words of a run are spread over, by their hash. */
export const WORD_ROWS = 256

/** The end offset of each queue that a run covers. */
export type QueueEnds = ReadonlyMap<QueueNumber, number>

/** What a run stores. `rows` has the value of each words row. */
export interface RunContent {
  readonly ends: QueueEnds
  readonly rows: readonly Uint8Array[]
}

export interface RunProfile {
  /** How often the rows under this run number were rewritten. */
  readonly generation: number
  /** The number of its words and queue ends. */
  readonly entries: number
  /** The queue and the offset of some entries, alternating. Objects would take several times the memory. */
  readonly samples: readonly number[]
}

/** The approximate size of the rows of a run. */
export function runBytes(entries: number): number {
  return WORD_ROWS * ROW_OVERHEAD_BYTES + entries * WORD_BYTES
}

/** The row of a run that holds words with this hash. */
export function rowOf(hash: number): number {
  return hash >>> 24
}

export function wordsKey(row: number, run: number): Uint8Array {
  return new Writer(10).uint8(WORDS).uint8(row).uint64(countedDown(run)).done()
}

/** The rows that may hold words with this hash, the newest first. */
export function wordsRange(hash: number): readonly [start: Uint8Array, end: Uint8Array] {
  const start = Uint8Array.of(WORDS, rowOf(hash))
  return [start, Uint8Array.of(WORDS, rowOf(hash), 0xff)]
}

/** The keys of these words rows in all runs. The range of the last row includes all other kinds of row. */
export function rowsRange(startRow: number, endRow: number): readonly [start: Uint8Array, end: Uint8Array] {
  return [
    Uint8Array.of(WORDS, startRow),
    endRow < WORD_ROWS ? Uint8Array.of(WORDS, endRow) : Uint8Array.of(0xff),
  ]
}

/** Fills one row with words. */
export class WordsWriter {
  readonly bytes: Uint8Array
  readonly #view: DataView
  #at = 1

  constructor(words: number) {
    this.bytes = new Uint8Array(1 + WORD_BYTES * words)
    this.#view = viewOf(this.bytes)
    this.bytes[0] = VERSION
  }

  add(hash: number, queue: QueueNumber, offset: number): void {
    const at = this.#at
    this.#view.setUint32(at, hash)
    this.#view.setUint32(at + 4, queue)
    this.#view.setUint16(at + 8, Math.floor(offset / TWO_32))
    this.#view.setUint32(at + 10, offset >>> 0)
    this.#at = at + WORD_BYTES
  }
}

/** The locations of the words with this hash; `undefined` for a row of an unknown version. */
export function locationsWithHash(value: Uint8Array, hash: number): MessageLocation[] | undefined {
  if (value[0] !== VERSION) return undefined
  const view = viewOf(value)
  const locations: MessageLocation[] = []
  for (let at = 1; at + WORD_BYTES <= value.byteLength; at += WORD_BYTES) {
    if (view.getUint32(at) !== hash) continue
    locations.push(locationAt(view, at))
  }
  return locations
}

export function wordCount(row: Uint8Array): number {
  return Math.floor((row.byteLength - 1) / WORD_BYTES)
}

export function wordAt(row: Uint8Array, index: number): MessageLocation {
  return locationAt(viewOf(row), 1 + index * WORD_BYTES)
}

/** One row with the words of `rows` whose messages are retained, in the same order. */
export function retainedWords(
  rows: readonly Uint8Array[],
  isRetained: (queue: QueueNumber, offset: number) => boolean,
): Uint8Array {
  const retained = new Uint8Array(rows.reduce((bytes, row) => bytes + row.byteLength, 1))
  retained[0] = VERSION
  let end = 1
  for (const row of rows) {
    const view = viewOf(row)
    for (let at = 1; at + WORD_BYTES <= row.byteLength; at += WORD_BYTES) {
      if (!isRetained(view.getUint32(at + 4), offsetAt(view, at))) continue
      for (let i = 0; i < WORD_BYTES; i++) retained[end++] = view.getUint8(at + i)
    }
  }
  return retained.slice(0, end)
}

export function withGeneration(row: Uint8Array, generation: number): Uint8Array {
  return new Writer(row.byteLength + GENERATION_BYTES).raw(row).uint32(generation).done()
}

/** `undefined` for a row of an unknown version. */
export function generationOf(row: Uint8Array): number | undefined {
  if (row[0] !== VERSION) return undefined
  const end = 1 + wordCount(row) * WORD_BYTES
  return end === row.byteLength ? 0 : new Reader(row, end).uint32()
}

function locationAt(row: DataView, at: number): MessageLocation {
  return { queue: row.getUint32(at + 4), offset: queueOffset(offsetAt(row, at)) }
}

function offsetAt(row: DataView, at: number): number {
  return row.getUint16(at + 8) * TWO_32 + row.getUint32(at + 10)
}

export const PROGRESS_RANGE = [Uint8Array.of(PROGRESS), Uint8Array.of(PROGRESS + 1)] as const

export function runKey(run: number): Uint8Array {
  return new Writer(9).uint8(RUN).uint64(countedDown(run)).done()
}

export const RUN_RANGE = [Uint8Array.of(RUN), Uint8Array.of(RUN + 1)] as const

/** The run of a words row, a run row or a profile. */
export function runOf(key: Uint8Array): number {
  return countedDown(new Reader(key, key[0] === WORDS ? 2 : 1).uint64())
}

export function encodeRun(ends: QueueEnds): Uint8Array {
  const writer = new Writer(1 + 12 * ends.size).uint8(VERSION)
  for (const [queue, end] of ends) writer.uint32(queue).uint64(end)
  return writer.done()
}

/** `undefined` for a row of an unknown version. */
export function decodeRun(value: Uint8Array): QueueEnds | undefined {
  const reader = new Reader(value)
  if (reader.uint8() !== VERSION) return undefined
  const ends = new Map<QueueNumber, number>()
  while (reader.left > 0) ends.set(reader.uint32(), reader.uint64())
  return ends
}

export function profileKey(run: number): Uint8Array {
  return new Writer(9).uint8(PROFILE).uint64(countedDown(run)).done()
}

export const PROFILE_RANGE = [Uint8Array.of(PROFILE), Uint8Array.of(PROFILE + 1)] as const

export function encodeProfile({ generation, entries, samples }: RunProfile): Uint8Array {
  const writer = new Writer(9 + 6 * samples.length).uint8(VERSION).uint32(generation).uint32(entries)
  for (let at = 0; at < samples.length; at += 2) writer.uint32(samples[at] ?? 0).uint64(samples[at + 1] ?? 0)
  return writer.done()
}

/** `undefined` for a row of an unknown version. */
export function decodeProfile(value: Uint8Array): RunProfile | undefined {
  const reader = new Reader(value)
  if (reader.uint8() !== VERSION) return undefined
  const [generation, entries] = [reader.uint32(), reader.uint32()]
  const samples: number[] = []
  while (reader.left > 0) samples.push(reader.uint32(), reader.uint64())
  return { generation, entries, samples }
}

export const GARBAGE_KEY = Uint8Array.of(GARBAGE)

export function encodeGarbage(bytes: number): Uint8Array {
  return new Writer(9).uint8(VERSION).uint64(bytes).done()
}

/** `undefined` for a row of an unknown version. */
export function decodeGarbage(value: Uint8Array): number | undefined {
  const reader = new Reader(value)
  return reader.uint8() === VERSION ? reader.uint64() : undefined
}

export const SUMMARY_KEY = Uint8Array.of(SUMMARY)

export interface IndexSummary {
  /** The applied index of the member when words were last stored. */
  readonly indexedUpTo: number
  readonly lastRun: number
  readonly sum: number
}

export function encodeSummary({ indexedUpTo, lastRun, sum }: IndexSummary): Uint8Array {
  return new Writer(21).uint8(VERSION).uint64(indexedUpTo).uint64(lastRun).uint32(sum).done()
}

/** `undefined` for a row of an unknown version. */
export function decodeSummary(value: Uint8Array): IndexSummary | undefined {
  const reader = new Reader(value)
  if (reader.uint8() !== VERSION) return undefined
  return { indexedUpTo: reader.uint64(), lastRun: reader.uint64(), sum: reader.uint32() }
}

function countedDown(run: number): number {
  return Number.MAX_SAFE_INTEGER - run
}
