/**
 * Messages with a time to live: after it they are not given to anybody. The contract has no field for it, so a sender
 * says it in a user property. Pure.
 */
import type { Millis } from '../../base/brand.ts'
import { MESSAGE_TYPE_DELAY } from '../machine/index.ts'
import { readStoredHeader } from '../machine/queue/stored-message.ts'
import { MessageProperties } from '../filter/sql/message-properties.ts'

/** The user property: whole milliseconds, from when the message was stored or, if it was delayed, from when it was due. */
export const TIME_TO_LIVE_PROPERTY = 'MESSAGE_TTL_MS'

const properties = new MessageProperties([TIME_TO_LIVE_PROPERTY])

/** Whether the time of a stored message is over; never for one that has none. */
export function isExpired(stored: Uint8Array, now: Millis): boolean {
  const header = readStoredHeader(stored)
  if (header?.hasTimeToLive !== true) return false
  const ttlMs = Number(properties.read(stored)?.[0] ?? Number.POSITIVE_INFINITY)
  const since = header.messageType === MESSAGE_TYPE_DELAY ? header.value : 0
  return now >= Math.max(header.storedAtMs, since) + ttlMs
}
