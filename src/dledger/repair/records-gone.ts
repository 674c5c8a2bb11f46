/** Damage that no record of a peer can repair, since the others have removed the record. */
import type { LogIndex } from '../../base/brand.ts'
import { BrokerError } from '../../base/errors.ts'

/** DATA_DAMAGED, as long as no state of a peer takes the place of the log (state/state-taker.ts). */
export class RecordsGone extends BrokerError {
  /** The damaged record. */
  readonly index: LogIndex

  constructor(index: LogIndex) {
    super('DATA_DAMAGED', `record ${index} is damaged here, and the others have removed it`)
    this.index = index
  }
}
