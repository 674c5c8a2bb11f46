/** Finds or creates the topic into which a restore copies. A used or configured topic keeps its settings. */
import { PRIORITY_QUEUE_COUNT } from '../../base/amqp/priority.ts'
import { changes, isSame, settingsIn } from '../../base/attributes/attribute.ts'
import {
  DESTINATION_KINDS,
  queueCountsOf,
  TOPIC_ATTRIBUTES,
  TOPIC_RULES,
  type TopicSettings,
} from '../../base/attributes/topic.ts'
import { BrokerError } from '../../base/errors.ts'
import { unless } from '../../base/tasks/unless.ts'
import { MESSAGE_TYPE_LITE, MESSAGE_TYPE_PRIORITY } from '../../broker/api/catalog.ts'
import type { TopicView } from '../../broker/api/state.ts'
import type { TopicSummary } from '../../rpc/generated/admin-types.ts'
import type { AdminClient } from '../clients/admin-client.ts'
import type { TargetQueues } from './copy-missing.ts'

/** The queues of JMS priorities are not a setting: the first message that needs one adds them. */
const ONE_QUEUE = { queueCount: 1, writeQueueCount: 0, readQueueCount: 0 }

export interface Place {
  readonly name: string
  /** The one broker group; empty if the cluster has no other. */
  readonly brokerGroups: readonly string[]
}

interface Target {
  readonly created: boolean
  readonly queues: TargetQueues | undefined
  readonly warnings: readonly string[]
}

export async function prepareTarget(
  admin: AdminClient,
  saved: TopicView,
  place: Place,
  clusterGroups: readonly string[],
  dryRun: boolean,
): Promise<Target> {
  const created = (await describe(admin, place)) === undefined
  if (created && !dryRun) {
    // The first creation of an ordered topic decides which broker group owns each key.
    const owners = saved.placement?.groups.filter((group) => clusterGroups.includes(group)) ?? []
    if (
      clusterGroups.length > 1 &&
      owners.length > 0 &&
      (await describe(admin, { ...place, brokerGroups: [] })) === undefined
    )
      await create(admin, saved, { ...place, brokerGroups: owners })
    if ((await describe(admin, place)) === undefined) await create(admin, saved, place)
  } else if (!dryRun && (await isHalfCreated(admin, saved, place))) await update(admin, saved, place)
  const topic = await describe(admin, place)
  if (topic === undefined) {
    if (dryRun) return { created, queues: undefined, warnings: [] }
    throw new BrokerError('TOPIC_NOT_FOUND', `topic "${place.name}" was deleted during its restore`)
  }
  if ((topic.messageType === MESSAGE_TYPE_LITE) !== (saved.messageType === MESSAGE_TYPE_LITE))
    throw new BrokerError(
      'WRONG_MESSAGE_TYPE',
      `only one of topic "${place.name}" and its backup has the type LITE: choose another name with --as`,
    )
  const hasPriorities = saved.jmsPriority && topic.jmsPriority
  const present = { ...topic, retentionKind: saved.retentionKind, ...(hasPriorities && ONE_QUEUE) }
  const warnings = Object.entries(changes(TOPIC_ATTRIBUTES, present, settingsOf(saved))).map(
    ([key, value]) => `the setting ${key} differs from the backup, which has ${String(value)}`,
  )
  if (saved.jmsPriority && saved.queueCount > 1 && !hasPriorities)
    warnings.push('the restored messages are not delivered by JMS priority')
  return { created, warnings, queues: queuesOf(topic, hasPriorities) }
}

/** `hasPriorities`: the queue ids of both the topic and the saved messages stand for JMS priorities. */
export function queuesOf(topic: TopicSummary, hasPriorities: boolean = topic.jmsPriority): TargetQueues {
  const writableCount = queueCountsOf(topic).writeQueueNums
  return {
    writableCount,
    count: hasPriorities ? PRIORITY_QUEUE_COUNT : writableCount,
    isPriority: topic.messageType === MESSAGE_TYPE_PRIORITY,
  }
}

async function create(admin: AdminClient, saved: TopicView, place: Place): Promise<void> {
  await admin.call('CreateTopic', { ...place, ...creationOf(saved) })
  await update(admin, saved, place)
}

async function update(admin: AdminClient, saved: TopicView, place: Place): Promise<void> {
  const rules = changes(TOPIC_RULES, (await describe(admin, place)) ?? {}, settingsOf(saved))
  if (Object.keys(rules).length > 0) await admin.call('UpdateTopic', { ...place, ...rules })
}

/** Whether the topic is as a run leaves it that was killed between the two calls of `create`. */
async function isHalfCreated(admin: AdminClient, saved: TopicView, place: Place): Promise<boolean> {
  const { summary, queues } = await admin.call('DescribeTopic', place)
  return (
    summary?.messageCount === 0 &&
    queues.every(({ nextOffset }) => nextOffset === 0) &&
    isSame(TOPIC_ATTRIBUTES, summary, creationOf(saved))
  )
}

function creationOf(saved: TopicView): Partial<TopicSettings> {
  const { messageType, queueCount, liteExpirationMs, destination } = settingsOf(saved)
  return { messageType, queueCount, liteExpirationMs, ...(destination > 0 && { destination }) }
}

function settingsOf(saved: TopicView): TopicSettings {
  const settings = settingsIn(TOPIC_ATTRIBUTES, saved)
  // A former JMS queue keeps its priorities, but only a queue can get them.
  const jmsPriority = [DESTINATION_KINDS.queue, DESTINATION_KINDS.undecided].includes(saved.destination)
  return saved.jmsPriority ? { ...settings, ...ONE_QUEUE, jmsPriority } : settings
}

export async function describe(admin: AdminClient, place: Place): Promise<TopicSummary | undefined> {
  return (await unless(['TOPIC_NOT_FOUND'], admin.call('DescribeTopic', place)))?.summary ?? undefined
}
