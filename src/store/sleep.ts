/** Implements `sleep` for every `Clock` on top of its timers. */
import type { Clock } from '../base/ports.ts'
import type { Signal } from '../base/signal.ts'

/** See `Clock.sleep`. */
export function sleepOn(clock: Pick<Clock, 'timer'>, ms: number, signal: Signal): Promise<void> {
  return new Promise((resolve, reject) => {
    if (signal.aborted) return reject(signal.reason as Error)
    const abort = (): void => {
      cancel()
      reject(signal.reason as Error)
    }
    const cancel = clock.timer(ms, () => {
      signal.removeEventListener('abort', abort)
      resolve()
    })
    signal.addEventListener('abort', abort, { once: true })
  })
}
