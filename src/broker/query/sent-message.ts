/** Finds the message that a classic send or retry wrote at a log position. Pure. */
import type { LogPosition } from '../../base/brand.ts'
import { viewOf } from '../../base/bytes.ts'
import { DEAD_LETTER_PREFIX, RETRY_PREFIX } from '../machine/catalog/topics.ts'
import { decodeCommand } from '../machine/codec/command-decode.ts'
import { COMMAND_HEADER_BYTES, COMMAND_KINDS } from '../machine/codec/command-encode.ts'
import { commandEnd, timesOf } from '../machine/codec/entry-codec.ts'
import { readStoredHeader } from '../machine/queue/stored-message.ts'
import type { MachineView } from '../machine/machine-view.ts'

export interface SentMessage {
  readonly topic: string
  readonly queueId: number
  /** Header and raw bytes. */
  readonly stored: Uint8Array
  /** The due time, if the message was delayed. */
  readonly dueMs: number
}

/**
 * The first message of the command that has it at `position`; `undefined` if there is none or its topic was deleted. The
 * position comes from a client, so the commands of the entry are walked: a body can imitate a stored message.
 */
export function sentMessageAt(
  view: MachineView,
  entry: { readonly position: LogPosition; readonly body: Uint8Array },
  position: number,
): SentMessage | undefined {
  const { body } = entry
  const wanted = position - entry.position
  const entryView = viewOf(body)
  let start = timesOf(body)?.size ?? body.length
  let end = commandEnd(entryView, start)
  while (end !== undefined && end <= wanted) [start, end] = [end, commandEnd(entryView, end)]
  const [kind = 0, version = 0] = body.subarray(start)
  if (end === undefined || (kind !== COMMAND_KINDS.sendToQueue && kind !== COMMAND_KINDS.requeue))
    return undefined
  const command = decodeCommand(kind, version, body.subarray(start + COMMAND_HEADER_BYTES, end))
  if (command.type === 'sendToQueue' && end - command.messages.length === wanted) {
    const { messages, queueId } = command
    const [topic, header] = [view.topicById(command.topicId), readStoredHeader(messages)]
    return topic && header && { topic: topic.name, queueId, stored: messages, dueMs: header.value }
  }
  if (command.type !== 'requeue' || end - command.stored.length !== wanted) return undefined
  const { stored, dueMs, target } = command
  const group = view.groupById(command.groupId)
  const topic = group && view.topic((target === 'dead' ? DEAD_LETTER_PREFIX : RETRY_PREFIX) + group.name)
  return topic && { topic: topic.name, queueId: 0, stored, dueMs }
}
