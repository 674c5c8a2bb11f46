/**
 * Hashes what a gRPC producer sets in a message besides its topic, id and body. From `MESSAGE_IDENTITY_LEVEL` on, identity B of
 * the stored header is combined with this hash by XOR.
 *
 * The official clients encode a message anew for each attempt. They set a new born time and queue id, C++ sets a new trace
 * context, and protobuf maps have no fixed order. So the hash is a sum over the other fields.
 */
import { FNV_START, fnv, mix } from '../../../base/encoding/hash64.ts'
import { WireReader } from '../../../base/encoding/wire.ts'

const USER_PROPERTY = 2
const SYSTEM_PROPERTIES = 3
/** Tag, keys, body encoding, type, delivery time, message group, time until the first check, lite topic and priority. */
export const HASHED_SYSTEM_FIELDS = [1, 2, 5, 6, 11, 17, 19, 21, 22].reduce(
  (mask, field) => mask | (1 << field),
  0,
)

/** For the well-formed `Message` in `[start, end)`. The hash is never 0, so it always changes the identity. */
export function attributesHash(bytes: Uint8Array, start: number, end: number): number {
  let sum = 0
  const message = new WireReader(bytes, start, end)
  while (message.next()) {
    if (message.field === USER_PROPERTY) sum += propertyTerm(bytes, message.valueStart, message.valueEnd)
    if (message.field !== SYSTEM_PROPERTIES) continue
    const system = new WireReader(bytes, message.valueStart, message.valueEnd)
    while (system.next()) sum += systemTerm(bytes, system)
  }
  return sum | 0 || 1
}

/** What the user property in `[start, end)` adds to the sum. */
export function propertyTerm(bytes: Uint8Array, start: number, end: number): number {
  return mix(fnv(bytes, start, end, ~FNV_START)) | 0
}

/** What the reader's current system property adds to the sum. */
export function systemTerm(bytes: Uint8Array, { field, fieldStart, valueEnd }: WireReader): number {
  if (field >= 32 || (HASHED_SYSTEM_FIELDS & (1 << field)) === 0) return 0
  return mix(fnv(bytes, fieldStart, valueEnd, FNV_START)) | 0
}
