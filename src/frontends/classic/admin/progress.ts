/** The offsets of topics and consumer groups, their rates, and resets. */
import { onGroup, onSome, onTopic } from '../../../auth/permission.ts'
import { HALF_TOPIC, SCHEDULE_TOPIC } from '../../../base/text/system-names.ts'
import { topicsReadBy } from '../../../broker/api/delivery.ts'
import type { GroupView, TopicView } from '../../../broker/api/state.ts'
import type { Call, Command, Handler, Reply } from '../api.ts'
import { booleanField, integerField, textField } from '../codec/fields.ts'
import { RequestCode } from '../codes.ts'
import { isUnusedRetryTopic } from './catalog.ts'
import { type AdminContext, adminHandler, caughtUp, jsonReply, storeTime } from './context.ts'
import { consumedOffset } from './rates.ts'

const topicOf = (command: Command): string => textField(command, 'topic')

export function progressHandlers(context: AdminContext): Handler[] {
  const view = context.broker.machine
  const describes = (command: Command) => [onTopic(topicOf(command), 'Get')]
  const describesGroup = (command: Command) => [onGroup(textField(command, 'group'), 'Get')]
  return [
    adminHandler(RequestCode.GET_TOPIC_STATS_INFO, describes, (call, command) =>
      topicStats(context, call, topicOf(command)),
    ),
    adminHandler(RequestCode.QUERY_TOPIC_CONSUME_BY_WHO, describes, async (call, command) => {
      await caughtUp(context)
      const topic = topicOf(command)
      const stored = [...view.groups()].filter((group) =>
        [...topicsReadBy(view, group)].some(({ name }) => name === topic),
      )
      const connected = (await context.clients.list())
        .flatMap(({ consumers }) => consumers)
        .filter(({ subscriptionDataSet }) => subscriptionDataSet.some((one) => one.topic === topic))
      const names = new Set([
        ...stored.map(({ name }) => name),
        ...connected.map(({ groupName }) => groupName),
      ])
      return jsonReply({ groupList: [...names].filter((name) => call.may(onGroup(name, 'List', 'Get'))) })
    }),
    adminHandler(
      RequestCode.GET_CONSUME_STATS,
      (command) => [onGroup(textField(command, 'consumerGroup'), 'Get')],
      async (call, command) => {
        await caughtUp(context)
        const group = call.listener === 'alias' ? undefined : view.group(textField(command, 'consumerGroup'))
        if (group === undefined) return jsonReply({ consumeTps: 0, offsetTable: {} })
        const named = textField(command, 'topicList', '') || textField(command, 'topic', '')
        const read = new Set([...topicsReadBy(view, group)].map(({ name }) => name))
        // RocketMQ Connect asks for a topic before its group has read it, and does not start if no queue is reported.
        const topics = [...(named === '' ? read : new Set(named.split(';')))]
          .flatMap((name) => view.topic(name) ?? [])
          .filter(({ name }) => read.has(name) || call.may(onTopic(name, 'Sub', 'Get')))
        return jsonReply(await consumeStats(context, group, topics))
      },
    ),
    adminHandler(
      RequestCode.GET_BROKER_CONSUME_STATS,
      () => [onSome('Group', 'Get')],
      (call) => allConsumeStats(context, call),
    ),
    adminHandler(
      RequestCode.INVOKE_BROKER_TO_RESET_OFFSET,
      (command) => [onGroup(textField(command, 'group'), 'Update'), onTopic(topicOf(command), 'Sub', 'Get')],
      (call, command) => reset(context, call, command),
      (command) => `Group:${textField(command, 'group')} on Topic:${topicOf(command)}`,
    ),
    adminHandler(
      RequestCode.QUERY_CONSUME_TIME_SPAN,
      (command) => [...describes(command), ...describesGroup(command)],
      (_call, command) => timeSpans(context, command),
    ),
    adminHandler(RequestCode.QUERY_TOPICS_BY_CONSUMER, describesGroup, async (_call, command) => {
      await caughtUp(context)
      const group = view.group(textField(command, 'group'))
      const topicList = group === undefined ? [] : [...topicsReadBy(view, group)].map(({ name }) => name)
      return jsonReply({ brokerAddr: context.facts().classic?.address, topicList })
    }),
    adminHandler(RequestCode.QUERY_SUBSCRIPTION_BY_CONSUMER, describesGroup, async (_call, command) => {
      const [group, topic] = [textField(command, 'group'), topicOf(command)]
      const subscriptionData = (await context.clients.list({ consumerGroup: group }))
        .flatMap(({ consumers }) => consumers)
        .flatMap(({ groupName, subscriptionDataSet }) => (groupName === group ? subscriptionDataSet : []))
        .find((one) => one.topic === topic)
      return jsonReply({ group, topic, subscriptionData })
    }),
  ]
}

/** Tools add up the answers of all names in a route, so the alias reports no queues. */
async function topicStats(context: AdminContext, call: Call, topic: string): Promise<Reply> {
  await caughtUp(context)
  const { broker, brokerName, admin, rates } = context
  if (call.listener === 'alias' || isUnusedRetryTopic(broker.machine, topic))
    return jsonReply({ offsetTable: {} })
  if (topic === SCHEDULE_TOPIC || topic === HALF_TOPIC) {
    // These messages are in no queue, so one imaginary queue shows how many there are.
    const { timers, transactionCounts } = broker.machine
    const maxOffset = topic === HALF_TOPIC ? transactionCounts.open : timers.count
    const offsets = { minOffset: 0, maxOffset, lastUpdateTimestamp: 0 }
    return jsonReply({ offsetTable: new Map([[{ brokerName, queueId: 0, topic }, offsets]]) })
  }
  const numbers = broker.machine.topic(topic)?.queues ?? []
  const offsetTable = new Map<object, object>()
  for (const { queueId, minOffset, nextOffset } of admin.broker.catalog.describeTopic(topic).queues) {
    const lastUpdateTimestamp = await storeTime(context, numbers[queueId], nextOffset - 1)
    offsetTable.set({ brokerName, queueId, topic }, { minOffset, maxOffset: nextOffset, lastUpdateTimestamp })
  }
  return jsonReply({ offsetTable, topicPutTps: rates.over('minute', topic).tps })
}

async function consumeStats(context: AdminContext, group: GroupView, topics: readonly TopicView[]) {
  const { broker, brokerName, rates } = context
  const view = broker.machine
  const offsetTable = new Map<
    object,
    Record<'brokerOffset' | 'consumerOffset' | 'pullOffset' | 'lastTimestamp', number>
  >()
  let consumeTps = 0
  for (const { name: topic, queues } of topics) {
    consumeTps += rates.over('minute', `${topic}@${group.name}`).tps
    for (const [queueId, number] of [...queues].entries()) {
      const { minOffset = 0, nextOffset: brokerOffset = 0 } = view.queue(number) ?? {}
      const consumerOffset = consumedOffset(view, group, number) ?? minOffset
      const pullOffset = view.consumer(group.id, number)?.cursor ?? consumerOffset
      const lastTimestamp = await storeTime(context, number, consumerOffset - 1)
      offsetTable.set(
        { brokerName, queueId, topic },
        { brokerOffset, consumerOffset, pullOffset, lastTimestamp },
      )
    }
  }
  return { consumeTps, offsetTable }
}

async function allConsumeStats(context: AdminContext, call: Call): Promise<Reply> {
  await caughtUp(context)
  const view = context.broker.machine
  const consumeStatsList = []
  let totalDiff = 0
  let totalInflightDiff = 0
  for (const group of [...view.groups()].filter(({ name }) => call.may(onGroup(name, 'Get')))) {
    const stats = await consumeStats(context, group, [...topicsReadBy(view, group)])
    for (const { brokerOffset, consumerOffset, pullOffset } of stats.offsetTable.values()) {
      totalDiff += brokerOffset - consumerOffset
      totalInflightDiff += pullOffset - consumerOffset
    }
    consumeStatsList.push(new Map([[group.name, [stats]]]))
  }
  const brokerAddr = context.facts().classic?.address
  return jsonReply({ brokerAddr, consumeStatsList, totalDiff, totalInflightDiff })
}

/** The reset is in the log and reaches clients through their next pull, as in RocketMQ 5. */
async function reset(context: AdminContext, call: Call, command: Command): Promise<Reply> {
  if (call.listener === 'alias') return jsonReply({ offsetTable: {} })
  const [topic, group] = [topicOf(command), textField(command, 'group')]
  const queueId = integerField(command, 'queueId', -1)
  const offset = queueId < 0 ? -1 : integerField(command, 'offset', -1)
  const time = integerField(command, 'timestamp', -1)
  // A mistyped group must not be created.
  await context.admin.broker.describeGroup(group)
  // The request for one queue leaves `isForce` false without meaning it.
  const isForced = queueId >= 0 || booleanField(command, 'isForce', true)
  // Without force (`resetOffsetByTime -f false`), no queue moves forward.
  const target =
    offset >= 0
      ? { to: 'offset', value: offset }
      : isForced
        ? { to: time < 0 ? 'latest' : 'time', value: Math.max(time, 0) }
        : { to: 'rewind', value: time < 0 ? context.clock.wall() : time }
  const request = { group, topic, ...target, ...(queueId >= 0 && { queueId }), brokerGroups: [] }
  const { queues } = await context.admin.broker.resetOffsets(request)
  const { brokerName } = context
  return jsonReply({
    offsetTable: new Map(queues.map((one) => [{ brokerName, queueId: one.queueId, topic }, one.offset])),
  })
}

/** For each queue, when its first, last and last consumed messages were stored, and how long the next one has waited. */
async function timeSpans(context: AdminContext, command: Command): Promise<Reply> {
  await caughtUp(context)
  const { broker, brokerName, admin } = context
  const view = broker.machine
  const topic = topicOf(command)
  const group = view.group(textField(command, 'group'))
  const consumeTimeSpanSet = []
  for (const { queueId, minOffset, nextOffset } of admin.broker.catalog.describeTopic(topic).queues) {
    const number = view.topic(topic)?.queues[queueId]
    const timeAt = (offset: number): Promise<number> => storeTime(context, number, offset)
    const consumed = Math.max(
      (group && number !== undefined && consumedOffset(view, group, number)) || 0,
      minOffset,
    )
    const waitsSince = await timeAt(consumed)
    consumeTimeSpanSet.push({
      messageQueue: { brokerName, queueId, topic },
      minTimeStamp: await timeAt(minOffset),
      maxTimeStamp: await timeAt(nextOffset - 1),
      consumeTimeStamp: await timeAt(Math.max(consumed - 1, minOffset)),
      delayTime: waitsSince === 0 ? 0 : Math.max(0, broker.now() - waitsSince),
    })
  }
  return jsonReply({ consumeTimeSpanSet })
}
