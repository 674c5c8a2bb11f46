/** Puts `AbortSignal.timeout`, which limits a member's administrative reads, on simulated time. Real time would change a seed's course. */
import type { Clock } from '../../../src/base/ports.ts'

/** Replaces the function for the whole process, until the result is disposed. */
export function simulateTimeouts(clock: Clock): Disposable {
  const real = AbortSignal.timeout.bind(AbortSignal)
  AbortSignal.timeout = (ms) => {
    const controller = new AbortController()
    clock.timer(ms, () => controller.abort(new DOMException('the operation timed out', 'TimeoutError')))
    return controller.signal
  }
  return { [Symbol.dispose]: () => void (AbortSignal.timeout = real) }
}
