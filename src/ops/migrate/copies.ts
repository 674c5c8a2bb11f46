/** Where the copies of one topic are in the new cluster, as read back from it. Pure. */
import type { Mark } from './marks.ts'
import type { Range } from './peer.ts'

/** Consecutive messages of an old queue at consecutive offsets of a new one. */
interface Run {
  readonly origin: string
  readonly oldStart: number
  readonly newStart: number
  count: number
}

/** `Place` identifies a new queue. */
export class Copies<Place> {
  readonly #runs = new Map<Place, Run[]>()
  /** The due times of the messages that were copied while they were delayed, by digest. 0 stands for an unknown time. */
  readonly #delayed = new Map<string, Set<number>>()
  /** The copies from a queue that have a watched digest. */
  readonly #due = new Map<string, Mark[]>()
  readonly #watched: ReadonlySet<string>

  /** `watched` are the digests of the delayed messages of the old cluster, which can become due at any time. */
  constructor(watched: ReadonlySet<string>) {
    this.#watched = watched
  }

  /** Offsets must ascend within a place. */
  add(place: Place, newOffset: number, mark: Mark): void {
    const { origin, offset, digest } = mark
    if (offset === undefined) return this.addDelayed(mark)
    if (this.#watched.has(digest)) this.#due.set(digest, [...this.fromQueues(digest), mark])
    const runs = this.#runs.get(place) ?? []
    this.#runs.set(place, runs)
    const last = runs.at(-1)
    if (
      last?.origin === origin &&
      last.oldStart + last.count === offset &&
      last.newStart + last.count === newOffset
    ) {
      last.count++
    } else runs.push({ origin, oldStart: offset, newStart: newOffset, count: 1 })
  }

  dropBefore(place: Place, newOffset: number): void {
    const kept = (this.#runs.get(place) ?? []).flatMap(({ origin, oldStart, newStart, count }) => {
      const lost = Math.max(0, newOffset - newStart)
      return lost < count
        ? { origin, oldStart: oldStart + lost, newStart: newStart + lost, count: count - lost }
        : []
    })
    this.#runs.set(place, kept)
  }

  addDelayed({ digest, dueMs = 0 }: Mark): void {
    this.#delayed.set(digest, (this.#delayed.get(digest) ?? new Set<number>()).add(dueMs))
  }

  get hasAnyDelayed(): boolean {
    return this.#delayed.size > 0
  }

  /** Of the copies that were made while their originals were delayed, in ascending order. */
  dueTimes(digest: string): number[] {
    return [...(this.#delayed.get(digest) ?? [])].sort((one, other) => one - other)
  }

  /** The copies of a watched digest whose originals were in a queue. */
  fromQueues(digest: string): readonly Mark[] {
    return this.#due.get(digest) ?? []
  }

  /** The copy with the highest old offset. */
  last(origin: string): { place: Place; oldOffset: number; newOffset: number } | undefined {
    const run = this.#of(origin).at(-1)
    const passed = (run?.count ?? 0) - 1
    return run && { place: run.place, oldOffset: run.oldStart + passed, newOffset: run.newStart + passed }
  }

  /** The old offset of the first copy at or after a position in its new queue, or the offset after the last copy. */
  oldOffsetAt(origin: string, position: number): number {
    let offset = 0
    for (const { oldStart, newStart, count } of this.#of(origin)) {
      offset = oldStart + Math.min(count, Math.max(0, position - newStart))
      if (position < newStart + count) break
    }
    return offset
  }

  /** The parts of a range of old offsets that have no copy. */
  gaps(origin: string, { start, end }: Range): Range[] {
    const gaps: Range[] = []
    let at = start
    for (const { oldStart, count } of this.#of(origin)) {
      gaps.push({ start: at, end: Math.min(oldStart, end) })
      at = Math.max(at, oldStart + count)
    }
    return [...gaps, { start: at, end }].filter((gap) => gap.start < gap.end)
  }

  /** The copies of a range of old offsets; with `from`, only those from that offset of their new queue on. */
  count(origin: string, { start, end }: Range, from: (place: Place) => number = () => 0): number {
    let sum = 0
    for (const { place, oldStart, newStart, count } of this.#of(origin)) {
      const first = Math.max(start, oldStart, oldStart + from(place) - newStart)
      sum += Math.max(0, Math.min(end, oldStart + count) - first)
    }
    return sum
  }

  /**
   * Moves a position in a new queue forward over the copies that the group has consumed in the old cluster, which are
   * those before `consumedEnd`. It stops at any other message, so nothing is skipped.
   */
  advance(place: Place, position: number, consumedEnd: (origin: string) => number): number {
    let at = position
    for (const { origin, oldStart, newStart, count } of this.#runs.get(place) ?? []) {
      if (newStart > at) break
      at = Math.max(at, newStart + Math.min(count, consumedEnd(origin) - oldStart))
    }
    return at
  }

  #of(origin: string): (Run & { place: Place })[] {
    return [...this.#runs]
      .flatMap(([place, runs]) =>
        runs.filter((run) => run.origin === origin).map((run) => ({ ...run, place })),
      )
      .sort((one, other) => one.oldStart - other.oldStart)
  }
}
