/** Computes, on the leader, how a change of settings affects kept messages and their quota. It runs retention's own rules. */
import { queueOffset, millis } from '../../base/brand.ts'
import { clipped, countOutside, isInGap, presentCount, rangesOutside, withGap } from '../../base/gaps.ts'
import { HOUR_MS } from '../../base/units.ts'
import type { RetentionConfig } from '../../config/config.ts'
import type { Broker } from '../broker.ts'
import { allQueuesOf } from '../catalog/topic-queues.ts'
import { allReaders } from '../groups/backlog.ts'
import type { TopicId } from '../machine/commands.ts'
import type { MachineView } from '../machine/machine-view.ts'
import { owedIn } from '../machine/retention/owed.ts'
import { releasedAmong } from '../machine/retention/unowned.ts'
import type { QueueView, TopicView } from '../machine/view.ts'
import { offsetByTime } from '../queue/offset-by-time.ts'
import type { Keepers } from '../retention/keeping/keepers.ts'
import type { KeptMessages } from '../retention/keeping/kept-messages.ts'
import { retentionKindOf, rulesOf } from '../retention/retention-kinds.ts'
import type { QuotaOwner } from '../retention/keeping/quota-account.ts'

/** The attributes of a topic that decide what it keeps. An absent one stays as it is. */
export interface TopicKeeping {
  readonly name: string
  readonly retentionMs?: number | undefined
  readonly keepUnconsumed?: boolean | undefined
}

/** As `KeepingEffect` in settings.proto. */
export interface KeepingEffect extends MessageCounts {
  readonly owner: 'topic' | 'ledgers' | 'mqtt'
  readonly topic: string
  readonly keptBytes: number
  readonly overrunBytes: number
}

type MessageCounts = Readonly<Record<'releasedMessages' | 'unconsumedMessages' | 'uncoveredMessages', number>>

type Parts = Pick<Broker, 'machine' | 'reader' | 'retention' | 'room' | 'settings' | 'diskGuard' | 'now'>

/** What one topic keeps under some settings. */
interface Rule {
  readonly kept: KeptMessages
  readonly keepers: Keepers | undefined
}

const NO_MESSAGES: MessageCounts = { releasedMessages: 0, unconsumedMessages: 0, uncoveredMessages: 0 }

/** One row for each owner that gets an overrun or a larger one, or whose messages are not kept as before or as asked. */
export async function previewKeeping(
  broker: Parts,
  next: RetentionConfig,
  change?: TopicKeeping,
): Promise<KeepingEffect[]> {
  const { machine, retention, room, settings, diskGuard } = broker
  if (change === undefined && rulesOf(next) === rulesOf(settings.retention)) return []
  const view = change === undefined ? machine : withTopic(machine, change, next.hours * HOUR_MS)
  const counts = await countMessages(broker, view, next)
  const other = retention.under({ view, config: next })
  const { keptBytes } = other
  await retention.keptBytes.measure()
  await other.survey()
  const { account } = room
  const overruns = account.forecast(keptBytes.byTopic, (next.bytes ?? diskGuard.totalBytes) / 2)
  const worse = new Map([...overruns].filter(([owner, size]) => size > (account.overruns.get(owner) ?? 0)))
  return Array.from(new Set<QuotaOwner>([...worse.keys(), ...counts.keys()]), (owner) => ({
    ...(typeof owner === 'string'
      ? { owner, topic: '', ...NO_MESSAGES }
      : {
          owner: 'topic',
          topic: machine.topicById(owner)?.name ?? '',
          ...(counts.get(owner) ?? NO_MESSAGES),
        }),
    keptBytes: account.bytesOf(owner, keptBytes.byTopic),
    overrunBytes: worse.get(owner) ?? 0,
  }))
}

async function countMessages(
  broker: Parts,
  view: MachineView,
  config: RetentionConfig,
): Promise<Map<TopicId, MessageCounts>> {
  const { machine, retention } = broker
  const now = broker.now()
  const before = retention.under({ now: () => now }).kept
  const after = retention.under({ now: () => now, view, config }).kept
  const [keepersBefore, keepersAfter] = [before.keepers(), after.keepers()]
  const readersOf = allReaders(machine)
  const counts = new Map<TopicId, MessageCounts>()
  for (const id of new Set([...keepersBefore.keys(), ...keepersAfter.keys()])) {
    const topic = machine.topicById(id)
    const old = { kept: before, keepers: keepersBefore.get(id) }
    const next = { kept: after, keepers: keepersAfter.get(id) }
    if (topic === undefined || isSame(old.keepers, next.keepers)) continue
    const readers = readersOf(topic)
    const sum = { ...NO_MESSAGES }
    for (const number of Array.from(allQueuesOf(machine, topic))) {
      const queue = machine.queue(number)
      if (queue === undefined) continue
      const [start, end] = [await keptFrom(old, queue), await keptFrom(next, queue)]
      const unkept = old.keepers && (await before.unkeptAfter(old.keepers, queue, queueOffset(start)))
      const gone = [...releasedAmong(queue), ...(unkept === undefined ? [] : [unkept])].reduce(
        withGap,
        queue.gaps,
      )
      sum.releasedMessages += countOutside(gone, start, end)
      const owed = owedIn(machine, readers, queue)
      const ranges = clipped(owed.unreceived, start, end).flatMap((one) =>
        rangesOutside(gone, one.start, one.end),
      )
      for (const range of ranges) sum.unconsumedMessages += range.end - range.start
      // A group that keeps messages also keeps those that it holds, wherever they are.
      for (const offset of next.keepers?.groups === undefined ? owed.heldOutside(ranges) : []) {
        const isInRange = offset >= start && !isInGap(gone, offset)
        if (offset >= end || (!isInRange && old.keepers?.groups === undefined)) continue
        sum.unconsumedMessages++
        if (!isInRange) sum.releasedMessages++
      }
      const longerMs = next.keepers?.longerMs ?? 0
      if (longerMs <= (old.keepers?.longerMs ?? 0)) continue
      const covered = await offsetByTime(broker.reader, queue, millis(Math.max(0, now - longerMs)))
      sum.uncoveredMessages += presentCount(queue, covered, end)
    }
    if (sum.releasedMessages + sum.uncoveredMessages > 0) counts.set(id, sum)
  }
  return counts
}

function isSame(one: Keepers | undefined, other: Keepers | undefined): boolean {
  return one?.longerMs === other?.longerMs && one?.groups?.length === other?.groups?.length
}

async function keptFrom({ kept, keepers }: Rule, queue: QueueView): Promise<number> {
  return keepers === undefined ? queue.nextOffset : kept.keptFrom(keepers, queue)
}

/** The state as it would be after a change to one topic. */
function withTopic(
  view: MachineView,
  { name, retentionMs, keepUnconsumed }: TopicKeeping,
  logRetentionMs: number,
): MachineView {
  const changed = <Found extends TopicView | undefined>(topic: Found): Found =>
    topic?.name === name
      ? overlay<Found & TopicView>(topic, {
          retentionMs: retentionMs ?? topic.retentionMs,
          retentionKind:
            retentionMs === undefined
              ? topic.retentionKind
              : retentionKindOf(retentionMs, logRetentionMs, topic),
          keepUnconsumed: keepUnconsumed ?? topic.keepUnconsumed,
        })
      : topic
  return overlay(view, {
    topic: (one: string) => changed(view.topic(one)),
    topicById: (id: TopicId) => changed(view.topicById(id)),
    topics: () => Array.from(view.topics(), changed).values(),
  })
}

/** Reads `changes` first. Getters and methods still run on `target`, which may have private fields. */
function overlay<Target extends object>(target: Target, changes: object): Target {
  return new Proxy(target, {
    get: (_, key): unknown => {
      const value: unknown = Reflect.get(Object.hasOwn(changes, key) ? changes : target, key)
      return typeof value === 'function' ? value.bind(target) : value
    },
  })
}
