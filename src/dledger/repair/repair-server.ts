/**
 * Serves the repair requests of peers with durable, freshly verified records. It never triggers a repair itself, so
 * that two members with the same corrupt record do not wait for each other.
 */
import { logIndex, type LogIndex } from '../../base/brand.ts'
import { BrokerError } from '../../base/errors.ts'
import type { RecordIndex, RecordLocation } from '../log/log-index.ts'
import { isDamage, type Located, type LogReader } from '../log/log-reader.ts'
import type { FetchedLog } from './repair-codec.ts'

export interface ServedLog {
  readonly index: RecordIndex
  readonly reader: LogReader
  /** The last record that is durable. */
  readonly durableIndex: () => number
  /** The last entry that this member knows to be committed. */
  readonly committedIndex: () => number
}

/**
 * The records from `first` that fit `bytesMax`: at least one, or none if this log does not have `first`. Throws
 * DATA_DAMAGED if the first one is corrupt here too, and CANCELLED after a concurrent truncation.
 */
export async function serveLog(log: ServedLog, first: LogIndex, bytesMax: number): Promise<FetchedLog> {
  const durableIndex = log.durableIndex()
  const commitIndex = logIndex(Math.min(log.committedIndex(), durableIndex))
  const lastTerm = log.index.termOf(Math.max(durableIndex, log.index.base.index))
  if (first <= log.index.base.index || first > durableIndex) {
    return { commitIndex, lastTerm, records: new Uint8Array(0) }
  }
  const { locations, bytes } = await locate(log, first, durableIndex, bytesMax)
  const records = Buffer.allocUnsafe(bytes)
  try {
    await log.reader.readAsIs(locations, records)
    return { commitIndex, lastTerm, records }
  } catch (error) {
    if (!isDamage(error) || locations.length === 1) throw damagedHere(error)
    return { commitIndex, lastTerm, records: await intactPrefix(log, locations) }
  }
}

/** Where an index page cannot be loaded, the answer ends with the page of the first record. */
async function locate(log: ServedLog, first: number, last: number, bytesMax: number): Promise<Located> {
  const page = log.index.summaryOf(first)
  const pageLast = Math.min(last, page.firstIndex + page.count - 1)
  try {
    return await log.reader.locateAsIs(first, last, bytesMax)
  } catch (error) {
    if (!isDamage(error) || pageLast === last || first <= log.index.base.index) throw damagedHere(error)
    return locate(log, first, pageLast, bytesMax)
  }
}

/** Reads records one by one, up to the first corrupt one. */
async function intactPrefix(log: ServedLog, locations: readonly RecordLocation[]): Promise<Uint8Array> {
  const records: Uint8Array[] = []
  for (const location of locations) {
    if (location.index <= log.index.base.index || location.index > log.durableIndex()) {
      throw new BrokerError('CANCELLED', 'the record was removed while those before it were read')
    }
    const record = Buffer.allocUnsafe(location.size)
    try {
      await log.reader.readAsIs([location], record)
    } catch (error) {
      if (!isDamage(error) || records.length === 0) throw damagedHere(error)
      break
    }
    records.push(record)
  }
  return Buffer.concat(records)
}

function damagedHere(error: unknown): unknown {
  if (!isDamage(error)) return error
  return new BrokerError('DATA_DAMAGED', 'the record is damaged on this member too', { cause: error })
}
