/** Which messages of a filter's queue its subscriptions have not finished. */
import type { Filter, Share, Subscription } from './mqtt-rows.ts'

/** The first offset of a filter's queue that is still needed. The result never decreases. */
export function neededFrom({ queue, subscriptions, shares }: Filter): number {
  let first: number = queue.nextOffset
  for (const one of subscriptions) first = Math.min(first, neededBySubscription(one))
  for (const share of shares) first = Math.min(first, neededByShare(share))
  return first
}

/** Infinite if the subscription needs nothing: at QoS 0, an offline session resumes at the end of the queue. */
export function neededBySubscription(subscription: Subscription): number {
  const { fields, session } = subscription
  const resumesAtEnd = fields.options.qos === 0 && session.fields.connection === 0
  return Math.min(resumesAtEnd ? Infinity : fields.offset, ...unacknowledgedOf(subscription))
}

export function neededByShare({ fields, members }: Share): number {
  return members.reduce(
    (first, member) => Math.min(first, ...member.fields.assigned),
    fields.returned[0] ?? fields.cursor,
  )
}

/**
 * How many messages in `[start, end)` an unshared subscription has not finished. Unsent messages do not count at QoS 0, which
 * promises no delivery.
 */
export function owedToSubscription(subscription: Subscription, start: number, end: number): number {
  const { options, offset } = subscription.fields
  const unsent = options.qos === 0 ? 0 : Math.max(0, end - Math.max(offset, start))
  return unsent + countWithin(unacknowledgedOf(subscription), start, end)
}

export function owedToShare({ fields, members }: Share, start: number, end: number): number {
  const unfinished = [...fields.returned, ...members.flatMap(unfinishedOfMember)]
  return Math.max(0, end - Math.max(fields.cursor, start)) + countWithin(unfinished, start, end)
}

/** What all subscriptions of a filter would lose if its queue were trimmed to `end`. */
export function owedBelow({ queue: { minOffset }, subscriptions, shares }: Filter, end: number): number {
  let owed = 0
  for (const subscription of subscriptions) owed += owedToSubscription(subscription, minOffset, end)
  for (const share of shares) owed += owedToShare(share, minOffset, end)
  return owed
}

/** The offsets in the queue that a share has assigned to a member, and that the member has not finished. */
export function unfinishedOfMember(member: Subscription): number[] {
  const { assigned, assignedStart, offset } = member.fields
  const unacknowledged = unacknowledgedOf(member)
  return assigned.filter(
    (_, at) => assignedStart + at >= offset || unacknowledged.includes(assignedStart + at),
  )
}

/** The feed offsets of a subscription's unacknowledged messages, which the session's next connection would send again. */
export function unacknowledgedOf({ id, session }: Subscription): number[] {
  const offsets: number[] = []
  for (const { subscription, isRetained, stage, source } of session.fields.deliveries.values())
    if (subscription === id && !isRetained && stage !== 'awaitsPubcomp') offsets.push(source)
  return offsets
}

function countWithin(offsets: readonly number[], start: number, end: number): number {
  return offsets.filter((offset) => offset >= start && offset < end).length
}
