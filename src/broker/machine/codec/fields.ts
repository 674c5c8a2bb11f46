/** The layouts of the fields that commands of several features have. */
import type { LogPosition, Millis, QueueOffset } from '../../../base/brand.ts'
import { BytesError } from '../../../base/bytes.ts'
import { fixedBytes, type Layout, list32, U32, U64 } from '../../../base/encoding/layout.ts'
import { CLIENT_HASH_BYTES, REQUEST_KEY_BYTES } from '../primitives.ts'
import { readStoredHeader } from '../queue/stored-message.ts'

export const OFFSET = U64 as Layout<QueueOffset>
export const POSITION = U64 as Layout<LogPosition>
export const MILLIS = U64 as Layout<Millis>
export const REQUEST = fixedBytes(REQUEST_KEY_BYTES)
export const CLIENT = fixedBytes(CLIENT_HASH_BYTES)
export const POINTER_FIELDS = { position: POSITION, size: U32, tagHash: U32 }

// The next two layouts are on the hot path of FIFO claims. They are hand-written because `struct` looks up each field by name.
export const QUEUE_PLACES = list32<{ queue: number; offset: QueueOffset }>({
  write: (into, { queue, offset }) => into.uint32(queue).uint64(offset),
  read: (from) => ({ queue: from.uint32(), offset: OFFSET.read(from) }),
})
export const QUEUE_RANGES = list32<{ queue: number; start: QueueOffset; end: QueueOffset }>({
  write: (into, { queue, start, end }) => into.uint32(queue).uint64(start).uint64(end),
  read: (from) => ({ queue: from.uint32(), start: OFFSET.read(from), end: OFFSET.read(from) }),
})

/** A stored message (`stored-message.ts`), whose header gives its size. Reading returns a view. */
export const STORED_MESSAGE: Layout<Uint8Array> = {
  write: (into, stored) => into.raw(stored),
  read: (from) => {
    const header = readStoredHeader(from.bytes, from.at)
    if (header === undefined) throw new BytesError('the bytes are not a valid message')
    return from.take(header.headerBytes + header.rawLength)
  },
}

/** The body of a command that moves messages: a list with the size of each message, and then the stored messages. */
export function movedMessages<
  Head extends { readonly size: number },
  Item extends { readonly stored: Uint8Array },
>(
  heads: Layout<readonly Head[]>,
  toHead: (item: Item) => NoInfer<Head>,
  toItem: (head: Head, stored: Uint8Array) => Item,
): Layout<{ items: readonly Item[] }> & { tailOf(command: { items: readonly Item[] }): Uint8Array[] } {
  return {
    write: (into, { items }) => heads.write(into, items.map(toHead)),
    tailOf: ({ items }) => items.map(({ stored }) => stored),
    read: (from) => ({
      items: heads.read(from).map((head) => {
        const stored = STORED_MESSAGE.read(from)
        if (stored.byteLength !== head.size) throw new BytesError('a moved message has the wrong size')
        return toItem(head, stored)
      }),
    }),
  }
}
