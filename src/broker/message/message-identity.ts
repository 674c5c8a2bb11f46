/**
 * The deduplication key of a message: two independent hashes of client id, topic and message id. One is CRC-32, the
 * other FNV-1a with the finalizer of MurmurHash3. Distinct messages may collide in one hash; the chance that they
 * collide in both is 1 in 2^64.
 *
 * Pure.
 */
import { utf8 } from '../../base/bytes.ts'
import { crc32, crc32Between } from '../../base/crc32.ts'
import { FNV_START, fnv, mix } from '../../base/encoding/hash64.ts'

/** The hashes for the messages of one client to one topic. */
export class MessageIdentity {
  readonly #crc: number
  readonly #fnv: number

  constructor(clientId: string, topic: string) {
    // Rule: the NUL separators keep ("ab", "c") and ("a", "bc") apart; a topic name contains no NUL.
    const prefix = utf8(`${clientId}\0${topic}\0`)
    this.#crc = crc32(prefix)
    this.#fnv = fnv(prefix, 0, prefix.length, FNV_START)
  }

  /** The CRC-32 hash for the message id in `[start, end)`, 0 to 2^32 - 1. */
  first(bytes: Uint8Array, start = 0, end = bytes.length): number {
    return crc32Between(bytes, start, end, this.#crc)
  }

  /** The FNV-1a hash, 0 to 2^32 - 1. */
  second(bytes: Uint8Array, start = 0, end = bytes.length): number {
    return mix(fnv(bytes, start, end, this.#fnv))
  }
}
