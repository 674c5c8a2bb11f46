/** Limits the failed sign-ins of each source address. It never locks a user out, since anyone could cause that. */
import type { Clock } from '../../base/ports.ts'
import { SIGN_IN_ADDRESSES_MAX, SIGN_IN_FAILURES_MAX, SIGN_IN_WINDOW_MS } from './limits.ts'

export class SignInThrottle {
  /** In the order of their start. */
  readonly #windows = new Map<string, { readonly endMono: number; failures: number }>()
  readonly #clock: Clock

  constructor(clock: Clock) {
    this.#clock = clock
  }

  /** How long `address` must wait before its next attempt; 0 if it may try now. */
  waitMs(address: string): number {
    const window = this.#windows.get(address)
    if (window === undefined || window.failures < SIGN_IN_FAILURES_MAX) return 0
    return Math.max(0, window.endMono - this.#clock.mono())
  }

  failed(address: string): void {
    const nowMono = this.#clock.mono()
    const window = this.#windows.get(address)
    if (window !== undefined && nowMono < window.endMono) return void window.failures++
    this.#windows.delete(address)
    const [oldest] = this.#windows.keys()
    if (oldest !== undefined && this.#windows.size >= SIGN_IN_ADDRESSES_MAX) this.#windows.delete(oldest)
    this.#windows.set(address, { endMono: nowMono + SIGN_IN_WINDOW_MS, failures: 1 })
  }
}
