/**
 * The i64 that classic clients know as a commit log offset and only echo. It is no log position, because positions change
 * when retention moves a message up. Bit 63 is clear.
 *
 *   in a queue    bit 62 clear, 26 bits of queue number, the low 36 bits of the queue offset
 *   half message  bits 62 and 61 are 10, then the transaction number
 *   timer         bits 62 and 61 are 11, then the timer id
 */
import { BrokerError } from '../../base/errors.ts'

const OFFSET_BITS = 36n
const OFFSETS_END = 2 ** 36
const QUEUES_END = 2 ** 26
const HALF = 2n << 61n
const TIMER = 3n << 61n

export type ParsedToken =
  | { readonly kind: 'queue'; readonly queue: number; readonly offsetLow: number }
  | { readonly kind: 'half'; readonly transaction: number }
  | { readonly kind: 'timer'; readonly id: number }

/** Throws LIMIT_REACHED for a queue whose number does not fit a token. */
export function requireTokenRange(queue: number): void {
  if (queue < QUEUES_END) return
  const text = `classic clients can use only the first ${QUEUES_END} queues that a broker group creates`
  throw new BrokerError('LIMIT_REACHED', text)
}

/** The token of a message in a queue. `queue` is the queue number (`TopicView.queues[queueId]`). Throws LIMIT_REACHED. */
export function queueToken(queue: number, offset: number): bigint {
  requireTokenRange(queue)
  return (BigInt(queue) << OFFSET_BITS) | BigInt(offset % OFFSETS_END)
}

export function halfToken(transaction: number): bigint {
  return HALF | BigInt(transaction)
}

export function timerToken(id: number): bigint {
  return TIMER | BigInt(id)
}

/** `undefined` for a number that is no token. */
export function parseToken(token: bigint): ParsedToken | undefined {
  if (token < 0n || token >= 1n << 63n) return undefined
  if (token < HALF) {
    const offsetLow = Number(BigInt.asUintN(Number(OFFSET_BITS), token))
    return { kind: 'queue', queue: Number(token >> OFFSET_BITS), offsetLow }
  }
  const value = Number(BigInt.asUintN(61, token))
  if (!Number.isSafeInteger(value)) return undefined
  return token < TIMER ? { kind: 'half', transaction: value } : { kind: 'timer', id: value }
}

/** The newest offset below `nextOffset` that has these low bits; `undefined` if there is none. */
export function offsetOfToken(offsetLow: number, nextOffset: number): number | undefined {
  if (offsetLow >= nextOffset) return undefined
  return offsetLow + Math.floor((nextOffset - 1 - offsetLow) / OFFSETS_END) * OFFSETS_END
}
