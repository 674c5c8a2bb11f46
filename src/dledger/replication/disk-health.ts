/** Classifies this member's disk by the durable writes of Raft state, for `status` and metrics. */
import { assert } from '../../base/assert.ts'
import type { Clock } from '../../base/ports.ts'

/** A durable write that takes this long is slow. */
export const SLOW_SYNC_MS = 200
/** A write that is outstanding for this long is hung. It exceeds the two syncs of a vote at 2 s each. */
export const HUNG_WRITE_MS = 5_000
/** The disk is slow when `SLOW_WRITES_MIN` of the last `SAMPLES` writes were slow: one outlier is not a condition. */
const SAMPLES = 8
const SLOW_WRITES_MIN = 3
/** Older samples are ignored, so that the report of an idle member expires. */
const SAMPLE_AGE_MS_MAX = 30_000

export type DiskCondition =
  | { readonly type: 'healthy' }
  /** `syncMs` is the longest of the recent writes. */
  | { readonly type: 'slow'; readonly syncMs: number }
  | { readonly type: 'hung'; readonly pendingMs: number }

export class DiskHealth {
  readonly #clock: Clock
  readonly #syncMs = new Float64Array(SAMPLES)
  readonly #endedMono = new Float64Array(SAMPLES)
  #next = 0
  #beganMono: number | null = null

  constructor(clock: Clock) {
    this.#clock = clock
  }

  /** Starts to time a write. One write at a time. */
  begin(): void {
    this.#beganMono = this.#clock.mono()
  }

  /** Ends a write that consisted of `syncs` sequential syncs, and returns its duration in milliseconds. */
  end(syncs: number): number {
    const began = this.#beganMono
    assert(began !== null, 'only a write that has begun ends')
    const ended = this.#clock.mono()
    this.#beganMono = null
    this.#syncMs[this.#next] = (ended - began) / syncs
    this.#endedMono[this.#next] = ended
    this.#next = (this.#next + 1) % SAMPLES
    return ended - began
  }

  /** The age of the outstanding write; 0 when the disk is idle. */
  get pendingMs(): number {
    return this.#beganMono === null ? 0 : Math.round(this.#clock.mono() - this.#beganMono)
  }

  get condition(): DiskCondition {
    const { pendingMs } = this
    if (pendingMs >= HUNG_WRITE_MS) return { type: 'hung', pendingMs }
    const oldest = this.#clock.mono() - SAMPLE_AGE_MS_MAX
    const slow = this.#syncMs.filter((ms, at) => ms >= SLOW_SYNC_MS && (this.#endedMono[at] ?? 0) >= oldest)
    if (slow.length < SLOW_WRITES_MIN) return { type: 'healthy' }
    return { type: 'slow', syncMs: Math.round(Math.max(...slow)) }
  }
}

/** The condition as sentences for `status`, with the remedy. Empty for a healthy disk. */
export function diskHealthProblems({ condition }: DiskHealth): string[] {
  if (condition.type === 'healthy') return []
  if (condition.type === 'slow') {
    return [
      `the disk is slow: fdatasync takes up to ${condition.syncMs} ms; check the volume for throttling and competing I/O`,
    ]
  }
  return [
    `the disk is hung: a write has been outstanding for ${Math.floor(condition.pendingMs / 1000)} s; check the volume and the kernel log, or replace the member`,
  ]
}
