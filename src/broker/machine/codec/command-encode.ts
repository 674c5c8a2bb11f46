/** Encodes the commands of the broker machine as `command-table.ts` declares them. */
import { putUint32 } from '../../../base/bytes.ts'
import { smallBytes } from '../../../base/memory/small-bytes.ts'
import { COMMANDS, COMMANDS_BY_KIND } from '../command-table.ts'
import type { Command } from '../commands.ts'
import type { TopicId } from '../primitives.ts'
import { COMMAND_HEADER_BYTES, type EncodedCommand, FIRST_VERSION } from './command-header.ts'
import { encodeAs, kindsOf } from './declaration.ts'

export { REQUEST_KEY_BYTES } from '../primitives.ts'
export { COMMAND_HEADER_BYTES, type EncodedCommand } from './command-header.ts'

/** The number of each command in the log. */
export const COMMAND_KINDS = kindsOf(COMMANDS)

/** Encodes a command in the oldest version that can represent it. */
export function encodeCommand(command: Command): EncodedCommand {
  return encodeAs(COMMANDS_BY_KIND[COMMAND_KINDS[command.type]], command)
}

/** Encodes a `send` whose stored messages are in several chunks of `bytes` in total. They are not copied. */
export function encodeSend(
  topicId: TopicId,
  count: number,
  messages: readonly Uint8Array[],
  bytes: number,
): EncodedCommand {
  const head = smallBytes(COMMAND_HEADER_BYTES + 8)
  head[0] = COMMAND_KINDS.send
  head[1] = FIRST_VERSION
  putUint32(head, 4, 8 + bytes)
  putUint32(head, 8, topicId)
  putUint32(head, 12, count)
  return { size: head.byteLength + bytes, chunks: [head, ...messages] }
}

/** Like `encodeSend`, for a `sendToQueue`. */
export function encodeSendToQueue(
  topicId: TopicId,
  queueId: number,
  send: { readonly count: number; readonly messages: readonly Uint8Array[]; readonly bytes: number },
): EncodedCommand {
  const head = smallBytes(COMMAND_HEADER_BYTES + 12)
  head[0] = COMMAND_KINDS.sendToQueue
  head[1] = FIRST_VERSION
  putUint32(head, 4, 12 + send.bytes)
  putUint32(head, 8, topicId)
  putUint32(head, 12, send.count)
  putUint32(head, 16, queueId)
  return { size: head.byteLength + send.bytes, chunks: [head, ...send.messages] }
}
