/** Measures the parts of this member's data directory in the background. Set-aside data is left out. */
import { JobHealth } from '../../../base/health/job-health.ts'
import { RETENTION_CHECK_MS } from '../../../base/limits.ts'
import type { Clock, FolderDisk, Logger } from '../../../base/ports.ts'
import { DutyCycle } from '../../../base/tasks/duty-cycle.ts'
import { repeat, type Repeater } from '../../../base/tasks/repeat.ts'
import { LOG_FOLDER, segmentStartOf } from '../../../dledger/log/files/segment.ts'
import type { RetainedLog } from '../../../dledger/log/retained-log.ts'
import { STORE_FOLDERS } from '../../../dledger/set-aside/layout.ts'
import { CHECKPOINT_PATH } from '../../../dledger/tables/checkpoint-file.ts'
import { type DirectorySize, logShare } from './size-limit.ts'
import { sharedPauseMs } from '../../shared-rounds.ts'

/** The time that the index and the tables get to shrink after the log has. */
const SETTLE_MS = 600_000
/** The longest pause between measurements, because the size limit depends on them. */
const PAUSE_MS_MAX = SETTLE_MS / 2

export interface DirectoryParts {
  readonly logBytes: number
  readonly tableBytes: number
  readonly indexBytes: number
  readonly checkpointBytes: number
  /** The indexes of the segments, the ballast, a snapshot that is being received, and small files. */
  readonly otherBytes: number
}

export interface DirectoryUsageOptions {
  readonly disk: Pick<FolderDisk, 'fileSizes'>
  readonly retained: Pick<RetainedLog, 'span' | 'bytesBetween'>
  readonly isIndexRebuilding: () => boolean
  readonly clock: Clock
  readonly logger: Logger
}

type Files = Omit<DirectoryParts, 'logBytes'>

export class DirectoryUsage {
  readonly health: JobHealth
  readonly #options: DirectoryUsageOptions
  readonly #checks: Repeater
  #files: Files = { tableBytes: 0, indexBytes: 0, checkpointBytes: 0, otherBytes: 0 }
  /** The measurements of the last `SETTLE_MS` that no later one exceeds in log size. The first is the peak. */
  #peaks: (DirectorySize & { readonly mono: number })[] = []
  /** The size of the last complete index, as a share of the log. */
  #indexShare = 0
  /** What the index is expected to grow by until it is complete again. */
  #missingIndexBytes = 0
  #pauseMs = RETENTION_CHECK_MS
  readonly #dutyCycle = new DutyCycle(RETENTION_CHECK_MS)

  constructor(options: DirectoryUsageOptions) {
    this.#options = options
    this.health = new JobHealth('directory_size', 'the data directory could not be measured', options)
    this.#checks = repeat(
      options.clock,
      () => sharedPauseMs(options.clock, this.#pauseMs),
      () => this.measure(),
    )
  }

  /** The present log, and the other files as last measured. */
  get parts(): DirectoryParts {
    const { retained } = this.#options
    return { logBytes: retained.bytesBetween(retained.span.start, retained.span.end), ...this.#files }
  }

  /** An index that is being rebuilt counts with its expected size, so that the log does not take its space. */
  get size(): DirectorySize {
    const { logBytes, tableBytes, indexBytes, checkpointBytes, otherBytes } = this.parts
    const measuredBytes = tableBytes + indexBytes + checkpointBytes + otherBytes
    return { logBytes, otherBytes: measuredBytes + this.#missingIndexBytes }
  }

  /** The log's share of `retention.bytes`. */
  get logShare(): number {
    const { size } = this
    return logShare(size, this.#peaks[0] ?? size)
  }

  start(): void {
    this.#checks.startNow()
  }

  stop(): void {
    this.#checks.stop()
  }

  /** After a failure the previous figures stay. */
  async measure(): Promise<void> {
    const { clock, isIndexRebuilding } = this.#options
    const startedMono = clock.mono()
    try {
      this.#files = await this.#measureFiles()
      this.health.clear()
    } catch (error) {
      return this.health.failed(error)
    }
    const { logBytes, indexBytes } = this.parts
    if (!isIndexRebuilding()) this.#indexShare = indexBytes / Math.max(1, logBytes)
    this.#missingIndexBytes = Math.max(0, Math.round(this.#indexShare * logBytes) - indexBytes)
    const mono = clock.mono()
    this.#peaks = this.#peaks.filter((peak) => peak.logBytes > logBytes && mono - peak.mono < SETTLE_MS)
    this.#peaks.push({ ...this.size, mono })
    this.#pauseMs = Math.min(PAUSE_MS_MAX, this.#dutyCycle.pauseMsAfter(mono - startedMono))
  }

  async #measureFiles(): Promise<Files> {
    const files = { tableBytes: 0, indexBytes: 0, checkpointBytes: 0, otherBytes: 0 }
    const counted = new Set<string>()
    for (const folder of [...STORE_FOLDERS, '.']) {
      for (const { name, bytes, identity } of await this.#options.disk.fileSizes(folder)) {
        const isSegment = folder === LOG_FOLDER && segmentStartOf(name) !== undefined
        if (!isSegment && !counted.has(identity)) files[partOf(folder, name)] += bytes
        counted.add(identity)
      }
    }
    return files
  }
}

function partOf(folder: string, name: string): keyof Files {
  if (folder === 'tables') return 'tableBytes'
  if (folder === 'index') return 'indexBytes'
  return `${folder}/${name}`.startsWith(CHECKPOINT_PATH) ? 'checkpointBytes' : 'otherBytes'
}
