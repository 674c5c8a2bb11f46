/** Inspects the segment files of all members, to record where each message was stored and when each segment was deleted. */
import type { Removal } from '../../../../jepsen-like/checkers/conservation.ts'
import { LOG_FOLDER, segmentStartOf } from '../../../../src/dledger/log/files/segment.ts'
import type { Cluster } from '../member/cluster.ts'
import { keysIn } from '../clients/messages.ts'
import { LOG_SHAPE } from '../settings.ts'

const INSPECT_EVERY_MS = 1000

/** The extent of the log at one inspection. */
interface Extent {
  readonly atMs: number
  /** The highest log start of any member. */
  readonly start: number
  /** The highest log end that any member has had. */
  readonly end: number
}

export class LogInspector {
  readonly #cluster: Cluster
  readonly #extents: Extent[] = []
  /** The segment of the first copy of each message. */
  readonly #segments = new Map<string, number>()
  /** The size of each file when it was last searched, by member and path. */
  readonly #searched = new Map<string, number>()

  constructor(cluster: Cluster) {
    this.#cluster = cluster
  }

  /** Inspects the files until the run ends. */
  async run(): Promise<void> {
    // A segment can be written and deleted between two inspections.
    this.#cluster.watchdog.floorListeners.push(() => this.#searchFiles())
    for (;;) {
      this.inspect()
      await this.#cluster.sleep(INSPECT_EVERY_MS)
    }
  }

  inspect(): Extent {
    const extent = this.#searchFiles()
    this.#extents.push(extent)
    return extent
  }

  #searchFiles(): Extent {
    let { start = 0, end = 0 } = this.#extents.at(-1) ?? {}
    for (const { id, directory } of this.#cluster.members) {
      let first: number | undefined
      for (const path of directory.disk.paths()) {
        const segment = path.startsWith(`${LOG_FOLDER}/`)
          ? segmentStartOf(path.slice(LOG_FOLDER.length + 1))
          : undefined
        if (segment === undefined) continue
        const bytes = directory.disk.durableBytes(path, 0, LOG_SHAPE.segmentBytes)
        first ??= segment
        end = Math.max(end, segment + bytes.byteLength)
        if (this.#searched.get(`${id} ${path}`) !== bytes.byteLength) this.#search(segment, bytes)
        this.#searched.set(`${id} ${path}`, bytes.byteLength)
      }
      start = Math.max(start, first ?? 0)
    }
    return { atMs: this.#cluster.nowMs, start, end }
  }

  /** The start of the segment in which a message was first stored. */
  segmentOf(key: string): number | undefined {
    return this.#segments.get(key)
  }

  /** A lower bound on the start of the segment that was being written at `timeMs`. */
  segmentAt(timeMs: number): number {
    const { segmentBytes } = LOG_SHAPE
    // Subtracts one segment, because the end may belong to a tail that was never committed.
    const end = this.#extents.findLast(({ atMs }) => atMs <= timeMs)?.end ?? 0
    return end - (end % segmentBytes) - segmentBytes
  }

  /**
   * When a segment's deletion was first observed; `undefined` if every member still has it. The messages of a compacted
   * segment stay until retention deletes a later one, or else until they expire by age.
   */
  removalOf(segment: number): Omit<Removal, 'key'> | undefined {
    const { watchdog, nowMs } = this.#cluster
    let kept = segment
    while (watchdog.compactedEnds.has(kept + LOG_SHAPE.segmentBytes)) kept += LOG_SHAPE.segmentBytes
    const extent = this.#extents.find(({ start }) => start > kept)
    if (extent === undefined && kept > segment) return { atMs: nowMs, logBytes: 0 }
    return extent && { atMs: extent.atMs, logBytes: extent.end - segment }
  }

  #search(segment: number, bytes: Uint8Array): void {
    for (const key of keysIn(bytes))
      this.#segments.set(key, Math.min(segment, this.#segments.get(key) ?? segment))
  }
}
