/** What an address means in the catalog: a topic with that literal name, a recorded kind, or the topics of a wildcard. */
import { hasWildcard } from '../../../base/amqp/address.ts'
import { topicOfAddress } from '../../../base/amqp/names.ts'
import { isOpenToWildcards, type Wildcard } from '../../../base/amqp/wildcard.ts'
import { DESTINATION_KINDS } from '../../../base/attributes/topic.ts'
import { queueOffset } from '../../../base/brand.ts'
import { contact } from '../catalog/catalog-commands.ts'
import { MESSAGE_TYPE_LITE, type Topic } from '../catalog/topics.ts'
import { AMQP_EXPLAIN_INSPECT_LEVEL, AMQP_WILDCARDS_LEVEL } from '../levels.ts'
import type { Queue } from '../queue/consume-queue.ts'
import type { MachineState } from '../state.ts'
import type { Link, Subscription } from './amqp-rows.ts'
import { DONE, type Inspect, type Result, type Source } from './operations.ts'

export function inspect({ level, topics }: MachineState, { address, name }: Inspect): Result {
  const isForm = address !== name || hasWildcard(address)
  if (level < AMQP_EXPLAIN_INSPECT_LEVEL || (isForm && topics.named(topicOfAddress(address)) !== undefined))
    return DONE
  const topic = topics.named(topicOfAddress(name))
  const kind = (['queue', 'topic'] as const).find((one) => DESTINATION_KINDS[one] === topic?.destination)
  return { type: 'inspected', exists: topic !== undefined, kind }
}

/** Whether a source reads all matching topics, provided that no topic has its literal name. */
export function isWildcardSource(level: number, { address, mode }: Source): boolean {
  return (
    level >= AMQP_WILDCARDS_LEVEL && (mode === 'topic' || mode === 'subscription') && hasWildcard(address)
  )
}

/** The topics whose names match, by ascending id. */
export function matchingTopics({ topics }: MachineState, wildcard: Wildcard | undefined): Topic[] {
  if (wildcard === undefined) return []
  return [...topics.byId.values()]
    .filter(({ name }) => wildcard.matches(name))
    .sort((one, other) => one.id - other.id)
}

export function matchingQueues(state: MachineState, { wildcard }: Link): Queue[] {
  return matchingTopics(state, wildcard).flatMap(({ queueList }) => queueList)
}

/** Lets a wildcard subscription read a topic from its end on, if the topic matches. */
export function followTopic(state: MachineState, { wildcard, fields }: Subscription, topic: Topic): void {
  if (wildcard?.matches(topic.name) !== true) return
  const group = state.groups.byId.get(fields.groupId)
  if (group === undefined || !isOpenToWildcards(topic) || topic.messageType === MESSAGE_TYPE_LITE) return
  const running = state.bulk?.command
  if (running?.type === 'deleteTopic' && running.name === topic.name) return
  if (running?.type === 'deleteGroup' && running.name === group.name) return
  const timeOffsets = topic.queues.map(() => queueOffset(0))
  contact(state, { type: 'contact', group: group.name, topicId: topic.id, timeOffsets })
}
