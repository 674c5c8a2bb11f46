/**
 * The bytes of a step of a bulk operation.
 *
 *  55 bulkStep   u64 operation, u32 count, items: u8 kind, u32 group id, u32 id, u64 detail
 */
import type { LogIndex } from '../../../base/brand.ts'
import { BytesError, type Reader, type Writer } from '../../../base/bytes.ts'
import { BULK_ITEM_KINDS, type BulkItem, type BulkStep } from './bulk-commands.ts'

export const BULK_KINDS = { bulkStep: 55 } as const

const ITEM_BYTES = 17

export function writeBulkStep(into: Writer, { operation, items }: BulkStep): void {
  into.uint64(operation).uint32(items.length)
  for (const { kind, groupId, id, detail } of items) {
    into.uint8(BULK_ITEM_KINDS.indexOf(kind)).uint32(groupId).uint32(id).uint64(detail)
  }
}

/** Throws `BytesError`. */
export function readBulkStep(body: Reader): BulkStep {
  const operation = body.uint64() as LogIndex
  const count = body.uint32()
  if (count * ITEM_BYTES > body.left) throw new BytesError('a list count exceeds the remaining bytes')
  return { type: 'bulkStep', operation, items: Array.from({ length: count }, () => readItem(body)) }
}

function readItem(body: Reader): BulkItem {
  const kind = BULK_ITEM_KINDS[body.uint8()]
  if (kind === undefined) throw new BytesError('unknown bulk item kind')
  return { kind, groupId: body.uint32(), id: body.uint32(), detail: body.uint64() }
}
