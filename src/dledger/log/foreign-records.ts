/** The error for a leader's records that agree with the local log in index and term, but come from another history. */
import type { LogIndex } from '../../base/brand.ts'
import { BrokerError } from '../../base/errors.ts'

export class ForeignRecords extends BrokerError {
  readonly index: LogIndex

  constructor(index: LogIndex) {
    super(
      'DATA_DAMAGED',
      `The record of index ${index} from the leader does not continue the log of this member.`,
    )
    this.index = index
  }
}
