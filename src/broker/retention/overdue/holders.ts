/** Finds, in every protocol, who is still owed the old messages of a queue. Pure. */
import type { MachineView } from '../../machine/machine-view.ts'
import { isDeadLetterTopic } from '../../machine/catalog/topics.ts'
import type { TopicId } from '../../machine/commands.ts'
import { relayCursor } from '../../machine/mqtt/addressed-sends.ts'
import { neededByShare, neededBySubscription } from '../../machine/mqtt/backlog.ts'
import type { Filter, Session } from '../../machine/mqtt/mqtt-rows.ts'
import { topicOfName } from '../../machine/mqtt/topic-of-name.ts'
import { NO_TOPIC } from '../../machine/queue/light-queues.ts'
import type { Keeping } from '../../machine/retention/keeping.ts'
import { owedIn } from '../../machine/retention/owed.ts'
import { ownerGroupOf } from '../../machine/retention/owner-group.ts'
import { NEVER, progressOf } from '../../machine/subscription/progress.ts'
import type { GroupView, QueueView, TopicView } from '../../machine/view.ts'
import { isBroadcasting } from '../../subscription/record-comparison.ts'

export type HolderKind =
  'subscription' | 'deadLetters' | 'forward' | 'mqttSession' | 'mqttShare' | 'mqttRelay' | 'temporaryQueue'

/** A reader for which messages outlast the retention of the log. */
export interface Holder {
  /** Identifies the holder across queues and rounds. */
  readonly key: string
  readonly kind: HolderKind
  /** The consumer group, the target of a forward, the MQTT client id or share, or the address of a temporary queue. */
  readonly name: string
  /** The topic whose sends the holder can stop; `NO_TOPIC` if there is none. */
  readonly topicId: TopicId
  /** When the holder last finished a message, on the `timeWithLeader` clock. `NEVER` also for kinds that record no progress. */
  readonly progressedAt: number
}

/** A holder is owed the messages of a queue from `start` on. */
export interface Debt {
  readonly holder: Holder
  readonly start: number
}

/** The debts that begin before `end`. Messages in flight or parked are not included, because they outlast a trim. */
export function debtsIn(view: MachineView, keeping: Keeping, queue: QueueView, end: number): Debt[] {
  const topic = view.topicById(queue.topicId)
  const filter = view.mqtt.byQueue.get(queue.queue)
  const debts =
    topic !== undefined
      ? topicDebts(view, keeping, topic, queue)
      : filter !== undefined
        ? filterDebts(view, filter, end)
        : ownDebts(view, queue)
  return debts
    .map(({ holder, start }) => ({ holder, start: Math.max(start, queue.minOffset) }))
    .filter(({ start }) => start < end)
}

/** The groups that hold a topic's messages. */
export function holdingGroups(keeping: Keeping, topic: TopicView): GroupView[] {
  return keeping
    .groupsOf(topic)
    .filter(
      (group) =>
        !isBroadcasting(group) || group.subscriptions.byTopicId.get(topic.id)?.fields.isLasting !== false,
    )
}

/**
 * A group reads its retry topics without a subscription, so progress in any of its topics counts there. The lite topics that its
 * clients have left are one absent holder, however busy the others are.
 */
export function subscriber(view: MachineView, group: GroupView, topic: TopicView, queue?: QueueView): Holder {
  if (queue !== undefined && view.isLiteLeft(group.id, queue.queue))
    return { ...holderOf('subscription', group.name, topic.id), key: `lite ${topic.id} ${group.name}` }
  const own = group.subscriptions.byTopicId.get(topic.id)
  const progressedAt = (own === undefined ? group.subscriptions.all() : [own]).reduce(
    (latest, { fields }) => Math.max(latest, progressOf(view, fields)),
    NEVER,
  )
  return holderOf('subscription', group.name, topic.id, progressedAt)
}

function topicDebts(view: MachineView, keeping: Keeping, topic: TopicView, queue: QueueView): Debt[] {
  const groups = holdingGroups(keeping, topic)
  const forwards = [...view.forwards()].filter(({ from }) => from === topic.id)
  const debts = owedIn(view, { topic, groups, forwards, isForAll: false }, queue).positions.map(
    ({ group, forward, start }) => ({
      holder:
        group === undefined
          ? holderOf('forward', view.topicById(forward?.to ?? NO_TOPIC)?.name ?? '', topic.id)
          : subscriber(view, group, topic, queue),
      start,
    }),
  )
  const hasReadFirst = ({ subscriptions }: GroupView): boolean =>
    (subscriptions.byTopicId.get(topic.id)?.startIn(queue) ?? 0) <= queue.minOffset
  // Dead letters wait for an operator, unless they are kept anyway, or a subscription or a forward covers the oldest one.
  const isUnkept = isDeadLetterTopic(topic.name) && keeping.of(topic)?.isForAll !== true
  if (isUnkept && forwards.length === 0 && !groups.some(hasReadFirst))
    debts.push({ holder: holderOf('deadLetters', ownerGroupOf(topic.name) ?? '', topic.id), start: 0 })
  return debts
}

/** A filter can have very many subscriptions, so holders are made only for those behind `end`. */
function filterDebts(view: MachineView, filter: Filter, end: number): Debt[] {
  const topicId = view.topic(topicOfName(filter.fields.text, (name) => view.topic(name)))?.id ?? NO_TOPIC
  const debts: Debt[] = []
  for (const subscription of filter.subscriptions) {
    const [start, { session }] = [neededBySubscription(subscription), subscription]
    if (start >= end) continue
    debts.push({
      holder: holderOf('mqttSession', session.fields.clientId, topicId, progressIn(session)),
      start,
    })
  }
  for (const share of filter.shares) {
    const progressedAt = share.members.reduce(
      (last, { session }) => Math.max(last, progressIn(session)),
      NEVER,
    )
    const holder = holderOf('mqttShare', share.fields.name, topicId, progressedAt)
    debts.push({ holder, start: neededByShare(share) })
  }
  return debts
}

/** A session that has not finished a message since an earlier format level counts from its last disconnection. */
function progressIn({ fields }: Session): number {
  return fields.progressedAt ?? fields.offlineSince
}

/** The MQTT relay queue and a temporary queue each have one reader. A temporary topic has none that can return. */
function ownDebts({ mqtt, amqp }: MachineView, { queue }: QueueView): Debt[] {
  if (queue === mqtt.relayQueue?.queue)
    return [{ holder: holderOf('mqttRelay', '', NO_TOPIC), start: relayCursor(mqtt) }]
  const fields = amqp.byQueue.get(queue)?.fields
  if (fields?.kind !== 'queue') return []
  const [start = fields.cursor] = fields.claims.keys()
  return [{ holder: holderOf('temporaryQueue', fields.address, NO_TOPIC), start }]
}

function holderOf(kind: HolderKind, name: string, topicId: TopicId, progressedAt = NEVER): Holder {
  return { key: `${kind} ${topicId} ${name}`, kind, name, topicId, progressedAt }
}
