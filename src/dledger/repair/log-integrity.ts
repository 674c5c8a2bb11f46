/**
 * The integrity of a log: whether acknowledged records may be lost, the corruption found so far, repair from peers, and
 * serving the peers' repair requests.
 */
import { type LogIndex, logIndex, type Term, term } from '../../base/brand.ts'
import { BrokerError } from '../../base/errors.ts'
import type { Logger } from '../../base/ports.ts'
import { Mutex } from '../../base/tasks/mutex.ts'
import type { DoubtFile } from './doubt-file.ts'
import type { FailStop } from '../log/fail-stop.ts'
import type { RecordIndex } from '../log/log-index.ts'
import type { LogRepair, LogStoreOptions } from '../log/log-options.ts'
import { isDamage, LogReader } from '../log/log-reader.ts'
import type { RecoveryRepair } from '../log/log-recovery.ts'
import { type ServedLog, serveLog } from './repair-server.ts'
import type { FetchedLog, LogSource } from './repair-codec.ts'
import { RecordRepair } from './record-repair.ts'
import type { CheckedRecords } from './scrub.ts'
import type { LogShape, SegmentFiles } from '../log/files/segment.ts'

/** The parts of an open log. */
export interface CheckedLog {
  readonly files: SegmentFiles
  readonly index: RecordIndex
  readonly reader: LogReader
  readonly doubt: DoubtFile
  readonly failStop: FailStop
  readonly shape: LogShape
  /** How often recovery repaired the log. */
  readonly repaired: number
  readonly durableIndex: () => number
}

/** The source for a member without peers, whose corruption is detected but not repaired. */
const NO_PEERS: LogSource = {
  peers: [],
  fetch: () => Promise.reject(new BrokerError('NO_LEADER', 'this member has no peers')),
}

export class LogIntegrity {
  readonly #log: CheckedLog
  readonly #repair: RecordRepair
  readonly #doubtWrites = new Mutex()
  #committedIndex: () => LogIndex

  constructor(log: CheckedLog, options: LogStoreOptions, logger: Logger) {
    const known = options.committedIndex ?? logIndex(0)
    this.#log = log
    this.#committedIndex = () => known
    this.#repair = new RecordRepair({
      ...log,
      source: options.repair?.source ?? NO_PEERS,
      segmentBytes: log.shape.segmentBytes,
      clock: options.clock,
      logger,
      signal: options.repair?.signal ?? new AbortController().signal,
    })
    log.reader.repairWith(
      (locations) => this.#repair.repair(locations),
      (wanted) => this.#repair.fetchHeader(wanted),
    )
  }

  /** Records acknowledged in terms up to this one may be lost with a damaged tail; `null` when none are. */
  get doubtTerm(): Term | null {
    return this.#log.doubt.term
  }

  /** Durably records a doubt up to `doubtTerm`. Throws STORAGE_FAILED. */
  async raiseDoubt(doubtTerm: Term): Promise<void> {
    try {
      await this.#doubtWrites.run(() => this.#log.doubt.raise(doubtTerm))
    } catch (error) {
      throw this.#log.failStop.fail('recording a doubt about the log', error)
    }
  }

  /** Durably ends the doubt, unless it was raised beyond `settledTerm` meanwhile. Throws STORAGE_FAILED. */
  async endDoubt(settledTerm = this.doubtTerm): Promise<void> {
    try {
      await this.#doubtWrites.run(async () => {
        if (this.doubtTerm === settledTerm) await this.#log.doubt.clear()
      })
    } catch (error) {
      throw this.#log.failStop.fail('ending the doubt about the log', error)
    }
  }

  /** Sets the source of the commit index, which limits the scrub and is reported to peers. */
  knowCommitted(read: () => LogIndex): void {
    this.#committedIndex = read
  }

  /** Counts since startup: corrupt records found, repaired, and still unrepaired. */
  get damage(): { readonly found: number; readonly repaired: number; readonly open: number } {
    const { repaired } = this.#log
    return {
      found: this.#repair.found + repaired,
      repaired: this.#repair.repaired + repaired,
      open: this.#repair.open,
    }
  }

  /** The size of the retained log. */
  get bytes(): number {
    return this.#log.index.bytes
  }

  /** The retained bytes before `from`, which may be outside the log. */
  bytesBefore(from: LogIndex): number {
    const { index } = this.#log
    const last = Math.min(from - 1, index.lastIndex)
    if (last <= index.base.index) return 0
    return index.bytesBefore(index.endAtLeast(last)) - index.bytesBefore(index.base.position)
  }

  /** Reads, verifies and repairs committed records. See `ScrubbedLog`. */
  async check(from: LogIndex, bytesMax: number): Promise<CheckedRecords | null> {
    const { index, reader, durableIndex } = this.#log
    const first = Math.max(from, index.base.index + 1)
    const last = Math.min(this.#committedIndex(), durableIndex())
    if (first > last) return null
    // One page at a time, so that the scrub passes a page that cannot be loaded.
    const page = index.summaryOf(first)
    let [end, bytes] = [page.firstIndex + page.count, page.end - page.offset]
    try {
      const located = await reader.locate(first, Math.min(last, end - 1), bytesMax)
      ;({ end, bytes } = located)
      await reader.readInto(located.locations, Buffer.allocUnsafe(bytes))
      return { next: logIndex(end), bytes, intact: true }
    } catch (error) {
      if (!isDamage(error)) throw error
      return { next: logIndex(end), bytes, intact: false }
    }
  }

  /** Answers a member that repairs its log. See `serveLog`. */
  async serve(first: LogIndex, bytesMax: number): Promise<FetchedLog> {
    this.#log.failStop.check()
    return serveLog({ ...this.#log, committedIndex: this.#committedIndex }, first, bytesMax)
  }
}

/** The repair source for recovery. During recovery, peers are served from the intact prefix. */
export function recoveryRepair(
  repair: LogRepair | undefined,
  { segmentBytes }: LogShape,
  committed: LogIndex,
): RecoveryRepair | undefined {
  if (repair === undefined) return undefined
  const { source, signal, recovering } = repair
  return {
    source,
    signal,
    begins: (files, index) => {
      const log: ServedLog = {
        index,
        reader: new LogReader(files, index, segmentBytes),
        durableIndex: () => index.lastIndex,
        committedIndex: () => committed,
      }
      // The intact prefix is not the end of this log, so its last term is unknown.
      recovering(async (first, bytesMax) => ({
        ...(await serveLog(log, first, bytesMax)),
        lastTerm: term(0),
      }))
    },
  }
}
