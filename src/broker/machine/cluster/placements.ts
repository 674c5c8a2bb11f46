/**
 * The placement of a topic. It has a row of its own because the topic's row is rewritten by every send.
 *
 * Key: u32 topic id. Value: u8 version, placement (`cluster-codec.ts`).
 */
import type { Placement } from '../../../base/cluster/broker-groups.ts'
import { BytesError, Reader, type Writer } from '../../../base/bytes.ts'
import type { TopicId } from '../primitives.ts'
import { Row, type RowTracker } from '../rows/rows.ts'
import { ROW_VERSION, startKey, TABLE_PLACEMENT } from '../rows/tables.ts'
import { PLACEMENT } from './cluster-codec.ts'

export class PlacementRow extends Row {
  readonly #topicId: TopicId
  placement: Placement

  constructor(topicId: TopicId, placement: Placement) {
    super()
    this.#topicId = topicId
    this.placement = placement
  }

  override sizeHint(): number {
    return 32 + 32 * (this.placement.groups.length + (this.placement.next?.length ?? 0))
  }

  override writeKey(into: Writer): void {
    startKey(into, TABLE_PLACEMENT).uint32(this.#topicId)
  }

  override writeValue(into: Writer): void {
    PLACEMENT.write(into.uint8(ROW_VERSION), this.placement)
  }
}

/** The part of a topic that this file changes. */
interface Placed {
  readonly id: TopicId
  placementRow: PlacementRow | undefined
}

export function putPlacement(rows: RowTracker, topic: Placed, placement: Placement): void {
  topic.placementRow ??= new PlacementRow(topic.id, placement)
  topic.placementRow.placement = placement
  rows.touch(topic.placementRow)
}

export function removePlacement(rows: RowTracker, topic: Placed): void {
  if (topic.placementRow === undefined) return
  rows.expectKeysAgain()
  rows.remove(topic.placementRow)
  topic.placementRow = undefined
}

/** Loads a row. Throws `BytesError`. */
export function restorePlacement(
  rows: RowTracker,
  topics: ReadonlyMap<TopicId, Placed>,
  { key, value }: { readonly key: Uint8Array; readonly value: Uint8Array },
): void {
  const [keyReader, reader] = [new Reader(key, 2), new Reader(value, 1)]
  const [topic, placement] = [topics.get(keyReader.uint32()), PLACEMENT.read(reader)]
  keyReader.end()
  reader.end()
  if (topic === undefined) throw new BytesError('a placement has no topic')
  if (placement.groups.length === 0) throw new BytesError('a placement has no group')
  topic.placementRow = new PlacementRow(topic.id, placement)
  rows.restore(topic.placementRow, key, value)
}
