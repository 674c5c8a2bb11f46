/**
 * By what a repeated message is known: two independent hashes of client id, topic and message id. One is
 * CRC-32, the other FNV-1a with the final mix of MurmurHash3. Different in one, different in both is not
 * promised; equal in both by chance is one in 2^64.
 *
 * Pure.
 */
import { utf8 } from '../../base/bytes.ts'
import { crc32 } from '../../base/crc32.ts'
import { FNV_START, fnv, mix } from '../../base/hash64.ts'

/** The hashes for the messages of one client to one topic. */
export class MessageIdentity {
  readonly #crc: number
  readonly #fnv: number

  constructor(clientId: string, topic: string) {
    // Rule: the zeros keep ("ab", "c") and ("a", "bc") apart; a topic's name holds none.
    const prefix = utf8(`${clientId}\0${topic}\0`)
    this.#crc = crc32(prefix)
    this.#fnv = fnv(prefix, 0, prefix.length, FNV_START)
  }

  /** The CRC-32 of everything, 0 to 2^32 - 1. */
  first(messageId: Uint8Array): number {
    return crc32(messageId, this.#crc)
  }

  /** The other hash, 0 to 2^32 - 1. */
  second(messageId: Uint8Array): number {
    return mix(fnv(messageId, 0, messageId.length, this.#fnv))
  }
}
