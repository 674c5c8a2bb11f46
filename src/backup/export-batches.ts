/** Groups the items of an export or a resend into batches, each of which fits one call and one log entry. */
import { ENTRY_BYTES_TARGET, RESEND_ITEMS_MAX } from '../base/limits.ts'

export async function* batchesOf<Item>(
  items: AsyncIterable<Item> | Iterable<Item>,
  bytesOf: (item: Item) => number = () => 0,
): AsyncGenerator<Item[]> {
  const batch: Item[] = []
  let bytes = 0
  for await (const item of items) {
    const size = bytesOf(item)
    if (batch.length === RESEND_ITEMS_MAX || (batch.length > 0 && bytes + size > ENTRY_BYTES_TARGET)) {
      yield batch.splice(0)
      bytes = 0
    }
    batch.push(item)
    bytes += size
  }
  if (batch.length > 0) yield batch
}
