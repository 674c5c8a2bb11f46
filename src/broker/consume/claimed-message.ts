/** What a receiver gets of a message that was claimed for it. */
import type { ReceivedMessage } from '../leader-port.ts'
import type { ClaimedMessage, GroupId, Pointer, TopicId } from '../machine/commands.ts'
import { attemptOf } from '../machine/consume/delivery-number.ts'
import { isDeadLetterTopic } from '../machine/catalog/topics.ts'
import type { MachineView } from '../machine/view.ts'
import type { MessageReader } from '../queue/message-reader.ts'

export interface ClaimSource {
  readonly view: MachineView
  readonly reader: MessageReader
}

/** `undefined` when retention ended the claim meanwhile. `known`: the message's pointer, if the caller has it. */
export async function readClaimed(
  { view, reader }: ClaimSource,
  { groupId, topicId }: { readonly groupId: GroupId; readonly topicId: TopicId },
  message: ClaimedMessage,
  known: Pointer | undefined,
): Promise<ReceivedMessage | undefined> {
  const { offset, attempt, deadline } = message
  const stored = await reader.read(message.queue, offset, known)
  if (stored === undefined) return undefined
  const topic = view.topicById(topicId)?.name ?? ''
  return {
    stored,
    queueId: view.queue(message.queue)?.queueId ?? 0,
    offset,
    attempt: attemptOf(attempt) - (message.uncounted ?? 0),
    receipt: { groupId, queue: message.queue, offset, attempt, deadline },
    topic,
    deadLetter: isDeadLetterTopic(topic),
  }
}
