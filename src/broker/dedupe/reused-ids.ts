/**
 * Counts stored messages that reuse the id of a recent one, for a metric. The identities are in a direct-mapped cache,
 * so a reuse can go uncounted, more likely the more messages lie in between.
 */
import { DEDUPE_MS } from '../../base/limits.ts'
import type { MessageKey } from '../machine/dedupe/message-key.ts'

const ENTRIES = 1 << 14
/** Identity A, identity B with the topic id, and the lower 32 bits of `timeWithLeader`. */
const ENTRY_WORDS = 3

export class ReusedIds {
  count = 0
  readonly #words = new Int32Array(ENTRIES * ENTRY_WORDS)

  /** Records a message that was stored, and so is no duplicate. `now` is on the `timeWithLeader` clock. */
  stored({ identityA, identityB, topicId }: MessageKey, now: number): void {
    const words = this.#words
    const at = ((identityA ^ identityB) & (ENTRIES - 1)) * ENTRY_WORDS
    const isSame = words[at] === identityA && words[at + 1] === (identityB ^ topicId)
    if (isSame && (now - (words[at + 2] as number)) >>> 0 < DEDUPE_MS) this.count++
    words[at] = identityA
    words[at + 1] = identityB ^ topicId
    words[at + 2] = now
  }
}
