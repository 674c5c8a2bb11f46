/** Proposes the commands that end the keeping of messages (`release-mark.ts`), on the leader. */
import type { LogPosition, QueueOffset } from '../../../base/brand.ts'
import { appendTo } from '../../../base/collections.ts'
import { ITEM_UNITS } from '../../../base/scheduler.ts'
import { allQueuesOf } from '../../catalog/topic-queues.ts'
import type { BrokerContext } from '../../context.ts'
import type { Floor, QueueNumber } from '../../machine/commands.ts'
import { encodeCommand } from '../../machine/index.ts'
import type { UnconsumedEnd, ReleasedQueue } from '../../machine/retention/release-commands.ts'
import type { QueueView } from '../../machine/view.ts'
import { deleteBroadcasters } from '../../subscription/deletions.ts'
import type { SubscriptionSync } from '../../subscription/subscription-sync.ts'
import type { SubscriptionUses } from '../../subscription/subscription-uses.ts'
import type { OverdueMessages } from '../overdue/overdue-messages.ts'
import type { Keepers } from './keepers.ts'
import type { KeptMessages } from './kept-messages.ts'
import { isAhead } from '../../machine/retention/release-mark.ts'
import { consumedUnowned, countUnmatched } from './unowned-search.ts'
import type { RefusedOwner } from './retained-budget.ts'

/** Applying a command visits every group once, and the held messages of each queue. */
const QUEUES_PER_RELEASE = 256
const OFFSETS_PER_END = 1_024

export interface ReleaserOptions extends Pick<BrokerContext, 'view' | 'log' | 'reader'> {
  readonly kept: KeptMessages
}

interface RoundOptions extends ReleaserOptions {
  readonly uses: Pick<SubscriptionUses, 'recordPulls' | 'recordReads'>
  readonly sync: Pick<SubscriptionSync, 'heldBack' | 'holdOn'>
  readonly isQuotaFilling: () => boolean
  readonly refusedOwners: () => readonly Pick<RefusedOwner, 'owner'>[]
}

/** Moves the release marks past the messages that have been consumed. An idle queue costs no log entry. */
export async function releaseConsumed(options: RoundOptions): Promise<void> {
  const { view, log, reader, kept, sync } = options
  const queues: ReleasedQueue[] = []
  const refused = new Set(options.refusedOwners().map(({ owner }) => owner))
  // Topics share the quota, so the messages of one can cause the refusals of another.
  const sharedPressure = refused.size > 0 ? 'refusing' : 'filling'
  const pressure = options.isQuotaFilling() ? sharedPressure : 'none'
  const all = [...kept.keepers().values()]
  for (const keepers of all) {
    const { topic, groups = [] } = keepers
    await options.uses.recordReads(topic, groups, refused.has(topic.id) ? 'refusing' : pressure)
    for (const number of keepers.groups === undefined ? [] : Array.from(allQueuesOf(view, keepers.topic))) {
      const queue = view.queue(number)
      if (queue === undefined || (queue.released === queue.nextOffset && queue.unowned === undefined))
        continue
      await reader.pace(ITEM_UNITS)
      const item = await planRelease(options, keepers, queue)
      if (item.end > queue.released || item.matches !== undefined) queues.push(item)
    }
  }
  const heldBack = await sync.heldBack(
    all,
    new Set(queues.map(({ queue }) => view.queue(queue)?.topicId ?? 0)),
  )
  for (let at = 0; at < queues.length; at += QUEUES_PER_RELEASE) {
    const check = kept.releaseCheck()
    const topicIds = new Set<number>()
    const moving = queues.slice(at, at + QUEUES_PER_RELEASE).flatMap((item) => {
      const queue = view.queue(item.queue)
      const topic = view.topicById(queue?.topicId ?? 0)
      if (queue === undefined || topic === undefined || heldBack.has(topic.id)) return []
      if (item.matches === undefined && !isAhead(check.marksOf(topic, queue, item.end), queue)) return []
      topicIds.add(topic.id)
      return [item]
    })
    if (moving.length > 0)
      await log.propose(
        encodeCommand({ type: 'releaseKept', queues: moving, barred: kept.barredFrom(topicIds) }),
      )
  }
  // A broker group that holds a topic back may know that a subscription has positions.
  for (const { topic, groups = [] } of all)
    if (sync.holdOn(topic.id) === undefined) await deleteBroadcasters(options, topic, groups)
}

async function planRelease(
  options: RoundOptions,
  keepers: Keepers,
  queue: QueueView,
): Promise<ReleasedQueue> {
  const { topic, groups = [], forwards, isForAll } = keepers
  const { retentionMs } = topic
  const item = { queue: queue.queue, end: await options.kept.owedFrom(keepers, queue), retentionMs }
  if (!isForAll) return item
  const readers = { topic, groups, forwards, isForAll }
  await options.uses.recordPulls(queue, groups)
  const consumed = await consumedUnowned(options, readers, queue)
  const unmatched = await countUnmatched(options, readers, queue, item.end)
  return consumed.length + unmatched === 0 ? item : { ...item, matches: { consumed, unmatched } }
}

/** Ends the messages that keeping groups hold below the minimum of a queue, if they have expired or cannot be read. */
export async function endExpiredStranded({ log, kept }: ReleaserOptions): Promise<void> {
  const byReason = new Map<UnconsumedEnd, Map<QueueNumber, QueueOffset[]>>()
  for await (const { place, end } of kept.heldByKeepers()) {
    if (end !== undefined)
      appendTo(
        byReason.getOrInsertComputed(end, () => new Map()),
        place.queue,
        place.offset,
      )
  }
  for (const [reason, byQueue] of byReason)
    for (const [queue, offsets] of byQueue) await proposeEnds(log, reason, queue, offsets)
}

/** A trim leaves the messages that are in flight or parked, but a hard limit ends them too. */
export async function endPastHardLimit(log: ReleaserOptions['log'], overdue: OverdueMessages): Promise<void> {
  for await (const { queue, offsets } of overdue.pastHardLimit())
    await proposeEnds(log, 'lost', queue, offsets)
}

/** Ends messages below the minimum of their queue, for every group that holds them. */
async function proposeEnds(
  log: ReleaserOptions['log'],
  reason: UnconsumedEnd,
  queue: QueueNumber,
  all: readonly QueueOffset[],
): Promise<void> {
  for (let at = 0; at < all.length; at += OFFSETS_PER_END) {
    const offsets = all.slice(at, at + OFFSETS_PER_END)
    await log.propose(encodeCommand({ type: 'endStranded', reason, queue, offsets }))
  }
}

/** The command that raises the floor to `end`, and drops the stranded messages below it that are not kept. */
export function floorAt({ view, kept }: ReleaserOptions, end: LogPosition): Floor {
  const command: Floor = { type: 'floor', rising: end, position: end }
  const queues = view.strandedGroups().keys()
  const barred = kept.barredFrom(new Set(Array.from(queues, (queue) => view.queue(queue)?.topicId ?? 0)))
  return barred.length === 0 ? command : { ...command, barred }
}
