/**
 * Returns the memory of a burst to the system once the load has ended. Caches and V8's heap keep their peak size until
 * something else needs the space, and a process that allocates nothing never collects its garbage.
 *
 * Rule: after the start, every collection is incremental. A blocking one frees the hidden classes of the per-call
 * objects, of which a quiet process has none, and V8 then discards the optimized code of the whole message path. V8's
 * own memory reducer does the same, so bin/dledger.cjs turns it off.
 *
 * Node cannot call `malloc_trim`, so environment variables make glibc return large blocks when they are freed
 * (config/allocator.ts).
 */
import type { Clock } from '../../base/ports.ts'
import { aligned, repeat } from '../../base/tasks/repeat.ts'
import type { ProcessMemory } from './process-memory.ts'

const CHECK_MS = 5_000
/**
 * A process is quiet while its event loop is active for at most this share of each `CHECK_MS`. On a busy host,
 * heartbeats alone take several percent.
 */
const QUIET_SHARE = 0.15
/** The first release follows this much quiet time. */
export const QUIET_MS = 60_000
/** The interval between releases. The second one frees what expired after the first, such as the deduplication window. */
export const RELEASE_EVERY_MS = 150_000
/** A second collection follows each release, once the first has shown how much of the heap is live. */
export const COMPACT_AFTER_MS = 25_000
const RELEASES_AFTER_LOAD = 2
/** Any further release needs this much growth since the previous one. */
export const GROWTH_BYTES = 8 * 1024 * 1024
/** Compaction blocks the thread. Up to this heap size, its pause is far below an election timeout. */
export const HEAP_BYTES_MAX = 64 * 1024 * 1024

export interface IdleReleaseOptions {
  readonly process: Pick<ProcessMemory, 'sample' | 'shrink' | 'collectIncrementally'>
  /** The total time for which the event loop has been active. */
  readonly activeMs: () => number
  readonly dropCaches: () => void
  readonly clock: Clock
}

/** Runs for as long as the process. */
export class IdleRelease {
  readonly #options: IdleReleaseOptions
  #activeMs = 0
  #dueMono = 0
  #compactMono = Number.POSITIVE_INFINITY
  /** The first release frees what joining the group left behind. */
  #releasesOwed = 1
  /** The least resident memory since the last release. */
  #floorBytes = Number.POSITIVE_INFINITY

  constructor(options: IdleReleaseOptions) {
    this.#options = options
  }

  /** Call it when the server has started. It first frees what the start left behind. */
  start(): void {
    const { process, activeMs, clock } = this.#options
    this.#activeMs = activeMs()
    if (process.sample().heapBytes <= HEAP_BYTES_MAX) process.shrink()
    else process.collectIncrementally(false)
    this.#dueMono = clock.mono() + QUIET_MS
    repeat(clock, aligned(clock, CHECK_MS), () => this.#check()).start()
  }

  #check(): void {
    const { process, activeMs, dropCaches, clock } = this.#options
    const now = clock.mono()
    const previousMs = this.#activeMs
    this.#activeMs = activeMs()
    if (this.#activeMs - previousMs > QUIET_SHARE * CHECK_MS) {
      this.#releasesOwed = RELEASES_AFTER_LOAD
      this.#dueMono = now + QUIET_MS
      return
    }
    const { anonymousBytes, heapBytes } = process.sample()
    // Load only postpones the compaction, because on a slow host the first collection itself looks like load.
    if (now >= this.#compactMono) {
      this.#compactMono = Number.POSITIVE_INFINITY
      process.collectIncrementally(heapBytes <= HEAP_BYTES_MAX)
    }
    this.#floorBytes = Math.min(this.#floorBytes, anonymousBytes)
    if (now < this.#dueMono) return
    if (this.#releasesOwed === 0 && anonymousBytes < this.#floorBytes + GROWTH_BYTES) return
    this.#releasesOwed = Math.max(0, this.#releasesOwed - 1)
    dropCaches()
    process.collectIncrementally(false)
    this.#compactMono = now + COMPACT_AFTER_MS
    this.#dueMono = now + RELEASE_EVERY_MS
    this.#floorBytes = Number.POSITIVE_INFINITY
  }
}
