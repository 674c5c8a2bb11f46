/**
 * Decodes header blocks (RFC 7541). The dynamic table lives as long as the connection, so every block must be decoded,
 * even for streams that are closed or refused.
 */
import { headerField, type HeaderField, HeaderList, sizeOf, withValue } from './header-field.ts'
import { STATIC_TABLE } from './hpack-static-table.ts'
import { huffmanText } from './huffman.ts'
import { ConnectionError, HEADER_TABLE_BYTES_DEFAULT, Http2Code } from './protocol.ts'

/** More bits than any acceptable index, size or length needs. */
const INTEGER_BITS_MAX = 28

/** Bounds the literal fields that a connection remembers: their position in the block, and their encoded size. */
const LITERAL_POSITIONS_MAX = 24
const LITERAL_BYTES_MAX = 128
/** Bounds the last list that a connection remembers, and its encoded block. */
const LAST_BYTES_MAX = 2048

/** A literal field that does not depend on the dynamic table, and its encoded bytes. */
interface Literal {
  readonly bytes: Uint8Array
  length: number
  field: HeaderField
}

export class HpackDecoder {
  /** The limit on a header list, with fields sized as in a table (RFC 9113 section 6.5.2). */
  readonly #listBytesMax: number
  /** Newest first. */
  #table: HeaderField[] = []
  #tableBytes = 0
  #tableBytesMax = HEADER_TABLE_BYTES_DEFAULT
  /** By position in the block. Clients that do not index their metadata repeat these bytes in every call. */
  readonly #literals: (Literal | undefined)[] = []
  #lastList: HeaderList | undefined
  // Rule: decoding these bytes now would give `#lastList` and leave the table unchanged.
  #lastBlock: Uint8Array | undefined
  #block: Buffer = Buffer.alloc(0)
  #at = 0

  constructor(listBytesMax: number) {
    this.#listBytesMax = listBytesMax
  }

  /** Decodes one complete block. Throws `ConnectionError` COMPRESSION_ERROR if it is malformed. */
  decode(block: Buffer): HeaderList {
    const last = this.#lastList
    if (last !== undefined && this.#lastBlock?.length === block.length && block.equals(this.#lastBlock))
      return last
    this.#lastBlock = undefined
    this.#block = block
    this.#at = 0
    const fields: HeaderField[] = []
    let bytes = 0
    let begun = false
    while (this.#at < block.length) {
      const first = block[this.#at] as number
      if ((first & 0xe0) === 0x20) {
        if (begun) fail('a table changes its size inside a block')
        this.#resize(this.#integer(5))
        continue
      }
      begun = true
      const field = this.#field(first, fields.length)
      bytes += sizeOf(field)
      if (bytes <= this.#listBytesMax) fields.push(field)
    }
    const tooLarge = bytes > this.#listBytesMax
    const list = new HeaderList(fields, tooLarge, last)
    const isRemembered = !tooLarge && Math.max(bytes, block.length) <= LAST_BYTES_MAX
    this.#lastList = isRemembered ? list : undefined
    // An insertion creates a field object, so a block with the objects of the last list has inserted nothing.
    if (isRemembered && last?.consistsOf(fields) === true) this.#lastBlock = new Uint8Array(block)
    return list
  }

  /** Releases the remembered headers, which an idle connection does not need. */
  shrink(): void {
    this.#literals.length = 0
    this.#lastList = undefined
    this.#lastBlock = undefined
  }

  #field(first: number, position: number): HeaderField {
    // Most fields of a call are an index of one byte.
    if (first > 0x80 && first < 0xff) {
      this.#at++
      return this.#indexed(first - 0x80)
    }
    if ((first & 0x80) !== 0) return this.#indexed(this.#integer(7))
    const isIndexed = (first & 0x40) !== 0
    const known = isIndexed ? undefined : this.#literals[position]
    if (known !== undefined && this.#skips(known)) return known.field
    const start = this.#at
    const nameIndex = this.#integer(isIndexed ? 6 : 4)
    const field =
      nameIndex === 0
        ? headerField(this.#text(), this.#text())
        : withValue(this.#indexed(nameIndex), this.#text())
    if (isIndexed) this.#insert(field)
    else if (nameIndex <= STATIC_TABLE.length) this.#remember(position, start, field)
    return field
  }

  /** Advances past the literal if the block continues with its bytes. */
  #skips({ bytes, length }: Literal): boolean {
    const block = this.#block
    const start = this.#at
    if (start + length > block.length) return false
    for (let i = 0; i < length; i++) if (block[start + i] !== bytes[i]) return false
    this.#at = start + length
    return true
  }

  #remember(position: number, start: number, field: HeaderField): void {
    const block = this.#block
    const length = this.#at - start
    if (position >= LITERAL_POSITIONS_MAX || length > LITERAL_BYTES_MAX) return
    const literal = (this.#literals[position] ??= { bytes: new Uint8Array(LITERAL_BYTES_MAX), length, field })
    for (let i = 0; i < length; i++) literal.bytes[i] = block[start + i] as number
    literal.length = length
    literal.field = field
  }

  #indexed(index: number): HeaderField {
    const field =
      index <= STATIC_TABLE.length ? STATIC_TABLE[index - 1] : this.#table[index - STATIC_TABLE.length - 1]
    return field ?? fail(`there is no field ${index} in the table`)
  }

  #insert(field: HeaderField): void {
    const bytes = sizeOf(field)
    this.#shrink(this.#tableBytesMax - bytes)
    if (bytes > this.#tableBytesMax) return
    this.#table.unshift(field)
    this.#tableBytes += bytes
  }

  #resize(bytesMax: number): void {
    if (bytesMax > HEADER_TABLE_BYTES_DEFAULT) fail('a table is larger than allowed')
    this.#tableBytesMax = bytesMax
    this.#shrink(bytesMax)
  }

  /** Evicts the oldest fields until the table has at most `bytesMax`. */
  #shrink(bytesMax: number): void {
    while (this.#tableBytes > bytesMax) {
      const oldest = this.#table.pop()
      if (oldest === undefined) break
      this.#tableBytes -= sizeOf(oldest)
    }
  }

  /** Reads an integer with a prefix of `prefixBits` bits (section 5.1). */
  #integer(prefixBits: number): number {
    const mask = (1 << prefixBits) - 1
    let value = this.#byte() & mask
    if (value < mask) return value
    for (let shift = 0; ; shift += 7) {
      const byte = this.#byte()
      if (shift > INTEGER_BITS_MAX) fail('a number is too large')
      value += (byte & 0x7f) * 2 ** shift
      if ((byte & 0x80) === 0) return value
    }
  }

  /** Reads a string literal (section 5.2). */
  #text(): string {
    const isHuffman = ((this.#block[this.#at] ?? 0) & 0x80) !== 0
    const length = this.#integer(7)
    const start = this.#at
    const end = start + length
    if (end > this.#block.length) fail('a string extends past the end of its block')
    this.#at = end
    if (isHuffman)
      return huffmanText(this.#block, start, end) ?? fail('a string has an invalid Huffman encoding')
    return this.#block.toString('latin1', start, end)
  }

  #byte(): number {
    if (this.#at >= this.#block.length) fail('a block ends too early')
    return this.#block[this.#at++] as number
  }
}

function fail(message: string): never {
  throw new ConnectionError(Http2Code.compressionError, message)
}
