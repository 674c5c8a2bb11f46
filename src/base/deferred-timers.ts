/**
 * Makes the timeouts of client calls cheap. Nearly all are cancelled within milliseconds, so a long timer only joins a
 * set at first. One shared timer later starts those that are still in it.
 */
import type { Clock } from './ports.ts'

/** How long timers stay in the set. A timer of less than twice this starts immediately. */
const DEFER_MS = 250

interface DeferredTimer {
  readonly dueMono: number
  readonly run: () => void
  /** Set once the timer has started. */
  cancel: (() => void) | undefined
}

/** The same clock, whose timers are due at the same times. */
export function clockWithDeferredTimers(clock: Clock): Clock {
  const deferred = new Set<DeferredTimer>()
  /** Rule: the shared timer runs exactly while the set is not empty. */
  let cancelShared: (() => void) | undefined
  const startAll = (): void => {
    const now = clock.mono()
    for (const timer of deferred) timer.cancel = clock.timer(Math.max(0, timer.dueMono - now), timer.run)
    deferred.clear()
  }
  return {
    mono: () => clock.mono(),
    wall: () => clock.wall(),
    sleep: (ms, signal) => clock.sleep(ms, signal),
    timer: (ms, run) => {
      if (ms < 2 * DEFER_MS) return clock.timer(ms, run)
      const timer: DeferredTimer = { dueMono: clock.mono() + ms, run, cancel: undefined }
      if (deferred.size === 0) cancelShared = clock.timer(DEFER_MS, startAll)
      deferred.add(timer)
      return () => {
        if (!deferred.delete(timer)) timer.cancel?.()
        else if (deferred.size === 0) cancelShared?.()
      }
    },
  }
}
