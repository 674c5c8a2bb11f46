/** The views of a ledger's entries: a page of previews, and one entry with its body. */
import { z } from 'zod'
import { BrokerError } from '../../../../base/errors.ts'
import type { LedgerEntry } from '../../../../rpc/generated/ledger-types.ts'
import type { Rpc, View } from '../../api.ts'
import { type Preview, previewOf } from './body.ts'
import { PAGE_MESSAGES } from './search.ts'

/** A page ends early once its entries have this size. */
const PAGE_BYTES_MAX = 8 * 1024 * 1024

const entriesRequest = z.object({ ledger: z.string(), fromIndex: z.int().min(0).optional() })

export interface EntryRow extends Omit<LedgerEntry, 'body'> {
  readonly bytes: number
  readonly preview: Preview
}

export interface EntryPage {
  readonly rows: readonly EntryRow[]
  /** The first indexes of the adjacent pages; `undefined` at either end of the ledger. */
  readonly previous: number | undefined
  readonly next: number | undefined
}

/** Entries in order from `fromIndex`, or from the oldest one if that is gone. Without it, the last page. */
export const ledgerEntriesView = {
  name: 'ledger-entries',
  request: entriesRequest,
  async run(rpc: Rpc, request: z.output<typeof entriesRequest>): Promise<EntryPage> {
    const { ledger } = request
    const { firstIndex, lastIndex } = await rpc.call('dledger.v1.Ledger/Status', { ledger })
    const start = Math.max(request.fromIndex ?? lastIndex + 1 - PAGE_MESSAGES, firstIndex)
    const toIndex = Math.min(start + PAGE_MESSAGES - 1, lastIndex)
    const rows: EntryRow[] = []
    let fromIndex = start
    let bytes = 0
    while (fromIndex <= toIndex && bytes < PAGE_BYTES_MAX) {
      const { entries } = await rpc.call('dledger.v1.Ledger/ReadPage', { ledger, fromIndex, toIndex })
      if (entries.length === 0) break
      for (const { body, ...entry } of entries) {
        rows.push({ ...entry, bytes: body.byteLength, preview: previewOf(body) })
        bytes += body.byteLength
        fromIndex = entry.index + 1
      }
    }
    const previous = Math.max(Math.min(start, lastIndex + 1) - PAGE_MESSAGES, firstIndex)
    return {
      rows,
      previous: start > firstIndex ? previous : undefined,
      next: fromIndex <= lastIndex ? fromIndex : undefined,
    }
  },
} as const satisfies View

const entryRequest = z.object({ ledger: z.string(), index: z.int().min(1) })

export const ledgerEntryView = {
  name: 'ledger-entry',
  request: entryRequest,
  async run(rpc: Rpc, { ledger, index }: z.output<typeof entryRequest>): Promise<LedgerEntry> {
    const page = await rpc.call('dledger.v1.Ledger/ReadPage', { ledger, fromIndex: index, toIndex: index })
    const [entry] = page.entries
    if (entry === undefined)
      throw new BrokerError('INDEX_OUT_OF_RANGE', `ledger "${ledger}" has no entry ${index}`)
    return entry
  },
} as const satisfies View
