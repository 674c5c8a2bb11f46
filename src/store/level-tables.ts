/**
 * Verifies the block checksums of LevelDB's table files (table-verifier.ts says when). The binding never verifies them, and
 * LevelDB aborts the process on some damaged blocks, which would repeat at every start.
 *
 * The formats are those of `doc/table_format.md`, `doc/log_format.md` and `db/version_edit.cc` of LevelDB 1.20. A table ends
 * with a footer that locates the metaindex and index blocks, whose values locate all other blocks. Each block is followed
 * by u8 compression type and u32 checksum. The manifest is a log of edits that add and delete table files.
 */
import { readFile } from 'node:fs/promises'
import { join } from 'node:path'
import { BytesError } from '../base/bytes.ts'
import { hasCode, ignoreMissing } from './has-code.ts'
import { maskedCrc } from './level-crc.ts'
import { recordsOf } from './level-log.ts'

const FOOTER_BYTES = 48
const TRAILER_BYTES = 5
const SNAPPY = 1

const EDIT_COMPARATOR = 1
const EDIT_COMPACT_POINTER = 5
const EDIT_DELETED_FILE = 6
const EDIT_NEW_FILE = 7

/** LevelDB appends the sequence number and type to each key. */
const KEY_TRAILER_BYTES = 8

/** A table file in use. It holds no keys outside of `firstKey` to `lastKey`. */
export interface TableFile {
  readonly name: string
  readonly size: number
  readonly firstKey: Buffer
  readonly lastKey: Buffer
}

/** Reads the whole file. */
export async function verifyTableFile(
  folder: string,
  { name, size }: TableFile,
): Promise<'intact' | 'damaged' | 'missing'> {
  try {
    const table = await readFile(join(folder, name))
    if (table.byteLength !== size) return 'damaged'
    verifyTable(table)
    return 'intact'
  } catch (error) {
    if (error instanceof BytesError || hasCode(error, 'EIO')) return 'damaged'
    if (hasCode(error, 'ENOENT')) return 'missing'
    throw error
  }
}

/**
 * The table files in the manifest, newest first. Other files are leftovers of a crash and may be torn. A corrupt
 * manifest is read up to the corruption, because LevelDB verifies that file itself.
 */
export async function liveTables(folder: string): Promise<TableFile[]> {
  const files = new Map<number, TableFile>()
  const current = (await readFile(join(folder, 'CURRENT'), 'latin1').catch(ignoreMissing)) ?? ''
  if (!/^MANIFEST-\d+\n$/.test(current)) return []
  for (const record of recordsOf(await readFile(join(folder, current.trim())))) {
    // An edit lists its deletions first, so a file that moves to another level stays.
    for (const edit = new Cursor(record); !edit.isAtEnd;) {
      const tag = edit.varint()
      // A length, a level, or the one number of any other field.
      const first = edit.varint()
      if (tag === EDIT_COMPARATOR) edit.take(first)
      else if (tag === EDIT_COMPACT_POINTER) edit.take(edit.varint())
      else if (tag === EDIT_DELETED_FILE) files.delete(edit.varint())
      else if (tag === EDIT_NEW_FILE) {
        const [number, size] = [edit.varint(), edit.varint()]
        const firstKey = edit.take(edit.varint()).subarray(0, -KEY_TRAILER_BYTES)
        const lastKey = edit.take(edit.varint()).subarray(0, -KEY_TRAILER_BYTES)
        files.set(number, { name: `${String(number).padStart(6, '0')}.ldb`, size, firstKey, lastKey })
      }
    }
  }
  return [...files].sort(([one], [other]) => other - one).map(([, file]) => file)
}

/** Throws `BytesError`. */
function verifyTable(table: Buffer): void {
  const footer = new Cursor(table.subarray(-FOOTER_BYTES))
  for (const block of [verifiedBlock(table, footer), verifiedBlock(table, footer)]) {
    const content = block.at(-1) === SNAPPY ? uncompressed(block.subarray(0, -1)) : block.subarray(0, -1)
    const restartCount = content.readUInt32LE(content.byteLength - 4)
    for (const entries = new Cursor(content.subarray(0, -4 * (restartCount + 1))); !entries.isAtEnd;) {
      const [, keyLength, valueLength] = [entries.varint(), entries.varint(), entries.varint()]
      entries.take(keyLength)
      verifiedBlock(table, new Cursor(entries.take(valueLength)))
    }
  }
}

/** Reads the offset and size of a block from `handle`. Returns the block with its compression type. */
function verifiedBlock(table: Buffer, handle: Cursor): Buffer {
  const start = handle.varint()
  const end = start + handle.varint()
  if (end + TRAILER_BYTES > table.byteLength) throw new BytesError('a block lies outside its file')
  const block = table.subarray(start, end + 1)
  if (table.readUInt32LE(end + 1) !== maskedCrc(block)) throw new BytesError('block checksum mismatch')
  return block
}

/** Snappy, by its `format_description.txt`. The input has passed its checksum. */
function uncompressed(compressed: Buffer): Buffer {
  const input = new Cursor(compressed)
  const output = Buffer.alloc(input.varint())
  for (let at = 0; !input.isAtEnd;) {
    const tag = input.uint(1)
    const [kind, high] = [tag & 3, tag >>> 2]
    if (kind === 0) {
      at += input.take(1 + (high < 60 ? high : input.uint(high - 59))).copy(output, at)
      continue
    }
    const length = kind === 1 ? 4 + (high & 7) : 1 + high
    const distance = kind === 1 ? (high >>> 3) * 256 + input.uint(1) : input.uint(kind === 2 ? 2 : 4)
    // Byte by byte, since source and target may overlap.
    for (const end = at + length; at < end; at++) output[at] = output[at - distance] ?? 0
  }
  return output
}

/** Reads little-endian numbers. Throws `BytesError` at the end of the bytes. */
class Cursor {
  readonly #bytes: Buffer
  #at = 0

  constructor(bytes: Buffer) {
    this.#bytes = bytes
  }

  get isAtEnd(): boolean {
    return this.#at === this.#bytes.byteLength
  }

  take(length: number): Buffer {
    return this.#bytes.subarray(this.#advance(length), this.#at)
  }

  uint(length: number): number {
    return this.#bytes.readUIntLE(this.#advance(length), length)
  }

  varint(): number {
    for (let value = 0, scale = 1; ; scale *= 128) {
      const byte = this.uint(1)
      value += (byte & 0x7f) * scale
      if (byte < 0x80) return value
    }
  }

  #advance(length: number): number {
    const at = this.#at
    if (at + length > this.#bytes.byteLength) throw new BytesError('a field is truncated')
    this.#at += length
    return at
  }
}
