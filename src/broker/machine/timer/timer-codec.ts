/**
 * The encoding of the timer commands.
 *
 *   28 fire        list of timers
 *   29 recall      16 request, timer
 *   30 moveTimers  list of timers with their old positions; then their concatenated stored messages
 *
 * timer: u64 id, u64 due time, u32 topic id, u64 position, u32 size, u32 tag CRC-32; in version 2 then u8 queue
 * id, 255 for none; in version 3 instead u16 queue id, 65,535 for none.
 */
import type { LogPosition, Millis } from '../../../base/brand.ts'
import { BytesError, type Reader, type Writer } from '../../../base/bytes.ts'
import type { MoveTimers, Timer } from '../commands.ts'
import { readStoredHeader } from '../queue/stored-message.ts'

/** The encoded size of a timer in version 1. */
export const TIMER_BYTES = 36

const QUEUE_VERSION = 2
const NO_QUEUE = 0xff
const WIDE_QUEUE_VERSION = 3
const NO_WIDE_QUEUE = 0xffff

/** The bytes that a timer's queue id needs. Each version of the commands and of the row has one more than the last. */
export function queueIdBytes({ queueId }: Timer): number {
  if (queueId === undefined) return 0
  return queueId < NO_QUEUE ? 1 : 2
}

/** The oldest version of a command that can hold these timers. */
export function timerVersionOf(timers: readonly Timer[]): number {
  return 1 + timers.reduce((bytes, timer) => Math.max(bytes, queueIdBytes(timer)), 0)
}

/** The encoded size of a list of these timers. */
export function timerListBytes(timers: readonly Timer[]): number {
  return 4 + timers.length * (TIMER_BYTES + timerVersionOf(timers) - 1)
}

export function writeTimer(into: Writer, timer: Timer, version: number): void {
  const { id, dueMs, topicId, position, size, tagHash } = timer
  into.uint64(id).uint64(dueMs).uint32(topicId).uint64(position).uint32(size).uint32(tagHash)
  if (version === QUEUE_VERSION) into.uint8(timer.queueId ?? NO_QUEUE)
  if (version === WIDE_QUEUE_VERSION) into.uint16(timer.queueId ?? NO_WIDE_QUEUE)
}

export function writeTimers(into: Writer, timers: readonly Timer[]): void {
  const version = timerVersionOf(timers)
  into.uint32(timers.length)
  for (const timer of timers) writeTimer(into, timer, version)
}

export function readTimerOf(body: Reader, version: number): Timer {
  const timer = {
    id: body.uint64(),
    dueMs: body.uint64() as Millis,
    topicId: body.uint32(),
    position: body.uint64() as LogPosition,
    size: body.uint32(),
    tagHash: body.uint32(),
  }
  if (version < QUEUE_VERSION) return timer
  const [queueId, none] =
    version === QUEUE_VERSION ? [body.uint8(), NO_QUEUE] : [body.uint16(), NO_WIDE_QUEUE]
  return queueId === none ? timer : { ...timer, queueId }
}

/** Throws `BytesError` when the list is longer than the bytes, or has a newer version than it needs. */
export function readTimers(body: Reader, version: number): Timer[] {
  const count = body.uint32()
  if (count * TIMER_BYTES > body.left) throw new BytesError('a list count exceeds the remaining bytes')
  const timers = Array.from({ length: count }, () => readTimerOf(body, version))
  if (timerVersionOf(timers) !== version)
    throw new BytesError('the version of a timer list does not match its timers')
  return timers
}

/** Throws `BytesError` if the moved bytes are not a stored message of the timer's size. */
export function readMoveTimers(body: Reader, version: number): MoveTimers {
  const items = readTimers(body, version).map((timer) => {
    const stored = body.take(timer.size)
    const header = readStoredHeader(stored)
    if (header === undefined || header.headerBytes + header.rawLength !== timer.size) {
      throw new BytesError('the moved bytes are not a valid message')
    }
    return { timer, stored }
  })
  return { type: 'moveTimers', items }
}
