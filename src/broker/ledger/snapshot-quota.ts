/** How the snapshots of a ledger count towards the quota for retained data. */
import { LEDGER_POINTER_BYTES } from '../../base/limits.ts'
import type { SaveSnapshot } from '../machine/ledger/commands.ts'
import type { LedgersView, LedgerView } from '../machine/ledger/view.ts'

/** What a ledger holds of the quota: its entries, snapshots and uploads. */
export function chargedBytesOf({ bytes, entries, snapshots, uploads }: LedgerView): number {
  let total = bytes + entries * LEDGER_POINTER_BYTES
  for (const { chunks } of snapshots) total += chargedBytesOf(chunks)
  for (const { chunks } of uploads) total += chargedBytesOf(chunks)
  return total
}

/**
 * Whether a chunk is admitted even beyond the quota. A ledger at the quota needs a snapshot before it can trim, so its
 * largest upload may grow to the size of what it replaces: the newest snapshot and the entries since.
 */
export function bypassesQuota(view: LedgersView, ledger: LedgerView, chunk: SaveSnapshot): boolean {
  const { id, snapshot, snapshots, uploads } = ledger
  const end = chunk.offset + chunk.data.byteLength
  const known = [...uploads, ...snapshots].find(({ uploadId }) => uploadId === chunk.uploadId)
  const storesNothing = end <= (known?.bytes ?? 0) || chunk.index <= (snapshot?.index ?? 0)
  if (storesNothing) return true
  if (snapshots.length > 1 || uploads.some(({ bytes }) => bytes > chunk.offset)) return false
  // Both ends are rounded up to a page, so that successive snapshots never count an entry twice.
  const chargedUpTo = (index: number): number => {
    const next = view.pageAt(id, index)?.endIndex ?? ledger.firstIndex
    return ledger.bytes - ledger.bytesFrom(next) + (next - ledger.firstIndex) * LEDGER_POINTER_BYTES
  }
  return end <= (snapshot?.bytes ?? 0) + chargedUpTo(chunk.index) - chargedUpTo(snapshot?.index ?? 0)
}
