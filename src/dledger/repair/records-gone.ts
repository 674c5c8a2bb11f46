/** The error for a corrupt record that cannot be repaired, because the peers have deleted it. */
import type { LogIndex } from '../../base/brand.ts'
import { BrokerError } from '../../base/errors.ts'

/** Surfaces as DATA_DAMAGED unless a peer's snapshot replaces the log (snapshot/snapshot-fetcher.ts). */
export class RecordsGone extends BrokerError {
  /** The damaged record. */
  readonly index: LogIndex

  constructor(index: LogIndex) {
    super('DATA_DAMAGED', `record ${index} is damaged here, and the others have removed it`)
    this.index = index
  }
}
