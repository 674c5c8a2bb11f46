/** Selects the deduplication window by format level: `Dedupe` below `LEADER_DEDUPE_LEVEL`, and `SendWindow` from it on. */
import type { SentMessage } from '../commands.ts'
import { LEADER_DEDUPE_LEVEL } from '../levels.ts'
import type { MachineState } from '../state.ts'
import type { MessageKey } from './message-key.ts'

/**
 * The result of the original if `apply` must treat the message as a duplicate. From `LEADER_DEDUPE_LEVEL` on it never does,
 * because the leader has proposed only new messages.
 */
export function originalInApply(
  state: MachineState,
  key: MessageKey,
  isLite = false,
): SentMessage | undefined {
  return state.level >= LEADER_DEDUPE_LEVEL
    ? undefined
    : state.dedupe.originalOf(key, isLite, state.timeWithLeader)
}

export function isRepeatInApply(state: MachineState, key: MessageKey): boolean {
  return originalInApply(state, key) !== undefined
}

/** False if the message was certainly not stored within the window. For the leader; `apply` must not depend on it. */
export function mayBeStored({ sends, dedupe, timeWithLeader }: MachineState, key: MessageKey): boolean {
  return (
    sends.fingerprints.pagesOf(key).length > 0 || dedupe.originalOf(key, false, timeWithLeader) !== undefined
  )
}

/** Records a message that was stored at `position` with the result `sent`. */
export function remember(state: MachineState, key: MessageKey, sent: SentMessage, position: number): void {
  if (state.level >= LEADER_DEDUPE_LEVEL) state.sends.add(key, sent, position, state.timeWithLeader)
  else state.dedupe.remember(key, sent, state.timeWithLeader)
}

/** Evicts expired messages. Called once for each entry. */
export function expireMessages({ dedupe, sends, level, timeWithLeader }: MachineState): void {
  dedupe.expire(timeWithLeader)
  if (level < LEADER_DEDUPE_LEVEL) return
  dedupe.ring.releaseIfEmpty()
  sends.expire(timeWithLeader)
}
