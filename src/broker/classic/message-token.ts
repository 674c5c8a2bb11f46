/**
 * The i64 that classic clients know as a commit log offset and only echo. For a message in a queue it is no log position,
 * because positions change when retention moves a message up. Bit 63 is clear.
 *
 *   in a queue    bit 62 clear, 26 bits of queue number, the low 36 bits of the queue offset
 *   position      bits 62 to 59 are 1000, then the log position at which a half, delayed or retried message was sent.
 *                 That of a half message is its transaction number.
 *   no message    bits 62 to 59 are 1100. Earlier versions put a timer id behind them.
 *   in a later queue   one of the other six values of these bits, which stands for the highest bit k of the queue number
 *                 (26 to 31); then its k lower bits, and the whole offset in 59 - k bits
 *
 * Queue numbers are never reused, so the token of a deleted queue leads nowhere.
 */
import type { LogPosition } from '../../base/brand.ts'
import { BrokerError } from '../../base/errors.ts'

const OFFSET_BITS = 36n
const OFFSETS_END = 2 ** 36
const QUEUE_BITS = 26
const QUEUES_END = 2 ** QUEUE_BITS
const PREFIX_AT = 59
const POSITION = 2n << 61n
/** For a message that is not stored. */
export const NO_TOKEN = 3n << 61n
/** By the highest bit of the queue number, from `QUEUE_BITS` on. */
const LATER_PREFIXES = [0b1001, 0b1010, 0b1011, 0b1101, 0b1110, 0b1111]

export interface QueueToken {
  readonly kind: 'queue'
  readonly queue: number
  readonly offsetLow: number
}

export type ParsedToken = QueueToken | { readonly kind: 'position'; readonly position: LogPosition }

/** The first offset of a queue that has no token: 2^33 in queue 2^26, down to 2^28 from queue 2^31 on. */
export function tokenOffsetsEnd(queue: number): number {
  return queue < QUEUES_END ? Number.POSITIVE_INFINITY : 2 ** (PREFIX_AT - highestBit(queue))
}

/** Throws LIMIT_REACHED for an offset that has no token. */
export function requireTokenRange(queue: number, offset: number): void {
  if (offset < tokenOffsetsEnd(queue)) return
  const text = `classic clients can use only the first ${tokenOffsetsEnd(queue)} messages of this queue: move them to a new topic`
  throw new BrokerError('LIMIT_REACHED', text)
}

/**
 * The token of a message in a queue. `queue` is the queue number (`TopicView.queues[queueId]`). Beyond `tokenOffsetsEnd` it
 * is 0, which leads nowhere: a send that was admitted before the end is not failed after it was stored.
 */
export function queueToken(queue: number, offset: number): bigint {
  if (queue < QUEUES_END) return (BigInt(queue) << OFFSET_BITS) | BigInt(offset % OFFSETS_END)
  if (offset >= tokenOffsetsEnd(queue)) return 0n
  const bit = highestBit(queue)
  const prefix = BigInt(LATER_PREFIXES[bit - QUEUE_BITS] ?? 0) << BigInt(PREFIX_AT)
  return prefix | (BigInt(queue - 2 ** bit) << BigInt(PREFIX_AT - bit)) | BigInt(offset)
}

function highestBit(queue: number): number {
  return 31 - Math.clz32(queue)
}

export function positionToken(position: number): bigint {
  return POSITION | BigInt(position)
}

/** `undefined` for a number that is no token. */
export function parseToken(token: bigint): ParsedToken | undefined {
  if (token < 0n || token >= 1n << 63n) return undefined
  if (token < POSITION) {
    const offsetLow = Number(BigInt.asUintN(Number(OFFSET_BITS), token))
    return { kind: 'queue', queue: Number(token >> OFFSET_BITS), offsetLow }
  }
  const bit = QUEUE_BITS + LATER_PREFIXES.indexOf(Number(token >> BigInt(PREFIX_AT)))
  if (bit >= QUEUE_BITS) {
    const queue = 2 ** bit + Number(BigInt.asUintN(bit, token >> BigInt(PREFIX_AT - bit)))
    return { kind: 'queue', queue, offsetLow: Number(BigInt.asUintN(PREFIX_AT - bit, token)) }
  }
  const position = Number(token - POSITION) as LogPosition
  return Number.isSafeInteger(position) ? { kind: 'position', position } : undefined
}

/** The newest offset below `nextOffset` that the token can stand for; `undefined` if there is none. */
export function offsetOfToken({ queue, offsetLow }: QueueToken, nextOffset: number): number | undefined {
  if (offsetLow >= nextOffset) return undefined
  if (queue >= QUEUES_END) return offsetLow
  return offsetLow + Math.floor((nextOffset - 1 - offsetLow) / OFFSETS_END) * OFFSETS_END
}
