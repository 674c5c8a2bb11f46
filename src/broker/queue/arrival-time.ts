/** When a message entered its queue, which classic clients know as its store time. Pure. */
import { MESSAGE_TYPE_DELAY } from '../machine/index.ts'
import { readStoredHeader } from '../machine/queue/stored-message.ts'

/** `entry` is the message's entry in its queue, unless retention has removed it. */
export function arrivalTime(
  stored: Uint8Array,
  entry: { readonly sinceSeconds: number } | undefined,
): number {
  const { storedAtMs = 0, messageType, value = 0 } = readStoredHeader(stored) ?? {}
  const sinceMs = 1_000 * (entry?.sinceSeconds ?? 0)
  // The time of an entry is rounded down, so the send or the due time can be later.
  return Math.max(storedAtMs, sinceMs, messageType === MESSAGE_TYPE_DELAY ? value : 0)
}
