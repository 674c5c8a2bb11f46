/**
 * Batches that are not synced stand in log files of LevelDB, and a power cut may take any part of these. LevelDB passes over
 * what it cannot read and goes on behind it: rows of later batches without those of the ones before, a state that never
 * was. So its logs are cut before it opens them, at the first batch that is missing.
 *
 * The format, from `doc/log_format.md` of LevelDB and `WriteBatch`: blocks of 32 KiB with fragments of records, all numbers
 * little-endian. What is left of a block and too short for a head is filled with zeros.
 *
 * ```
 * 0  u32  CRC-32C of type and content, masked
 * 4  u16  length of the content
 * 6  u8   type: 1 a whole record, 2 its first fragment, 3 one in the middle, 4 the last
 * 7       content. A record is a batch: u64 its sequence, u32 how many rows it changes, the rows.
 * ```
 */
import { open, readdir, readFile, rm, truncate } from 'node:fs/promises'
import { join } from 'node:path'
import { hasCode } from './has-code.ts'
import { maskedCrc } from './level-crc.ts'
import { NodeDisk } from './node-disk.ts'

const BLOCK_BYTES = 32_768
const HEAD_BYTES = 7
const WHOLE = 1
const FIRST = 2
const LAST = 4
/** Of a record: its sequence and its count. A sequence is far below 2^48. */
const BATCH_HEAD_BYTES = 12
const SEQUENCE_BYTES = 6
const COUNT_AT = 8

/** The batches at the begin of a log that follow each other. */
interface Sound {
  /** Where the last of them ends. */
  readonly end: number
  /** The sequence of the next one; 0 when there is none before it. */
  readonly next: number
  /** Something follows that is neither the next batch nor a begin of it: batches between are missing. */
  readonly isCut: boolean
}

/** Leaves of the logs in the folder what was written before the first batch that is missing. No process may use them. */
export async function cutAtGap(folder: string): Promise<void> {
  const names = await logsIn(folder)
  let next: number | undefined
  for (const [n, name] of names.entries()) {
    const path = join(folder, name)
    const sound = soundPart(await readFile(path), next)
    if (sound.isCut) {
      for (const later of names.slice(n + 1).reverse()) await rm(join(folder, later))
      return truncate(path, sound.end)
    }
    next = sound.next
  }
}

/**
 * Makes every batch durable that was written before. LevelDB's own synced write does that for its newest log only, and
 * rows of the one before may still be on their way into a table. A log that is gone by now is durable as a table.
 */
export async function syncLogs(folder: string): Promise<void> {
  for (const name of await logsIn(folder)) {
    const log = await open(join(folder, name), 'r+').catch((error: unknown) => {
      if (hasCode(error, 'ENOENT')) return undefined
      throw error
    })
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
  for (let at = 0; at + HEAD_BYTES <= log.byteLength; ) {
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

/** `next`: the sequence that its first batch must have; any if not given. */
function soundPart(log: Buffer, next = -1): Sound {
  let [at, end, sequence] = [0, 0, next]
  let head: Buffer | undefined
  for (;;) {
    const room = BLOCK_BYTES - (at % BLOCK_BYTES) - HEAD_BYTES
    if (room < 0) {
      at += room + HEAD_BYTES
      continue
    }
    const sound = { end, next: Math.max(0, sequence) }
    if (at + HEAD_BYTES > log.byteLength) return { ...sound, isCut: false }
    const [length, type] = [log.readUInt16LE(at + 4), log[at + 6] ?? 0]
    const content = log.subarray(at + HEAD_BYTES, at + HEAD_BYTES + length)
    if (length <= room && content.byteLength < length) return { ...sound, isCut: false }
    const begins = type === WHOLE || type === FIRST
    const fits = length <= room && type >= WHOLE && type <= LAST && begins === (head === undefined)
    if (!fits || log.readUInt32LE(at) !== maskedCrc(log.subarray(at + 6, at + HEAD_BYTES + length))) {
      return { ...sound, isCut: true }
    }
    head = Buffer.concat([head ?? Buffer.alloc(0), content.subarray(0, BATCH_HEAD_BYTES)])
    at += HEAD_BYTES + length
    if (type !== WHOLE && type !== LAST) continue
    const own = head.readUIntLE(0, SEQUENCE_BYTES)
    if (sequence >= 0 && own !== sequence) return { ...sound, isCut: true }
    sequence = own + head.readUInt32LE(COUNT_AT)
    head = undefined
    end = at
  }
}
