/** Applies the commands that fire timers, recall them, or move their messages above the floor. */
import type { LogPosition } from '../../../base/brand.ts'
import type { Fire, MoveTimers, Recall, Reply } from '../commands.ts'
import { REQUEST_KINDS } from '../dedupe/request-window.ts'
import { keepForRelay } from '../mqtt/addressed-sends.ts'
import { DONE, type MachineState, refused } from '../state.ts'
import { isPostponedRetry } from './time-set-back.ts'
import { timerListBytes } from './timer-codec.ts'

const TOO_LATE = 'the message is due and cannot be recalled any more'

/**
 * Appends a pointer to each due message to a queue of its topic. Skips timers that are not due, were recalled or have
 * been moved since, and those below the rising floor, which must be moved up first. A timer whose topic was deleted is
 * dropped, whether or not it is due.
 */
export function fire(state: MachineState, command: Fire): Reply {
  const { timers, topics, now } = state
  const { ignoresDueTime = false } = command
  let fired = 0
  for (const timer of command.timers) {
    if (!timers.holds(timer)) continue
    const topic = topics.byId.get(timer.topicId)
    const isEarly = timer.dueMs > now && !isPostponedRetry(state, timer) && !ignoresDueTime
    if (topic !== undefined && (isEarly || timer.position < state.rising)) continue
    timers.remove(timer)
    if (topic === undefined) continue
    if (ignoresDueTime) timers.noteFiredEarly(timer.id)
    const { position, size, tagHash } = timer
    topic.chosenQueue(timer.queueId).append(state.rows, position, size, tagHash, Math.floor(now / 1000))
    state.rows.touch(topic)
    if (timer.isForMqtt === true) keepForRelay(state, position, size, Math.floor(now / 1000))
    state.arrived.add(topic.id)
    state.observer?.timerFired(topic.id)
    fired++
  }
  return { type: 'fired', count: fired }
}

/**
 * Cancels a timer before it is due. The recall of a timer that may have fired is refused. Any other missing timer was
 * already recalled, and the reply is the same.
 */
export function recall(state: MachineState, command: Recall): Reply {
  const { timers, requests, now, timeWithLeader } = state
  const { timer, check } = command
  if (requests.find(command.request, REQUEST_KINDS.recall, timeWithLeader) >= 0) return DONE
  if (timer.id >= timers.nextId || timer.id === 0)
    return refused('BAD_REQUEST', 'no message has this recall handle')
  if (timer.dueMs <= now) return refused('ILLEGAL_OPERATION', TOO_LATE)
  if (timers.has(timer.id)) {
    if (!timers.holds(timer)) return { type: 'changedMeanwhile' }
    timers.remove(timer)
    if (check !== undefined) state.recalled.add({ position: timer.dueMs, check })
    state.observer?.timerRecalled?.(timer.id)
  } else if (timer.id <= timers.firedEarlyIdMax) {
    return refused('ILLEGAL_OPERATION', TOO_LATE)
  } else if (timer.id < state.peak.nextTimerId && timer.dueMs <= state.peak.timeMs) {
    // It may have fired before log time was set back.
    return refused('ILLEGAL_OPERATION', TOO_LATE)
  }
  requests.rememberRecall(command.request, timeWithLeader)
  return DONE
}

/** `bodyPosition` is the log position of the command's body. Items that changed since they were read are skipped. */
export function moveTimers(state: MachineState, command: MoveTimers, bodyPosition: number): Reply {
  let position = bodyPosition + timerListBytes(command.items.map(({ timer }) => timer))
  for (const { timer, stored } of command.items) {
    if (state.timers.holds(timer)) state.timers.move(timer, position as LogPosition)
    position += stored.byteLength
  }
  return DONE
}
