/**
 * A hash of a run's events, which is the same for every run of a seed. With `keep`, the trace also retains the last
 * lines as text, for diagnosing a failed seed.
 */

const FNV_PRIME = 0x0100_0193

export class Trace {
  readonly #keep: number
  readonly #lines: string[] = []
  #a = 0x811c_9dc5
  #b = 0x1234_5678
  #count = 0

  constructor(keep = 0) {
    this.#keep = keep
  }

  get count(): number {
    return this.#count
  }

  /** 16 hexadecimal characters. */
  get hash(): string {
    const part = (value: number): string => (value >>> 0).toString(16).padStart(8, '0')
    return part(this.#a) + part(this.#b)
  }

  get lines(): readonly string[] {
    return this.#lines
  }

  /** Hashes an event's `numbers`. `line` is called only if text is retained; `null` means that the event has none. */
  note(numbers: readonly number[], line: (() => string) | null): void {
    this.#count++
    for (const value of numbers) {
      this.#a = Math.imul(this.#a ^ (value | 0), FNV_PRIME)
      this.#b = (Math.imul(this.#b, 31) + (this.#a >>> 5) + (value | 0)) | 0
    }
    if (this.#keep === 0 || line === null) return
    this.#lines.push(line())
    if (this.#lines.length > this.#keep * 2) this.#lines.splice(0, this.#keep)
  }
}
