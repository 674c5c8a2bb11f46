/**
 * The first deliveries that one receive took from one queue, as one row with a bitmap (RocketMQ: a pop checkpoint). An
 * acknowledgement clears bits. A message gets a `Claim` of its own only when it must differ from the others.
 *
 * Row: u8 version, u8 auto renew, u32 bitmap, u64 visible at, u64 first claimed at, 16 request, 8 client.
 */
import type { Millis, QueueOffset } from '../../../../base/brand.ts'
import type { Writer } from '../../../../base/bytes.ts'
import { Row } from '../../rows/rows.ts'
import { ROW_VERSION, startKey, TABLE_CLAIM_RANGE } from '../../rows/tables.ts'
import { Claim, type ClaimBatch, type Consumer, type Range } from '../consumer.ts'
import { appendOffsets } from './range-bits.ts'

export class ClaimRange extends Row implements Range {
  readonly consumer: Consumer
  readonly batch: ClaimBatch
  readonly offset: QueueOffset
  bits: number
  readonly autoRenew: boolean
  visibleAt: Millis
  firstClaimedAt: Millis
  turn = 0

  constructor(
    consumer: Consumer,
    batch: ClaimBatch,
    offset: QueueOffset,
    bits: number,
    autoRenew: boolean,
    now: Millis,
  ) {
    super()
    this.consumer = consumer
    this.batch = batch
    this.offset = offset
    this.bits = bits
    this.autoRenew = autoRenew
    this.visibleAt = now
    this.firstClaimedAt = now
  }

  get exhausted(): boolean {
    return this.consumer.group.attemptsMax <= 1
  }

  claimAt(offset: QueueOffset): Claim {
    const claim = new Claim(this.consumer, offset, 1, this.firstClaimedAt)
    claim.visibleAt = this.visibleAt
    claim.autoRenew = this.autoRenew
    claim.batch = this.batch
    claim.range = this
    return claim
  }

  claims(): Claim[] {
    return appendOffsets([], this.offset, this.bits).map((offset) => this.claimAt(offset))
  }

  override sizeHint(): number {
    return 64
  }

  override writeKey(into: Writer): void {
    startKey(into, TABLE_CLAIM_RANGE).uint32(this.consumer.groupId).uint32(this.consumer.queue.queue)
    into.uint64(this.offset)
  }

  override writeValue(into: Writer): void {
    into
      .uint8(ROW_VERSION)
      .uint8(Number(this.autoRenew))
      .uint32(this.bits >>> 0)
    into.uint64(this.visibleAt).uint64(this.firstClaimedAt)
    into.raw(this.batch.request).raw(this.batch.client.hash)
  }
}
