/** Extracts the index words of a stored message: its id and each word of its keys, as RocketMQ does. Pure. */
import { utf8, utf8Text } from '../../base/bytes.ts'
import { crc32, crc32Between } from '../../base/crc32.ts'
import { WIRE_BYTES, WireError, WireReader } from '../../base/encoding/wire.ts'
import type { TopicId } from '../machine/commands.ts'
import { readStoredHeader } from '../machine/queue/stored-message.ts'

// Fields of `SystemProperties`.
const KEYS = 2
const MESSAGE_ID = 3

// White space in ASCII is the space and the range from the tab to the carriage return.
const SPACE = 0x20
const TAB = 0x09
const CARRIAGE_RETURN = 0x0d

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
  const hashes: number[] = []
  let id: number | undefined
  try {
    while (reader.next()) {
      if (reader.wireType !== WIRE_BYTES) continue
      if (reader.field === MESSAGE_ID) id = crc32Between(stored, reader.valueStart, reader.valueEnd)
      else if (reader.field === KEYS) addKeys(stored, reader.valueStart, reader.valueEnd, topic, hashes)
    }
  } catch (error) {
    if (!(error instanceof WireError)) throw error
  }
  const keysMax = (header.isClassic === true ? CLASSIC_WORDS_MAX : WORDS_MAX) - 1
  const words = hashes.length > 1 ? [...new Set(hashes)].slice(0, keysMax) : hashes
  if (id !== undefined && !words.includes(id)) words.push(id)
  return words
}

/** Hashes the words of `bytes[start, end)`. Decoding costs more than all else for a message, so ASCII is split in place. */
function addKeys(bytes: Uint8Array, start: number, end: number, topic: TopicId, into: number[]): void {
  let wordStart = start
  for (let at = start; at <= end; at++) {
    const byte = at < end ? (bytes[at] as number) : SPACE
    if (byte >= 0x80) {
      for (const word of wordsOf(utf8Text(bytes.subarray(wordStart, end))))
        into.push(topicHash(topic, wordHash(word)))
      return
    }
    if (byte !== SPACE && (byte < TAB || byte > CARRIAGE_RETURN)) continue
    if (at > wordStart) into.push(topicHash(topic, crc32Between(bytes, wordStart, at)))
    wordStart = at + 1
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
