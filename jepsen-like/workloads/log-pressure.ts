/** Watches the members' log files, so that a workload can keep the log at its retention size and observe retention. */
import { sleep } from '../../harness/wait.ts'
import type { Inspection } from '../checkers/expiry.ts'
import { extentOf } from '../cluster/log-extent.ts'
import type { Judgement } from '../verdict.ts'
import type { OwnLog } from './workload.ts'

const INSPECT_MS = 200
/** The log is filled this far beyond the retention size, and no further: the disks of a run are small. */
const EXCESS_BYTES = 4 * 1024 * 1024
/** A leader runs retention every ten seconds, and a member deletes segments after its next sync of the tables. */
const SHRINK_MS_MAX = 45_000
const FILL_MS_MAX = 90_000

export class LogPressure {
  readonly inspections: Inspection[] = []
  readonly #log: OwnLog
  readonly #timer: NodeJS.Timeout
  #isStuck = false

  constructor(log: OwnLog) {
    this.#log = log
    this.#inspect()
    this.#timer = setInterval(() => this.#inspect(), INSPECT_MS)
  }

  /** Whether more should be written. */
  get hasRoom(): boolean {
    return this.#logBytes < this.#log.retentionBytes + EXCESS_BYTES
  }

  /** Bytes appended to the log since the first inspection. */
  get appendedBytes(): number {
    return (this.inspections.at(-1)?.end ?? 0) - (this.inspections[0]?.end ?? 0)
  }

  /** Waits until the log has reached its retention size at least once, however short the run was. */
  async filled(): Promise<void> {
    await this.#until(() => !this.hasRoom || this.#deletedBytes > 0, FILL_MS_MAX)
  }

  /** Waits until retention has deleted a segment, or for `SHRINK_MS_MAX`. */
  async deleted(): Promise<void> {
    await this.#until(() => this.#deletedBytes > 0, SHRINK_MS_MAX)
  }

  /**
   * Waits, after faults and load have stopped, until the log is within its retention size. A log that is half moved-up
   * messages may stay larger, so with `mayExceed` one deleted segment is enough.
   */
  async shrunk(mayExceed: boolean): Promise<void> {
    const hasShrunk = (): boolean =>
      this.#logBytes <= this.#log.retentionBytes || (mayExceed && this.#deletedBytes > 0)
    this.#isStuck = !(await this.#until(hasShrunk, SHRINK_MS_MAX))
  }

  close(): void {
    clearInterval(this.#timer)
    this.#inspect()
  }

  judge(wasBusy: boolean): Judgement {
    const judge = 'retention'
    if (this.#isStuck) {
      const detail = `retention stopped: the log stayed above ${this.#log.retentionBytes} bytes for ${SHRINK_MS_MAX} ms without a fault`
      return { judge, verdict: wasBusy && 'unknown', details: [detail] }
    }
    const details = [`${this.#deletedBytes / this.#log.segmentBytes} segments were deleted`]
    return { judge, verdict: this.#deletedBytes > 0 || 'unknown', details }
  }

  get #logBytes(): number {
    const { start = 0, end = 0 } = this.inspections.at(-1) ?? {}
    return end - start
  }

  get #deletedBytes(): number {
    return (this.inspections.at(-1)?.start ?? 0) - (this.inspections[0]?.start ?? 0)
  }

  #inspect(): void {
    const extent = extentOf(this.#log.dataFolders())
    if (extent !== undefined) this.inspections.push({ ...extent, atMs: performance.now() })
  }

  async #until(holds: () => boolean, msMax: number): Promise<boolean> {
    const end = performance.now() + msMax
    while (!holds() && performance.now() < end) await sleep(INSPECT_MS)
    return holds()
  }
}
