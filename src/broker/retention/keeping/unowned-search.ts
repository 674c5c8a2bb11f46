/** Evaluates the recorded filters of a keeping topic's readers, to find which messages they have really consumed. */
import { queueOffset } from '../../../base/brand.ts'
import { presentRanges, type Interval } from '../../../base/gaps.ts'
import { ITEM_UNITS } from '../../../base/scheduler.ts'
import type { BrokerContext } from '../../context.ts'
import type { MessageFilter } from '../../filter/message-filter.ts'
import { parseFilter } from '../../filter/parse-filter.ts'
import { ParsedMessage } from '../../filter/parsed-message.ts'
import { ALL_MESSAGES } from '../../filter/tag-filter.ts'
import type { OffsetRange } from '../../machine/primitives.ts'
import type { TopicReaders } from '../../machine/retention/keeping.ts'
import { owedIn } from '../../machine/retention/owed.ts'
import { releasedAmong } from '../../machine/retention/unowned.ts'
import { type FilterText, NO_FILTER } from '../../machine/subscription/subscription-commands.ts'
import type { QueueView } from '../../machine/view.ts'
import type { KeptMessages } from './kept-messages.ts'

export type SearchOptions = Pick<BrokerContext, 'view' | 'reader'> & {
  readonly kept: Pick<KeptMessages, 'hasExpired'>
}

/** The consumed or expired messages at both ends of a queue's unowned range that no reader is still owed. */
export async function consumedUnowned(
  options: SearchOptions,
  readers: TopicReaders,
  queue: QueueView,
): Promise<OffsetRange[]> {
  const { view } = options
  // The steps of a deletion or a reset drop claims, which would then look acknowledged.
  if (queue.unowned === undefined || view.bulkOperation !== undefined) return []
  const { start, end } = queue.unowned
  const owed = owedIn(view, readers, queue)
  const passed = Math.min(end, owed.finishedEnd)
  // A position counts only together with its reading and its filter, so all are read before the first `await`.
  const consumed = owed.readRanges('committed').flatMap((range) => {
    const filter = parsedFilter(range.filter)
    return filter === undefined ? [] : { ...range, filter }
  })
  // These ranges end without a read.
  const unfiltered = [
    ...consumed.filter(({ filter }) => filter === ALL_MESSAGES),
    ...queue.gaps,
    ...releasedAmong(queue),
  ]
  const isEnded = async (offset: number): Promise<boolean> => {
    const filters = consumed.filter((range) => contains(range, offset)).map(({ filter }) => filter)
    return (
      (await matchesAny(options, queue, offset, filters)) ||
      options.kept.hasExpired(queue.queue, queueOffset(offset))
    )
  }
  let front: number = start
  while (front < passed) {
    const range = unfiltered.find((one) => contains(one, front))
    if (range === undefined && !(await isEnded(front))) break
    front = Math.min(passed, range?.end ?? front + 1)
  }
  let back: number = end
  const backMin = passed === end ? front : end
  while (back > backMin) {
    const range = unfiltered.find((one) => contains(one, back - 1))
    if (range === undefined && !(await isEnded(back - 1))) break
    back = Math.max(front, range?.start ?? back - 1)
  }
  const ends = [
    { start, end: queueOffset(front) },
    { start: queueOffset(back), end },
  ]
  return ends.filter((range) => range.start < range.end)
}

/** The last result of `countUnmatched` for each queue. A round continues it if the marks were held back. */
const unmatchedCounts = new WeakMap<QueueView, Interval & { readonly count: number }>()

/**
 * The messages from a queue's `keptFrom` to `end` that are not unowned and match no reader's filter. The count decides nothing,
 * so an equal tag hash is a match, which saves reading every consumed message again.
 */
export async function countUnmatched(
  options: SearchOptions,
  { topic, groups, forwards }: TopicReaders,
  queue: QueueView,
  end: number,
): Promise<number> {
  if (forwards.length > 0 || groups.length === 0) return 0
  const filters: MessageFilter[] = []
  for (const group of groups) {
    const filter = parsedFilter(group.subscriptions.byTopicId.get(topic.id)?.fields.filter ?? NO_FILTER)
    if (filter === undefined || filter === ALL_MESSAGES) return 0
    filters.push(filter)
  }
  const start = Math.max(queue.keptFrom, queue.unowned?.end ?? 0)
  const known = unmatchedCounts.get(queue)
  const isKnown = known?.start === start && known.end <= end
  let count = isKnown ? known.count : 0
  for (const range of presentRanges(queue, isKnown ? known.end : start, end))
    for (let offset = range.start; offset < range.end; offset++)
      if (!(await matchesAny(options, queue, offset, filters, 'byHash'))) count++
  unmatchedCounts.set(queue, { start, end: Math.max(start, end), count })
  return count
}

const parsedFilters = new WeakMap<FilterText, MessageFilter>()

/** `undefined` if the filter cannot be evaluated. */
function parsedFilter(text: FilterText): MessageFilter | undefined {
  const { language, expression } = text
  return language === 'opaque'
    ? undefined
    : parsedFilters.getOrInsertComputed(text, () => parseFilter(language, expression))
}

async function matchesAny(
  { reader }: SearchOptions,
  { queue }: QueueView,
  at: number,
  filters: readonly MessageFilter[],
  tags: 'exact' | 'byHash' = 'exact',
): Promise<boolean> {
  const offset = queueOffset(at)
  await reader.pace(filters.length)
  const pointer = await reader.pointer(queue, offset)
  const candidates = pointer === undefined ? [] : filters.filter((filter) => filter.mayMatch(pointer.tagHash))
  if (tags === 'byHash' && candidates.some(({ readsMessage }) => !readsMessage)) return true
  const stored = candidates.length === 0 ? undefined : await reader.read(queue, offset, pointer)
  if (stored === undefined) return false
  const parsed = new ParsedMessage()
  for (const filter of candidates) {
    parsed.units = ITEM_UNITS
    const matches = filter.matches(stored, parsed)
    await reader.pace(parsed.units)
    if (matches) return true
  }
  return false
}

function contains({ start, end }: Interval, offset: number): boolean {
  return start <= offset && offset < end
}
