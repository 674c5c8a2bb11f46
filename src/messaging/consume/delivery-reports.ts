/**
 * Reports to the leader which auto-renewed messages reached their clients, so that it starts renewing their claims.
 * Reports are delayed and batched, because most messages are acknowledged in the meantime.
 *
 * If the leader renewed every claim, a lost response would leave its messages held for hours. The cost is that a
 * message is delivered again if its member fails before the report, even while its consumer is processing it.
 */
import type { Clock } from '../../base/ports.ts'
import type { Handle } from './handle.ts'

const REPORT_INTERVAL_MS = 2_000
/** This many pending handles trigger an immediate flush. */
const HANDLES_MAX = 4_096

export class DeliveryReports {
  readonly #clock: Clock
  readonly #report: (handles: readonly Handle[]) => void
  #handles: Handle[] = []
  #cancelTimer: (() => void) | null = null

  constructor(clock: Clock, report: (handles: readonly Handle[]) => void) {
    this.#clock = clock
    this.#report = report
  }

  add(handles: readonly Handle[]): void {
    this.#handles.push(...handles)
    if (this.#handles.length >= HANDLES_MAX) this.flush()
    else this.#cancelTimer ??= this.#clock.timer(REPORT_INTERVAL_MS, () => this.flush())
  }

  flush(): void {
    this.#cancelTimer?.()
    this.#cancelTimer = null
    const handles = this.#handles
    this.#handles = []
    if (handles.length > 0) this.#report(handles)
  }
}
