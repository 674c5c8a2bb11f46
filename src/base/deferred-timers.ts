/**
 * Makes the timeouts of client calls cheap. Nearly all are cancelled within milliseconds, so a long timer only joins a
 * list at first. One shared timer later starts those that are still in it.
 */
import type { Clock } from './ports.ts'

/** How long timers stay in the list. A timer of less than twice this starts immediately. */
const DEFER_MS = 250

interface DeferredTimer {
  readonly dueMono: number
  readonly run: () => void
  /** Its place in the list, until it starts or is cancelled. */
  index: number
  /** Set once the timer has started. */
  cancel: (() => void) | undefined
}

/** The same clock, whose timers are due at the same times. */
export function clockWithDeferredTimers(clock: Clock): Clock {
  // Not a Set, whose discarded tables would keep every timer until a full collection.
  const deferred: DeferredTimer[] = []
  /** Rule: the shared timer runs exactly while the list is not empty. */
  let cancelShared: (() => void) | undefined
  const startAll = (): void => {
    const now = clock.mono()
    for (const timer of deferred) timer.cancel = clock.timer(Math.max(0, timer.dueMono - now), timer.run)
    deferred.length = 0
  }
  const cancel = (timer: DeferredTimer): void => {
    if (deferred[timer.index] !== timer) return timer.cancel?.()
    const last = deferred.pop() ?? timer
    last.index = timer.index
    if (last !== timer) deferred[last.index] = last
    if (deferred.length === 0) cancelShared?.()
  }
  return {
    mono: () => clock.mono(),
    wall: () => clock.wall(),
    sleep: (ms, signal) => clock.sleep(ms, signal),
    timer: (ms, run) => {
      if (ms < 2 * DEFER_MS) return clock.timer(ms, run)
      const timer: DeferredTimer = {
        dueMono: clock.mono() + ms,
        run,
        index: deferred.length,
        cancel: undefined,
      }
      if (deferred.push(timer) === 1) cancelShared = clock.timer(DEFER_MS, startAll)
      return () => cancel(timer)
    },
  }
}
