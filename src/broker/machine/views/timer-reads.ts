/** The part of `MachineView` that reads pending delayed messages. */
import type { Timer, TopicId } from '../commands.ts'
import { isPostponedRetry, postponedUntil } from '../timer/time-set-back.ts'
import { DedupeReads } from './dedupe-reads.ts'

export abstract class TimerReads extends DedupeReads {
  /** The number of pending delayed messages, and their bytes in the log. */
  get timers(): { readonly count: number; readonly bytes: number } {
    return { count: this.state.timers.count, bytes: this.state.timers.bytes }
  }

  get timerBytesByTopic(): ReadonlyMap<TopicId, number> {
    return this.state.timers.topicBytes
  }

  /** The number of pending delayed messages by topic. It may include deleted topics. */
  get timersByTopic(): ReadonlyMap<TopicId, number> {
    return this.state.timers.topicCounts
  }

  /** A timer whose row has changed since the last drain. */
  timerInMemory(id: number): Timer | undefined {
    return this.state.timers.inMemory(id)
  }

  /** Whether a timer is a classic retry that is due because log time was set back (`time-set-back.ts`). */
  isPostponedRetry(timer: Timer): boolean {
    return isPostponedRetry(this.state, timer)
  }

  /** The latest due time of a timer for which `isPostponedRetry` is true; 0 if there can be none. */
  get postponedUntil(): number {
    return postponedUntil(this.state)
  }

  hasTimer(id: number): boolean {
    return this.state.timers.has(id)
  }

  /** Whether a pending timer has exactly these values. */
  isWaiting(timer: Timer): boolean {
    return this.state.timers.holds(timer)
  }
}
