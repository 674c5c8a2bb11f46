/**
 * The clock of tests whose clients and servers share one process and talk over real sockets. It moves by at most one step in
 * each turn of the event loop, so a timeout is a count of turns, and a stalled process loses no time. It never runs ahead of
 * real time, and stands still while no timer is set. Its wall time is real, because certificates and signatures depend on it.
 */
import { millis } from '../../../src/base/brand.ts'
import type { Clock } from '../../../src/base/ports.ts'
import { sleepOn } from '../../../src/store/sleep.ts'
import { ManualClock } from './manual-clock.ts'

const STEP_MS = 2

const manual = new ManualClock()
let stepping: NodeJS.Timeout | undefined

export const steppedClock: Clock = {
  mono: () => manual.mono(),
  wall: () => millis(Date.now()),
  sleep: (ms, signal) => sleepOn(steppedClock, ms, signal),
  timer: (ms, run) => {
    stepping ??= setInterval(step, STEP_MS)
    return manual.timer(Math.max(ms, STEP_MS), run)
  },
}

/** Waits until the stepped clock has moved by `ms`. */
export function elapse(ms: number): Promise<void> {
  return new Promise((resolve) => void steppedClock.timer(ms, resolve))
}

/** Checks the condition at every step, and rejects if it has not held after ten seconds of the stepped clock. */
export async function until(holds: () => boolean, what = 'the condition holds'): Promise<void> {
  const end = manual.mono() + 10_000
  while (!holds()) {
    if (manual.mono() > end) throw new Error(`waited in vain until ${what}`)
    await elapse(STEP_MS)
  }
}

function step(): void {
  manual.advance(STEP_MS)
  if (manual.timers > 0) return
  clearInterval(stepping)
  stepping = undefined
}
