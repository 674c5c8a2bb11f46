/**
 * Reads the next page for a link that copies messages: a topic subscriber or a browser. A browser sees only the messages
 * that no consumer holds.
 */
import { TAKE_COUNT_MAX } from '../../base/amqp/amqp-limits.ts'
import { isOpenToWildcards } from '../../base/amqp/wildcard.ts'
import { queueOffset } from '../../base/brand.ts'
import { NO_GAPS, skipGap, type Gaps } from '../../base/gaps.ts'
import { CONNECTIONS, messageUnits, type Owner } from '../../base/scheduler.ts'
import type { BrokerContext } from '../context.ts'
import { isReadable } from '../catalog/topic-rules.ts'
import { QueueOrder } from '../delivery/queue-order.ts'
import { type Selection, verdictOf } from '../delivery/verdict.ts'
import { ALL_MESSAGES } from '../filter/tag-filter.ts'
import type { Link } from '../machine/amqp/amqp-rows.ts'
import type { Receipt } from '../machine/amqp/operations.ts'
import { MESSAGE_TYPE_LITE } from '../machine/index.ts'
import type { TopicView } from '../machine/view.ts'
import type { GroupSettings } from '../settings/group-settings.ts'
import type { Traffic } from '../traffic/traffic.ts'
import type { Outgoing, ScanPage, ScanRequest } from './amqp-store.ts'
import type { May } from './destinations.ts'
import { mayRead, selectionOf } from './link-filter.ts'
import { OutgoingPage } from './outgoing-page.ts'
import { EXAMINED_BYTES_TARGET, groupOf } from './take-plan.ts'
import type { Matcher } from '../filter/matcher.ts'
import { type PointerLookup, SCAN_MAX } from '../delivery/scanner.ts'

/** The selection for a message that the link's selector has already matched. */
const MATCHED: Selection = { matches: () => true, mismatch: 'filtered' }

const matches = new WeakMap<Link, { readonly topicChanges: number; readonly topics: readonly TopicView[] }>()

export interface LinkScanOptions extends Pick<BrokerContext, 'view' | 'reader' | 'now'> {
  readonly matcher: Matcher
  readonly settings: Pick<GroupSettings, 'decodedBodyBytesMax'>
  readonly may: May
  readonly traffic: Pick<Traffic, 'delivered' | 'dropped'>
}

/** What remains to be read of one queue: the `claims`, then `[start, end)` without the gaps. */
interface Remainder {
  readonly queue: number
  readonly claims: readonly number[]
  readonly start: number
  readonly end: number
  readonly gaps: Gaps
}

/**
 * Reads one page. With a selector, the page also ends when the scheduler's budget is spent, and the link continues from its
 * cursor.
 */
export async function scanLink(options: LinkScanOptions, request: ScanRequest): Promise<ScanPage> {
  const { scheduler } = options.matcher
  const link = options.view.amqp.links.get(request.link)
  const owner =
    link === undefined || link.fields.source.selector === '' ? CONNECTIONS : link.connection.fields.user
  if (scheduler.mustWait(owner)) await scheduler.wait(owner)
  return readPage(options, request, owner)
}

async function readPage(options: LinkScanOptions, request: ScanRequest, owner: Owner): Promise<ScanPage> {
  const { view, reader, matcher, traffic } = options
  const { scheduler } = matcher
  const link = view.amqp.links.get(request.link)
  const topic = view.topicById(link?.fields.topicId ?? 0)
  if (
    link === undefined ||
    link.isClaiming ||
    link.fields.isLookup ||
    (topic !== undefined && !isReadable(topic))
  )
    return { messages: [], receipts: [], cursor: request.cursor, isExhausted: true, skipped: 0 }
  const cursor = new Map(request.cursor.map(({ queue, offset }) => [queue, offset]))
  if (link.wildcard !== undefined)
    for (const queue of cursor.keys()) if (view.queue(queue) === undefined) cursor.delete(queue)
  const remainders = remaindersOf(options, link, cursor)
  const isBrowser = link.fields.source.mode === 'browser'
  const hasSelector = link.fields.source.selector !== ''
  const selection = selectionOf(matcher, link)
  let skipped = 0
  for (const { queue, start } of isBrowser ? [] : remainders) {
    skipped += start - (cursor.get(queue) ?? 0)
    cursor.set(queue, start)
  }
  const page = new OutgoingPage(view, options.settings.decodedBodyBytesMax)
  const [countMax, now] = [Math.min(request.countMax, TAKE_COUNT_MAX), options.now()]
  const messages: Outgoing[] = []
  const receipts: Receipt[] = []
  const delivered: { readonly stored: Uint8Array }[] = []
  let [examined, bytes, isExhausted] = [0, 0, true]
  let pointerOf: PointerLookup | undefined
  for (const [queue, offset] of placesOf(remainders)) {
    isExhausted =
      messages.length < countMax && !page.isFull && examined < SCAN_MAX && bytes < EXAMINED_BYTES_TARGET
    if (hasSelector && examined > 0 && scheduler.isSpent) isExhausted = false
    if (!isExhausted) break
    if (!isBrowser) skipped += offset - (cursor.get(queue) ?? offset)
    // The queue goes to the end of the cursor, so that the next scan starts with another one.
    cursor.delete(queue)
    cursor.set(queue, offset + 1)
    examined++
    if (hasSelector) pointerOf ??= reader.cachedPointers()
    const pointer = pointerOf?.(queue, queueOffset(offset))
    // A selector rejects a message in memory without a copy or an await.
    const inMemory = pointer && reader.cachedNoCopy(pointer)
    if (inMemory !== undefined && !selection.matches(inMemory, pointer)) continue
    // The lookup is valid only until the next await.
    pointerOf = undefined
    const stored = await reader.read(queue, queueOffset(offset), pointer, ALL_MESSAGES)
    if (scheduler.isSpent) await scheduler.wait(inMemory === undefined ? owner : CONNECTIONS)
    scheduler.charge(messageUnits(stored?.length ?? 0))
    bytes += stored?.length ?? 0
    const verdict = verdictOf(view, inMemory === undefined ? selection : MATCHED, queue, pointer, stored, now)
    if (!isBrowser && verdict === 'unreadable') skipped++
    if (!isBrowser && verdict !== 'deliver' && verdict !== 'leave') traffic.dropped(verdict, 1)
    if (verdict !== 'deliver' || stored === undefined) continue
    messages.push(await page.add(stored, 0, queue, offset))
    receipts.push({ group: groupOf(link), queue, offset, attempt: 1 })
    if (link.wildcard === undefined) delivered.push({ stored })
    else traffic.delivered(undefined, view.queue(queue)?.topicId ?? 0, [{ stored }])
  }
  if (!isBrowser) traffic.delivered(undefined, link.fields.topicId, delivered)
  return {
    messages,
    receipts,
    cursor: Array.from(cursor, ([queue, offset]) => ({ queue, offset })),
    isExhausted,
    skipped,
  }
}

/** The unread part of each queue, in reading order. A queue that is missing from the cursor is read from its start. */
function remaindersOf(
  options: LinkScanOptions,
  link: Link,
  cursor: ReadonlyMap<number, number>,
): Remainder[] {
  const { view } = options
  const topic = view.topicById(link.fields.topicId)
  if (link.fields.source.mode === 'browser') {
    const positions = view.amqpPositions(link).filter(({ topicId }) => mayRead(options, link, topicId))
    const retries = positions.filter(({ topicId }) => topicId !== link.fields.topicId)
    const own = positions.slice(retries.length)
    return new QueueOrder(undefined, topic, retries, own).queues.map((position) => {
      const from = cursor.get(position.queue) ?? 0
      const claims = position.hasVisible && from < position.cursor ? [...position.claims()] : []
      return {
        queue: position.queue,
        claims: claims
          .filter(({ offset, isVisible }) => isVisible && offset >= from)
          .map(({ offset }) => offset),
        start: Math.max(from, position.cursor),
        end: position.nextOffset,
        gaps: position.gaps,
      }
    })
  }
  const queues = topic?.queues ??
    wildcardQueues(options, link, cursor) ?? [
      view.amqp.temporaries.get(link.fields.temporary)?.fields.queue ?? 0,
    ]
  const known = new Set(queues)
  const inTurn = [...new Set([...cursor.keys(), ...queues])].filter((queue) => known.has(queue))
  const order = new QueueOrder(undefined, topic, [], queues)
  return (order.hasPriorities ? order.queues : inTurn).map((queue) => {
    const { minOffset = 0, nextOffset = 0, gaps = NO_GAPS } = view.queue(queue) ?? {}
    const start = skipGap(gaps, Math.max(cursor.get(queue) ?? 0, minOffset))
    return { queue, claims: [], start, end: nextOffset, gaps }
  })
}

/** The queues with unread messages that a wildcard subscriber may read; `undefined` for any other link. */
function wildcardQueues(
  options: LinkScanOptions,
  link: Link,
  cursor: ReadonlyMap<number, number>,
): number[] | undefined {
  const [{ view }, { wildcard }] = [options, link]
  if (wildcard === undefined) return undefined
  const { topicChanges } = view.amqp
  let known = matches.get(link)
  if (known?.topicChanges !== topicChanges) {
    known = { topicChanges, topics: [...view.topics()].filter(({ name }) => wildcard.matches(name)) }
    matches.set(link, known)
  }
  const isUnread = (queue: number): boolean => (view.queue(queue)?.nextOffset ?? 0) > (cursor.get(queue) ?? 0)
  return known.topics
    .filter(
      (topic) => topic.queues.some(isUnread) && isOpenToWildcards(topic) && mayRead(options, link, topic.id),
    )
    .flatMap(({ queues, messageType }) => (messageType === MESSAGE_TYPE_LITE ? [] : queues))
}

function* placesOf(remainders: readonly Remainder[]): Generator<readonly [queue: number, offset: number]> {
  for (const { queue, claims, start, end, gaps } of remainders) {
    for (const offset of claims) yield [queue, offset]
    for (let offset = skipGap(gaps, start); offset < end; offset = skipGap(gaps, offset + 1))
      yield [queue, offset]
  }
}
