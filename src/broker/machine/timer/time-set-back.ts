/**
 * Sets log time back when the clocks of a majority were set back (docs/decisions/state-machine.md#log-time). Claims
 * and deduplication windows are not affected, because `timeWithLeader` does not move. The timestamps of messages are unchanged.
 */
import { assert } from '../../../base/assert.ts'
import type { Millis } from '../../../base/brand.ts'
import { isRetryTopic } from '../catalog/topics.ts'
import type { Timer } from '../commands.ts'
import { LEGACY_TIMER } from './legacy.ts'
import type { EntryTimes } from '../primitives.ts'
import type { MachineState } from '../state.ts'

/**
 * Applies the times of an entry that sets log time back. The work is bounded by the limits on open transactions,
 * consumer groups and subscriptions.
 */
export function setTimeBack(state: MachineState, { stampMs, pausedMs, setBackMs }: EntryTimes): void {
  assert(setBackMs > state.setBackMs, 'the total set-back of log time grows')
  const before = state.now
  state.peak = { timeMs: Math.max(state.peak.timeMs, before), nextTimerId: state.timers.nextId }
  state.now = (before - (setBackMs - state.setBackMs)) as Millis
  state.setBackMs = setBackMs
  if (stampMs > state.now) state.passTime(stampMs, pausedMs)
  state.deadlines.pass(state.timeWithLeader, state.arrived)
  if (state.now >= before) return
  rescheduleTransactions(state, before - state.now)
  limitLeases(state)
  if (LEGACY_TIMER[state.level]?.omitsCreationTimeLimit) return
  limitCreationTimes(state)
}

/**
 * A classic retry has a relative delay, but its timer holds an absolute time, which a step back postpones. So a retry from
 * before the step is due at once if the step is longer than its remaining delay. Its error is then the smaller of the two.
 */
export function isPostponedRetry(state: MachineState, timer: Timer): boolean {
  if (timer.id >= state.peak.nextTimerId || timer.dueMs > postponedUntil(state)) return false
  return isRetryTopic(state.topics.byId.get(timer.topicId)?.name ?? '')
}

/** The latest due time of a postponed retry; 0 if there can be none. */
export function postponedUntil({ level, peak, now }: MachineState): number {
  if (LEGACY_TIMER[level]?.omitsPostponedRetries) return 0
  return now < peak.timeMs ? peak.timeMs + (peak.timeMs - now) : 0
}

/** Each check keeps its remaining delay. */
function rescheduleTransactions({ transactions, rows, now }: MachineState, backMs: number): void {
  for (const open of transactions.byNumber.values()) {
    const dueAt = open.parked ? Math.min(open.dueAt, now) : Math.max(0, open.dueAt - backMs)
    transactions.reschedule(open, dueAt as Millis)
    rows.touch(open)
  }
}

/** A lease renewed in what is now the future would outlive its client by the size of the step. */
function limitLeases({ lite, rows, now }: MachineState): void {
  for (const ofGroup of lite.subscriptions.values()) {
    for (const subscription of ofGroup.values()) {
      if (subscription.renewedAt <= now) continue
      subscription.renewedAt = now
      rows.touch(subscription)
    }
  }
}

/** A group starts at its creation, so one created in what is now the future would skip the next messages. */
function limitCreationTimes({ groups, subscriptions, rows, now }: MachineState): void {
  for (const group of groups.byId.values()) {
    for (const subscription of group.subscriptions.all()) subscriptions.limitTimes(subscription, now)
    if (group.createdAt <= now) continue
    group.createdAt = now
    rows.touch(group)
  }
}
