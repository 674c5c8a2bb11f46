/** Resolves a message token to its topic, transaction or message. */
import { queueOffset } from '../../base/brand.ts'
import { isDeadLetterTopic } from '../machine/index.ts'
import type { MachineView } from '../machine/machine-view.ts'
import type { TopicView, TransactionView } from '../machine/view.ts'
import type { ClassicContext } from './classic-context.ts'
import type { ClassicMessage } from './classic-operations.ts'
import { offsetOfToken, parseToken } from './message-token.ts'

/** The open transaction of a half message's token. */
export function transactionOfToken(view: MachineView, token: bigint): TransactionView | undefined {
  const parsed = parseToken(token)
  return parsed?.kind === 'position' ? view.transaction(parsed.position) : undefined
}

export function topicOfToken(view: MachineView, token: bigint): TopicView | undefined {
  const parsed = parseToken(token)
  const holder = parsed?.kind === 'queue' ? view.queue(parsed.queue) : transactionOfToken(view, token)
  return holder && view.topicById(holder.topicId)
}

/** `undefined` if there is no such message, or retention has removed it. */
export async function messageOfToken(
  { view, reader }: ClassicContext,
  token: bigint,
): Promise<ClassicMessage | undefined> {
  const topic = topicOfToken(view, token)?.name
  if (topic === undefined) return undefined
  const common = { topic, token, deadLetter: isDeadLetterTopic(topic) }
  const parsed = parseToken(token)
  if (parsed?.kind !== 'queue') {
    const half = transactionOfToken(view, token)
    return half && { ...common, queueId: half.queueId ?? 0, offset: 0, stored: await reader.message(half) }
  }
  const queue = view.queue(parsed.queue)
  const offset = offsetOfToken(parsed, queue?.nextOffset ?? 0)
  if (queue === undefined || offset === undefined) return undefined
  if (offset < queue.minOffset && !view.isStranded(queue.queue, queueOffset(offset))) return undefined
  const stored = await reader.read(queue.queue, queueOffset(offset))
  return stored && { ...common, queueId: queue.queueId, offset, stored }
}
