/** The part of `MachineView` that reads the deduplication window. */
import type { Millis } from '../../../base/brand.ts'
import { MESSAGE_TYPE_LITE } from '../catalog/topics.ts'
import { mayBeStored } from '../dedupe/duplicates.ts'
import type { MessageKey } from '../dedupe/message-key.ts'
import type { Original, SendSlot } from '../dedupe/send-page.ts'
import type { DedupeWindow } from '../view.ts'
import { QueueReads } from './queue-reads.ts'

export abstract class DedupeReads extends QueueReads {
  dedupeWindow(): DedupeWindow {
    const { dedupe, sends, timeWithLeader } = this.state
    const [before, since] = [dedupe.extent(timeWithLeader), sends.extent(timeWithLeader)]
    return {
      ids: before.ids + since.ids,
      oldestAgeMs: Math.max(before.oldestAgeMs, since.oldestAgeMs) as Millis,
      reachMs: Math.min(before.reachMs, since.reachMs) as Millis,
      conflicts: dedupe.conflicts,
    }
  }

  /** False if the message was certainly not stored within the deduplication window. */
  mayBeStored(key: MessageKey): boolean {
    return mayBeStored(this.state, key)
  }

  /** The pages of the send window that hold a message with the fingerprint of this key. */
  sendPagesOf(key: MessageKey): readonly number[] {
    return this.state.sends.fingerprints.pagesOf(key)
  }

  /** The slots of a page of the send window; `undefined` if it must be read from the tables. */
  sendSlotsInMemory(page: number): readonly SendSlot[] | undefined {
    return this.state.sends.slotsInMemory(page)
  }

  /** An equal message that was stored below `LEADER_DEDUPE_LEVEL` and is in the window when `timeWithLeader` is `now`. */
  originalBeforeUpgrade(key: MessageKey, now: number): Original | undefined {
    const isLite = this.state.topics.byId.get(key.topicId)?.messageType === MESSAGE_TYPE_LITE
    const sent = this.state.dedupe.originalOf(key, isLite, now as Millis)
    return sent && { sent }
  }
}
