/**
 * The stored form of a retry or dead letter of a classic group: the same message, which still names its first topic,
 * under a typed header of type NORMAL whose value is the reconsume times.
 */
import { BrokerError } from '../../base/errors.ts'
import { MESSAGE_TYPE_NORMAL } from '../machine/index.ts'
import { readStoredHeader, TYPED_HEADER_BYTES, writeStoredHeader } from '../machine/queue/stored-message.ts'

/** How often the message was sent back; 0 unless it is a retry or dead letter of a classic group. */
export function reconsumeTimesOf(stored: Uint8Array): number {
  const header = readStoredHeader(stored)
  return header?.messageType === MESSAGE_TYPE_NORMAL ? header.value : 0
}

/** A copy with this count. Throws DATA_DAMAGED if `stored` is not a message. */
export function retryMessage(stored: Uint8Array, reconsumeTimes: number): Uint8Array {
  const header = readStoredHeader(stored)
  if (header === undefined) throw new BrokerError('DATA_DAMAGED', 'the message to send back is malformed')
  const rest = stored.subarray(header.headerBytes)
  const copy = new Uint8Array(TYPED_HEADER_BYTES + rest.byteLength)
  writeStoredHeader(copy, { ...header, messageType: MESSAGE_TYPE_NORMAL, value: reconsumeTimes, hash: 0n })
  copy.set(rest, TYPED_HEADER_BYTES)
  return copy
}
