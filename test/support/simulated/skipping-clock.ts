/** A clock for procedures that poll: every timer fires at once, and the time moves by its delay. */
import type { Clock } from '../../../src/base/ports.ts'

export function skippingClock(): Pick<Clock, 'mono' | 'timer'> {
  let nowMs = 0
  return {
    mono: () => nowMs,
    timer(ms, run) {
      nowMs += ms
      run()
      return () => {}
    },
  }
}
