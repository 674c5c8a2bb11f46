/** QUERY_ASSIGNMENT and SET_MESSAGE_REQUEST_MODE: the broker tells a consumer which queues to read, and how. */
import { onGroup, onTopic } from '../../../auth/permission.ts'
import { isReadable, isRetryTopic, RETRY_PREFIX } from '../../../broker/api/catalog.ts'
import type { ConsumeMode } from '../../../broker/api/classic.ts'
import { requireMayUseGroup } from '../../../messaging/classic/context.ts'
import type { Call, Command, Handler, Reply } from '../api.ts'
import { encodeFastjson } from '../codec/fastjson.ts'
import { RequestCode, ResponseCode } from '../codes.ts'
import { assignmentRequestOf, modeRequestOf } from '../session/bodies.ts'
import { LOGICAL_BROKER } from '../static-topics/mapping-bodies.ts'
import { poppedQueues, pulledQueues } from './allocation.ts'
import type { ConsumerContext } from './context.ts'

/** In a pop, any queue of the broker. */
const ANY_QUEUE = -1

interface MessageQueue {
  readonly topic: string
  readonly brokerName: string
  readonly queueId: number
}

export function assignmentHandlers(context: ConsumerContext): Handler[] {
  return [
    {
      code: RequestCode.QUERY_ASSIGNMENT,
      at: 'leader',
      permissions: (command) => {
        const { consumerGroup, topic } = assignmentRequestOf(command)
        const ofTopic = isPopRetryTopic(topic, consumerGroup) ? [] : [onTopic(topic, 'Sub')]
        return [onGroup(consumerGroup, 'Sub'), ...ofTopic]
      },
      handle: (call, command) => assign(context, call, command),
    },
    {
      code: RequestCode.SET_MESSAGE_REQUEST_MODE,
      at: 'leader',
      permissions: (command) => {
        const { consumerGroup, topic } = modeRequestOf(command)
        return [onGroup(consumerGroup, 'Update'), onTopic(topic, 'Sub', 'Get')]
      },
      change: (command) => {
        const { consumerGroup, topic } = modeRequestOf(command)
        return `Group:${consumerGroup} on Topic:${topic}`
      },
      handle: async (call, command) => {
        const { consumerGroup: group, topic, mode, popShareQueueNum } = modeRequestOf(command)
        await requireMayUseGroup(context.broker, call, group)
        await context.broker.classic.setMode({
          group,
          topic,
          mode,
          shareCount: Math.max(0, popShareQueueNum),
        })
        return { code: ResponseCode.SUCCESS }
      },
    },
  ]
}

/** A client keeps its queues after an answer without a list, and asks again within a second. */
async function assign(context: ConsumerContext, call: Call, command: Command): Promise<Reply> {
  const { topic, consumerGroup, clientId, strategyName, messageModel } = assignmentRequestOf(command)
  const { names, machine } = context.broker
  if (isPopRetryTopic(topic, consumerGroup)) return assigned([], 'PULL')
  const queues = await readableQueues(context, call, topic)
  await names.confirm()
  if (queues === undefined) return assigned(isRetryTopic(topic) ? [] : undefined, 'PULL')
  const length = machine.topic(topic)?.queueMapping?.totalQueues
  const pulled =
    length === undefined
      ? queues
      : Array.from({ length }, (_, queueId) => ({ topic, brokerName: LOGICAL_BROKER, queueId }))
  if (messageModel === 'BROADCASTING') return assigned(pulled, 'PULL')
  const classic = machine.group(consumerGroup)?.classic
  const members = classic?.members ?? []
  const index = members.findIndex((member) => member.clientId === clientId)
  const allocation = { strategyName, index, consumers: members.length }
  const shareCount = classic?.popModes.get(machine.topic(topic)?.id ?? 0)
  if (shareCount === undefined) {
    return assigned(members.length === 0 ? undefined : pulledQueues(pulled, allocation), 'PULL')
  }
  // The consumers of a broker group share all its queues, so one pop for each group is enough.
  const brokers = new Set(poppedQueues(queues, allocation, shareCount).map(({ brokerName }) => brokerName))
  return assigned(
    Array.from(brokers, (brokerName) => ({ topic, brokerName, queueId: ANY_QUEUE })),
    'POP',
  )
}

/** In all broker groups of the cluster, sorted; `undefined` if none has the topic. */
async function readableQueues(
  { broker, brokerName, routes, readCounts }: ConsumerContext,
  call: Call,
  topic: string,
): Promise<MessageQueue[] | undefined> {
  const own = broker.machine.topic(topic)
  const shards = broker.names.peers?.isJoined
    ? (routes.cached(topic) ?? (await routes.lookUp(topic, call.signal)))?.shards
    : own && [{ group: brokerName, queueCount: own.queues.length, permission: own.permission }]
  if (shards === undefined) return undefined
  const queues = shards.filter(isReadable).map(async ({ group, queueCount }) => {
    const length = (await readCounts(group, topic)) ?? queueCount
    return Array.from({ length }, (_, queueId) => ({ topic, brokerName: group, queueId }))
  })
  return (await Promise.all(queues)).flat()
}

/** Whether RocketMQ would keep the retries of the group's pops under this name. Here no such topic belongs to the group. */
function isPopRetryTopic(topic: string, group: string): boolean {
  return topic.startsWith(`${RETRY_PREFIX}${group}_`)
}

function assigned(queues: readonly MessageQueue[] | undefined, mode: ConsumeMode): Reply {
  const messageQueueAssignments = queues?.map((messageQueue) => ({ messageQueue, mode }))
  return { code: ResponseCode.SUCCESS, body: encodeFastjson({ messageQueueAssignments }) }
}
