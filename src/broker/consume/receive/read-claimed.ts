/** Reads the messages of a claim, and separates those to deliver from those to drop. */
import type { BrokerContext } from '../../context.ts'
import type { Chosen } from '../../delivery/draft.ts'
import { type DropReason, type Selection, verdictOf } from '../../delivery/verdict.ts'
import type { Matcher } from '../../filter/matcher.ts'
import type { ReceivedMessage, ReceiveRequest } from '../../leader-port.ts'
import { isDeadLetterTopic } from '../../machine/catalog/topics.ts'
import type { ClaimedMessage, GroupId, Pointer, Receipt, TopicId } from '../../machine/commands.ts'
import { attemptOf } from '../../machine/consume/claims/delivery-number.ts'
import type { RunningFilters } from '../../filter/running-filters.ts'
import type { MessageFilter } from '../../filter/message-filter.ts'

interface Sources extends Pick<BrokerContext, 'view' | 'reader' | 'now'> {
  readonly matcher: Matcher
}

interface ReadClaim {
  readonly messages: readonly ReceivedMessage[]
  readonly drops: Readonly<Record<DropReason, readonly Receipt[]>>
  /** To release: a message that only another consumer's filter matches, and its successors, which must not overtake it. */
  readonly left: readonly Receipt[]
}

const NONE_LEFT: readonly Receipt[] = []

/** Waits only for the disk and for a filter's turn. `chosen` is the claim's plan, which a retried receive lacks. */
export async function readClaimed(
  sources: Sources,
  {
    groupId,
    topicId,
    filters,
  }: { readonly groupId: GroupId; readonly topicId: TopicId; readonly filters?: RunningFilters | undefined },
  { filter, user = '', loan }: ReceiveRequest,
  claimed: readonly ClaimedMessage[],
  chosen: readonly Chosen[],
): Promise<ReadClaim> {
  const { view, reader, matcher } = sources
  const { readsMessage } = filter
  const messages: ReceivedMessage[] = []
  const drops: Record<DropReason, Receipt[]> = { filtered: [], expired: [], unreadable: [] }
  const selection: Selection<'filtered'> = {
    matches: (stored, pointer) =>
      readsMessage ? matcher.matches(filter, stored, pointer) : filter.matches(stored),
    mismatch: 'filtered',
  }
  const now = sources.now()
  const topic = view.topicById(topicId)?.name ?? ''
  const deadLetter = isDeadLetterTopic(topic)
  const pointers = pointersOf(claimed, chosen)
  // A loan must not last through a wait for the scheduler.
  const cached = reader.allCached(pointers, readsMessage ? undefined : loan)
  let left = NONE_LEFT
  for (let i = 0; i < claimed.length; i++) {
    const { queue, offset, attempt: number, deadline, uncounted = 0 } = claimed[i] as ClaimedMessage
    const pointer = pointers[i]
    // The messages that follow a redelivered one have usually been consumed.
    const ahead = attemptOf(number) === 1 ? filter : undefined
    const stored = cached?.[i] ?? (await reader.read(queue, offset, pointer, ahead))
    if (readsMessage && matcher.scheduler.isSpent) await matcher.scheduler.wait(user)
    const receipt = { groupId, queue, offset, attempt: number, deadline }
    const verdict = verdictOf(view, selection, queue, pointer, stored, now)
    // Another filter can start between the plan and the read, and a retried receive has no plan.
    if (verdict === 'filtered' && stored !== undefined && filters?.areSeveral === true) {
      const matches = (other: MessageFilter): boolean => matcher.matches(other, stored, pointer)
      if (filters.holds(queue, offset, matches)) {
        left = claimed.slice(i).map((message) => ({ groupId, ...message }))
        break
      }
    }
    if (verdict !== 'deliver') drops[verdict].push(receipt)
    else if (stored !== undefined) {
      const queueId = view.queue(queue)?.queueId ?? 0
      // A retried receive can return a delivery that has become uncounted.
      const attempt = Math.max(1, attemptOf(number) - uncounted)
      const position = pointer?.position
      messages.push({ position, stored, queueId, offset, attempt, receipt, topic, deadLetter })
    }
  }
  // The receive polls on, and could otherwise retain a whole backlog of expired messages.
  if (messages.length === 0) loan?.end()
  return { messages, drops, left }
}

/** A claim usually has the order of its plan, so each search starts after the previous match. */
function pointersOf(claimed: readonly ClaimedMessage[], chosen: readonly Chosen[]): (Pointer | undefined)[] {
  let next = 0
  return claimed.map(({ queue, offset }) => {
    for (let left = chosen.length; left > 0; left--) {
      const one = chosen[next++ % chosen.length]
      if (one?.queue === queue && one.offset === offset) return one.pointer
    }
    return undefined
  })
}
