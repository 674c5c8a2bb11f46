/** Detects a transaction id or recall handle whose number belongs to another message since a failover or a restore. */
import type { Pointer } from '../machine/commands.ts'
import type { MessageReader } from './message-reader.ts'
import { messageIdOf } from './stored-field.ts'

/** False if there is no message, or if the client names no id. */
export async function isOtherMessage(
  reader: Pick<MessageReader, 'message'>,
  pointer: Pointer | undefined,
  messageId: string | undefined,
): Promise<boolean> {
  if (pointer === undefined || messageId === undefined || messageId === '') return false
  return messageIdOf(await reader.message(pointer)) !== messageId
}
