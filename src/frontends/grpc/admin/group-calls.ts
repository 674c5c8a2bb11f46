/** The calls of apache.rocketmq.v2.Admin about the progress of consumer groups. */
import { type Millis, queueOffset } from '../../../base/brand.ts'
import { BrokerError } from '../../../base/errors.ts'
import { type GroupQueueStatus, queueOf } from '../../../broker/api/catalog.ts'
import { type MessageReader, readStoredHeader } from '../../../broker/api/messages.ts'
import type { MachineView, QueueView } from '../../../broker/api/state.ts'
import type {
  DescribeGroupAccumulationResponse,
  GetConsumerRunningInfoResponse,
  GroupAccumulation,
  QueueTimeSpan,
} from '../../../rpc/generated/apache-admin-types.ts'
import type { ConnectedClient } from '../../../rpc/generated/clients-types.ts'
import type { Draft } from '../../../rpc/draft.ts'
import { durationOf } from '../../../rpc/durations.ts'

/** Read access to this member's stored messages. */
export interface StoredTimes {
  readonly view: MachineView
  readonly reader: MessageReader
}

/** The backlog in total, by topic and by lite topic. `topics` and `liteTopic` restrict it, if given. */
export async function describeAccumulation(
  times: StoredTimes,
  queues: readonly GroupQueueStatus[],
  topics: readonly string[],
  liteTopic?: string,
): Promise<Draft<DescribeGroupAccumulationResponse>> {
  const asked = queues
    .filter(({ topic }) => topics.length === 0 || topics.includes(topic))
    .filter((queue) => liteTopic === undefined || queue.liteTopic === liteTopic)
  const byTopic: Record<string, Draft<GroupAccumulation>> = {}
  for (const topic of new Set(asked.map((queue) => queue.topic))) {
    byTopic[topic] = await accumulation(
      times,
      asked.filter((queue) => queue.topic === topic),
    )
  }
  const byLiteTopic: Record<string, Draft<GroupAccumulation>> = {}
  for (const queue of asked) {
    if (queue.liteTopic !== undefined) byLiteTopic[queue.liteTopic] = await accumulation(times, [queue])
  }
  return {
    accumulation: await accumulation(times, asked),
    topicAccumulation: byTopic,
    liteTopicAccumulation: byLiteTopic,
  }
}

async function accumulation(
  times: StoredTimes,
  queues: readonly GroupQueueStatus[],
): Promise<Draft<GroupAccumulation>> {
  let inflight = 0
  let ready = 0
  let delayMs = 0
  let consumedMs = 0
  for (const queue of queues) {
    inflight += queue.inFlight
    ready += queue.lag - queue.inFlight
    const { consumeTimestamp, delayTimeMs } = await timesOf(times, queue)
    delayMs = Math.max(delayMs, delayTimeMs)
    consumedMs = Math.max(consumedMs, consumeTimestamp)
  }
  return {
    inflightMessages: inflight,
    readyMessages: ready,
    accumulation: inflight + ready,
    deliverDelayTime: durationOf(delayMs),
    lastConsumeTimestamp: consumedMs,
  }
}

/** The time range of a queue's messages, and the group's position in it. */
export async function timeSpan(times: StoredTimes, queue: GroupQueueStatus): Promise<Draft<QueueTimeSpan>> {
  const live = queueAt(times.view, queue)
  const end = (live?.nextOffset ?? 0) - 1
  return {
    messageQueue: { topic: { name: queue.topic }, id: queue.queueId },
    minTimestamp: await storedMs(times, queue, live?.minOffset ?? 0),
    maxTimestamp: await storedMs(times, queue, end),
    ...(await timesOf(times, queue)),
  }
}

/** The store time of the message before the committed offset, and the age of the first unconsumed message. */
async function timesOf(
  times: StoredTimes,
  queue: GroupQueueStatus,
): Promise<{ readonly consumeTimestamp: number; readonly delayTimeMs: number }> {
  const waiting = await storedMs(times, queue, queue.committed)
  return {
    consumeTimestamp: await storedMs(times, queue, queue.committed - 1),
    delayTimeMs: waiting === 0 ? 0 : Math.max(0, times.view.now - waiting),
  }
}

function queueAt(
  view: MachineView,
  { topic: name, queueId }: Pick<GroupQueueStatus, 'topic' | 'queueId'>,
): QueueView | undefined {
  const topic = view.topic(name)
  const number = topic && queueOf(view, topic, queueId)
  return number === undefined ? undefined : view.queue(number)
}

/** The store time of the message at an offset, or 0 if there is none. */
async function storedMs(
  { view, reader }: StoredTimes,
  { topic, queueId }: GroupQueueStatus,
  offset: number,
): Promise<Millis | 0> {
  const queue = queueAt(view, { topic, queueId })
  if (queue === undefined || offset < queue.minOffset || offset >= queue.nextOffset) return 0
  const stored = await reader.read(queue.queue, queueOffset(offset))
  const header = stored && readStoredHeader(stored)
  return (header?.storedAtMs ?? 0) as Millis | 0
}

/** Built from the broker's own data, because no client library reports more. Throws CLIENT_NOT_FOUND. */
export function runningInfo(
  client: ConnectedClient | undefined,
  queues: readonly GroupQueueStatus[],
): Draft<GetConsumerRunningInfoResponse> {
  if (client === undefined) {
    throw new BrokerError('CLIENT_NOT_FOUND', 'no reachable member has a stream of this client')
  }
  const { kind, language, version, address, memberId, connectedMs, silentMs } = client
  const read = new Set(client.subscriptions.map(({ topic }) => topic))
  return {
    consumerRunningInfo: {
      properties: {
        kind,
        language,
        version,
        address,
        member: String(memberId),
        connectedMs: String(connectedMs),
        silentMs: String(silentMs),
      },
      subscriptions: Object.fromEntries(
        client.subscriptions.map((one) => [
          one.topic,
          { type: one.expressionType, expression: one.expression },
        ]),
      ),
      messageQueueTable: queues
        .filter(({ topic }) => read.has(topic))
        .map(({ topic, queueId, committed, inFlight }) => ({
          messageQueue: { topic: { name: topic }, id: queueId },
          processQueueInfo: { commitOffset: committed, cachedMsgCount: inFlight },
        })),
    },
  }
}
