/**
 * Pins this member's state at one index while it is read: the rows through a LevelDB snapshot, and the whole log by
 * suspending retention.
 */
import { logIndex, type LogIndex, type LogPosition, logPosition } from '../../base/brand.ts'
import { broken } from '../../base/assert.ts'
import type { KvSnapshot } from '../../base/ports.ts'
import type { StateMachine } from '../../base/state-machine.ts'
import type { Configuration } from '../../raft/index.ts'
import type { LogStore } from '../log/log-store.ts'
import { parseHeader } from '../log/files/record-codec.ts'
import type { TableStore } from '../tables/table-store.ts'
import type { SnapshotHead } from './snapshot-head.ts'

export interface FrozenSnapshot {
  readonly head: SnapshotHead
  readonly rows: KvSnapshot
  /** Unpins the snapshot, after reads in progress have finished. */
  release(): Promise<void>
}

export interface FreezerOptions {
  readonly log: LogStore
  readonly tables: TableStore
  readonly machine: Pick<StateMachine<unknown>, 'digests'>
  readonly configurationAt: (index: LogIndex) => Configuration
}

/** Creates frozen snapshots and tracks the log that they pin. */
export class SnapshotFreezer {
  readonly #options: FreezerOptions
  /** The start of the log of each frozen snapshot. */
  readonly #held = new Set<{ readonly from: LogPosition }>()

  constructor(options: FreezerOptions) {
    this.#options = options
  }

  /** Retention must keep the log from this position; `undefined` if no snapshot is frozen. */
  get heldFrom(): LogPosition | undefined {
    let least: LogPosition | undefined
    for (const { from } of this.#held) if (least === undefined || from < least) least = from
    return least
  }

  /**
   * Freezes the current state. `settled` must resolve once earlier segment deletions have finished. Rejects with
   * STORAGE_FAILED, or BAD_REQUEST if nothing has been applied yet.
   */
  async freeze(settled: () => Promise<void>): Promise<FrozenSnapshot> {
    const { log, tables, machine, configurationAt } = this.#options
    const early = { from: log.start.span.start }
    this.#held.add(early)
    try {
      await settled()
      const { captured, rows } = await tables.freeze(() => {
        const { index, digest } = machine.digests().applied
        return { index, digest, configuration: configurationAt(index) }
      })
      const hold = { from: log.start.span.start }
      this.#held.add(hold)
      const release = async (): Promise<void> => {
        this.#held.delete(hold)
        await rows.close()
      }
      try {
        return { head: await this.#headOf(captured), rows, release }
      } catch (error) {
        await release()
        throw error
      }
    } finally {
      this.#held.delete(early)
    }
  }

  async #headOf(captured: Pick<SnapshotHead, 'index' | 'digest' | 'configuration'>): Promise<SnapshotHead> {
    const { log } = this.#options
    const { index } = captured
    const base = log.start.base
    if (index === base.index)
      return { ...captured, term: base.term, chain: base.chain, end: base.position, ...this.#shape, base }
    const parsed = parseHeader(await log.readRecords(logIndex(index), logIndex(index), 0))
    if (parsed.type !== 'ok') return broken('a record read from the log has a valid header', { index })
    const { headerCrc: chain, position, length } = parsed.header
    const end = logPosition(position + length)
    const skippedBytes =
      end - base.position - (log.start.bytesBefore(end) - log.start.bytesBefore(base.position))
    const head = { ...captured, term: log.termOf(index), chain, end, ...this.#shape, base }
    return skippedBytes > 0 ? { ...head, skippedBytes } : head
  }

  get #shape(): { readonly segmentBytes: number } {
    return { segmentBytes: this.#options.log.start.span.segmentBytes }
  }
}
