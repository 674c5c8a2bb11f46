/**
 * Truncates LevelDB's write-ahead logs at the first missing batch before LevelDB opens them. A power failure may lose
 * any part of the unsynced batches. LevelDB skips unreadable records and continues after them, so it would otherwise
 * recover later batches without earlier ones: a state that never existed.
 *
 * The format follows LevelDB's `doc/log_format.md` and `WriteBatch`: 32 KiB blocks of record fragments, with all
 * numbers little-endian. The remainder of a block is filled with zeros if it is too short for a header.
 *
 * ```
 * 0  u32  CRC-32C of type and content, masked
 * 4  u16  length of the content
 * 6  u8   type: 1 a whole record, 2 its first fragment, 3 a middle fragment, 4 the last
 * 7       content. A record is a batch: u64 sequence number, u32 row count, the rows.
 * ```
 */
import { open, readdir, readFile, rm, truncate } from 'node:fs/promises'
import { join } from 'node:path'
import { ignoreMissing } from './has-code.ts'
import { maskedCrc } from './level-crc.ts'
import { NodeDisk } from './node-disk.ts'

const BLOCK_BYTES = 32_768
const HEAD_BYTES = 7
const WHOLE = 1
const FIRST = 2
const LAST = 4
/** A batch header holds the sequence number and the row count. Sequence numbers stay far below 2^48. */
const BATCH_HEAD_BYTES = 12
const SEQUENCE_BYTES = 6
const COUNT_AT = 8

/** The intact prefix of a log: its leading batches with consecutive sequence numbers. */
interface IntactPrefix {
  /** The position after the last of these batches. */
  readonly end: number
  /** The sequence number of the next batch; 0 if no batch precedes it. */
  readonly next: number
  /** Whether there is a gap: the bytes that follow are neither the next batch nor a prefix of it. */
  readonly isCut: boolean
}

/** Discards everything from the first missing batch on in the directory's logs. No process may have them open. */
export async function cutAtGap(folder: string): Promise<void> {
  const names = await logsIn(folder)
  let next: number | undefined
  for (const [n, name] of names.entries()) {
    const path = join(folder, name)
    const intact = intactPrefix(await readFile(path), next)
    if (intact.isCut) {
      for (const later of names.slice(n + 1).reverse()) await rm(join(folder, later))
      return truncate(path, intact.end)
    }
    next = intact.next
  }
}

/**
 * Makes all previously written batches durable. LevelDB's own synced write covers only its newest log, while the
 * previous one may still be being flushed to a table. A log that has been deleted is already durable as a table.
 */
export async function syncLogs(folder: string): Promise<void> {
  for (const name of await logsIn(folder)) {
    const log = await open(join(folder, name), 'r+').catch(ignoreMissing)
    try {
      await log?.datasync()
    } finally {
      await log?.close()
    }
  }
  await new NodeDisk(folder).syncFolder('')
}

/** The records of a file in the log format, up to the first that is torn or damaged. */
export function* recordsOf(log: Buffer): Generator<Buffer> {
  let fragments: Buffer[] = []
  for (let at = 0; at + HEAD_BYTES <= log.byteLength;) {
    const end = at + HEAD_BYTES + log.readUInt16LE(at + 4)
    if (end > log.byteLength || log.readUInt32LE(at) !== maskedCrc(log.subarray(at + 6, end))) return
    fragments.push(log.subarray(at + HEAD_BYTES, end))
    if (log[at + 6] === WHOLE || log[at + 6] === LAST) {
      yield Buffer.concat(fragments)
      fragments = []
    }
    const room = BLOCK_BYTES - (end % BLOCK_BYTES)
    at = room < HEAD_BYTES ? end + room : end
  }
}

/** Oldest first. */
async function logsIn(folder: string): Promise<string[]> {
  return (await readdir(folder)).filter((name) => name.endsWith('.log')).sort()
}

/** `next` is the sequence number that the first batch must have. By default any is accepted. */
function intactPrefix(log: Buffer, next = -1): IntactPrefix {
  let [at, end, sequence] = [0, 0, next]
  let head: Buffer | undefined
  for (;;) {
    const room = BLOCK_BYTES - (at % BLOCK_BYTES) - HEAD_BYTES
    if (room < 0) {
      at += room + HEAD_BYTES
      continue
    }
    const intact = { end, next: Math.max(0, sequence) }
    if (at + HEAD_BYTES > log.byteLength) return { ...intact, isCut: false }
    const [length, type] = [log.readUInt16LE(at + 4), log[at + 6] ?? 0]
    const content = log.subarray(at + HEAD_BYTES, at + HEAD_BYTES + length)
    if (length <= room && content.byteLength < length) return { ...intact, isCut: false }
    const begins = type === WHOLE || type === FIRST
    const fits = length <= room && type >= WHOLE && type <= LAST && begins === (head === undefined)
    if (!fits || log.readUInt32LE(at) !== maskedCrc(log.subarray(at + 6, at + HEAD_BYTES + length))) {
      return { ...intact, isCut: true }
    }
    head = Buffer.concat([head ?? Buffer.alloc(0), content.subarray(0, BATCH_HEAD_BYTES)])
    at += HEAD_BYTES + length
    if (type !== WHOLE && type !== LAST) continue
    const own = head.readUIntLE(0, SEQUENCE_BYTES)
    if (sequence >= 0 && own !== sequence) return { ...intact, isCut: true }
    sequence = own + head.readUInt32LE(COUNT_AT)
    head = undefined
    end = at
  }
}
