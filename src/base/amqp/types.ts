/** The types of AMQP 1.0 and their format codes (part 1 of the standard). */

export const CODE = {
  described: 0x00,
  null: 0x40,
  true: 0x41,
  false: 0x42,
  uint0: 0x43,
  ulong0: 0x44,
  list0: 0x45,
  ubyte: 0x50,
  byte: 0x51,
  smallUint: 0x52,
  smallUlong: 0x53,
  smallInt: 0x54,
  smallLong: 0x55,
  boolean: 0x56,
  ushort: 0x60,
  short: 0x61,
  uint: 0x70,
  int: 0x71,
  float: 0x72,
  char: 0x73,
  decimal32: 0x74,
  ulong: 0x80,
  long: 0x81,
  double: 0x82,
  timestamp: 0x83,
  decimal64: 0x84,
  decimal128: 0x94,
  uuid: 0x98,
  binary8: 0xa0,
  string8: 0xa1,
  symbol8: 0xa3,
  binary32: 0xb0,
  string32: 0xb1,
  symbol32: 0xb3,
  list8: 0xc0,
  map8: 0xc1,
  list32: 0xd0,
  map32: 0xd1,
  array8: 0xe0,
  array32: 0xf0,
} as const

/** A value with its type. `encoded` is a list, map, array or described value, with its constructor. */
export type Value =
  | { readonly type: 'null'; readonly value: null }
  | { readonly type: 'boolean'; readonly value: boolean }
  | { readonly type: NumberType; readonly value: number }
  | { readonly type: 'ulong' | 'long'; readonly value: bigint }
  | { readonly type: 'string' | 'symbol'; readonly value: string }
  | { readonly type: BytesType | 'encoded'; readonly value: Uint8Array }

/** A `char` is a code point, and a `timestamp` is in milliseconds. */
type NumberType =
  'ubyte' | 'ushort' | 'uint' | 'byte' | 'short' | 'int' | 'float' | 'double' | 'char' | 'timestamp'
type BytesType = 'binary' | 'uuid' | 'decimal32' | 'decimal64' | 'decimal128'

export type AmqpType = Exclude<Value['type'], 'encoded'> | 'list' | 'map' | 'array' | 'described'

const CODES_OF_TYPE: Readonly<Record<AmqpType, readonly number[]>> = {
  described: [CODE.described],
  null: [CODE.null],
  boolean: [CODE.true, CODE.false, CODE.boolean],
  ubyte: [CODE.ubyte],
  ushort: [CODE.ushort],
  uint: [CODE.uint0, CODE.smallUint, CODE.uint],
  ulong: [CODE.ulong0, CODE.smallUlong, CODE.ulong],
  byte: [CODE.byte],
  short: [CODE.short],
  int: [CODE.smallInt, CODE.int],
  long: [CODE.smallLong, CODE.long],
  float: [CODE.float],
  double: [CODE.double],
  decimal32: [CODE.decimal32],
  decimal64: [CODE.decimal64],
  decimal128: [CODE.decimal128],
  char: [CODE.char],
  timestamp: [CODE.timestamp],
  uuid: [CODE.uuid],
  binary: [CODE.binary8, CODE.binary32],
  string: [CODE.string8, CODE.string32],
  symbol: [CODE.symbol8, CODE.symbol32],
  list: [CODE.list0, CODE.list8, CODE.list32],
  map: [CODE.map8, CODE.map32],
  array: [CODE.array8, CODE.array32],
}

/** Indexed by format code. */
export const TYPE_OF_CODE: readonly (AmqpType | undefined)[] = Array.from({ length: 256 }, (_, code) =>
  (Object.keys(CODES_OF_TYPE) as AmqpType[]).find((type) => CODES_OF_TYPE[type].includes(code)),
)
