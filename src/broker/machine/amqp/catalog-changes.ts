/** Brings links and subscriptions in line with the commands that change or delete topics and consumer groups. */
import type { Command } from '../commands.ts'
import type { MachineState } from '../state.ts'
import { followTopic } from './addresses.ts'
import { endSubscription, isDeletable, readsItsTopic } from './subscriptions.ts'
import { forgetEndedQueues } from '../catalog/destinations.ts'

const DELETING: ReadonlySet<Command['type']> = new Set([
  'deleteTopic',
  'deleteGroup',
  'leaveTopic',
  'reclaimGroups',
  'bulkStep',
])
/** These can make messages deliverable, or end a pause. */
const UNBLOCKING: ReadonlySet<Command['type']> = new Set([
  'updateTopic',
  'updateGroup',
  'setProtocol',
  'bulkStep',
])

/** Call it after each command. After a deletion it visits every link and subscription. */
export function followCatalog(state: MachineState, command: Command): void {
  const { amqp } = state
  const { type } = command
  const topic =
    type === 'createTopic' || type === 'updateTopic' ? state.topics.named(command.name) : undefined
  if (topic !== undefined) {
    amqp.topicChanges++
    for (const subscription of amqp.subscriptions.values()) followTopic(state, subscription, topic)
  }
  if (DELETING.has(type)) endDangling(state)
  if (UNBLOCKING.has(type) && state.bulk === undefined)
    for (const feed of amqp.byFeed.keys()) amqp.markReady(feed)
}

/**
 * Removes the links and subscriptions whose topic or group is gone. A subscription whose group a bulk operation still needs is
 * deleted after that operation's last step.
 */
function endDangling(state: MachineState): void {
  const { amqp, topics } = state
  forgetEndedQueues(state)
  for (const link of amqp.links.values()) {
    const { topicId, groupId } = link.fields
    const isValid = groupId === 0 ? topicId === 0 || topics.byId.has(topicId) : readsItsTopic(state, link)
    if (!isValid) amqp.removeLink(link)
  }
  for (const subscription of amqp.subscriptions.values()) {
    const isOver = subscription.isAbandoned || !readsItsTopic(state, subscription)
    if (isOver && isDeletable(state, subscription)) endSubscription(state, subscription)
  }
}
