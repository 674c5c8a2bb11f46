/**
 * Corrects the loader's FileDescriptorProto so that strict readers accept it. It adds JSON field names and file
 * dependencies, marks optional fields, and names map entries after their fields. All other bytes are unchanged. Source:
 * protobuf's descriptor.proto.
 */
import { utf8, utf8Text, Writer } from '../../base/bytes.ts'
import { WIRE_BYTES, WIRE_VARINT, WireReader } from '../../base/encoding/wire.ts'

// The field numbers of FileDescriptorProto, DescriptorProto, FieldDescriptorProto, OneofDescriptorProto and MessageOptions.
const FILE = { dependency: 3, messageType: 4 } as const
const MESSAGE = { name: 1, field: 2, nestedType: 3, options: 7, oneof: 8 } as const
const FIELD = { name: 1, typeName: 6, oneofIndex: 9, jsonName: 10, proto3Optional: 17 } as const
const ONEOF = { name: 1 } as const
const OPTIONS = { mapEntry: 7 } as const

/** Returns the corrected file. `needs` are the names of the files that it depends on. */
export function fixUpFile(bytes: Uint8Array, needs: readonly string[]): Uint8Array {
  const into = new Writer(bytes.byteLength * 2)
  for (const { field, value, raw } of parts(bytes)) {
    if (field === FILE.messageType) into.raw(bytesField(FILE.messageType, fixMessage(value)))
    else into.raw(raw)
  }
  for (const name of needs) into.raw(bytesField(FILE.dependency, utf8(name)))
  return into.done()
}

function fixMessage(bytes: Uint8Array, name?: string): Uint8Array {
  const oneofs = oneofsOf(bytes)
  const entries = entryNames(bytes)
  const into = new Writer(bytes.byteLength * 2)
  for (const { field, value, raw } of parts(bytes)) {
    if (field === MESSAGE.name && name !== undefined) into.raw(bytesField(MESSAGE.name, utf8(name)))
    else if (field === MESSAGE.field) into.raw(bytesField(MESSAGE.field, fixField(value, oneofs, entries)))
    else if (field === MESSAGE.nestedType)
      into.raw(bytesField(MESSAGE.nestedType, fixMessage(value, entries.get(textIn(value, MESSAGE.name)))))
    else if (field !== MESSAGE.oneof) into.raw(raw)
  }
  for (const { raw } of oneofs.toSorted((one, other) => one.place - other.place)) into.raw(raw)
  return into.done()
}

/** A oneof. Fields refer to it by its index within the message. */
interface Oneof {
  /** Whether it is synthetic: like protoc, the loader creates a oneof for each optional field. */
  readonly isOptional: boolean
  /** Its index after the synthetic oneofs have been moved to the end. */
  readonly place: number
  readonly raw: Uint8Array
}

function oneofsOf(bytes: Uint8Array): readonly Oneof[] {
  const found = [...parts(bytes)].filter(({ field }) => field === MESSAGE.oneof)
  const optional = found.map(({ value }) => textIn(value, ONEOF.name).startsWith('_'))
  const realCount = optional.filter((isOptional) => !isOptional).length
  return found.map(({ raw }, at) => {
    const isOptional = optional[at] === true
    const before = optional.slice(0, at).filter((other) => other === isOptional).length
    return { isOptional, place: isOptional ? realCount + before : before, raw }
  })
}

/** Maps the current names of nested map entry messages to their correct names. */
function entryNames(bytes: Uint8Array): ReadonlyMap<string, string> {
  const maps = new Set<string>()
  for (const { field, value } of parts(bytes))
    if (field === MESSAGE.nestedType && isMapEntry(value)) maps.add(textIn(value, MESSAGE.name))
  const names = new Map<string, string>()
  for (const { field, value } of parts(bytes)) {
    const type = field === MESSAGE.field ? lastName(textIn(value, FIELD.typeName)) : ''
    if (maps.has(type)) names.set(type, `${camel(`_${textIn(value, FIELD.name)}`)}Entry`)
  }
  return names
}

function isMapEntry(bytes: Uint8Array): boolean {
  for (const { field, value } of parts(bytes)) {
    if (field === MESSAGE.options)
      for (const option of parts(value)) if (option.field === OPTIONS.mapEntry) return true
  }
  return false
}

function fixField(
  bytes: Uint8Array,
  oneofs: readonly Oneof[],
  entries: ReadonlyMap<string, string>,
): Uint8Array {
  const into = new Writer(bytes.byteLength + 64)
  let isOptional = false
  for (const { field, value, number, raw } of parts(bytes)) {
    const entry = field === FIELD.typeName ? entries.get(lastName(utf8Text(value))) : undefined
    const oneof = field === FIELD.oneofIndex ? oneofs[number] : undefined
    if (oneof?.isOptional === true) isOptional = true
    if (oneof !== undefined) into.uint8((FIELD.oneofIndex << 3) | WIRE_VARINT).uint8(oneof.place)
    else if (entry === undefined) into.raw(raw)
    else into.raw(bytesField(FIELD.typeName, utf8(utf8Text(value).replace(/[^.]*$/, entry))))
  }
  into.raw(bytesField(FIELD.jsonName, utf8(camel(textIn(bytes, FIELD.name)))))
  // The tag is a varint of two bytes, and the value is true.
  if (isOptional)
    into
      .uint8((FIELD.proto3Optional << 3) | WIRE_VARINT)
      .uint8(0x01)
      .uint8(1)
  return into.done()
}

/** `a_name` as `aName`. */
function camel(name: string): string {
  return name.replace(/_+(.)/g, (_match, letter: string) => letter.toUpperCase())
}

function lastName(name: string): string {
  return name.slice(name.lastIndexOf('.') + 1)
}

function textIn(bytes: Uint8Array, number: number): string {
  for (const { field, value } of parts(bytes)) if (field === number) return utf8Text(value)
  return ''
}

/** A length-delimited field whose number is below 16. */
function bytesField(number: number, value: Uint8Array): Uint8Array {
  const into = new Writer(value.byteLength + 6).uint8((number << 3) | WIRE_BYTES)
  let length = value.byteLength
  for (; length >= 0x80; length >>>= 7) into.uint8((length & 0x7f) | 0x80)
  return into.uint8(length).raw(value).done()
}

interface Part {
  readonly field: number
  /** The content of a length-delimited field. */
  readonly value: Uint8Array
  /** The value of a varint field, else 0. */
  readonly number: number
  /** The field with its tag. */
  readonly raw: Uint8Array
}

function* parts(bytes: Uint8Array): Generator<Part> {
  const reader = new WireReader(bytes)
  while (reader.next()) {
    yield {
      field: reader.field,
      value: bytes.subarray(reader.valueStart, reader.valueEnd),
      number: reader.wireType === WIRE_VARINT ? reader.low : 0,
      raw: bytes.subarray(reader.fieldStart, reader.valueEnd),
    }
  }
}
