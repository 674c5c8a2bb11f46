/** Reads the pointers to the entries that a ledger holds in the tables of a stopped member. */
import type { LogPosition } from '../base/brand.ts'
import { BrokerError } from '../base/errors.ts'
import type { Kv } from '../base/ports.ts'
import { type LedgersView, type LedgerView, pointerAt, pointersIn } from '../broker/api/ledger.ts'
import type { EntryPlace } from './exported-line.ts'

export interface SavedEntry extends EntryPlace {
  readonly position: LogPosition
  readonly size: number
}

/** The entries from the index `first` on. Throws DATA_DAMAGED. */
export async function* savedEntries(
  { ledgers, kv }: { readonly ledgers: LedgersView; readonly kv: Kv },
  { id, name, firstIndex }: LedgerView,
  first: number = firstIndex,
): AsyncGenerator<SavedEntry> {
  let index = Math.max(first, firstIndex)
  for (let page = ledgers.pageAt(id, index); page !== undefined; page = ledgers.pageAt(id, index)) {
    const row = page.pointers === undefined ? await kv.get(page.key) : undefined
    const pointers = page.pointers ?? (row && pointersIn(row))
    if (pointers === undefined)
      throw new BrokerError('DATA_DAMAGED', `the tables lack entry ${index} of ledger "${name}"`)
    for (; index < page.endIndex; index++) {
      const { position, size, stampMs } = pointerAt(pointers, index - page.firstIndex)
      yield { index, appendedAtMs: stampMs, position, size }
    }
  }
}
