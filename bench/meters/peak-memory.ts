/** The most resident memory that processes had while they were watched. */
import { residentBytes } from './cpu.ts'

const LOOK_EVERY_MS = 200

export class PeakMemory {
  readonly #peaks = new Map<number, number>()
  readonly #pids: () => readonly number[]
  readonly #timer: NodeJS.Timeout

  /** Watches from now on whatever processes `pids` names. */
  constructor(pids: () => readonly number[]) {
    this.#pids = pids
    this.#timer = setInterval(() => this.#look(), LOOK_EVERY_MS)
  }

  /** Ends watching. Megabytes of the process that had the most. */
  stop(): number {
    clearInterval(this.#timer)
    this.#look()
    return Math.max(0, ...this.#peaks.values()) / 1e6
  }

  #look(): void {
    for (const pid of this.#pids()) {
      this.#peaks.set(pid, Math.max(this.#peaks.get(pid) ?? 0, residentBytes(pid)))
    }
  }
}
