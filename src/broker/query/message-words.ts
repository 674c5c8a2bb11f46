/** Extracts the index words of a stored message: its id and each word of its keys, as RocketMQ does. Pure. */
import { utf8, utf8Text } from '../../base/bytes.ts'
import { crc32 } from '../../base/crc32.ts'
import { WIRE_BYTES, WireError, WireReader } from '../../base/encoding/wire.ts'
import type { TopicId } from '../machine/commands.ts'
import { readStoredHeader } from '../machine/queue/stored-message.ts'

// Fields of `SystemProperties`.
const KEYS = 2
const MESSAGE_ID = 3

/** Words per message, including its id. Further keys are not indexed. */
export const WORDS_MAX = 33
/** The same for a classic message. A batch of trace records has the id and the keys of every traced message as its keys. */
export const CLASSIC_WORDS_MAX = 4_097

/** The hash of a word. An id is indexed under this hash, a key under its `topicHash`. */
export function wordHash(word: string): number {
  return crc32(utf8(word))
}

/** The hash of a key in one topic. The same key of two topics has two hashes, since the factor is odd. */
export function topicHash(topic: TopicId, hash: number): number {
  return (hash ^ Math.imul(topic, 0x9e37_79b1)) >>> 0
}

/** Splits a list of keys at white space. */
export function wordsOf(text: string): string[] {
  return text.split(/\s+/).filter((word) => word !== '')
}

/** The distinct index hashes of a stored message; none if the bytes are not a message. */
export function messageWords(stored: Uint8Array, topic: TopicId): readonly number[] {
  const header = readStoredHeader(stored)
  if (header === undefined) return []
  const start = header.headerBytes + header.systemStart
  const reader = new WireReader(stored, start, start + header.systemLength)
  let hashes: Set<number> | undefined
  const keysMax = (header.isClassic === true ? CLASSIC_WORDS_MAX : WORDS_MAX) - 1
  let id: number | undefined
  try {
    while (reader.next()) {
      if (reader.wireType !== WIRE_BYTES || (reader.field !== MESSAGE_ID && reader.field !== KEYS)) continue
      const value = stored.subarray(reader.valueStart, reader.valueEnd)
      if (reader.field === MESSAGE_ID) id = crc32(value)
      else addKeys(value, topic, (hashes ??= new Set()), keysMax)
    }
  } catch (error) {
    if (!(error instanceof WireError)) throw error
  }
  if (hashes === undefined) return id === undefined ? [] : [id]
  if (id !== undefined) hashes.add(id)
  return [...hashes]
}

function addKeys(value: Uint8Array, topic: TopicId, into: Set<number>, keysMax: number): void {
  for (const word of wordsOf(utf8Text(value))) {
    if (into.size >= keysMax) return
    into.add(topicHash(topic, wordHash(word)))
  }
}

/** Whether the message has this id. */
export function hasId(stored: Uint8Array, id: string): boolean {
  return systemTexts(stored, MESSAGE_ID).at(-1) === id
}

/** Whether `key` is one of the words of the message's keys. */
export function hasKey(stored: Uint8Array, key: string): boolean {
  return systemTexts(stored, KEYS).some((keys) => wordsOf(keys).includes(key))
}

function systemTexts(stored: Uint8Array, field: number): string[] {
  const header = readStoredHeader(stored)
  if (header === undefined) return []
  const start = header.headerBytes + header.systemStart
  const reader = new WireReader(stored, start, start + header.systemLength)
  const texts: string[] = []
  try {
    while (reader.next()) {
      const isWanted = reader.field === field && reader.wireType === WIRE_BYTES
      if (isWanted) texts.push(utf8Text(stored.subarray(reader.valueStart, reader.valueEnd)))
    }
  } catch (error) {
    if (!(error instanceof WireError)) throw error
  }
  return texts
}
