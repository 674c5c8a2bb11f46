/** LOCK_BATCH_MQ and UNLOCK_BATCH_MQ: the queue locks of orderly consumers. */
import { onGroup, onTopic, type Permission } from '../../../auth/permission.ts'
import { wouldCreateGroup } from '../../../broker/api/catalog.ts'
import type { QueueName } from '../../../broker/api/delivery.ts'
import type { Broker } from '../../../broker/api/lifecycle.ts'
import { requireMayUseGroup } from '../../../messaging/classic/context.ts'
import { queueIdOf } from '../../../messaging/classic/logical-queues.ts'
import type { Call, Command, Handler, Reply } from '../api.ts'
import { encodeFastjson } from '../codec/fastjson.ts'
import { RequestCode, ResponseCode } from '../codes.ts'
import { lockRequestOf } from '../session/bodies.ts'
import { LOGICAL_BROKER } from '../static-topics/mapping-bodies.ts'
import type { ConsumerContext } from './context.ts'

export function lockHandlers({ broker }: ConsumerContext): Handler[] {
  return [
    {
      code: RequestCode.LOCK_BATCH_MQ,
      at: 'leader',
      permissions,
      handle: (call, command) => lock(broker, call, command),
    },
    {
      code: RequestCode.UNLOCK_BATCH_MQ,
      at: 'leader',
      permissions,
      handle: (call, command) => unlock(broker, call, command),
    },
  ]
}

async function lock(broker: Broker, call: Call, command: Command): Promise<Reply> {
  const { consumerGroup: group, clientId, mqSet } = lockRequestOf(command)
  // A renewal must not wait here, because a later unlock would overtake it.
  if (wouldCreateGroup(broker.machine, call, group)) await requireMayUseGroup(broker, call, group)
  const queues = mqSet.map((one) => queueOf(broker, one))
  const granted = await broker.classic.lock({ group, clientId, user: call.principal?.name, queues })
  const keys = new Set(granted.map(({ topic, queueId }) => `${queueId}/${topic}`))
  const lockOKMQSet = mqSet.filter(({ topic }, at) => keys.has(`${queues[at]?.queueId}/${topic}`))
  return { code: ResponseCode.SUCCESS, body: encodeFastjson({ lockOKMQSet }) }
}

async function unlock(broker: Broker, call: Call, command: Command): Promise<Reply> {
  const { consumerGroup: group, clientId, mqSet } = lockRequestOf(command)
  const queues = mqSet.map((one) => queueOf(broker, one))
  await broker.classic.unlock({ group, clientId, user: call.principal?.name, queues })
  return { code: ResponseCode.SUCCESS }
}

function queueOf({ machine }: Broker, named: QueueName & { readonly brokerName: string }): QueueName {
  const mapping = named.brokerName === LOGICAL_BROKER ? machine.topic(named.topic)?.queueMapping : undefined
  return mapping === undefined ? named : { ...named, queueId: queueIdOf(mapping.logicalIds, named.queueId) }
}

function permissions(command: Command): Permission[] {
  const { consumerGroup, mqSet } = lockRequestOf(command)
  const topics = new Set(mqSet.map(({ topic }) => topic))
  return [onGroup(consumerGroup, 'Sub'), ...Array.from(topics, (topic) => onTopic(topic, 'Sub'))]
}
