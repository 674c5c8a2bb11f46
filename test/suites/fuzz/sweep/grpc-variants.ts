/** The variants of a valid gRPC request, generated from its message type: each field with each edge value. */
import { LIST_ITEMS_MAX } from '../../../../src/base/limits.ts'
import type { Prng } from '../../../../src/base/prng.ts'
import {
  WIRE_BYTES,
  WIRE_FIXED32,
  WIRE_VARINT,
  WireError,
  WireReader,
} from '../../../../src/base/encoding/wire.ts'
import { wireTypeOf } from '../../../../src/rpc/checks/request-scan.ts'
import type { FieldShape, MessageShape } from '../../../../src/rpc/protos.ts'
import { EDGE_FLOATS, EDGE_INTEGERS, EDGE_TEXTS, shown } from './edge-values.ts'

/** Replaces the field at `path` with encoded fields. */
export interface Edit {
  readonly label: string
  readonly path: readonly number[]
  readonly fields: Buffer
}

export interface Variant {
  readonly label: string
  readonly bytes: Buffer
}

const NOTHING = Buffer.alloc(0)
const ENUM_VALUES = [0n, 1n, 2n, 3n, 4n, 5n, 6n, 127n, -1n]

/** Each edit alone, and half as many random pairs. */
export function variantsOf(valid: Buffer, edits: readonly Edit[], prng: Prng): Variant[] {
  const singles = edits.map(({ label, path, fields }) => ({ label, bytes: replaced(valid, path, fields) }))
  const small = edits.filter(({ fields }) => fields.length < 300)
  const pairs = Array.from({ length: small.length >> 1 }, () => {
    const [one, other] = [prng.pick(small), prng.pick(small)]
    const bytes = replaced(replaced(valid, one.path, one.fields), other.path, other.fields)
    return { label: `${one.label}, ${other.label}`, bytes }
  })
  return [...singles, ...pairs]
}

export function editsOf(shape: MessageShape, prefix = '', outer: readonly number[] = []): Edit[] {
  return shape.fields.flatMap((field) => {
    const name = prefix + field.name
    const path = [...outer, field.number]
    const edit = (label: string, fields: Buffer): Edit => ({ label: `${name} = ${label}`, path, fields })
    const wireType = wireTypeOf(field)
    const values = valuesOf(field).map(([label, value]) =>
      edit(label, encodeField(field.number, wireType, value)),
    )
    const [first = edit('', NOTHING)] = values
    const counts = field.isRepeated ? [LIST_ITEMS_MAX, 200_000] : []
    return [
      ...values,
      ...counts.map((count) =>
        edit(`${count} items`, Buffer.alloc(count * first.fields.length, first.fields)),
      ),
      edit(
        'another wire type',
        encodeField(field.number, wireType === WIRE_VARINT ? WIRE_BYTES : WIRE_VARINT, varint(1n)),
      ),
      ...(field.message === undefined
        ? []
        : [edit('absent', NOTHING), ...editsOf(field.message(), `${name}.`, path)]),
    ]
  })
}

export function encodeField(number: number, wireType: number, value: Uint8Array): Buffer {
  const length = wireType === WIRE_BYTES ? varint(BigInt(value.length)) : NOTHING
  return Buffer.concat([varint(BigInt(8 * number + wireType)), length, value])
}

export function varint(value: bigint): Buffer {
  const bytes: number[] = []
  let rest = BigInt.asUintN(64, value)
  for (; rest >= 0x80n; rest >>= 7n) bytes.push(Number(rest & 0x7fn) | 0x80)
  return Buffer.from([...bytes, Number(rest)])
}

function valuesOf(field: FieldShape): (readonly [label: string, value: Buffer])[] {
  switch (field.type) {
    case 'message':
      return [['empty', NOTHING]]
    case 'string':
    case 'bytes':
      return [
        ...EDGE_TEXTS.map((text) => [shown(text), Buffer.from(text)] as const),
        ['not UTF-8', Buffer.from([0xed, 0xa0, 0x80])],
      ]
    case 'bool':
      return [['true', varint(1n)]]
    case 'enum':
      return ENUM_VALUES.map((value) => [shown(value), varint(value)])
    default:
      if (wireTypeOf(field) === WIRE_VARINT)
        return EDGE_INTEGERS.map((value) => [shown(value), varint(value)])
      return EDGE_FLOATS.map((value) => [
        shown(value),
        Buffer.from((wireTypeOf(field) === WIRE_FIXED32 ? Float32Array : Float64Array).of(value).buffer),
      ])
  }
}

/** Creates the messages on the way that are missing. Of a list of messages, it keeps only the last. */
function replaced(message: Uint8Array, [number = 0, ...rest]: readonly number[], fields: Buffer): Buffer {
  const kept: Uint8Array[] = []
  let inner: Uint8Array = NOTHING
  const reader = new WireReader(message)
  try {
    while (reader.next()) {
      if (reader.field === number) inner = message.subarray(reader.valueStart, reader.valueEnd)
      else kept.push(message.subarray(reader.fieldStart, reader.valueEnd))
    }
  } catch (error) {
    // The first edit of a pair can leave bytes that are no message.
    if (!(error instanceof WireError)) throw error
  }
  return Buffer.concat([
    ...kept,
    rest.length === 0 ? fields : encodeField(number, WIRE_BYTES, replaced(inner, rest, fields)),
  ])
}
