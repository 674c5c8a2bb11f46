/**
 * The origin of a message or ledger entry: its position in the history that first stored it, and a check that tells that history
 * from others. Neither a cluster id nor a term names a history, because a reverted VM repeats both. The check covers the
 * millisecond of storing instead. It only ever proves a difference: two things at different positions are never the same.
 */
import { createHash } from 'node:crypto'
import { MESSAGE_TYPE_DELAY, MESSAGE_TYPE_TRANSACTION } from '../machine/catalog/topics.ts'
import { attributeHashes } from '../machine/dedupe/attributes-hash.ts'
import type { Origin } from '../machine/resend/origin-set.ts'
import { messageIdOf } from '../queue/stored-field.ts'
import { headerOf } from './restored-message.ts'

/**
 * `firstPosition` is where the log first had the message. A queue keeps it through moves, but a timer and a transaction do not, so
 * their position is the store time. That is unique together with the header, because deduplication never stores one send twice in a
 * millisecond. AMQP is exempt from that rule.
 */
export function messageOrigin(stored: Uint8Array, firstPosition: number): Origin {
  const { messageType, isAmqp, storedAtMs } = headerOf(stored)
  const isDeferred = messageType === MESSAGE_TYPE_DELAY || messageType === MESSAGE_TYPE_TRANSACTION
  return { position: isDeferred && isAmqp !== true ? storedAtMs : firstPosition, check: checkOf(stored) }
}

/**
 * A resend records this beside the origin of a message that its broker group relays, because the home group's copy has the same bytes,
 * but does not know the original's position. It only ever leaves out such a copy, and never an original.
 */
export function relayMarkOf(stored: Uint8Array): Origin {
  return { position: headerOf(stored).storedAtMs, check: checkOf('relay/', stored) }
}

export function entryOrigin(
  ledger: string,
  { index, appendedAtMs }: { readonly index: number; readonly appendedAtMs: number },
  body: Uint8Array,
): Origin {
  return { position: index, check: checkOf(`${ledger}/${appendedAtMs}/`, body) }
}

/**
 * What a recall of the message cancels; `undefined` unless it is delayed. A producer recalls its send, of which two histories can
 * each have stored an attempt. So the check covers what deduplication compares, and the position is the due time.
 */
export function sendOf(stored: Uint8Array): Origin | undefined {
  const { messageType, value, identityA, bodyCrc, headerBytes } = headerOf(stored)
  if (messageType !== MESSAGE_TYPE_DELAY) return undefined
  const { stable } = attributeHashes(stored, headerBytes, stored.length)
  return { position: value, check: checkOf(`${identityA}/${stable}/${bodyCrc}/${messageIdOf(stored)}`) }
}

/** Names a topic or ledger in the record of resends. One that is deleted and created again has a new id, and takes its lines again. */
export function targetOf({ name, id }: { readonly name: string; readonly id: number }): number {
  return checkOf(`${name}/${id}`)
}

export function checkOf(...parts: readonly (string | Uint8Array)[]): number {
  const hash = createHash('sha256')
  for (const part of parts) hash.update(part)
  return hash.digest().readUIntBE(0, 6)
}

/** A key for maps and scratch stores, which sorts by position. */
export function originText({ position, check }: Origin): string {
  return `${String(position).padStart(16, '0')}-${check}`
}
