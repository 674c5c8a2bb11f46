/**
 * The memory of the receives, pulls, pops and ledger reads in progress on a member, divided into shares. A call is charged once
 * on each member that it passes through, so a leader counts a user's calls from all members and broker groups together.
 */
import { Holdings, overShare, type Owner, shareText } from '../../base/access/fair-share.ts'
import { assert } from '../../base/assert.ts'
import { BrokerError } from '../../base/errors.ts'
import { RECEIVERS_PARKED_MAX } from '../../base/limits.ts'
import { mebibytes } from '../../base/memory/memory-plan.ts'

/** The stream, promises and timers of a call, with a request of up to `PLAIN_REQUEST_BYTES`. */
export const WAITING_CALL_BYTES = 16 * 1024
const PLAIN_REQUEST_BYTES = 512
/** The rest of a request counts as a filter, which is held as bytes, as text and in compiled form. */
const FILTER_EXPANSION = 16
/** The watch of each further broker group at which a receive waits. */
const LEG_BYTES = 8 * 1024

export class WaitingReceives {
  readonly limitBytes: number
  readonly #holdings = new Holdings()
  /** The smallest charge keeps the calls within `RECEIVERS_PARKED_MAX`, which has no shares. */
  readonly #chargeBytesMin: number
  #usedBytes = 0

  constructor(limitBytes: number) {
    this.limitBytes = limitBytes
    this.#chargeBytesMin = Math.floor(limitBytes / RECEIVERS_PARKED_MAX)
  }

  get usedBytes(): number {
    return this.#usedBytes
  }

  get largestHolder(): Owner {
    return this.#holdings.largest
  }

  /** Runs a call that waits at `brokerGroups` leaders. Rejects with BUSY, outcome none, beyond the owner's share. */
  async during<T>(owner: Owner, requestBytes: number, call: () => Promise<T>, brokerGroups = 1): Promise<T> {
    const filterBytes = FILTER_EXPANSION * Math.max(0, requestBytes - PLAIN_REQUEST_BYTES)
    const legBytes = LEG_BYTES * Math.max(0, brokerGroups - 1)
    const growth = Math.max(this.#chargeBytesMin, WAITING_CALL_BYTES + filterBytes + legBytes)
    const over = overShare(
      { capacity: this.limitBytes, total: this.#usedBytes, growth },
      owner,
      this.#holdings,
    )
    if (over !== undefined) {
      const limit = `flow limit: too many receives are waiting. A member has ${mebibytes(this.limitBytes)} for them`
      throw new BrokerError('BUSY', shareText(limit, over))
    }
    this.#charge(owner, growth)
    try {
      return await call()
    } finally {
      this.#charge(owner, -growth)
    }
  }

  #charge(owner: Owner, bytes: number): void {
    this.#usedBytes += bytes
    this.#holdings.add(owner, bytes)
    assert(this.#usedBytes >= 0, 'no more bytes are released than were charged')
  }
}
