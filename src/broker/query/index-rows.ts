/**
 * The row formats of the message index (RocketMQ: IndexFile). All numbers are big-endian. Every value begins with a u8
 * version, 3, and is followed by a CRC-32 (index-store.ts). Words (ids and keys) are stored in runs of several
 * thousand, in indexing order. A key holds 2^53 - 1 minus the run number, so that the newest run sorts first.
 *
 *   1 words     u8 1, u8 highest byte of the hash, u64 run -> for each word: u32 hash, u32 queue, u48 offset
 *   2 progress  u8 2, u32 queue -> u64 offset. Only version 0.2 writes these; the run rows have the same facts.
 *   3 run       u8 3, u64 run -> for each queue that it covers: u32 queue, u64 end offset
 *   4 summary   u8 4 -> u64 applied index that the index has seen, u64 last run, u32 sum over progress and run rows
 *
 * Pure.
 */
import { queueOffset } from '../../base/brand.ts'
import { Reader, viewOf, Writer } from '../../base/bytes.ts'
import type { QueueNumber } from '../machine/commands.ts'
import type { MessageLocation } from './message-location.ts'

const WORDS = 1
const PROGRESS = 2
const RUN = 3
const SUMMARY = 4
const VERSION = 3
const TWO_32 = 0x1_0000_0000
/** Bytes of one word in a row. */
const WORD_BYTES = 14
/** Rows that the words of a run are spread over, by their hash. */
export const WORD_ROWS = 256

/** The end offset of each queue that a run covers. */
export type QueueEnds = ReadonlyMap<QueueNumber, number>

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
export function placesIn(value: Uint8Array, hash: number): MessageLocation[] | undefined {
  if (value[0] !== VERSION) return undefined
  const view = viewOf(value)
  const locations: MessageLocation[] = []
  for (let at = 1; at + WORD_BYTES <= value.byteLength; at += WORD_BYTES) {
    if (view.getUint32(at) !== hash) continue
    const offset = view.getUint16(at + 8) * TWO_32 + view.getUint32(at + 10)
    locations.push({ queue: view.getUint32(at + 4), offset: queueOffset(offset) })
  }
  return locations
}

export const PROGRESS_RANGE = [Uint8Array.of(PROGRESS), Uint8Array.of(PROGRESS + 1)] as const

export function runKey(run: number): Uint8Array {
  return new Writer(9).uint8(RUN).uint64(countedDown(run)).done()
}

export const RUN_RANGE = [Uint8Array.of(RUN), Uint8Array.of(RUN + 1)] as const

/** The run of a words row or a run row. */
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

export const SUMMARY_KEY = Uint8Array.of(SUMMARY)

export interface IndexSummary {
  readonly reach: number
  readonly lastRun: number
  readonly sum: number
}

export function encodeSummary({ reach, lastRun, sum }: IndexSummary): Uint8Array {
  return new Writer(21).uint8(VERSION).uint64(reach).uint64(lastRun).uint32(sum).done()
}

/** `undefined` for a row of an unknown version. */
export function decodeSummary(value: Uint8Array): IndexSummary | undefined {
  const reader = new Reader(value)
  if (reader.uint8() !== VERSION) return undefined
  return { reach: reader.uint64(), lastRun: reader.uint64(), sum: reader.uint32() }
}

function countedDown(run: number): number {
  return Number.MAX_SAFE_INTEGER - run
}
