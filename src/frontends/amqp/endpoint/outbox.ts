/** Cuts the deliveries of one session into transfer frames, and writes them as the client's window allows. */
import { assert } from '../../../base/assert.ts'
import { putUint32 } from '../../../base/bytes.ts'
import type { Outgoing, Receipt } from '../../../broker/api/amqp.ts'
import { TRANSFER_HEAD_BYTES_MAX } from '../codec/encode.ts'
import type { Flow } from '../codec/performatives.ts'
import type { FrameWriter } from './frame-writer.ts'

/** The buffer for the delivery tag. All deliveries can share it, because each frame is encoded synchronously. */
const TAG = new Uint8Array(4)

export interface Sender {
  readonly handle: number
  readonly isPresettled: boolean
  /** The last frame of the delivery has been written. */
  sent(queued: Queued, deliveryId: number): void
}

export interface Queued {
  readonly sender: Sender
  readonly receipt: Receipt
  readonly message: Outgoing
}

/** Transfer ids and delivery ids are serial numbers, which wrap at 2^32. */
export class Outbox {
  nextTransferId: number
  readonly #writer: FrameWriter
  readonly #channel: number
  /** How many more transfer frames the client's session window allows. */
  #window: number
  #deliveryId: number
  #queue: Queued[] = []
  /** How many bytes of the first queued delivery have been written. */
  #sentBytes = 0

  constructor(writer: FrameWriter, channel: number, window: number, firstId = 0) {
    this.#writer = writer
    this.#channel = channel
    this.#window = window
    this.nextTransferId = this.#deliveryId = firstId
  }

  flow({ nextIncomingId = 0, incomingWindow }: Flow): void {
    this.#window = Math.max(0, incomingWindow - ((this.nextTransferId - nextIncomingId) >>> 0))
    this.write()
  }

  add(queued: Queued): void {
    this.#queue.push(queued)
  }

  write(): void {
    let count = 0
    for (const queued of this.#queue) {
      if (!this.#writeFrames(queued)) break
      count++
      queued.sender.sent(queued, this.#endDelivery())
    }
    this.#queue.splice(0, count)
  }

  /** Removes and returns the queued deliveries of a link. The link's `detach` aborts a partly written delivery. */
  remove(sender: Sender): Queued[] {
    if (this.#sentBytes > 0 && this.#queue[0]?.sender === sender) this.#endDelivery()
    const removed = this.#queue.filter((queued) => queued.sender === sender)
    this.#queue = this.#queue.filter((queued) => queued.sender !== sender)
    return removed
  }

  #endDelivery(): number {
    const id = this.#deliveryId
    this.#deliveryId = (id + 1) >>> 0
    this.#sentBytes = 0
    return id
  }

  /** Writes the remaining frames of a delivery. Returns false if the session window closes before the last frame. */
  #writeFrames({ sender, message: { bytes } }: Queued): boolean {
    const { handle, isPresettled: settled } = sender
    const deliveryId = this.#deliveryId
    putUint32(TAG, 0, deliveryId)
    while (this.#window > 0) {
      const start = this.#sentBytes
      const end = start + this.#writer.frameBytesMax - TRANSFER_HEAD_BYTES_MAX
      assert(end > start, 'the negotiated frame size leaves room for a payload')
      const more = end < bytes.length
      this.#writer.transfer(
        this.#channel,
        { type: 'transfer', handle, deliveryId, deliveryTag: TAG, messageFormat: 0, settled, more },
        start === 0 && !more ? bytes : bytes.subarray(start, end),
      )
      this.#window--
      this.nextTransferId = (this.nextTransferId + 1) >>> 0
      if (!more) return true
      this.#sentBytes = end
    }
    return false
  }
}
