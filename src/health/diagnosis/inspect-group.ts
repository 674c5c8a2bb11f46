/** Collects the facts about a consumer group's backlog in one broker group, on its leader. */
import { queueCountsOf } from '../../base/attributes/topic.ts'
import { queueOffset } from '../../base/brand.ts'
import { ITEM_UNITS } from '../../base/scheduler.ts'
import { HOUR_MS } from '../../base/units.ts'
import {
  type CatalogAdmin,
  type GroupQueueStatus,
  isReadable,
  isWritable,
  MESSAGE_TYPE_FIFO,
  queueOf,
  RETRY_PREFIX,
  withBacklog,
} from '../../broker/api/catalog.ts'
import { reconsumeTimesOf } from '../../broker/api/classic.ts'
import { isLimited, queueBacklog, releaseRefusal, topicsReadBy } from '../../broker/api/delivery.ts'
import { type Broker, hardLimitMs, readBarrier } from '../../broker/api/lifecycle.ts'
import type { ClaimDetail, GroupView, QueueNumber, TopicView } from '../../broker/api/state.ts'
import type {
  DeliveryLimit,
  GroupInspection,
  LaggingQueue,
  RetriedMessage,
} from '../../rpc/generated/admin-types.ts'
import { receiversOf } from '../../admin/client-admin.ts'
import { filterWaitIn } from '../status/member/filter-waits.ts'

const QUEUES_MAX = 256
const SCAN = 'group inspections'

/** Throws GROUP_NOT_FOUND. */
export async function inspectGroup(
  broker: Broker,
  catalog: CatalogAdmin,
  name: string,
): Promise<GroupInspection> {
  const { machine: view, reader, scheduler } = broker
  await readBarrier(broker.log)
  const group = await broker.names.group(name)
  const { summary, queues: all } = catalog.describeGroup(name)
  const largest = all
    .filter(({ lag }) => lag > 0)
    .sort((one, other) => other.lag - one.lag)
    .slice(0, QUEUES_MAX)
    // A consumer that pulls can also have a cursor, which never moves.
    .map((one) =>
      one.inFlight > 0 ? one : { ...one, committed: Math.max(one.committed, one.storedOffset ?? 0) },
    )
  const queues: LaggingQueue[] = []
  for (const status of await withBacklog({ view, reader, now: broker.storeTime() }, name, largest)) {
    if (scheduler.mustWait(SCAN)) await scheduler.wait(SCAN)
    scheduler.charge(status.inFlight * ITEM_UNITS)
    const queue = inspectQueue(broker, group, status)
    if (queue !== undefined) queues.push(queue)
  }
  const retryTopic = view.topic(RETRY_PREFIX + name)
  const delayedRetries = view.timersByTopic.get(retryTopic?.id ?? 0) ?? 0
  const { messagesPerSecond, deadLetters } = broker.usage.ofGroup(group)
  const sent = Array.from(topicsReadBy(view, group), (topic) => topic.sent.at(broker.now()).messagesPerSecond)
  return {
    lag: summary.lag,
    paused: group.policy.paused === true,
    attemptsMax: group.attemptsMax,
    consumedPerSecond: messagesPerSecond,
    sentPerSecond: sent.reduce((sum, rate) => sum + rate, 0),
    receivers: receiversOf(broker, name),
    queues,
    delayedRetries,
    latestRetries: delayedRetries > 0 ? await latestRetries(broker, retryTopic?.queues ?? []) : [],
    deadLetters,
    unorderedTopics: unorderedTopicsOf(broker, group),
    limits: isLimited(group) ? [limitOf(broker, group, summary.lag, queues)] : [],
  }
}

function limitOf(
  broker: Broker,
  group: GroupView,
  lag: number,
  queues: readonly LaggingQueue[],
): DeliveryLimit {
  const { machine, settings } = broker
  const { deliveryRateMax = 0, inFlightMax = 0 } = group.policy
  const retentionsMs = queues.flatMap((queue) => {
    const topic = machine.topic(queue.topic)
    if (topic === undefined) return []
    if (group.subscriptions.byTopicId.get(topic.id)?.fields.keep.keeps === false)
      return topic.retentionMs || settings.retention.hours * HOUR_MS
    const limitMs = topic.keepUnconsumed ? Infinity : hardLimitMs(topic, settings.retention)
    return limitMs === Infinity ? [] : limitMs
  })
  const { count } = machine.heldByGroup(group.id, broker.now())
  return {
    deliveryRateMax,
    inFlightMax,
    isRateReached: broker.deliveryLimits.isRateReached(group.id) && lag > count,
    isInFlightReached: inFlightMax > 0 && count >= inFlightMax && lag > count,
    lag,
    retentionMs: retentionsMs.length === 0 ? 0 : Math.ceil(Math.min(...retentionsMs)),
  }
}

/** Consumers that pull keep the order of each queue themselves, and a JMS group cannot be FIFO. */
function unorderedTopicsOf({ machine }: Broker, group: GroupView): string[] {
  if (group.fifo || group.policy.unordered !== true || machine.amqp.reserves(group.name)) return []
  const isPulledAhead = (queue: QueueNumber): boolean =>
    (machine.pullOffset(group.id, queue)?.offset ?? -1) > (machine.consumer(group.id, queue)?.cursor ?? 0)
  return group.topics.flatMap((id) => {
    const topic = machine.topicById(id)
    if (topic?.messageType !== MESSAGE_TYPE_FIFO) return []
    return group.isPulled(id) || topic.queues.some(isPulledAhead) ? [] : [topic.name]
  })
}

async function latestRetries(
  { machine, reader }: Broker,
  queues: readonly QueueNumber[],
): Promise<RetriedMessage[]> {
  const found: RetriedMessage[] = []
  for (const [queueId, queue] of queues.entries()) {
    const { minOffset = 0, nextOffset = 0 } = machine.queue(queue) ?? {}
    const offset = nextOffset - 1
    const stored = offset < minOffset ? undefined : await reader.read(queue, queueOffset(offset))
    if (stored !== undefined) found.push({ queueId, offset, attempts: reconsumeTimesOf(stored) + 1 })
  }
  return found
}

function inspectQueue(broker: Broker, group: GroupView, status: GroupQueueStatus): LaggingQueue | undefined {
  const { machine } = broker
  const { queueId, lag, lagMs = 0, liteTopic, storedAtMs } = status
  const topic = machine.topic(status.topic)
  const queue = topic && queueOf(machine, topic, queueId)
  const backlog = queue === undefined ? undefined : queueBacklog(machine, group.id, queue)
  if (topic === undefined || queue === undefined || backlog === undefined) return undefined
  const isPull =
    backlog.held === 0 && (status.storedOffset ?? -1) >= status.cursor && group.classic?.isClassic !== true
  const progress = group.isPulled(topic.id) ? 'classic' : isPull ? 'pull' : 'claims'
  const now = broker.now()
  const filterWait = filterWaitIn(broker, group, queue)
  return {
    topic: topic.name,
    queueId,
    lag,
    lagMs: Math.floor(lagMs),
    queueCount: topic.queues.length,
    progress,
    obstacle: obstacleOf(broker, group, topic, queue, status) || (filterWait === undefined ? '' : 'filter'),
    lockHolder: group.classic?.locks.get(queue) ?? '',
    offset: backlog.held === 0 ? backlog.next : status.committed,
    attempts: 0,
    holder: '',
    heldMs: progress === 'claims' ? 0 : Math.max(0, Math.min(lagMs, now - (storedAtMs ?? 0))),
    isOrdered: group.fifo,
    holdings: {},
    failing: 0,
    isReleasable: false,
    ...(filterWait !== undefined && { filterWait }),
    ...(liteTopic !== undefined && { liteTopic }),
    ...(progress === 'claims' && claimFacts(group, machine.claimDetails(group.id, queue), now)),
  }
}

function obstacleOf(
  { machine }: Broker,
  group: GroupView,
  topic: TopicView,
  queue: QueueNumber,
  status: GroupQueueStatus,
): string {
  if (!isReadable(topic)) return isWritable(topic) ? 'writeOnly' : 'closed'
  if (group.isPulled(topic.id) && status.queueId >= queueCountsOf(topic).readQueueNums) return 'hidden'
  const readers = group.isWildcard ? undefined : machine.liteTopicOf(queue)?.readers
  if (readers !== undefined && ![...readers].some(({ groupId }) => groupId === group.id))
    return 'unsubscribed'
  return status.inFlight >= machine.inFlightMax(group.id) ? 'full' : ''
}

function claimFacts(group: GroupView, claims: Iterable<ClaimDetail>, now: number): Partial<LaggingQueue> {
  const holdings: Record<string, number> = {}
  const heldMs = (claim: ClaimDetail): number =>
    claim.visibleAt > now ? Math.max(0, now - claim.firstClaimedAt) : 0
  let worst: ClaimDetail | undefined
  let failing = 0
  for (const claim of claims) {
    const holder = holderOf(claim)
    if (holder !== '' && claim.visibleAt > now) holdings[holder] = (holdings[holder] ?? 0) + 1
    if (claim.isBehindInLane) continue
    if (claim.countedAttempts > 1) failing++
    if (
      worst === undefined ||
      (claim.countedAttempts - worst.countedAttempts || heldMs(claim) - heldMs(worst)) > 0
    )
      worst = claim
  }
  if (worst === undefined) return { holdings }
  return {
    holdings,
    failing,
    offset: worst.offset,
    attempts: worst.countedAttempts,
    isOrdered: worst.laneKey !== undefined,
    holder: holderOf(worst),
    heldMs: heldMs(worst),
    isReleasable: releaseRefusal(group, worst) === undefined,
  }
}

function holderOf({ client }: ClaimDetail): string {
  return client.some(Boolean) ? Buffer.from(client).toString('hex') : ''
}
