/** The offsets of topics and consumer groups, their rates, and resets. */
import { onGroup, onSome, onTopic } from '../../auth/permission.ts'
import { queueOffset } from '../../base/brand.ts'
import { topicsReadBy } from '../../broker/consume/group-lags.ts'
import type { QueueNumber } from '../../broker/machine/commands.ts'
import { readStoredHeader } from '../../broker/machine/queue/stored-message.ts'
import type { GroupView, TopicView } from '../../broker/machine/view.ts'
import type { Call, Command, Handler, Reply } from '../api.ts'
import { RemotingError } from '../codec/command.ts'
import { booleanField, integerField, textField } from '../codec/fields.ts'
import { RequestCode, ResponseCode } from '../codes.ts'
import { isUnusedRetryTopic } from './catalog.ts'
import { type AdminContext, adminHandler, caughtUp, jsonReply } from './context.ts'
import { consumedOffset } from './rates.ts'

const topicOf = (command: Command): string => textField(command, 'topic')

export function progressHandlers(context: AdminContext): Handler[] {
  const view = context.broker.machine
  const describes = (command: Command) => [onTopic(topicOf(command), 'Get')]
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
        const wanted = (textField(command, 'topicList', '') || textField(command, 'topic', '')).split(';')
        const topics = [...topicsReadBy(view, group)].filter(
          ({ name }) => wanted[0] === '' || wanted.includes(name),
        )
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
      RequestCode.VIEW_BROKER_STATS_DATA,
      (command) => {
        const [topic = '', group] = textField(command, 'statsKey').split('@')
        return [group === undefined ? onTopic(topic, 'Get') : onGroup(group, 'Get')]
      },
      (call, command) => statsData(context, call, command),
    ),
  ]
}

/** Tools add up the answers of all names in a route, so the alias reports no queues. */
async function topicStats(context: AdminContext, call: Call, topic: string): Promise<Reply> {
  await caughtUp(context)
  const { broker, brokerName, admin, rates } = context
  if (call.listener === 'alias' || isUnusedRetryTopic(broker.machine, topic))
    return jsonReply({ offsetTable: {} })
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
  const brokerAddr = context.facts().config.remoting?.advertise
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

function statsData({ rates }: AdminContext, call: Call, command: Command): Reply {
  const name = textField(command, 'statsName')
  const key = textField(command, 'statsKey')
  if (name !== (key.includes('@') ? 'GROUP_GET_NUMS' : 'TOPIC_PUT_NUMS') || key.includes('*')) {
    const remark = 'only TOPIC_PUT_NUMS of a topic and GROUP_GET_NUMS of topic@group are measured'
    throw new RemotingError(ResponseCode.SYSTEM_ERROR, remark)
  }
  const item = (window: 'minute' | 'hour' | 'day'): object =>
    call.listener === 'alias' ? { sum: 0, tps: 0 } : rates.over(window, key)
  return jsonReply({ statsMinute: item('minute'), statsHour: item('hour'), statsDay: item('day') })
}

/** 0 if there is no such message. */
async function storeTime(
  { broker }: AdminContext,
  number: QueueNumber | undefined,
  offset: number,
): Promise<number> {
  const queue = number === undefined ? undefined : broker.machine.queue(number)
  if (queue === undefined || offset < queue.minOffset || offset >= queue.nextOffset) return 0
  const stored = await broker.reader.read(queue.queue, queueOffset(offset))
  return (stored && readStoredHeader(stored))?.storedAtMs ?? 0
}
