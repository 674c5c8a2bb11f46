/** The key by which a retry is recognized: identity, body length, body CRC and topic. */
import type { TopicId } from '../primitives.ts'

/** The hashes are signed 32-bit integers, which V8 stores without allocating. */
export class MessageKey {
  readonly identityA: number
  readonly identityB: number
  readonly bodyCrc: number
  readonly bodyLength: number
  readonly topicId: TopicId
  /** Two independent hashes of the other fields. They are never stored. */
  readonly high: number
  readonly low: number

  constructor(identityA: number, identityB: number, bodyCrc: number, bodyLength: number, topicId: TopicId) {
    this.identityA = identityA | 0
    this.identityB = identityB | 0
    this.bodyCrc = bodyCrc | 0
    this.bodyLength = bodyLength
    this.topicId = topicId
    const size = fold(bodyLength, topicId)
    this.high = fold(fold(fold(identityA, size), identityB), bodyCrc)
    this.low = fold(fold(fold(identityB, bodyCrc), identityA), size)
  }

  /** The key with a hash added to or removed from each half of its identity. */
  xor(hashA: number, hashB: number): MessageKey {
    const { identityA, identityB, bodyCrc, bodyLength, topicId } = this
    return new MessageKey(identityA ^ hashA, identityB ^ hashB, bodyCrc, bodyLength, topicId)
  }

  equals(other: MessageKey): boolean {
    return (
      this.identityA === other.identityA &&
      this.identityB === other.identityB &&
      this.bodyCrc === other.bodyCrc &&
      this.bodyLength === other.bodyLength &&
      this.topicId === other.topicId
    )
  }
}

/** The key of the stored message whose header is at `at`. */
export function keyAt(bytes: DataView, at: number, topicId: TopicId): MessageKey {
  return new MessageKey(
    bytes.getInt32(at + 4),
    bytes.getInt32(at + 8),
    bytes.getInt32(at + 12),
    bytes.getUint32(at + 36),
    topicId,
  )
}

/** Mixes a word into a hash. With either argument fixed, it is a bijection of the other. */
function fold(hash: number, word: number): number {
  let h = Math.imul(hash, 0x9e3779b1) ^ word
  h = Math.imul(h ^ (h >>> 16), 0x7feb352d)
  h = Math.imul(h ^ (h >>> 15), 0x846ca68b)
  return h ^ (h >>> 16)
}
