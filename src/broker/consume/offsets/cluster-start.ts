/**
 * When a consumer group was first created in any broker group of a cluster, which bounds its start (`group-start.ts`).
 * Groups exchange ages instead of timestamps, so their clocks need not agree.
 *
 * Pure.
 */
import { millis, type Millis } from '../../../base/brand.ts'
import { choice, type Layout, struct, U64 } from '../../../base/encoding/layout.ts'
import type { Signal } from '../../../base/signal.ts'
import { START_KINDS } from '../../machine/catalog/catalog-codec.ts'
import type { CreateGroup } from '../../machine/commands.ts'
import type { MachineView } from '../../machine/machine-view.ts'
import type { SubscriptionStart } from '../../machine/subscription/subscription-commands.ts'
import type { GroupView } from '../../machine/view.ts'
import { type ClientStarts, clientStartsOf } from './client-starts.ts'
import type { GroupStart } from './group-start.ts'

/** One broker group's copy of a consumer group. */
export interface ConsumerGroupCopy {
  /** The command that creates an equal copy. */
  readonly definition: CreateGroup
  /** The age of the oldest copy that this broker group knows of. Below level 15, 0 unless it reads the topic. */
  readonly ageMs: number
  /** Whether the copy has a position in the topic in question. */
  readonly readsTopic: boolean
  /** A contact creates an equal group, which can be reclaimed like this one. */
  readonly isAutomatic?: boolean
  readonly clientStarts: ClientStarts
  /** The start of the copy's subscription to the topic in question. */
  readonly subscription?: PeerStart | undefined
  /** The time since the copy first used a subscription; 0 or absent if it has not. */
  readonly readingMs?: number | undefined
}

/** A `SubscriptionStart` between broker groups. `ms` is a timestamp if a user chose the time, and otherwise an age. */
export interface PeerStart {
  readonly from: SubscriptionStart['from']
  readonly ms: number
}

export const PEER_START: Layout<PeerStart> = struct({ from: choice(START_KINDS), ms: U64 })

/** The default start of a topic's first subscription. Its time precedes every message, and differs from that of an unknown start. */
export const FIRST_START: SubscriptionStart = { from: 'default', time: millis(1) }
/** The age that stands for `FIRST_START`. A member of 1.2.0 takes it for an unknown start. */
const FIRST_START_AGE_MS = Number.MAX_SAFE_INTEGER - 1

export function isFirstStart({ from, time }: SubscriptionStart): boolean {
  return from === FIRST_START.from && time === FIRST_START.time
}

/** A broker group was silent when this start was chosen (`clusterStart`), so the start binds no other broker group. */
export function isUnknownStart({ from, time }: SubscriptionStart): boolean {
  return from === 'default' && time === 0
}

export function startForPeer({ from, time }: SubscriptionStart, now: Millis): PeerStart {
  if (isUnknownStart({ from, time })) return { from, ms: Number.MAX_SAFE_INTEGER }
  if (isFirstStart({ from, time })) return { from, ms: FIRST_START_AGE_MS }
  return { from, ms: from === 'time' ? time : Math.max(0, Math.ceil(now - time)) }
}

/** `askedAt` is the log time just before the peer was asked, so that a delay can only make the start earlier. */
export function startFromPeer({ from, ms }: PeerStart, askedAt: Millis): SubscriptionStart {
  if (from === 'default' && ms === FIRST_START_AGE_MS) return FIRST_START
  return { from, time: millis(from === 'time' ? ms : Math.max(0, askedAt - ms)) }
}

/** See `ConsumerGroupCopy.readingMs`. */
export function readingMsOf({ subscriptions }: GroupView, now: Millis): number {
  return (
    now -
    subscriptions.all().reduce<number>((first, { fields }) => Math.min(first, fields.firstUsedAt || now), now)
  )
}

/** What the other broker groups know of a consumer group. */
export interface PeerCopies {
  /** In the order of the broker groups' names. */
  readonly copies: readonly ConsumerGroupCopy[]
  /** False if a group that may hold the topic did not answer. */
  readonly isComplete: boolean
}

/** Queries the other broker groups. */
export interface ConsumerGroupPeers {
  /** False until this broker group has joined a cluster. */
  readonly isJoined: boolean
  /** Never fails, and answers within a bounded time. */
  copiesOf(group: string, topic: string | undefined): Promise<PeerCopies>
  /** The other broker groups that have queues of the topic. Throws NO_LEADER if only a silent group could have it. */
  otherHoldersOf(topic: string, signal: Signal): Promise<readonly string[]>
  /** `withdrawCopy` on the leader of a broker group. False if that group does not answer. */
  withdraw(brokerGroup: string, request: Withdrawal): Promise<boolean>
}

export interface Withdrawal {
  readonly topic: string
  readonly dryRun: boolean
}

/** This broker group's copy, as reported to the others. `now` is log time. */
export function localCopy(
  view: MachineView,
  name: string,
  topic: string,
  now: Millis,
): ConsumerGroupCopy | undefined {
  const group = view.group(name)
  if (group === undefined) return undefined
  const { id = 0, queues = [] } = view.topic(topic) ?? {}
  const start = view.subscriptions.find(group.id, topic)?.fields.start
  return {
    subscription: start && startForPeer(start, now),
    readingMs: readingMsOf(group, now),
    definition: definitionOf(group),
    ageMs: Math.max(0, now - Math.min(group.createdAt, group.startTimes.get(id) ?? Infinity)),
    readsTopic:
      group.topics.includes(id) || queues.some((queue) => view.pullOffset(group.id, queue) !== undefined),
    clientStarts: clientStartsOf(group),
    ...(isAutomaticCopy(group) && { isAutomatic: true }),
  }
}

export function definitionOf({ name, start, policy }: GroupView): CreateGroup {
  return { type: 'createGroup', name, start, ...policy }
}

/** See `ConsumerGroupCopy.isAutomatic`. */
export function isAutomaticCopy({ automatic, fifo }: GroupView): boolean {
  return automatic !== undefined && !fifo
}

export interface ClusterStart extends GroupStart {
  /** The creation of the oldest copy that is known, in log time. */
  readonly startedAt: Millis
  /** The starts of the classic clients that the other broker groups know. */
  readonly peerClientStarts: ClientStarts
}

/** `askedAt` is the log time just before the peers were asked. */
export function clusterStart(
  group: Pick<GroupView, 'start' | 'createdAt'> | undefined,
  { copies, isComplete }: PeerCopies,
  askedAt: Millis,
): ClusterStart {
  const policy = (group ?? definitionIn(copies))?.start ?? { from: 'default' }
  const times = copies.map(({ ageMs }) => Math.max(0, askedAt - ageMs))
  const startedAt = millis(Math.min(askedAt, group?.createdAt ?? askedAt, ...times))
  // A broker group that did not answer may have an older copy, unless a reader has asked it or an operator created all copies.
  const isKnown = isComplete || policy.from === 'latest' || copies.some(({ readsTopic }) => readsTopic)
  const peerClientStarts = {
    hasOwn: copies.some(({ clientStarts }) => clientStarts.hasOwn),
    hasDefault: copies.some(({ clientStarts }) => clientStarts.hasDefault),
  }
  const start = { policy, startedAt, peerClientStarts }
  if (!isKnown) return { ...start, readFrom: millis(0) }
  return { ...start, readFrom: group === undefined && copies.length === 0 ? undefined : startedAt }
}

/** The definition that an operator gave the consumer group in another broker group. */
export function definitionIn(copies: readonly ConsumerGroupCopy[]): CreateGroup | undefined {
  return copies.find(({ isAutomatic }) => isAutomatic !== true)?.definition
}
