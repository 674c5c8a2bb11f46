/**
 * The stored form of a retry or dead letter of a classic group: the same message, which still names its first topic,
 * under a typed header of type NORMAL whose value is the reconsume times. Its hash is the token of the message that
 * was first sent back, or 0 if that is not known.
 */
import { BrokerError } from '../../base/errors.ts'
import { timeToLiveStartOf } from '../consume/settle/time-to-live.ts'
import { MESSAGE_TYPE_NORMAL } from '../machine/index.ts'
import {
  readStoredHeader,
  type StoredHeader,
  TYPED_HEADER_BYTES,
  writeStoredHeader,
} from '../machine/queue/stored-message.ts'

/** How often the message was sent back; 0 unless it is a retry or dead letter of a classic group. */
export function reconsumeTimesOf(stored: Uint8Array): number {
  const header = readStoredHeader(stored)
  return header?.messageType === MESSAGE_TYPE_NORMAL ? header.value : 0
}

/** The token of the message from which a retry or dead letter of a classic group descends, if it is known. */
export function originTokenOf({ messageType, hash }: StoredHeader): bigint | undefined {
  return messageType === MESSAGE_TYPE_NORMAL && hash !== 0n ? hash : undefined
}

/**
 * A copy with this count. `token` is that of `stored`. The copy expires when `stored` does, so `canExpire` is false for a
 * message from a queue in which nothing expires. Throws DATA_DAMAGED if `stored` is not a message.
 */
export function retryMessage(
  stored: Uint8Array,
  reconsumeTimes: number,
  token = 0n,
  canExpire = true,
): Uint8Array {
  const header = readStoredHeader(stored)
  if (header === undefined) throw new BrokerError('DATA_DAMAGED', 'the message to send back is malformed')
  const rest = stored.subarray(header.headerBytes)
  const copy = new Uint8Array(TYPED_HEADER_BYTES + rest.byteLength)
  const hash = reconsumeTimesOf(stored) > 0 ? header.hash : token
  const hasTimeToLive = canExpire && header.hasTimeToLive === true
  writeStoredHeader(copy, {
    ...header,
    messageType: MESSAGE_TYPE_NORMAL,
    value: reconsumeTimes,
    hash,
    hasTimeToLive,
    // The count replaces the due time of a delayed message, from which its time to live runs.
    storedAtMs: hasTimeToLive ? timeToLiveStartOf(header) : header.storedAtMs,
  })
  copy.set(rest, TYPED_HEADER_BYTES)
  return copy
}
