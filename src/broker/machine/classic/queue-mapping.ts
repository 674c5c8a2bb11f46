/**
 * The queue mapping of a static topic: the cluster-wide logical id of each queue that this broker group holds. A logical
 * queue never moves, so its offsets are those of its queue.
 *
 * Row, under u32 topic id: u8 version, mapping (`classic-codec.ts`).
 */
import { BytesError, Reader, type Writer } from '../../../base/bytes.ts'
import type { TopicId } from '../primitives.ts'
import { Row, type RowTracker } from '../rows/rows.ts'
import { ROW_VERSION, startKey, TABLE_QUEUE_MAPPING } from '../rows/tables.ts'
import { QUEUE_MAPPING } from './classic-codec.ts'
import type { QueueMapping } from './classic-commands.ts'

export class QueueMappingRow extends Row {
  readonly #topicId: TopicId
  mapping: QueueMapping

  constructor(topicId: TopicId, mapping: QueueMapping) {
    super()
    this.#topicId = topicId
    this.mapping = mapping
  }

  override sizeHint(): number {
    return 24 + 4 * this.mapping.logicalIds.length
  }

  override writeKey(into: Writer): void {
    startKey(into, TABLE_QUEUE_MAPPING).uint32(this.#topicId)
  }

  override writeValue(into: Writer): void {
    QUEUE_MAPPING.write(into.uint8(ROW_VERSION), this.mapping)
  }
}

/** The part of a topic that this file changes. */
interface Mapped {
  readonly id: TopicId
  readonly queues: readonly unknown[]
  mappingRow: QueueMappingRow | undefined
}

/** Loads a row. Throws `BytesError`. */
export function restoreQueueMapping(
  rows: RowTracker,
  topics: ReadonlyMap<TopicId, Mapped>,
  { key, value }: { readonly key: Uint8Array; readonly value: Uint8Array },
): void {
  const [keyReader, reader] = [new Reader(key, 2), new Reader(value, 1)]
  const [topic, mapping] = [topics.get(keyReader.uint32()), QUEUE_MAPPING.read(reader)]
  keyReader.end()
  reader.end()
  if (topic?.queues.length !== mapping.logicalIds.length) {
    throw new BytesError('a queue mapping does not match the queues of a topic')
  }
  topic.mappingRow = new QueueMappingRow(topic.id, mapping)
  rows.restore(topic.mappingRow, key, value)
}
