/**
 * Gives the receiver of an expired last attempt time for a late acknowledgement, before the leader dead-letters the message.
 * A receive asks for this grace with a mark in its request key, which every claim row stores, so a new leader grants it too.
 * Only the view uses the grace. No command's result depends on it.
 */
import type { MachineState } from '../../state.ts'
import type { Claim, Range } from '../consumer.ts'
import { LEGACY_CLAIMS } from '../legacy.ts'

/** The first bytes of a marked key. Any other key starts with them by a chance of 2^-48, which only delays a dead letter. */
export const GRACE_MARK: readonly number[] = [0x9d, 0x4c, 0xe1, 0x37, 0xb2, 0x68]

export function hasGraceMark(key: Uint8Array): boolean {
  for (let at = 0; at < GRACE_MARK.length; at++) if (key[at] !== GRACE_MARK[at]) return false
  return true
}

/** Indexes a claim that has no attempts left. */
export function listExhausted(state: MachineState, claim: Claim | Range): void {
  const hasGrace =
    claim.batch !== undefined && hasGraceMark(claim.batch.request) && !LEGACY_CLAIMS[state.level]?.omitsGrace
  if (hasGrace) state.exhaustedWithGrace.push(claim)
  else state.exhausted.push(claim)
}
