/**
 * The pauses by which the periodic work of a member shares the wake-ups of its process.
 *
 * No event reports a change of another member's free space or clock. Such checks run in the slow round while the log is
 * idle. If the disks of idle followers fill up, the leader can therefore accept sends until its next poll is answered.
 */
import type { Clock } from '../base/ports.ts'
import { aligned } from '../base/tasks/repeat.ts'

/** The period of the slow round, which does the checks of files and the housekeeping. */
export const SLOW_ROUND_MS = 5_000

/** A pause of at most `everyMs`. It ends at a multiple of `everyMs`, or with a slow round if `everyMs` is longer than that. */
export function sharedPauseMs(clock: Pick<Clock, 'mono'>, everyMs: number): number {
  const gridMs = Math.min(everyMs, SLOW_ROUND_MS)
  return gridMs * (Math.floor(everyMs / gridMs) - 1) + aligned(clock, gridMs)()
}
