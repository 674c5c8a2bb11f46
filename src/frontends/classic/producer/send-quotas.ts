/** Describes a classic send or reply to the quotas. */
import type { Write } from '../../../core/quotas/quota.ts'
import type { Command, EntryCall } from '../api.ts'
import { countBatch } from '../message/batch.ts'
import { IllegalMessage } from '../message/illegal-message.ts'
import { sendHeaderOf } from './send-header.ts'

/** Throws BAD_REQUEST for a malformed header. */
export function writeOf({ principal, connection }: EntryCall, command: Command): Write {
  const { topic, properties, batch } = sendHeaderOf(command)
  const { body } = command
  const messages = batch ? batchSize(body) : 1
  return {
    user: principal?.name,
    topic,
    messages,
    bytes: body.length + Buffer.byteLength(properties),
    connection,
  }
}

/** A malformed batch counts as one message. The leader refuses it with a code that clients do not retry. */
function batchSize(body: Uint8Array): number {
  try {
    return countBatch(body)
  } catch (error) {
    if (error instanceof IllegalMessage) return 1
    throw error
  }
}
