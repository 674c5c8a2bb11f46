/**
 * Exports the ledger entries of a stopped member's state that a running cluster lacks. Two histories of a ledger share a
 * prefix, in which the indexes, times and bytes are equal. Later entries are compared by their bytes alone.
 */
import type { LedgerView } from '../broker/api/ledger.ts'
import type { DirectoryState } from './directory-state.ts'
import { type EntryPlace, entryLine, NO_ENTRY } from './exported-entry.ts'
import { type SavedEntry, savedEntries } from './saved-ledger.ts'

/** A ledger of the running cluster. */
export interface RunningLedger {
  readonly firstIndex: number
  readonly lastIndex: number
  /** `undefined` if the ledger does not hold the index. */
  entryAt(index: number): Promise<{ readonly appendedAtMs: number; readonly body: Uint8Array } | undefined>
  /** Reads the entries after `common`, or all if the ledger does not hold that entry. */
  entriesAfter(common: EntryPlace): Promise<EntryMatches>
}

export interface EntryMatches {
  /** Whether an entry has these bytes. Each entry matches only once. */
  take(body: Uint8Array): Promise<boolean>
  /** The oldest entry, if the ledger has deleted entries after the common one. */
  readonly afterGap: Uint8Array | undefined
  /** The number of entries that were read, and the size of their bodies. */
  readonly count: number
  readonly bytes: number
}

export interface LackingEntries {
  /** The broker group that the lines name. */
  readonly group: string
  /** `undefined` if the cluster has no such ledger. */
  readonly ledger: (name: string) => Promise<RunningLedger | undefined>
  readonly write: (line: Uint8Array) => Promise<void>
}

export interface LedgerCounts {
  readonly ledger: string
  /** The number of lines. */
  missing: number
  present: number
  /** The number of entries whose bytes are damaged or missing in the directory. */
  unreadable: number
  /** The ledger has lines, and does not exist in the cluster. */
  needsCreation: boolean
}

/** Returns the counts of each ledger that has entries in the directory. */
export async function exportLackingEntries(
  state: DirectoryState,
  target: LackingEntries,
): Promise<LedgerCounts[]> {
  const counts: LedgerCounts[] = []
  for (const ledger of state.ledgers.ledgers())
    if (ledger.entries > 0) counts.push(await exportLedger(state, ledger, target))
  return counts
}

async function exportLedger(
  state: DirectoryState,
  ledger: LedgerView,
  { group, write, ledger: find }: LackingEntries,
): Promise<LedgerCounts> {
  const { name, retention, firstIndex } = ledger
  const running = await find(name)
  const common = await lastCommon(state, ledger, running)
  const matches = common.index + 1 < ledger.nextIndex ? await running?.entriesAfter(common) : undefined
  const present = Math.max(0, common.index + 1 - firstIndex)
  const counts = { ledger: name, missing: 0, present, unreadable: 0, needsCreation: false }
  for await (const entry of savedEntries(state, ledger, common.index + 1)) {
    const body = await state.readBytes(entry)
    if (body === undefined) counts.unreadable++
    else if ((await matches?.take(body)) === true) counts.present++
    else {
      await write(entryLine({ ...entry, group, ledger: name, common, retention }, body))
      counts.missing++
      counts.needsCreation = running === undefined
    }
  }
  return counts
}

async function lastCommon(
  state: DirectoryState,
  ledger: LedgerView,
  running: RunningLedger | undefined,
): Promise<EntryPlace> {
  let common = NO_ENTRY
  // The end of a cut log may have moved copies of entries from before the cut, so every pointer is checked.
  if (state.startPosition > 0)
    for await (const entry of savedEntries(state, ledger))
      if (entry.position < state.startPosition) common = entry
  let first = Math.max(common.index + 1, ledger.firstIndex, running?.firstIndex ?? 0)
  let last = Math.min(ledger.nextIndex - 1, running?.lastIndex ?? 0)
  while (first <= last) {
    const middle = Math.floor((first + last) / 2)
    const { value: entry } = await savedEntries(state, ledger, middle).next()
    if (await isCommon(state, entry, running)) [common, first] = [entry, middle + 1]
    else last = middle - 1
  }
  return { index: common.index, appendedAtMs: common.appendedAtMs }
}

async function isCommon(
  state: DirectoryState,
  entry: SavedEntry,
  running: RunningLedger | undefined,
): Promise<boolean> {
  const other = await running?.entryAt(entry.index)
  return (
    other?.appendedAtMs === entry.appendedAtMs && (await state.readBytes(entry))?.equals(other.body) === true
  )
}
