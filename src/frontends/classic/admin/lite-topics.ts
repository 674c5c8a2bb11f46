/** The lite topic commands of mqadmin. Lite topics and their subscriptions are replicated, so any member answers. */
import { onCluster, onGroup, onTopic, type Permission } from '../../../auth/permission.ts'
import { BrokerError } from '../../../base/errors.ts'
import { LITE_EXPIRATION_UNIT_MS, LITE_TOPICS_MAX } from '../../../base/limits.ts'
import { firstTopicOf, MESSAGE_TYPE_LITE } from '../../../broker/api/catalog.ts'
import { clientHash, LITE_TOPICS_LISTED_MAX, queueLag } from '../../../broker/api/delivery.ts'
import { readBarrier } from '../../../broker/api/lifecycle.ts'
import type { GroupView, LiteTopicView, MachineView, TopicView } from '../../../broker/api/state.ts'
import type { Call, Command, Handler } from '../api.ts'
import { integerField, textField } from '../codec/fields.ts'
import { RequestCode } from '../codes.ts'
import { type AdminContext, adminHandler, caughtUp, jsonReply, storeTime, SUCCESS } from './context.ts'

const TOP_DEFAULT = 20

const groupOf = (command: Command): string => textField(command, 'group')
const parentOf = (command: Command): string => textField(command, 'parentTopic')

export function liteTopicHandlers(context: AdminContext): Handler[] {
  const { log, machine: view, receivers } = context.broker
  const read = (
    code: number,
    permission: (command: Command) => Permission,
    answer: (call: Call, command: Command) => object | Promise<object>,
  ): Handler =>
    adminHandler(
      code,
      (command) => [permission(command)],
      async (call, command) => {
        await caughtUp(context)
        return jsonReply(await answer(call, command))
      },
    )
  const describesGroup = (command: Command): Permission => onGroup(groupOf(command), 'Get')
  return [
    read(
      RequestCode.GET_BROKER_LITE_INFO,
      () => onCluster('Get'),
      (call) => brokerInfo(view, call),
    ),
    read(
      RequestCode.GET_PARENT_TOPIC_INFO,
      (command) => onTopic(textField(command, 'topic'), 'Get'),
      (call, command) => {
        const parent = parentNamed(view, textField(command, 'topic'))
        const { mine: liteTopicCount, all: lmqNum } = view.liteCounts(parent.id)
        return {
          topic: parent.name,
          ttl: ttlOf(parent),
          groups: groupsOf(view, parent, call),
          lmqNum,
          liteTopicCount,
        }
      },
    ),
    read(
      RequestCode.GET_LITE_TOPIC_INFO,
      (command) => onTopic(parentOf(command), 'Get'),
      (call, command) => topicInfo(context, call, command),
    ),
    read(RequestCode.GET_LITE_CLIENT_INFO, describesGroup, (_call, command) => clientInfo(view, command)),
    read(RequestCode.GET_LITE_GROUP_INFO, describesGroup, (_call, command) => groupInfo(context, command)),
    {
      code: RequestCode.TRIGGER_LITE_DISPATCH,
      at: 'leader',
      permissions: (command) => [onGroup(groupOf(command), 'Update')],
      handle: async (_call, command) => {
        await readBarrier(log)
        receivers.arrived(new Set([liteGroupNamed(view, groupOf(command)).parent.id]))
        return SUCCESS
      },
    },
  ]
}

function brokerInfo(view: MachineView, call: Call): object {
  const { liteTopics, liteSubscriptions, litePositions } = view.counts
  const parents = [...view.topics()].filter(
    ({ name, messageType }) => messageType === MESSAGE_TYPE_LITE && call.may(onTopic(name, 'List', 'Get')),
  )
  return {
    storeType: 'dledger',
    maxLmqNum: LITE_TOPICS_MAX,
    currentLmqNum: liteTopics,
    liteSubscriptionCount: liteSubscriptions,
    cqTableSize: liteTopics,
    offsetTableSize: litePositions,
    topicMeta: new Map(parents.map((parent) => [parent.name, ttlOf(parent)])),
    groupMeta: new Map(parents.map((parent) => [parent.name, groupsOf(view, parent, call)])),
  }
}

async function topicInfo(context: AdminContext, call: Call, command: Command): Promise<object> {
  const view = context.broker.machine
  const [parentTopic, liteTopic] = [parentOf(command), textField(command, 'liteTopic')]
  const lite = view.liteTopic(parentNamed(view, parentTopic).id, liteTopic)
  const { minOffset = 0, nextOffset: maxOffset = 0 } = (lite && view.queue(lite.queue)) ?? {}
  const lastUpdateTimestamp = await storeTime(context, lite?.queue, maxOffset - 1)
  // The log has only a hash of each client id.
  const hex = (hash: Uint8Array): string => Buffer.from(hash).toString('hex')
  const { clients } = await context.admin.clients.list({
    group: '',
    topic: parentTopic,
    liteTopic,
    brokerGroups: [],
  })
  const ids = new Map(clients.map(({ clientId }) => [hex(clientHash(clientId)), clientId]))
  const subscriber = [...(lite?.readers ?? [])]
    .map(({ groupId, client }) => ({
      clientId: ids.get(hex(client)) ?? hex(client),
      group: view.groupById(groupId)?.name ?? '',
    }))
    .filter(({ group }) => call.may(onGroup(group, 'Get')))
  const topicOffset = { minOffset, maxOffset, lastUpdateTimestamp }
  return { parentTopic, liteTopic, subscriber, topicOffset, shardingToBroker: maxOffset > 0 }
}

function clientInfo(view: MachineView, command: Command): object {
  const { group, parent } = liteGroupNamed(view, groupOf(command))
  const clientId = textField(command, 'clientId')
  const subscription = view.liteSubscription(group.id, clientHash(clientId))
  const queues = [...(subscription?.queues ?? [])]
  const listed = queues.slice(0, countOf(command, 'maxCount', LITE_TOPICS_LISTED_MAX))
  return {
    parentTopic: parent.name,
    group: group.name,
    clientId,
    lastAccessTime: subscription?.renewedAt ?? 0,
    liteTopicCount: queues.length,
    liteTopicSet: listed.map((queue) => view.liteTopicOf(queue)?.name ?? ''),
  }
}

async function groupInfo(context: AdminContext, command: Command): Promise<object> {
  const view = context.broker.machine
  const { group, parent } = liteGroupNamed(view, groupOf(command))
  const liteTopic = textField(command, 'liteTopic', '')
  const named = view.liteTopic(parent.id, liteTopic)
  const lites: LiteTopicView[] = liteTopic === '' ? [...view.liteTopics(parent.id)] : named ? [named] : []
  const lagging = []
  for (const { name, queue } of lites) {
    const lagCount = queueLag(view, group.id, queue) ?? 0
    if (lagCount > 0) lagging.push({ name, queue, lagCount })
  }
  // Each time costs a read of the log, so only the largest backlogs get one.
  const lags = []
  for (const { name, queue, lagCount } of lagging
    .toSorted((a, b) => b.lagCount - a.lagCount)
    .slice(0, LITE_TOPICS_LISTED_MAX)) {
    const first = Math.max(view.consumer(group.id, queue)?.committed ?? 0, view.queue(queue)?.minOffset ?? 0)
    lags.push({
      liteTopic: name,
      lagCount,
      earliestUnconsumedTimestamp: await storeTime(context, queue, first),
    })
  }
  const oldest = lags.toSorted((a, b) => a.earliestUnconsumedTimestamp - b.earliestUnconsumedTimestamp)
  const top = countOf(command, 'topK', TOP_DEFAULT)
  return {
    group: group.name,
    parentTopic: parent.name,
    liteTopic,
    totalLagCount: lagging.reduce((sum, { lagCount }) => sum + lagCount, 0),
    earliestUnconsumedTimestamp: oldest[0]?.earliestUnconsumedTimestamp ?? -1,
    lagCountTopK: lags.slice(0, top),
    lagTimestampTopK: oldest.slice(0, top),
    liteTopicOffsetWrapper: named && (await offsetsOf(context, group, named)),
  }
}

async function offsetsOf(
  context: AdminContext,
  group: GroupView,
  { queue }: LiteTopicView,
): Promise<object | undefined> {
  const view = context.broker.machine
  const consumerOffset = view.consumer(group.id, queue)?.committed
  if (consumerOffset === undefined) return undefined
  const lastTimestamp = await storeTime(context, queue, consumerOffset - 1)
  return { brokerOffset: view.queue(queue)?.nextOffset, consumerOffset, lastTimestamp }
}

function parentNamed(view: MachineView, name: string): TopicView {
  const topic = view.topic(name)
  if (topic === undefined) throw new BrokerError('TOPIC_NOT_FOUND', `topic "${name}" does not exist`)
  if (topic.messageType !== MESSAGE_TYPE_LITE)
    throw new BrokerError('BAD_REQUEST', `topic "${name}" is not of type LITE`)
  return topic
}

function liteGroupNamed(
  view: MachineView,
  name: string,
): { readonly group: GroupView; readonly parent: TopicView } {
  const group = view.group(name)
  if (group === undefined) throw new BrokerError('GROUP_NOT_FOUND', `consumer group "${name}" does not exist`)
  const parent = boundTopic(view, group)
  if (parent?.messageType === MESSAGE_TYPE_LITE) return { group, parent }
  throw new BrokerError('BAD_REQUEST', `consumer group "${name}" reads no lite topics`)
}

function boundTopic(view: MachineView, { topics }: GroupView): TopicView | undefined {
  return firstTopicOf(topics, (id) => view.topicById(id))
}

function groupsOf(view: MachineView, parent: TopicView, call: Call): string[] {
  return [...view.groups()]
    .filter(
      (group) => boundTopic(view, group)?.id === parent.id && call.may(onGroup(group.name, 'List', 'Get')),
    )
    .map(({ name }) => name)
}

/** In minutes; -1 for the default. */
function ttlOf({ liteExpirationMs }: TopicView): number {
  return liteExpirationMs > 0 ? Math.ceil(liteExpirationMs / LITE_EXPIRATION_UNIT_MS) : -1
}

function countOf(command: Command, field: string, fallback: number): number {
  const count = integerField(command, field, 0)
  return count > 0 ? Math.min(count, LITE_TOPICS_LISTED_MAX) : fallback
}
