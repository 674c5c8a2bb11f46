/**
 * Encodes and decodes one frame. Integers are big-endian, and text is UTF-8.
 *
 *   frame          i32 length of the rest, u8 header encoding (0 JSON, 1 binary), u24 header length, header, body
 *   JSON header    {code, flag, language, version, opaque, remark?, extFields?}
 *   binary header  i16 code, u8 language, i16 version, i32 opaque, i32 flag, i32 length + remark, i32 length + fields
 *   binary field   i16 length + key, i32 length + value
 *
 * Pure.
 */
import { BytesError } from '../../../base/bytes.ts'
import { FIELD_NAME_LENGTH_MAX } from '../../../base/limits.ts'
import { jsonExcess } from '../../../base/text/json-text.ts'
import { type Command, type Fields, type HeaderEncoding, type Request, SERVER_VERSION } from './command.ts'
import { JsonWriter } from './json-writer.ts'

/** The length field, and the field with the header's encoding and length. */
export const PREFIX_BYTES = 8
/** The largest frame, with its length field. Java clients drop the connection on a larger one. */
export const FRAME_BYTES_MAX = 16 * 1024 * 1024
/** The largest header. 32 KiB of message properties fit even if JSON escapes every byte. */
export const HEADER_BYTES_MAX = 256 * 1024
/** The most header fields of a frame. */
export const FIELDS_MAX = 256

/** `LanguageCode`, by number. */
const LANGUAGES = 'JAVA CPP DOTNET PYTHON DELPHI ERLANG RUBY OTHER HTTP GO PHP OMS RUST NODE_JS'.split(' ')
const OTHER_LANGUAGE = 7
const BINARY_FIXED_BYTES = 21
const NO_FIELDS: Fields = Object.freeze({})
const NO_CHUNKS: readonly Uint8Array[] = []
const json = new JsonWriter()

/** The size of the frame whose prefix is at `at`. Throws `BytesError` if the prefix is invalid or over a limit. */
export function frameBytesAt(bytes: Buffer, at: number): number {
  const frameBytes = bytes.readUInt32BE(at) + 4
  const encoding = bytes.readUInt8(at + 4)
  const headerBytes = bytes.readUIntBE(at + 5, 3)
  if (frameBytes > FRAME_BYTES_MAX) throw new BytesError(`a frame has at most ${FRAME_BYTES_MAX} bytes`)
  if (encoding > 1) throw new BytesError(`the header encoding ${encoding} is unknown`)
  if (headerBytes > HEADER_BYTES_MAX) throw new BytesError(`a header has at most ${HEADER_BYTES_MAX} bytes`)
  if (PREFIX_BYTES + headerBytes > frameBytes) throw new BytesError('the header is longer than its frame')
  return frameBytes
}

/** Decodes the whole frame from `start` to `end`. The body is a view of `bytes`. Throws `BytesError`. */
export function decodeFrame(bytes: Buffer, start = 0, end = bytes.length): Command {
  const headerStart = start + PREFIX_BYTES
  if (headerStart > end || bytes.readUInt32BE(start) !== end - start - 4) {
    throw new BytesError('the frame does not have its stated length')
  }
  const headerEnd = headerStart + bytes.readUIntBE(start + 5, 3)
  if (headerEnd > end) throw new BytesError('the header is longer than its frame')
  const body = bytes.subarray(headerEnd, end)
  return bytes[start + 4] === 0
    ? decodeJson(bytes.toString('utf8', headerStart, headerEnd), body)
    : decodeBinary(bytes, headerStart, headerEnd, body)
}

/** The size of a frame up to its body, from its valid prefix. */
export function headBytesOf(prefix: Buffer): number {
  return PREFIX_BYTES + prefix.readUIntBE(5, 3)
}

/** Decodes a frame up to its body, as a command with an empty body. Changes `head`. Throws `BytesError`. */
export function decodeHead(head: Buffer): Command {
  head.writeUInt32BE(head.length - 4, 0)
  return decodeFrame(head)
}

/** The frame up to its body, which is `chunksOf(request)`. */
export function encodeHead(request: Request, opaque: number, flag: number, encoding: HeaderEncoding): Buffer {
  const head = encoding === 'json' ? jsonHead(request, opaque, flag) : binaryHead(request, opaque, flag)
  head.writeUInt32BE(head.length - 4 + bodyBytesOf(request), 0)
  head[4] = encoding === 'json' ? 0 : 1
  head.writeUIntBE(head.length - PREFIX_BYTES, 5, 3)
  return head
}

/** A whole frame in one buffer. */
export function encodeFrame(
  request: Request,
  opaque: number,
  flag: number,
  encoding: HeaderEncoding,
): Buffer {
  return Buffer.concat([encodeHead(request, opaque, flag, encoding), ...chunksOf(request)])
}

/** The chunks of the body. */
export function chunksOf({ body }: Request): readonly Uint8Array[] {
  if (body === undefined) return NO_CHUNKS
  return body instanceof Uint8Array ? [body] : body
}

/** The size of the body. */
export function bodyBytesOf({ body }: Request): number {
  if (body === undefined) return 0
  if (body instanceof Uint8Array) return body.byteLength
  let bytes = 0
  for (const chunk of body) bytes += chunk.byteLength
  return bytes
}

function decodeJson(text: string, body: Buffer): Command {
  const excess = text.length > FIELD_NAME_LENGTH_MAX ? jsonExcess(text) : undefined
  if (excess !== undefined) throw new BytesError(`the header ${excess}`)
  let header: unknown
  try {
    header = JSON.parse(text)
  } catch {
    throw new BytesError('the header is not valid JSON')
  }
  if (!isRecord(header)) throw new BytesError('the header is not a JSON object')
  const { code, opaque, flag, language, version, remark, extFields } = header
  return {
    code: int32(code, 'code'),
    opaque: int32(opaque ?? 0, 'opaque'),
    flag: int32(flag ?? 0, 'flag'),
    language: languageOf(language),
    version: int32(version ?? 0, 'version'),
    remark: typeof remark === 'string' ? remark : '',
    fields: jsonFields(extFields),
    body,
    encoding: 'json',
  }
}

/** The C++ client writes some values as numbers, which Java reads as text. */
function jsonFields(fields: unknown): Fields {
  if (fields === undefined || fields === null) return NO_FIELDS
  if (!isRecord(fields)) throw new BytesError('extFields is not a JSON object')
  let count = 0
  for (const name in fields) {
    if (++count > FIELDS_MAX) throw new BytesError(`a header has at most ${FIELDS_MAX} fields`)
    const value = fields[name]
    if (typeof value === 'string') continue
    if (typeof value === 'number' || typeof value === 'boolean') fields[name] = String(value)
    else if (value === null) Reflect.deleteProperty(fields, name)
    else throw new BytesError('a header field is not text')
  }
  return fields as Fields
}

function languageOf(language: unknown): string {
  if (typeof language === 'number') return LANGUAGES[language] ?? 'OTHER'
  return typeof language === 'string' && LANGUAGES.includes(language) ? language : 'OTHER'
}

function int32(value: unknown, name: string): number {
  if (typeof value === 'number' && (value | 0) === value) return value | 0
  throw new BytesError(`the header's ${name} is not a 32-bit integer`)
}

function isRecord(value: unknown): value is Record<string, unknown> {
  return typeof value === 'object' && value !== null && !Array.isArray(value)
}

function decodeBinary(bytes: Buffer, start: number, end: number, body: Buffer): Command {
  const remarkEnd = endOf(bytes, start + 13, 4, end)
  if (endOf(bytes, remarkEnd, 4, end) !== end) throw new BytesError('bytes follow the header fields')
  const fields: Record<string, string> = {}
  for (let at = remarkEnd + 4, count = 1; at < end; count++) {
    if (count > FIELDS_MAX) throw new BytesError(`a header has at most ${FIELDS_MAX} fields`)
    const keyEnd = endOf(bytes, at, 2, end)
    if (keyEnd - at - 2 > FIELD_NAME_LENGTH_MAX)
      throw new BytesError(`the header has a name of more than ${FIELD_NAME_LENGTH_MAX} bytes`)
    const valueEnd = endOf(bytes, keyEnd, 4, end)
    fields[bytes.toString('utf8', at + 2, keyEnd)] = bytes.toString('utf8', keyEnd + 4, valueEnd)
    at = valueEnd
  }
  return {
    code: bytes.readUInt16BE(start),
    opaque: bytes.readInt32BE(start + 5),
    flag: bytes.readInt32BE(start + 9),
    language: languageOf(bytes[start + 2]),
    version: bytes.readUInt16BE(start + 3),
    remark: bytes.toString('utf8', start + 17, remarkEnd),
    fields,
    body,
    encoding: 'binary',
  }
}

/** The end of the item whose length field of `lengthBytes` is at `at`. */
function endOf(bytes: Buffer, at: number, lengthBytes: number, end: number): number {
  const itemEnd = at + lengthBytes > end ? end + 1 : at + lengthBytes + bytes.readUIntBE(at, lengthBytes)
  if (itemEnd > end) throw new BytesError('a length points past the end of the header')
  return itemEnd
}

function jsonHead(
  { code, remark, fields, language, version }: Request,
  opaque: number,
  flag: number,
): Buffer {
  json.start(PREFIX_BYTES).raw('{"code":').raw(`${code}`).raw(',"flag":').raw(`${flag}`)
  json.raw(',"language":').quoted(language ?? 'JAVA')
  json.raw(',"opaque":').raw(`${opaque}`)
  json.raw(',"version":').raw(`${version ?? SERVER_VERSION}`)
  if (remark !== undefined && remark !== '') json.raw(',"remark":').quoted(remark)
  // Java leaves a response header undecoded if extFields is absent.
  json.raw(',"extFields":{')
  let separator = ''
  for (const name in fields) {
    const value = fields[name]
    if (value === undefined) continue
    json.raw(separator).quoted(name).raw(':').quoted(`${value}`)
    separator = ','
  }
  return json.raw('},"serializeTypeCurrentRPC":"JSON"}').done()
}

function binaryHead(
  { code, remark = '', fields, language, version }: Request,
  opaque: number,
  flag: number,
): Buffer {
  let size = PREFIX_BYTES + BINARY_FIXED_BYTES + Buffer.byteLength(remark)
  for (const name in fields) {
    const value = fields[name]
    if (value !== undefined) size += 6 + Buffer.byteLength(name) + Buffer.byteLength(String(value))
  }
  const head = Buffer.allocUnsafe(size)
  const languageCode = LANGUAGES.indexOf(language ?? 'JAVA')
  head.writeUInt16BE(code & 0xffff, 8)
  head[10] = languageCode < 0 ? OTHER_LANGUAGE : languageCode
  head.writeUInt16BE((version ?? SERVER_VERSION) & 0xffff, 11)
  head.writeInt32BE(opaque, 13)
  head.writeInt32BE(flag, 17)
  let at = writeText(head, 21, 4, remark)
  at = head.writeUInt32BE(size - at - 4, at)
  for (const name in fields) {
    const value = fields[name]
    if (value !== undefined) at = writeText(head, writeText(head, at, 2, name), 4, String(value))
  }
  return head
}

function writeText(head: Buffer, at: number, lengthBytes: number, text: string): number {
  const bytes = head.write(text, at + lengthBytes)
  return head.writeUIntBE(bytes, at, lengthBytes) + bytes
}
