/** Chooses the start of a subscription that a first use creates (docs/decisions/consuming.md). Pure. */
import { type Millis, millis } from '../../base/brand.ts'
import { clientStartsOf } from '../consume/offsets/client-starts.ts'
import {
  type ClusterStart,
  type PeerCopies,
  clusterStart,
  FIRST_START,
  isUnknownStart,
  readingMsOf,
  startFromPeer,
} from '../consume/offsets/cluster-start.ts'
import type { GroupStart } from '../consume/offsets/group-start.ts'
import { isRetryTopic, MESSAGE_TYPE_LITE } from '../machine/catalog/topics.ts'
import { FIRST_SUBSCRIPTION_LEVEL } from '../machine/levels.ts'
import type { MachineView } from '../machine/machine-view.ts'
import type { SubscriptionStart } from '../machine/subscription/subscription-commands.ts'
import type { GroupView, TopicView } from '../machine/view.ts'

/** A classic group that has been reading for this long is established. Until then, its consumers may still be starting. */
const ESTABLISHED_MS = 600_000
/** The same, for a consumer that adds the topic to others. One consumer announces its first topics together. */
const ESTABLISHED_CONSUMER_MS = 10_000

interface StartFacts {
  /** The result of `isFirstSubscription`, unless the client states a start. */
  readonly isFirst?: boolean
  /** As in `FirstUse`. */
  readonly hasOtherTopics?: boolean | undefined
}

/**
 * The start that this or another broker group has recorded, or else the one that the group's policy gives. `askedAt` is the
 * log time just before the peers were asked.
 */
export function subscriptionStart(
  view: MachineView,
  name: string,
  topic: string,
  peers: PeerCopies,
  askedAt: Millis,
  { isFirst = false, hasOtherTopics = soleMemberHasOtherTopics(view.group(name), topic) }: StartFacts = {},
): ClusterStart {
  const group = view.group(name)
  const byPolicy = clusterStart(group, peers, askedAt)
  const [copied] = peers.copies
    .flatMap(({ subscription }) => (subscription === undefined ? [] : [startFromPeer(subscription, askedAt)]))
    .filter((start) => !isUnknownStart(start))
    // An operator's policy in this broker group outranks the default that another one has applied.
    .filter(({ from }) => from !== 'default' || byPolicy.policy.from === 'default')
    .sort((one, other) => one.time - other.time)
  const own = group && view.subscriptions.find(group.id, topic)?.fields.start
  const recorded = own ?? copied
  if (recorded !== undefined) {
    // A stored offset creates a subscription without asking the other broker groups.
    const time =
      recorded.from === 'time' ? recorded.time : millis(Math.min(recorded.time, copied?.time ?? Infinity))
    return { ...byPolicy, ...groupStartOf({ from: recorded.from, time }) }
  }
  if (byPolicy.policy.from !== 'default') return byPolicy
  const hasClassicClients = [clientStartsOf(group), byPolicy.peerClientStarts].some(
    ({ hasOwn, hasDefault }) => hasOwn || hasDefault,
  )
  if (isFirst && !hasClassicClients) return { ...byPolicy, ...groupStartOf(FIRST_START) }
  const mayStartNow =
    peers.isComplete &&
    !peers.copies.some(({ readsTopic, subscription }) => readsTopic || subscription !== undefined)
  return mayStartNow && isEstablished(group, hasOtherTopics, peers, askedAt)
    ? { ...byPolicy, readFrom: askedAt }
    : byPolicy
}

/**
 * Whether a new subscription would be the topic's first. One that keeps nothing does not count, nor does a JMS wildcard,
 * which joins every matching topic. In a lite topic, each client chooses its start.
 *
 * Call it before the other broker groups are asked. The earliest subscription of the cluster is then the first in every broker
 * group: where it meets a later one, the question that follows finds its recorded start.
 */
export function isFirstSubscription(view: MachineView, topic: TopicView): boolean {
  if (view.level < FIRST_SUBSCRIPTION_LEVEL || topic.messageType === MESSAGE_TYPE_LITE) return false
  for (const { groupId, fields } of view.subscriptions.ofTopic(topic.name))
    if (fields.keep.keeps && view.amqp.byGroup.get(groupId)?.wildcard === undefined) return false
  return true
}

export function groupStartOf({ from, time }: SubscriptionStart): GroupStart {
  return { policy: from === 'time' ? { from, time } : { from }, readFrom: time }
}

/** The inverse of `groupStartOf`. */
export function recordedStartOf({ policy, readFrom }: GroupStart, now: Millis): SubscriptionStart {
  return policy.from === 'time' ? policy : { from: policy.from, time: readFrom ?? now }
}

/** As in RocketMQ, an established classic group does not get the history of a topic that it adds. */
function isEstablished(
  group: GroupView | undefined,
  hasOtherTopics: boolean,
  { copies }: PeerCopies,
  now: Millis,
): boolean {
  if (group?.classic?.hasClusteringMembers !== true) return false
  const readingMs = Math.max(readingMsOf(group, now), ...copies.map((copy) => copy.readingMs ?? 0))
  return readingMs >= (hasOtherTopics ? ESTABLISHED_CONSUMER_MS : ESTABLISHED_MS)
}

/** The state merges the topics of several members, so it shows only those of a sole one. */
function soleMemberHasOtherTopics(group: GroupView | undefined, topic: string): boolean {
  const { members = [], subscriptions = [] } = group?.classic ?? {}
  return members.length === 1 && subscriptions.some((one) => one.topic !== topic && !isRetryTopic(one.topic))
}
