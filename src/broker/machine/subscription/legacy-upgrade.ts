/** Derives the subscriptions, and their identities, of a state from an older level. Every message that was kept stays kept. */
import type { Millis } from '../../../base/brand.ts'
import { TOOLS_GROUP } from '../../../base/text/system-names.ts'
import type { Group } from '../catalog/groups.ts'
import { RETRY_PREFIX } from '../catalog/topics.ts'
import { subscribesTo } from '../classic/subscriptions.ts'
import { beforeNewReader } from '../retention/first-reader.ts'
import { keepingViewOf } from '../retention/keeping.ts'
import { isOwnRetryTopic } from '../retention/owner-group.ts'
import type { MachineState } from '../state.ts'
import { creationId } from './creations.ts'
import { InferredReaders, announcedTopics } from './legacy-readers.ts'
import { hasPosition, startOfGroup } from './lifecycle.ts'
import { lastUseOf } from './progress.ts'
import { declaredTimeOf } from './start.ts'
import type { SubscriptionFields } from './subscriptions.ts'

/** Call it when the level has just been reached. */
export function deriveSubscriptions(state: MachineState): void {
  const { topics, subscriptions, deletedTopics } = state
  const groups = [...state.groups.byId.values()].sort((one, other) => one.id - other.id)
  const inferred = new InferredReaders(keepingViewOf(state))
  for (const group of groups) {
    for (const id of inferred.topicsOf(group)) derive(state, group, topics.byId.get(id)?.name ?? '', false)
  }
  // No topic kept messages for the remaining readers, so each of them may be its topic's first.
  for (const group of groups) {
    const announced = mayCommit(group) ? announcedTopics(group) : []
    const names = [...group.topics.map((id) => topics.byId.get(id)?.name ?? ''), ...announced]
    for (const name of names) derive(state, group, name, true)
    for (const name of state.amqp.reserves(group.name) ? [] : deletedTopics.namesOf(group.id)) {
      derive(state, group, name, true)
      const subscription =
        subscriptions.find(group.id, name) ??
        subscriptions.create(group.id, name, startOfGroup(group, 0), state.now)
      if (deletedTopics.startsAtFirst(group, name)) subscriptions.update(subscription, { offsets: [] })
    }
    deletedTopics.forgetGroup(group.id)
  }
  state.rows.requestDrain()
}

/**
 * Call it when `CREATIONS_LEVEL` has just been reached. An identity follows from the time of the creation alone, so the restore
 * of an older backup derives the same one.
 */
export function identifySubscriptions(state: MachineState): void {
  for (const group of state.groups.byId.values()) {
    for (const subscription of group.subscriptions.all()) {
      const { fields } = subscription
      const topic = state.topics.byId.get(fields.topicId)
      const isLasting =
        topic === undefined
          ? fields.offsets !== undefined
          : hasPosition(group, topic) || wasDeclared(group, fields)
      state.subscriptions.update(subscription, {
        creations: [
          { id: creationId('', fields.createdAt, () => false), declaredTime: declaredTimeOf(fields) },
        ],
        isLasting,
      })
    }
  }
  state.rows.requestDrain()
}

/** Call it when `OVERDUE_LEVEL` has just been reached. */
export function deriveProgress(state: MachineState): void {
  for (const group of state.groups.byId.values())
    for (const subscription of group.subscriptions.all())
      state.subscriptions.update(subscription, { progressedAt: lastUseOf(state, subscription.fields) })
  state.rows.requestDrain()
}

/** An unused subscription was declared or copied. That of a classic group which may broadcast can be the copy of an inferred reader. */
function wasDeclared({ start, automatic, classic }: Group, fields: SubscriptionFields): boolean {
  if (fields.isDeclared || fields.start.from !== start.from) return true
  return (
    fields.usedAt === 0 && automatic === undefined && (classic === undefined || classic.hasClusteringMembers)
  )
}

/** A stopped group may have been broadcasting, unless it has a position or has announced its retry topic. */
function mayCommit({ name, classic, subscriptions }: Group): boolean {
  if (name === TOOLS_GROUP) return false
  return (
    classic?.hasClusteringMembers === true ||
    subscriptions.size > 0 ||
    subscribesTo(classic, RETRY_PREFIX + name)
  )
}

/** The real times are unknown. The subscription counts as old, and as used just now. */
function derive(state: MachineState, group: Group, name: string, isNewReader: boolean): void {
  const { subscriptions, topics, now } = state
  const topic = topics.named(name)
  if (
    topic === undefined ||
    isOwnRetryTopic(group.name, name) ||
    subscriptions.find(group.id, name) !== undefined
  )
    return
  if (isNewReader) beforeNewReader(state, topic)
  const createdAt = Math.max(group.createdAt, topic.createdAt) as Millis
  const subscription = subscriptions.create(group.id, name, startOfGroup(group, topic.id), createdAt)
  subscriptions.update(subscription, { topicId: topic.id, firstUsedAt: createdAt, usedAt: now })
  for (const { queue, queueId } of topic.queueList)
    if ((group.consumers.get(queue)?.resets ?? 0) > 0) subscriptions.markReset(subscription, queueId)
}
