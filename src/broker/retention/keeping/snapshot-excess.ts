/**
 * The leader's account of what ledgers hold beyond their shares. A full ledger may still store a snapshot (`bypassesQuota`).
 * That excess takes no room from other ledgers or from topics, but its own ledger cannot grow until the excess fits too.
 *
 * A new leader does not know the excess, and treats it like all other data (`overruns.ts`).
 */
import { chargedBytesOf } from '../../ledger/snapshot-quota.ts'
import type { LedgerView } from '../../machine/ledger/view.ts'

export class SnapshotExcess {
  /** What each ledger with an excess held before it. */
  readonly #grantedBytes = new Map<LedgerView, number>()

  get totalBytes(): number {
    let total = 0
    if (this.#grantedBytes.size > 0)
      for (const ledger of this.#grantedBytes.keys()) total += this.bytesOf(ledger)
    return total
  }

  bytesOf(ledger: LedgerView): number {
    const grantedBytes = this.#grantedBytes.get(ledger)
    if (grantedBytes === undefined) return 0
    const bytes = chargedBytesOf(ledger)
    // Others may take the room that a trim has freed. A deleted ledger holds nothing.
    if (bytes === 0) this.#grantedBytes.delete(ledger)
    else if (bytes < grantedBytes) this.#grantedBytes.set(ledger, bytes)
    return Math.max(0, bytes - grantedBytes)
  }

  /** All further growth of the ledger is excess, until `end`. */
  begin(ledger: LedgerView): void {
    this.#grantedBytes.set(ledger, chargedBytesOf(ledger) - this.bytesOf(ledger))
  }

  /** Admission has granted everything that the ledger holds. */
  end(ledger: LedgerView): void {
    this.#grantedBytes.delete(ledger)
  }

  clear(): void {
    this.#grantedBytes.clear()
  }
}
