/** Chooses the queue of a send to a PRIORITY topic. As in RocketMQ, a priority overrides the producer's choice. Pure. */
import { splitBatch } from './batch.ts'
import { IllegalMessage } from './illegal-message.ts'
import { priorityOf } from './message-type.ts'
import { PropertyScan } from './property-scan.ts'
import type { ClassicSend } from './store-message.ts'

/** The last writable queue takes all higher priorities. Throws `IllegalMessage`. */
export function priorityQueueId(send: ClassicSend, writableCount: number): number {
  let queueId: number | undefined
  for (const properties of allProperties(send)) {
    const priority = priorityOf(new PropertyScan(properties))
    if (priority === undefined) continue
    const wantedId = Math.min(priority, writableCount - 1)
    if (queueId !== undefined && queueId !== wantedId)
      throw new IllegalMessage('a batch goes to one queue, so its messages cannot differ in setPriority')
    queueId = wantedId
  }
  return queueId ?? send.queueId
}

function* allProperties({ properties, isBatch, body }: ClassicSend): Generator<Uint8Array> {
  yield properties
  if (!isBatch) return
  for (const items of splitBatch(body, 1)) for (const item of items) yield item.properties
}
