/** The layouts of the values that only classic requests have. Pure. */
import { utf8 } from '../../base/bytes.ts'
import { BYTES, converted, FLAG, type Layout } from '../../base/encoding/layout.ts'

/** A safe integer: a flag that is set if it is negative, and its magnitude as a varint. */
export const SIGNED: Layout<number> = {
  write: (into, value) => into.uint8(value < 0 ? 1 : 0).varint(Math.abs(value)),
  read: (from) => (FLAG.read(from) ? -from.varint() : from.varint()),
}

/** The i64 that identifies a message (`broker/classic/message-token.ts`). */
export const MESSAGE_TOKEN: Layout<bigint> = {
  write: (into, token) => into.uint32(Number(token >> 32n) >>> 0).uint32(Number(BigInt.asUintN(32, token))),
  read: (from) => (BigInt(from.uint32() | 0) << 32n) | BigInt(from.uint32()),
}

/** A varint length and UTF-8, for a text that can exceed 64 KiB. A leading byte order mark is kept. */
export const LONG_TEXT: Layout<string> = converted(BYTES, utf8, ({ buffer, byteOffset, byteLength }) =>
  Buffer.from(buffer, byteOffset, byteLength).toString(),
)
