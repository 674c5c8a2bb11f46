/**
 * The file `log/checkpoint`: all table rows after one entry. With the later entries, it rebuilds the tables once
 * retention has removed the start of the log. It is replaced atomically, and read and written one page at a time.
 *
 * ```
 *  0  u32  magic "DLCP"
 *  4  u32  format version, 1
 *  8  u64  index of the last entry applied to the rows
 * 16  u32  CRC-32 of the 16 bytes before it
 * 20       frames: u32 length of a page of rows (snapshot/row-pages.ts), u32 chain, the page
 * ```
 *
 * The chain is the CRC-32 of the page's own checksum, continued from the previous chain or from the header's CRC-32. A
 * misplaced page, or one of an earlier checkpoint, breaks it. The file ends with the page that is marked as the last.
 */
import { type LogIndex, logIndex } from '../../base/brand.ts'
import { BytesError, Reader, Writer } from '../../base/bytes.ts'
import { crc32 } from '../../base/crc32.ts'
import { BrokerError } from '../../base/errors.ts'
import type { Disk, DiskFile, KvRows } from '../../base/ports.ts'
import { readIfReadable } from '../../store/read-fully.ts'
import { LOG_FOLDER } from '../log/files/segment.ts'
import { decodePage, encodePage, type Row, type RowPage } from '../snapshot/row-pages.ts'

const NAME = 'checkpoint'
const NEW_NAME = `${NAME}.new`
/** Relative to the data directory. */
export const CHECKPOINT_PATH = `${LOG_FOLDER}/${NAME}`
/** "DLCP". */
export const CHECKPOINT_MAGIC = 0x444c4350

const VERSION = 1
const CRC_AT = 16
const HEADER_BYTES = 20
const FRAME_HEADER_BYTES = 8
/** A page is closed once its rows exceed this size. */
const PAGE_BYTES = 512 * 1024
/** A longer page indicates corruption. No row comes near this size. */
const PAGE_BYTES_MAX = 64 * 1024 * 1024
/** Unsynced bytes are bounded, so that the last sync does not stall the syncs of the log. */
const SYNC_EVERY_BYTES = 16 * 1024 * 1024

/**
 * Replaces the checkpoint durably and returns its size. `beforeWrite` receives the size of each write, and
 * `beforeReplace` the rows of the new file; either may reject to cancel. After any rejection the previous checkpoint is
 * still in place.
 */
export async function writeCheckpoint(
  disk: Disk,
  index: LogIndex,
  rows: KvRows,
  beforeWrite: (bytes: number) => Promise<void> = () => Promise.resolve(),
  beforeReplace: (written: KvRows) => Promise<void> = () => Promise.resolve(),
): Promise<number> {
  const path = `${LOG_FOLDER}/${NEW_NAME}`
  const file = await disk.open(path, { create: true })
  let size = 0
  try {
    await file.truncate(0)
    const header = new Writer(HEADER_BYTES).uint32(CHECKPOINT_MAGIC).uint32(VERSION).uint64(index)
    let chain = crc32(header.done())
    await file.write([header.uint32(chain).done()], 0)
    size = HEADER_BYTES
    let syncedSize = 0
    for await (const page of pagesOf(rows)) {
      chain = chained(page, chain)
      await beforeWrite(FRAME_HEADER_BYTES + page.byteLength)
      await file.write(
        [new Writer(FRAME_HEADER_BYTES).uint32(page.byteLength).uint32(chain).done(), page],
        size,
      )
      size += FRAME_HEADER_BYTES + page.byteLength
      if (size - syncedSize < SYNC_EVERY_BYTES) continue
      await file.sync()
      syncedSize = size
    }
    await file.sync()
    await beforeReplace(rowsOf(file))
  } catch (error) {
    await file.close()
    await disk.remove(path)
    throw error
  }
  await file.close()
  await disk.rename(path, CHECKPOINT_PATH)
  await disk.syncFolder(LOG_FOLDER)
  return size
}

/** The index in the header; `undefined` when the file is missing or its header is not valid. */
export async function readCheckpointIndex(disk: Disk): Promise<LogIndex | undefined> {
  if (!(await disk.list(LOG_FOLDER)).includes(NAME)) return undefined
  const file = await disk.open(CHECKPOINT_PATH, { create: false })
  try {
    return (await readHeader(file))?.index
  } finally {
    await file.close()
  }
}

/** All rows, in chunks. Throws DATA_DAMAGED at the first page that is damaged or missing. */
export async function* readCheckpointRows(disk: Disk): AsyncGenerator<readonly Row[]> {
  const file = await disk.open(CHECKPOINT_PATH, { create: false })
  try {
    yield* rowsOf(file)
  } finally {
    await file.close()
  }
}

/** Removes the checkpoint and any unfinished one. The caller syncs the directory if the removal must be durable. */
export async function removeCheckpoint(disk: Disk): Promise<void> {
  for (const name of await disk.list(LOG_FOLDER)) {
    if (name === NAME || name === NEW_NAME) await disk.remove(`${LOG_FOLDER}/${name}`)
  }
}

async function* rowsOf(file: DiskFile): AsyncGenerator<readonly Row[]> {
  let chain = (await readHeader(file))?.crc
  if (chain === undefined) throw damaged(0)
  for (let at = HEADER_BYTES; ;) {
    const frame = new Reader(await readExactly(file, FRAME_HEADER_BYTES, at))
    const length = frame.uint32()
    if (length > PAGE_BYTES_MAX) throw damaged(at)
    const bytes = await readExactly(file, length, at + FRAME_HEADER_BYTES)
    chain = chained(bytes, chain)
    if (frame.uint32() !== chain) throw damaged(at)
    const page = decoded(bytes, at)
    yield page.rows
    if (page.isLast) return
    at += FRAME_HEADER_BYTES + length
  }
}

async function* pagesOf(chunks: KvRows): AsyncGenerator<Uint8Array> {
  let rows: Row[] = []
  let bytes = 0
  for await (const chunk of chunks) {
    for (const row of chunk) {
      rows.push(row)
      bytes += row[0].byteLength + row[1].byteLength
      if (bytes < PAGE_BYTES) continue
      yield encodePage({ isLast: false, rows })
      rows = []
      bytes = 0
    }
  }
  yield encodePage({ isLast: true, rows })
}

function chained(page: Uint8Array, previous: number): number {
  return crc32(page.subarray(0, 4), previous)
}

async function readHeader(
  file: DiskFile,
): Promise<{ readonly index: LogIndex; readonly crc: number } | undefined> {
  const bytes = await readIfReadable(file, new Uint8Array(HEADER_BYTES), 0)
  if (bytes?.byteLength !== HEADER_BYTES) return undefined
  const crc = crc32(bytes.subarray(0, CRC_AT))
  if (new Reader(bytes, CRC_AT).uint32() !== crc) return undefined
  const reader = new Reader(bytes)
  if (reader.uint32() !== CHECKPOINT_MAGIC || reader.uint32() !== VERSION) return undefined
  return { index: logIndex(reader.uint64()), crc }
}

async function readExactly(file: DiskFile, length: number, at: number): Promise<Uint8Array> {
  const bytes = await readIfReadable(file, new Uint8Array(length), at)
  if (bytes?.byteLength !== length) throw damaged(at)
  return bytes
}

function decoded(bytes: Uint8Array, at: number): RowPage {
  try {
    return decodePage(bytes)
  } catch (error) {
    throw error instanceof BytesError ? damaged(at) : error
  }
}

function damaged(offset: number): BrokerError {
  return new BrokerError('DATA_DAMAGED', `${CHECKPOINT_PATH} is damaged at offset ${offset}`)
}
