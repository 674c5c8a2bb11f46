/** Maintains the window of stored messages (`SendWindow`), by which the leader keeps duplicates out of the log. */
import type { SentMessage } from '../commands.ts'
import { LEGACY_DEDUPE } from './legacy.ts'
import type { MachineState } from '../state.ts'
import type { MessageKey } from './message-key.ts'

/** False if the message was certainly not stored within the window. For the leader; `apply` must not depend on it. */
export function mayBeStored({ sends, dedupe, timeWithLeader }: MachineState, key: MessageKey): boolean {
  return (
    sends.fingerprints.pagesOf(key).length > 0 || dedupe.originalOf(key, false, timeWithLeader) !== undefined
  )
}

/** Records a message that was stored at `position` with the result `sent`. */
export function remember(state: MachineState, key: MessageKey, sent: SentMessage, position: number): void {
  const legacy = LEGACY_DEDUPE[state.level]?.inApply
  if (legacy !== undefined) return legacy.remember(state, key, sent)
  state.sends.add(key, sent, position, state.timeWithLeader)
}

/** Evicts expired messages. Called once for each entry. */
export function expireMessages({ dedupe, sends, level, timeWithLeader }: MachineState): void {
  dedupe.expire(timeWithLeader)
  if (LEGACY_DEDUPE[level]?.inApply !== undefined) return
  dedupe.ring.releaseIfEmpty()
  sends.expire(timeWithLeader)
}
