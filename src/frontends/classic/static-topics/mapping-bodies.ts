/** The queue mapping of a static topic in RocketMQ's requests and answers. */
import { z } from 'zod'
import { parseShape } from '../../../admin/rocketmq/parse-shape.ts'
import { BrokerError } from '../../../base/errors.ts'
import { QUEUES_PER_TOPIC_MAX } from '../../../base/limits.ts'
import { mappingFault, type QueueMapping } from '../../../broker/api/classic.ts'
import { decodeRequestBody } from '../codec/fastjson.ts'

/** The only scope that RocketMQ's tools write. */
const SCOPE = '__global__'
/** The broker name that clients give to the logical queues of that scope. */
export const LOGICAL_BROKER = '__syslo__global__'

const WHAT = 'the queue mapping'
/** `TopicQueueMappingDetail`. */
const DETAIL = z.object({
  bname: z.string(),
  scope: z.literal(SCOPE).default(SCOPE),
  epoch: z.int().min(0),
  totalQueues: z.int32().min(1),
  hostedQueues: z.record(z.string(), z.unknown()).default({}),
})
/** `LogicQueueMappingItem`: one stretch of a logical queue. */
const ITEM = z.object({
  bname: z.string(),
  queueId: z.int32().min(0),
  logicOffset: z.number().default(0),
  startOffset: z.number().default(0),
})

/** Reads the body of UPDATE_AND_CREATE_STATIC_TOPIC. Throws BAD_REQUEST. */
export function parseMapping(body: Uint8Array, brokerName: string): QueueMapping {
  const { bname, epoch, totalQueues, hostedQueues } = parseShape(DETAIL, decodeRequestBody(body), WHAT)
  if (bname !== brokerName) refuse(`it is for another broker group than ${brokerName}`)
  const hosted = Object.entries(hostedQueues)
  if (hosted.length > QUEUES_PER_TOPIC_MAX)
    refuse(`a broker group holds at most ${QUEUES_PER_TOPIC_MAX} queues`)
  const byQueue = new Map(hosted.map(([id, items]) => [queueIdOf(items, brokerName), id]))
  const logicalIds = hosted.map((_, queueId) => {
    const id = byQueue.get(queueId) ?? ''
    return /^\d{1,9}$/.test(id) ? Number(id) : refuse(`queue ${queueId} has no logical id`)
  })
  const mapping = { epoch, totalQueues, logicalIds }
  const fault = mappingFault(mapping)
  return fault === undefined ? mapping : refuse(fault)
}

/** `TopicQueueMappingInfo`, for a route. */
export function mappingInfoOf(
  topic: string,
  bname: string,
  { epoch, totalQueues, logicalIds }: QueueMapping,
): object {
  const currIdMap = Object.fromEntries(logicalIds.map((id, queueId) => [id, queueId]))
  return { topic, scope: SCOPE, totalQueues, bname, epoch, dirty: false, currIdMap }
}

/** `TopicQueueMappingDetail`, for a topic's configuration. */
export function mappingDetailOf(topic: string, bname: string, mapping: QueueMapping): object {
  const whole = {
    gen: 0,
    bname,
    logicOffset: 0,
    startOffset: 0,
    endOffset: -1,
    timeOfStart: -1,
    timeOfEnd: -1,
  }
  const hostedQueues = Object.fromEntries(
    mapping.logicalIds.map((id, queueId) => [id, [{ ...whole, queueId }]]),
  )
  return { ...mappingInfoOf(topic, bname, mapping), hostedQueues }
}

/** A remapped queue has a stretch for each broker that has held it. */
function queueIdOf(items: unknown, brokerName: string): number {
  const only = Array.isArray(items) && items.length === 1 ? parseShape(ITEM, items[0], WHAT) : undefined
  if (only?.bname === brokerName && only.logicOffset === 0 && only.startOffset === 0) return only.queueId
  return refuse(
    'a logical queue cannot move to another broker group, because its messages and offsets would stay behind',
  )
}

function refuse(reason: string): never {
  throw new BrokerError('BAD_REQUEST', `${WHAT} was not stored: ${reason}`)
}
