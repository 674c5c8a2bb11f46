/** Rewrites a stored message of a backup for its restore, and recognizes the result afterward. */
import { createHash } from 'node:crypto'
import type { Millis } from '../../base/brand.ts'
import { BrokerError } from '../../base/errors.ts'
import { forwardedMessage, topicField } from '../forward/forwarded-message.ts'
import { holdsOldMessages, MESSAGE_TYPE_NORMAL, MESSAGE_TYPE_TRANSACTION } from '../machine/catalog/topics.ts'
import {
  readStoredHeader,
  STORED_HEADER_BYTES,
  type StoredHeader,
  TYPED_HEADER_BYTES,
  writeStoredHeader,
} from '../machine/queue/stored-message.ts'
import type { TopicView } from '../machine/view.ts'
import { requireWellFormed } from './well-formed.ts'

interface Restoring {
  readonly topic: TopicView
  readonly now: Millis
  /** Unique to this copy, so that deduplication does not take it for a repeat of its purged original. */
  readonly identity: string
  /** A resent copy keeps this half of its original's identity, by which `sendOf` knows the client. */
  readonly identityA?: number
  /** MQTT subscribers have not received the message, because it was still delayed or a failover lost it. */
  readonly isPending: boolean
}

export function restoredMessage(
  stored: Uint8Array,
  { topic, now, identity, identityA, isPending }: Restoring,
): Uint8Array {
  const saved = headerOf(stored)
  requireWellFormed(stored, saved)
  const { messageType, headerBytes, value, hash, isAddressed, isMqtt } = saved
  // A retry or dead letter names the topic that it was first sent to.
  const renamed = holdsOldMessages(topic.name) ? stored : forwardedMessage(stored, topic, now)
  const header = headerOf(renamed)
  // A committed message must not open its transaction again.
  const isCommitted = messageType === MESSAGE_TYPE_TRANSACTION
  const isTyped = headerBytes === TYPED_HEADER_BYTES && !isCommitted
  const rawStart = isTyped ? TYPED_HEADER_BYTES : STORED_HEADER_BYTES
  const copy = new Uint8Array(rawStart + header.rawLength)
  const hashes = createHash('sha256').update(identity).digest()
  writeStoredHeader(copy, {
    ...header,
    messageType: isCommitted ? MESSAGE_TYPE_NORMAL : messageType,
    value: isTyped ? value : undefined,
    hash: isTyped ? hash : undefined,
    identityA: identityA ?? hashes.readUInt32BE(0),
    identityB: hashes.readUInt32BE(4),
    isAddressed: isPending && (isAddressed === true || isMqtt === true),
    storedAtMs: now,
  })
  copy.set(renamed.subarray(header.headerBytes), rawStart)
  return copy
}

/** A hash of everything that the producer sent except the topic. It is equal for a message and its restored copy. */
export function fingerprintOf(stored: Uint8Array): string {
  const raw = stored.subarray(headerOf(stored).headerBytes)
  const [start, end] = topicField(raw)
  return createHash('sha256')
    .update(raw.subarray(0, start))
    .update(raw.subarray(end))
    .digest()
    .toString('base64', 0, 18)
}

/** Throws BAD_REQUEST unless the bytes are exactly one stored message. */
export function headerOf(stored: Uint8Array): StoredHeader {
  const header = readStoredHeader(stored)
  if (header !== undefined && header.headerBytes + header.rawLength === stored.length) return header
  throw new BrokerError('BAD_REQUEST', 'the bytes to restore are not a stored message')
}
