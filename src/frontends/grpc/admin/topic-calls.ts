/** The calls of apache.rocketmq.v2.Admin about topics: their attributes, and routes in RocketMQ's classic form. */
import { permissionBits } from '../../../admin/rocketmq/topic-config.ts'
import { queueCountsOf } from '../../../base/attributes/topic.ts'
import { BrokerError } from '../../../base/errors.ts'
import { LITE_EXPIRATION_UNIT_MS } from '../../../base/limits.ts'
import { messageTypeName, topicMissing } from '../../../broker/api/catalog.ts'
import type { MachineView, TopicView } from '../../../broker/api/state.ts'
import type {
  DescribeTopicStatusResponse,
  GetTopicRouteResponse,
} from '../../../rpc/generated/apache-admin-types.ts'
import type { Resource } from '../../../rpc/generated/apache-definition.ts'
import type { Draft } from '../../../rpc/draft.ts'
import { durationOf } from '../../../rpc/durations.ts'

/** The topic of a request. Throws TOPIC_NOT_FOUND. */
export function topicOf(view: MachineView, topic: Resource | null | undefined): TopicView {
  const name = topic?.name ?? ''
  const found = view.topic(name)
  if (found === undefined) throw new BrokerError('TOPIC_NOT_FOUND', topicMissing(name))
  return found
}

/** The attributes as `mqadmin` names them. */
export function describeTopicStatus(topic: TopicView): Draft<DescribeTopicStatusResponse> {
  const { createdAt, messageType, queues, retentionMs, liteExpirationMs } = topic
  return {
    topicMessageType: messageType,
    createTimestamp: durationOf(createdAt),
    tags: {
      'message.type': messageTypeName(messageType),
      'queue.type': 'SimpleCQ',
      'cleanup.policy': 'DELETE',
      'reserve.time': String(retentionMs === 0 ? -1 : retentionMs),
      'queue.count': String(queues.length),
      ...(liteExpirationMs > 0 && {
        'lite.topic.expiration': String(liteExpirationMs / LITE_EXPIRATION_UNIT_MS),
      }),
    },
  }
}

/** The route as the JSON of RocketMQ's TopicRouteData. `address` is this member's client address. */
export function topicRoute(
  topic: TopicView,
  { cluster, brokerName, address }: { cluster: string; brokerName: string; address: string },
): Draft<GetTopicRouteResponse> {
  const perm = permissionBits(topic.permission)
  const route = {
    orderTopicConf: null,
    queueDatas: [{ brokerName, ...queueCountsOf(topic), perm, topicSysFlag: 0 }],
    brokerDatas: [{ cluster, brokerName, brokerAddrs: { 0: address } }],
    filterServerTable: {},
  }
  return { topicRouteData: JSON.stringify(route) }
}
