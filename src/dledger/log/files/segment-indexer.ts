/**
 * Writes the index files of full, completely applied segments (segment-index.ts), one at a time in the background, and
 * rebuilds corrupt ones. A segment without an index file is only slower to read.
 */
import { rethrowInvariant } from '../../../base/assert.ts'
import type { LogIndex } from '../../../base/brand.ts'
import { JobHealth } from '../../../base/health/job-health.ts'
import type { Clock, Logger } from '../../../base/ports.ts'
import type { RecordIndex } from '../log-index.ts'
import type { LogReader } from '../log-reader.ts'
import { writeSegmentIndex } from './segment-index.ts'
import type { SegmentFiles } from './segment.ts'

const RETRY_MS = 60_000

export interface SegmentIndexerOptions {
  readonly files: SegmentFiles
  readonly index: RecordIndex
  readonly reader: LogReader
  readonly durableIndex: () => number
  readonly clock: Clock
  readonly logger: Logger
}

export class SegmentIndexer {
  readonly health: JobHealth
  readonly #options: SegmentIndexerOptions
  /** Segments whose file could not be written, each with the time of the next attempt. */
  readonly #retryAt = new Map<number, number>()
  #working: Promise<void> | undefined

  constructor(options: SegmentIndexerOptions) {
    this.#options = options
    this.health = new JobHealth('segment_index', 'segment index not written', options)
  }

  /** Reports progress of the applied index, which may free index pages and complete a segment. */
  onApplied(applied: LogIndex, isDiskScarce = false): void {
    const { index, durableIndex, clock } = this.#options
    index.settle(Math.min(applied, durableIndex()))
    if (this.#working !== undefined || isDiskScarce) return
    const start = index.unindexed().find((one) => (this.#retryAt.get(one) ?? -Infinity) <= clock.mono())
    if (start === undefined) return
    this.#working = this.#write(start).finally(() => {
      this.#working = undefined
      this.onApplied(applied)
    })
  }

  /** Resolves when no write is in progress. */
  async drained(): Promise<void> {
    while (this.#working !== undefined) await this.#working
  }

  async #write(start: number): Promise<void> {
    const { files, index, reader, clock } = this.#options
    try {
      const layout = await writeSegmentIndex(files.disk, index.factsOf(start), (at) => reader.pageOf(at))
      if (!index.noteIndexFile(start, layout)) await files.dropIndex(start)
      this.#retryAt.delete(start)
      this.health.clear()
    } catch (error) {
      if (start < index.base.position) return rethrowInvariant(error)
      for (const old of this.#retryAt.keys()) if (old < index.base.position) this.#retryAt.delete(old)
      this.#retryAt.set(start, clock.mono() + RETRY_MS)
      this.health.failed(error, { start })
    }
  }
}
