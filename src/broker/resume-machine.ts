/**
 * Loads the machine at the start of a member without reading the queue pages that have a summary, and keeps the summaries
 * up to date (page-summaries.ts). Summaries are never trusted: with the rows that are read they must add up to the digest,
 * or all rows are read. A page that is skipped here is verified against its sum whenever it is read later.
 */
import { BrokerError } from '../base/errors.ts'
import type { Kv, KvRows, KvWrite } from '../base/ports.ts'
import { type LoadedMachine, loadVerifiedMachine, machineOf } from './load-machine.ts'
import type { QueueNumber } from './machine/commands.ts'
import { type BrokerMachine, MACHINE_ROWS_END, MACHINE_ROWS_START } from './machine/index.ts'
import {
  type PageSummary,
  readPageSummary,
  SUMMARIES_END,
  SUMMARIES_START,
  SUMMARY_PAGES,
} from './machine/queue/page-summaries.ts'
import { pageRowKey } from './machine/rows/tables.ts'

/** Consecutive pages `[start, end)` of a queue that have summaries. */
interface PageRange {
  readonly queue: QueueNumber
  readonly start: number
  end: number
}

/** As `loadVerifiedMachine`, except that damage of a summarized page is not found. Writes the summaries that are missing. */
export async function resumeMachine(kv: Kv): Promise<LoadedMachine> {
  const summaries = await readSummaries(kv)
  const ranges = rangesOf(summaries)
  const loaded = summaries.length === 0 ? undefined : await loadWithout(kv, ranges, summaries)
  if (loaded === undefined) return loadAndSummarize(kv)
  const byQueue = new Map<QueueNumber, PageRange[]>()
  for (const range of ranges) byQueue.set(range.queue, [...(byQueue.get(range.queue) ?? []), range])
  const isStored = (queue: QueueNumber, page: number): boolean =>
    byQueue.get(queue)?.some(({ start, end }) => start <= page && page < end) === true
  await write(kv, [...loaded.machine.pageSummaries.missing(isStored)])
  return loaded
}

/** The store for the rows that `machine` drains: each batch also changes the summaries of its pages. */
export function withPageSummaries(kv: Kv, machine: BrokerMachine): Kv {
  return {
    get: (key) => kv.get(key),
    batch: (rows) => kv.batch(rows.concat(machine.pageSummaries.changedBy(rows))),
    sync: () => kv.sync(),
    scan: (start, end) => kv.scan(start, end),
    snapshot: () => kv.snapshot(),
    close: () => kv.close(),
  }
}

/** Reads all rows, and replaces all summaries. */
async function loadAndSummarize(kv: Kv): Promise<LoadedMachine> {
  const loaded = await loadVerifiedMachine(kv)
  const deletions: KvWrite[] = []
  for await (const rows of kv.scan(SUMMARIES_START, SUMMARIES_END)) {
    for (const [key] of rows) deletions.push({ key, value: null })
  }
  await write(kv, [...deletions, ...loaded.machine.pageSummaries.missing(() => false)])
  return loaded
}

/** The intact summaries in key order. The pages of a damaged one are read. */
async function readSummaries(kv: Kv): Promise<PageSummary[]> {
  const summaries: PageSummary[] = []
  for await (const rows of kv.scan(SUMMARIES_START, SUMMARIES_END)) {
    for (const [key, value] of rows) {
      const summary = readPageSummary(key, value)
      if (summary !== undefined) summaries.push(summary)
    }
  }
  return summaries
}

function rangesOf(summaries: readonly PageSummary[]): PageRange[] {
  const ranges: PageRange[] = []
  for (const { queue, firstPage } of summaries) {
    const last = ranges.at(-1)
    if (last?.queue === queue && last.end === firstPage) last.end += SUMMARY_PAGES
    else ranges.push({ queue, start: firstPage, end: firstPage + SUMMARY_PAGES })
  }
  return ranges
}

/** `undefined` unless the summaries and the other rows are exactly one state. Only a full scan can tell which is wrong. */
async function loadWithout(
  kv: Kv,
  ranges: readonly PageRange[],
  summaries: readonly PageSummary[],
): Promise<LoadedMachine | undefined> {
  try {
    const loaded = await machineOf(rowsOutside(kv, ranges), summaries)
    return loaded.problems.length === 0 ? loaded : undefined
  } catch (error) {
    // A damaged row can make the loader fail in any way.
    if (error instanceof BrokerError) throw error
    return undefined
  }
}

async function* rowsOutside(kv: Kv, ranges: readonly PageRange[]): KvRows {
  let from: Uint8Array = MACHINE_ROWS_START
  for (const { queue, start, end } of ranges) {
    yield* kv.scan(from, pageRowKey(queue, start))
    from = pageRowKey(queue, end)
  }
  yield* kv.scan(from, MACHINE_ROWS_END)
}

async function write(kv: Kv, writes: readonly KvWrite[]): Promise<void> {
  if (writes.length > 0) await kv.batch(writes)
}
