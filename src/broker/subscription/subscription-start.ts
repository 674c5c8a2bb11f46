/** Chooses the start of a subscription that a first use creates (docs/decisions/consuming.md). Pure. */
import { type Millis, millis } from '../../base/brand.ts'
import {
  type ClusterStart,
  type PeerCopies,
  clusterStart,
  isUnknownStart,
  readingMsOf,
  startFromPeer,
} from '../consume/offsets/cluster-start.ts'
import type { GroupStart } from '../consume/offsets/group-start.ts'
import { isRetryTopic } from '../machine/catalog/topics.ts'
import type { MachineView } from '../machine/machine-view.ts'
import type { SubscriptionStart } from '../machine/subscription/subscription-commands.ts'
import type { GroupView } from '../machine/view.ts'

/** A classic group that has been reading for this long is established. Until then, its consumers may still be starting. */
const ESTABLISHED_MS = 600_000
/** The same, for a consumer that adds the topic to others. One consumer announces its first topics together. */
const ESTABLISHED_CONSUMER_MS = 10_000

/**
 * The start that this or another broker group has recorded, or else the one that the group's policy gives. `askedAt` is the
 * log time just before the peers were asked. `hasOtherTopics` is as in `FirstUse`.
 */
export function subscriptionStart(
  view: MachineView,
  name: string,
  topic: string,
  peers: PeerCopies,
  askedAt: Millis,
  hasOtherTopics = soleMemberHasOtherTopics(view.group(name), topic),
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
  const mayStartNow =
    byPolicy.policy.from === 'default' &&
    peers.isComplete &&
    !peers.copies.some(({ readsTopic, subscription }) => readsTopic || subscription !== undefined)
  return mayStartNow && isEstablished(group, hasOtherTopics, peers, askedAt)
    ? { ...byPolicy, readFrom: askedAt }
    : byPolicy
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
