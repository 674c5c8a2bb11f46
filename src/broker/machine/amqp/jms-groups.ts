/** The consumer groups behind JMS queues and named subscriptions. */
import { broken } from '../../../base/assert.ts'
import { millis, queueOffset } from '../../../base/brand.ts'
import { DELIVERY_ATTEMPTS_DEFAULT } from '../../../base/limits.ts'
import { isFencedByBulk } from '../bulk/bulk-step.ts'
import { unmarkAutomatic } from '../catalog/automatic-groups.ts'
import { contact, createGroup, groupLimitFault } from '../catalog/catalog-commands.ts'
import { plainPolicy } from '../catalog/group-policy.ts'
import type { Topic } from '../catalog/topics.ts'
import type { GroupId, Refused as RefusedCommand } from '../commands.ts'
import { JMS_QUEUE_START_LEVEL } from '../levels.ts'
import type { MachineState } from '../state.ts'
import { type Refused, refusedAs } from './operations.ts'

/**
 * Subscribes the named consumer group to the topic, creating the group if necessary, and returns the group's id. An existing
 * group keeps its policy, but starts at the oldest message if `from` is `earliest` or the group's start policy is a timestamp.
 */
export function readingGroup(
  state: MachineState,
  name: string,
  from: 'earliest' | 'latest',
  topic: Topic | undefined,
): GroupId | Refused {
  const refusal = readingRefusal(state, name, topic ?? { id: -1, name: 'of the wildcard' })
  if (refusal !== undefined) return refusal
  if (state.groups.named(name) === undefined) {
    const policy = plainPolicy(DELIVERY_ATTEMPTS_DEFAULT)
    const created = createGroup(state, { type: 'createGroup', name, start: { from }, ...policy })
    if (created.type === 'refused') return refusalOf(created)
  }
  const timeOffsets = topic?.queues.map(() => queueOffset(0)) ?? []
  const bound = from === 'earliest' && state.level >= JMS_QUEUE_START_LEVEL && { startedAt: millis(0) }
  const topicId = topic?.id ?? null
  const reply = contact(state, { type: 'contact', group: name, topicId, timeOffsets, ...bound })
  if (reply.type === 'refused') return refusalOf(reply)
  const group = state.groups.named(name) ?? broken('a contact leaves a group', { name })
  unmarkAutomatic(state, group)
  return group.id
}

/** Why `readingGroup` would fail. A topic that does not exist yet has the id 0. */
export function readingRefusal(
  state: MachineState,
  name: string,
  topic: Pick<Topic, 'id' | 'name'>,
): Refused | undefined {
  const existing = state.groups.named(name)
  if (existing?.fifo === true)
    return refusedAs('notAllowed', `consumer group ${name} is FIFO, so it cannot have AMQP consumers`)
  if (existing?.isPulled(topic.id) === true)
    return refusedAs(
      'notAllowed',
      `consumer group ${name} has classic consumers, so it cannot have AMQP consumers`,
    )
  if (isFencedByBulk(state, existing?.id ?? 0, topic.id))
    return refusedAs('unavailable', `topic ${topic.name} or consumer group ${name} is being deleted or reset`)
  const limit = existing === undefined ? groupLimitFault(state) : undefined
  return limit === undefined ? undefined : refusedAs('limit', limit)
}

function refusalOf({ code, message }: RefusedCommand): Refused {
  return refusedAs(code === 'LIMIT_REACHED' ? 'limit' : 'notAllowed', message)
}
