/** Decompresses the bodies of classic producers for other consumers, within the size of one reply. */
import { endsReply, fitsReply } from '../../broker/api/delivery.ts'
import { classicCompressionOf, DecompressionBudget, plainMessage } from '../../broker/api/messages.ts'

interface WithStored {
  readonly stored: Uint8Array
}

/** Whether `withPlainBodies` has anything to do. */
export function hasCompressedBody(messages: readonly WithStored[]): boolean {
  return messages.some(({ stored }) => classicCompressionOf(stored) !== undefined)
}

/** The leading messages, at least one, that fit in a reply once decompressed. The caller releases the rest. */
export async function withPlainBodies<Message extends WithStored>(
  messages: readonly Message[],
  bodyBytesMax?: number,
): Promise<Message[]> {
  // Copied, because the log's buffers may be reused while a decompression library loads.
  const copies = messages.map((message) => ({ ...message, stored: new Uint8Array(message.stored) }))
  const fitting: Message[] = []
  const budget = new DecompressionBudget(bodyBytesMax)
  let replyBytes = 0
  for (const message of copies) {
    const stored = await plainMessage(message.stored, budget)
    if (!fitsReply(replyBytes, stored.length)) break
    // The log has other bytes at the position, so a follower cannot read these there.
    fitting.push({ ...message, stored, position: undefined })
    replyBytes += stored.length
    if (endsReply(stored.length) || budget.isSpent) break
  }
  return fitting
}
