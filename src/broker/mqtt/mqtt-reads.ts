/** The reads of `MqttStore`, on any member of the broker group. */
import { type LogIndex, type LogPosition, queueOffset } from '../../base/brand.ts'
import type { Signal } from '../../base/signal.ts'
import { ALL_MESSAGES } from '../filter/tag-filter.ts'
import { type ChangeJournal, CHANGES_WAIT_MS } from '../lease/change-journal.ts'
import type { Filter, HeldMessage } from '../machine/mqtt/mqtt-rows.ts'
import { cursorOf } from '../machine/mqtt/subscriptions.ts'
import type { MachineView } from '../machine/machine-view.ts'
import { DecompressionBudget } from '../message/compression.ts'
import { mqttMessageOf } from '../message/mqtt-message.ts'
import { plainMessage } from '../message/plain-message.ts'
import type { MessageReader } from '../queue/message-reader.ts'
import type { ReplicatedLog } from '../replicated-log.ts'
import {
  type Changes,
  type FeedMessage,
  type FeedPage,
  type MqttStore,
  PAGE_MESSAGES_MAX,
} from './mqtt-store.ts'
import type { GroupSettings } from '../settings/group-settings.ts'
import { RetainedSearches, type RetainedSearchesOptions } from './retained-searches.ts'

/** A page ends with the message that reaches this size. */
const PAGE_BYTES_TARGET = 256 * 1024

export interface MqttReadsOptions extends RetainedSearchesOptions {
  readonly view: MachineView & { readonly appliedIndex: LogIndex }
  readonly log: Pick<ReplicatedLog, 'waitApplied'>
  readonly reader: MessageReader
  readonly settings: Pick<GroupSettings, 'decodedBodyBytesMax'>
  readonly journal: ChangeJournal
}

export function mqttReads(options: MqttReadsOptions): Omit<MqttStore, 'submit'> {
  const { view, log, journal } = options
  const { mqtt } = view
  const searches = new RetainedSearches(options)
  const applied = (index: number, signal: Signal): Promise<void> => log.waitApplied(index as LogIndex, signal)
  return {
    async session({ index, connection }, signal) {
      await applied(index, signal)
      const session = mqtt.byConnection.get(connection)
      if (session === undefined) return undefined
      const { eviction, receipts, deliveries } = session.fields
      const subscriptions = Array.from(session.subscriptions.values(), (one) => {
        const { text, feed, feedEnd } = one
        return { text, options: one.fields.options, feed, feedEnd, cursor: cursorOf(one) }
      })
      return {
        eviction,
        level: view.level,
        receipts: Array.from(receipts, ([packetId, identity]) => ({
          packetId,
          fingerprint: identity?.identityB,
        })),
        deliveries: [...deliveries.values()],
        subscriptions,
      }
    },

    async read({ index, feed, offset, countMax = PAGE_MESSAGES_MAX }, signal) {
      await applied(index, signal)
      return readFeed(options, feed, offset, countMax)
    },

    async retained(request, signal) {
      await applied(request.index, signal)
      return searches.list(request)
    },

    async changes({ index }, signal) {
      await applied(index, signal)
      if (journal.after(index)?.size === 0) await journal.next(CHANGES_WAIT_MS, signal)
      return changesOf(options, journal.after(index))
    },
  }
}

function changesOf({ view }: MqttReadsOptions, ids: ReadonlySet<number> | undefined): Changes {
  const { filters, subscriptions, byConnection } = view.mqtt
  const feeds: Changes['feeds'][number][] = []
  const evicted: Changes['evicted'][number][] = []
  for (const id of ids ?? []) {
    const end = filters.get(id)?.queue.nextOffset ?? subscriptions.get(id)?.feedEnd
    if (end !== undefined) feeds.push({ feed: id, end })
    else evicted.push({ connection: id, eviction: byConnection.get(id)?.fields.eviction ?? 'takeover' })
  }
  return { index: view.appliedIndex, isComplete: ids !== undefined, feeds, evicted }
}

async function readFeed(
  options: MqttReadsOptions,
  feed: number,
  offset: number,
  countMax: number,
): Promise<FeedPage> {
  const { filters, subscriptions, held } = options.view.mqtt
  const filter = filters.get(feed)
  if (filter !== undefined) {
    const { minOffset, nextOffset: end } = filter.queue
    const start = Math.max(offset, minOffset)
    const offsets = Array.from(
      { length: Math.min(PAGE_MESSAGES_MAX, countMax, end - start) },
      (_, at) => start + at,
    )
    return { start, messages: await readQueued(options, filter, offsets), end }
  }
  const member = subscriptions.get(feed)
  if (member !== undefined) {
    const { assignedStart, assigned, reassigned } = member.fields
    const [start, end] = [Math.max(offset, assignedStart), member.feedEnd]
    const offsets = assigned.slice(start - assignedStart)
    const isRepeat = offsets.map((one) => reassigned.includes(one))
    const messages = await readQueued(options, member.filter, offsets)
    return {
      start,
      messages: messages.map((one, at) => (isRepeat[at] && one?.qos === 0 ? undefined : one)),
      end,
    }
  }
  const retained = held.get(feed)
  if (retained?.fields.isWill !== false) return { start: offset, messages: [], end: 0 }
  return { start: 0, messages: [await readRetained(options, retained)], end: 1 }
}

async function readQueued(
  { view, reader, settings }: MqttReadsOptions,
  { queue: { queue } }: Filter,
  offsets: readonly number[],
): Promise<FeedPage['messages']> {
  const messages: (FeedMessage | undefined)[] = []
  const budget = new DecompressionBudget(settings.decodedBodyBytesMax)
  let bytes = 0
  for (const at of offsets) {
    const offset = queueOffset(at)
    const isKept = at >= (view.queue(queue)?.minOffset ?? Number.POSITIVE_INFINITY)
    const entry = isKept
      ? (reader.cachedEntry(queue, offset) ?? (await reader.entry(queue, offset)))
      : undefined
    const sent = entry && (await reader.read(queue, offset, entry, ALL_MESSAGES))
    const stored = sent && (await plainMessage(sent, budget))
    const message =
      entry && stored && feedMessage(stored, entry.tagHash, entry.sinceSeconds * 1000, view.now, budget)
    messages.push(message)
    bytes += Math.max(stored?.length ?? 0, message?.payload.length ?? 0)
    if (bytes >= PAGE_BYTES_TARGET || budget.isSpent) break
  }
  return messages
}

/** A message that is moved up during the read is read at its new position. */
async function readRetained(
  { view, reader }: MqttReadsOptions,
  message: HeldMessage,
): Promise<FeedMessage | undefined> {
  while (!message.gone) {
    const { position, size, tagHash, publishedAt } = message.fields
    try {
      const stored = await reader.message({ position: position as LogPosition, size, tagHash })
      return feedMessage(stored, 0, publishedAt, view.now)
    } catch (error) {
      if (position >= view.floors.position) throw error
    }
  }
  return undefined
}

/** `publishedAt` is 0 if the message was published when it was stored. */
function feedMessage(
  stored: Uint8Array,
  order: number,
  publishedAt: number,
  now: number,
  budget?: DecompressionBudget,
): FeedMessage | undefined {
  const message = mqttMessageOf(stored, budget)
  if (message === undefined) return undefined
  const { name, qos, isRetained, clientId, properties, payload } = message
  const waitedMs = Math.max(0, now - (publishedAt || message.storedAtMs))
  const expiryMs = message.expiryMs === undefined ? undefined : Math.max(0, message.expiryMs - waitedMs)
  return { name, qos, isRetained, expiryMs, clientId, properties, payload, order }
}
