/** Older format levels deduplicate in `apply`, with their own window (`Dedupe`). Their leader proposes every message. */
import type { SentMessage } from '../commands.ts'
import { below, legacyTable } from '../legacy-table.ts'
import { LEADER_DEDUPE_LEVEL } from '../levels.ts'
import type { MachineState } from '../state.ts'
import type { MessageKey } from './message-key.ts'

export const LEGACY_DEDUPE = legacyTable({
  inApply: below(LEADER_DEDUPE_LEVEL, { originalOf, remember }),
})

/** The result of the original if the message is a duplicate. Only older levels deduplicate in `apply`. */
export function legacyDuplicateOf(
  state: MachineState,
  key: MessageKey,
  isLite = false,
): SentMessage | undefined {
  return LEGACY_DEDUPE[state.level]?.inApply?.originalOf(state, key, isLite)
}

export function isLegacyDuplicate(state: MachineState, key: MessageKey): boolean {
  return legacyDuplicateOf(state, key) !== undefined
}

function originalOf(state: MachineState, key: MessageKey, isLite: boolean): SentMessage | undefined {
  return state.dedupe.originalOf(key, isLite, state.timeWithLeader)
}

function remember(state: MachineState, key: MessageKey, sent: SentMessage): void {
  state.dedupe.remember(key, sent, state.timeWithLeader)
}
