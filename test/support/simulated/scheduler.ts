/** A scheduler for tests without a broker. Its clock stands still, so only counted work ends a turn. */
import { Scheduler } from '../../../src/base/scheduler.ts'

export function countingScheduler(turnUnits?: number): Scheduler {
  return new Scheduler({ mono: () => 0 }, setImmediate, turnUnits)
}
