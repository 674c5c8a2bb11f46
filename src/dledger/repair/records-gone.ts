/** The error for a corrupt record that cannot be repaired, because the peers have deleted it. */
import type { LogIndex } from '../../base/brand.ts'
import { BrokerError } from '../../base/errors.ts'
import type { EntryMark } from '../../raft/index.ts'

/** Surfaces as DATA_DAMAGED unless a peer's snapshot replaces the log (snapshot/snapshot-fetcher.ts). */
export class RecordsGone extends BrokerError {
  /** The damaged record. */
  readonly index: LogIndex
  /** The last entry that the tables have applied. If it follows the damage, its term is that of the last intact entry. */
  readonly applied: EntryMark | undefined

  constructor(index: LogIndex, applied?: EntryMark) {
    super('DATA_DAMAGED', `record ${index} is damaged here, and the others have removed it`)
    this.index = index
    this.applied = applied
  }
}
