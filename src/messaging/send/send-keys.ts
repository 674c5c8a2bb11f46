/** The keys by which sends are ordered and merged. Pure. */
import { fnv, FNV_START } from '../../base/encoding/hash64.ts'
import { WIRE_BYTES, WireError, WireReader } from '../../base/encoding/wire.ts'
import { Refusal } from '../refusal.ts'
import type { Range } from './scan-message.ts'
import { outlineOf } from './send-outline.ts'

/** Field numbers: the messages of a payload, and `Message.topic`. */
const MESSAGES = 1
const TOPIC = 1
/** Longer names are truncated here, because the leader refuses them anyway. */
const TEXT_BYTES_MAX = 256

/**
 * The distinct message groups of a payload, as keys that include the client id and the topic. Empty if
 * there are none, or if the payload is malformed, which the leader will report.
 */
export function messageGroupsOf(payload: Uint8Array, clientId: string): readonly string[] {
  let groups: Set<string> | undefined
  try {
    for (const { topic, messageGroup } of outlineOf(payload).keyed) {
      if (messageGroup.end === messageGroup.start) continue
      groups ??= new Set()
      groups.add(`${clientId}\0${textIn(payload, topic)}\0${textIn(payload, messageGroup)}`)
    }
  } catch (error) {
    if (!(error instanceof WireError || error instanceof Refusal)) throw error
    return []
  }
  return groups === undefined ? [] : [...groups]
}

/** Reads a range as one character per byte. */
function textIn(bytes: Uint8Array, { start, end }: Range): string {
  const codes: number[] = []
  for (let at = start; at < Math.min(end, start + TEXT_BYTES_MAX); at += 1) codes.push(bytes[at] as number)
  return String.fromCharCode(...codes)
}

/**
 * A hash of the topic of a payload that is exactly one complete message; otherwise `undefined`. A truncated payload must not
 * be merged, because the next one would complete it.
 */
export function topicHashOf(payload: Uint8Array): number | undefined {
  const reader = new WireReader(payload)
  try {
    if (!reader.next() || reader.field !== MESSAGES || reader.wireType !== WIRE_BYTES) return undefined
    if (reader.valueEnd !== payload.length) return undefined
    reader.reset(reader.valueStart, reader.valueEnd)
    while (reader.next()) {
      if (reader.field === TOPIC) return fnv(payload, reader.valueStart, reader.valueEnd, FNV_START) >> 2
    }
  } catch (error) {
    if (!(error instanceof WireError)) throw error
  }
  return undefined
}
