/** Answers the long polls with which other broker groups watch this member's report. */
import { isDeepStrictEqual } from 'node:util'
import type { Clock } from '../../base/ports.ts'
import type { Signal } from '../../base/signal.ts'
import { ChangeSignal } from '../change-signal.ts'
import { Deadline } from '../deadline.ts'
import { type GroupReport, type VersionedReport, WATCH_MS } from './link-calls.ts'

export class ReportServer {
  readonly #current: () => GroupReport
  readonly #clock: Clock
  readonly #changes = new ChangeSignal()
  #report: GroupReport | undefined
  #version = 0

  constructor(current: () => GroupReport, clock: Clock) {
    this.#current = current
    this.#clock = clock
  }

  /** Answers the waiting watches if the report has changed. */
  refresh(): VersionedReport {
    const report = this.#current()
    if (!isDeepStrictEqual(report, this.#report)) {
      this.#report = report
      this.#version++
      this.#changes.notify()
    }
    return { version: this.#version, report }
  }

  /** Resolves once the version differs from `seen`, or after `WATCH_MS`. */
  async watch(seen: number, signal: Signal): Promise<VersionedReport> {
    if (seen === this.refresh().version) {
      const deadline = new Deadline(this.#clock, this.#clock.mono() + WATCH_MS, signal)
      await this.#changes.next(deadline.signal).catch(() => undefined)
      deadline.close()
    }
    return this.refresh()
  }
}
