/**
 * The time to live of messages, after which they are not delivered. The protocol has no field for it, so the producer
 * sets a user property. Pure.
 */
import { MESSAGE_TYPE_DELAY } from '../../machine/index.ts'
import { hasTimeToLiveBy, readStoredHeader, type StoredHeader } from '../../machine/queue/stored-message.ts'
import { MessageProperties } from '../../filter/sql/message-properties.ts'

/** The user property: whole milliseconds, counted from the store time or, for a delayed message, the due time. */
export const TIME_TO_LIVE_PROPERTY = 'MESSAGE_TTL_MS'

const properties = new MessageProperties([TIME_TO_LIVE_PROPERTY])

/** The time at which a stored message expires, or 0 if it never does. */
export function expiresAtOf(stored: Uint8Array): number {
  const header = hasTimeToLiveBy(stored[3] ?? 0) ? readStoredHeader(stored) : undefined
  if (header === undefined) return 0
  const ttlMs = timeToLiveOf(stored)
  return Number.isNaN(ttlMs) ? 0 : timeToLiveStartOf(header) + ttlMs
}

/** Also true for a copy whose header exempts it from expiry. */
export function wasSentWithTimeToLive(stored: Uint8Array): boolean {
  return !Number.isNaN(timeToLiveOf(stored))
}

function timeToLiveOf(stored: Uint8Array): number {
  return Number(properties.read(stored)?.[0] ?? Number.NaN)
}

export function timeToLiveStartOf({ messageType, storedAtMs, value }: StoredHeader): number {
  return messageType === MESSAGE_TYPE_DELAY ? Math.max(storedAtMs, value) : storedAtMs
}
