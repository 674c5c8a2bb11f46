/** Derives the causes of a consumer group's backlog from the facts of the leaders and the list of its clients. Pure. */
import { DELIVERY_RATE_MAX, FILTER_LIFETIME_MS } from '../../base/limits.ts'
import { countText } from '../../base/text/count-text.ts'
import { displayName } from '../../base/text/display-names.ts'
import { isRetryTopic, RETRY_PREFIX } from '../../broker/api/catalog.ts'
import type {
  DeliveryLimit,
  GroupInspection,
  LaggingQueue,
  RetriedMessage,
} from '../../rpc/generated/admin-types.ts'
import type { ConnectedClient, ConsumerRefusal } from '../../rpc/generated/clients-types.ts'
import { isRocketMqClient, subscriptionWarnings } from '../../admin/client-list.ts'
import {
  type Cause,
  condensed,
  type Finding,
  finding,
  NO_BACKLOG,
  type Sentence,
  type Words,
} from './finding.ts'
import { filtersText } from './filters-text.ts'

/** Longer than a classic client's intervals for commits (5 s) and for rebalancing (20 s). */
const STALLED_MS = 30_000
/** A group that keeps up leaves no message undelivered for this long. */
const WAITING_MS = 3_000
/** A backlog of at least `UNEVEN_LAG_MIN` is uneven if one queue or consumer has this share of it. */
const UNEVEN_SHARE = 0.8
const UNEVEN_LAG_MIN = 10
const NAMED_QUEUES_MAX = 8

export interface GroupFacts extends GroupInspection {
  readonly group: string
  readonly clients: readonly ConnectedClient[]
  readonly refusals: readonly ConsumerRefusal[]
  /** False if a member did not report its clients, so that the absence of a client proves nothing. */
  readonly hasAllClients: boolean
  /** The id of each known consumer, by its form in `LaggingQueue.holder`. */
  readonly holders: ReadonlyMap<string, string>
}

/** Returns at least one finding. */
export function diagnoseGroup(facts: GroupFacts): Finding[] {
  const queues = facts.queues.toSorted(
    (one, other) => other.attempts - one.attempts || other.heldMs - one.heldMs,
  )
  const stalls = [
    ...groupStalls(facts),
    ...throttles(facts),
    ...queues.flatMap((queue) => [obstacle(facts, queue), blockingMessage(facts, queue)]),
  ].filter((one) => one !== undefined)
  const others = [
    ...refusalFindings(facts.group, facts.refusals),
    ...sideEffects(facts),
    ...lostOrder(facts),
    ...unevenHolder(facts),
  ]
  // A failing message does not explain the backlog of an unordered group, whose other messages pass it.
  const isExplained =
    areAllRefused(facts) ||
    stalls.some(({ message }) => message === undefined) ||
    (stalls.length > 0 && !queues.some(hasFreeBacklog))
  const all = [...stalls, ...others, ...(isExplained ? [] : [...unevenQueues(facts), pace(facts)])]
  return condensed(all.length > 1 ? all.filter(({ cause }) => cause !== 'none') : all)
}

/** A consumer that works on its messages makes no call, so only the member that delivered them lists it. */
export function unknownHolderWarnings(facts: GroupFacts): string[] {
  const held = facts.queues.reduce((sum, queue) => sum + heldIn(queue), 0)
  if (held === 0 || !facts.hasAllClients || consumersOf(facts).size > 0) return []
  return [`a consumer that is not connected holds ${held} of the messages: it may still be handling them`]
}

/** One finding for each reason, the latest first. */
export function refusalFindings(group: string, refusals: readonly ConsumerRefusal[]): Finding[] {
  return refusals
    .toSorted((one, other) => one.ageMs - other.ageMs)
    .filter(({ reason }, at, all) => all.findIndex((one) => one.reason === reason) === at)
    .map(({ user, address, code, reason, ageMs }) => {
      const client = user === '' ? address : `${user}@${address}`
      const text = {
        en: `Consumer ${client} was refused ${timeText(ageMs)} ago: ${reason}`,
        zh: `消费者 ${client} 在 ${timeText(ageMs)} 前被拒绝：${reason}`,
      }
      return finding(
        'refused',
        text,
        code === 'GROUP_NOT_FOUND' ? ['group', 'create', group] : listClients(group),
      )
    })
}

function hasFreeBacklog({ progress, isOrdered, lag }: LaggingQueue): boolean {
  return progress === 'claims' && !isOrdered && lag >= UNEVEN_LAG_MIN
}

/** A refused call lists no consumer, although the consumer runs. A paused group refuses every receive. */
function areAllRefused(facts: GroupFacts): boolean {
  return consumersOf(facts).size === 0 && (facts.paused || facts.refusals.length > 0)
}

function heldIn({ holdings }: LaggingQueue): number {
  return Object.values(holdings).reduce((sum, count) => sum + count, 0)
}

/** A committed offset trails the work of its consumer by seconds, so it proves no wait before `STALLED_MS`. */
function isBehind(queue: LaggingQueue): boolean {
  return queue.lagMs >= (queue.progress === 'claims' && queue.lag > heldIn(queue) ? WAITING_MS : STALLED_MS)
}

function* groupStalls(facts: GroupFacts): Generator<Finding> {
  const { group, lag, hasAllClients } = facts
  if (facts.paused)
    yield finding('paused', { en: 'The group is paused.', zh: '消费组已暂停。' }, [
      'group',
      'update',
      group,
      '--no-paused',
    ])
  if (consumersOf(facts).size > 0 || lag === 0 || areAllRefused(facts)) return
  const isRecent = facts.consumedPerSecond > 0
  yield finding(
    'no-consumer',
    {
      en: `No consumer is connected${hasAllClients ? '' : ' to the members that answered'}${isRecent ? ', but messages were consumed in the last minute' : ''}. Start one, or check its group name, endpoints and credentials.`,
      zh: `${hasAllClients ? '' : '在已响应的成员上'}没有已连接的消费者${isRecent ? '，但最近一分钟内有消息被消费' : ''}。请启动消费者，或检查其消费组名、地址和凭据。`,
    },
    ['client', 'list'],
  )
}

function* throttles({ group, limits, paused, sentPerSecond }: GroupFacts): Generator<Finding> {
  if (paused) return
  const total = (key: 'deliveryRateMax' | 'inFlightMax'): number =>
    limits.reduce((sum, one) => sum + one[key], 0)
  const doubled = (key: 'deliveryRateMax' | 'inFlightMax'): number =>
    Math.min(DELIVERY_RATE_MAX, 2 * Math.max(...limits.map((one) => one[key])))
  const scope =
    limits.length > 1
      ? { en: ` in total over ${limits.length} broker groups`, zh: `（${limits.length} 个 Broker 组合计）` }
      : { en: '', zh: '' }
  if (limits.some(({ isInFlightReached }) => isInFlightReached))
    yield finding(
      'throttled',
      {
        en: `The group has reached its limit of ${countText(total('inFlightMax'), 'message')} in flight${scope.en}. It gets more when its consumers acknowledge some.`,
        zh: `消费组处理中的消息已达上限 ${total('inFlightMax')} 条${scope.zh}。消费者确认消息后才会继续投递。`,
      },
      ['group', 'update', group, '--in-flight', doubled('inFlightMax')],
    )
  const reached = limits.filter(({ isRateReached }) => isRateReached)
  if (reached.length === 0) return
  const drainMsOf = ({ lag, deliveryRateMax }: DeliveryLimit): number => (1_000 * lag) / deliveryRateMax
  const [rate, drain] = [total('deliveryRateMax'), timeText(Math.max(...reached.map(drainMsOf)))]
  const raise = ['group', 'update', group, '--rate', doubled('deliveryRateMax')]
  yield finding(
    'throttled',
    {
      en: `The group has reached its delivery rate of ${countText(rate, 'message')} per second${scope.en}. The present backlog needs ${drain}.`,
      zh: `消费组已达到每秒 ${rate} 条的投递速率上限${scope.zh}。投递当前积压需要 ${drain}。`,
    },
    raise,
  )
  const late = reached.find((one) => one.retentionMs > 0 && drainMsOf(one) > one.retentionMs)
  if (late !== undefined)
    yield finding(
      'throttled',
      {
        en: `At this rate, retention deletes messages before they are delivered: they are kept for ${timeText(late.retentionMs)}. Raise the rate, or keep unconsumed messages.`,
        zh: `按此速率，消息会在投递前因保留期（${timeText(late.retentionMs)}）到期而被删除。请提高速率，或保留未消费的消息。`,
      },
      raise,
    )
  else if (sentPerSecond > rate)
    yield finding(
      'throttled',
      {
        en: `Its topics received ${sentPerSecond.toFixed(1)} messages per second in the last minute. If that continues and no filter skips them, the backlog grows until sends are refused, or a hard limit deletes messages.`,
        zh: `最近一分钟主题每秒收到 ${sentPerSecond.toFixed(1)} 条消息。若持续如此且消息未被过滤，积压会不断增长，直到发送被拒绝，或消息达到硬性时限而被删除。`,
      },
      raise,
    )
}

function* sideEffects({ group, clients, delayedRetries, latestRetries }: GroupFacts): Generator<Finding> {
  for (const warning of subscriptionWarnings(clients))
    yield finding(
      'filter',
      {
        en: `The ${warning}. A message waits for a consumer whose filter matches it, except in a lite topic, where it is lost.`,
        zh: '消费者的订阅不一致。消息会等待过滤条件与之匹配的消费者；但在轻量主题中，消息会丢失。',
      },
      listClients(group),
    )
  if (delayedRetries > 0)
    yield finding(
      'failing',
      {
        en: `Failed messages that wait for a retry: ${delayedRetries}. They block no other message, and become dead letters after their last attempt.`,
        zh: `${delayedRetries} 条消费失败的消息正在等待重试。它们不阻塞其他消息，重试耗尽后成为死信。`,
      },
      ['topic', 'tail', RETRY_PREFIX + group],
    )
  for (const retry of latestRetries) {
    const { queueId, offset, attempts, brokerGroup } = retry
    const topic = RETRY_PREFIX + group
    const place = `${queueText({ ...retry, topic })}@${offset}`
    const text = {
      en: `The latest retry is message ${place}, in attempt ${attempts}.`,
      zh: `最近一次重试是消息 ${place}，第 ${attempts} 次投递。`,
    }
    yield {
      ...finding('failing', text, ['message', 'browse', topic, ...placeFlags(retry)]),
      message: { topic, brokerGroup, queueId, offset, attempts, holder: '' },
    }
  }
}

function* lostOrder({ group, unorderedTopics }: GroupFacts): Generator<Finding> {
  if (unorderedTopics.length === 0) return
  const topics = unorderedTopics.map(displayName).join(', ')
  yield finding(
    'unordered',
    {
      en: `The group is set to ignore message groups, so it can receive the messages of FIFO topic ${topics} out of order.`,
      zh: `消费组被设置为忽略消息组，可能乱序收到 FIFO 主题 ${topics} 的消息。`,
    },
    ['group', 'update', group, '--no-unordered'],
  )
}

/** What keeps a queue's messages from reaching a consumer. */
function obstacle(facts: GroupFacts, queue: LaggingQueue): Finding | undefined {
  const topic = displayName(queue.topic)
  const update = ['topic', 'update', queue.topic]
  switch (queue.obstacle) {
    case 'closed':
    case 'writeOnly':
      return finding(
        'unreadable',
        { en: `The permission of topic ${topic} forbids reading.`, zh: `主题 ${topic} 的权限禁止读取。` },
        [...update, '--permission', queue.obstacle === 'closed' ? 'read' : 'read-write'],
      )
    case 'hidden':
      return finding(
        'unreadable',
        {
          en: `The read queue count of topic ${topic} hides queues that have messages.`,
          zh: `主题 ${topic} 的读队列数隐藏了仍有消息的队列。`,
        },
        [...update, '--read-queues', 0],
      )
    case 'unsubscribed':
      return noSubscriber(facts, `${topic} / ${queue.liteTopic ?? ''}`)
    case 'filter':
      return filterWait(facts, queue)
    case 'full':
      return finding(
        'slow',
        {
          en: `The group has reached its limit of unacknowledged messages in topic ${topic}, and gets no new ones until it acknowledges some.`,
          zh: `消费组在主题 ${topic} 中未确认的消息已达上限，确认之前不会收到新消息。`,
        },
        listClients(facts.group),
      )
    default:
      return staleLock(facts, queue) ?? unwanted(facts, queue)
  }
}

function filterWait({ group }: GroupFacts, queue: LaggingQueue): Finding {
  const { topic, brokerGroup, queueId } = queue
  const { offset = 0, filters = [] } = queue.filterWait ?? {}
  const place = `${queueText(queue)}@${offset}`
  const text = {
    en: `Message ${place} holds up its queue, because the consumers have different filters: ${filtersText(filters)}. Finish the release, or give each filter its own group. A filter ends ${FILTER_LIFETIME_MS / 60_000} minutes after its last use. If you end it earlier, the messages that only it matches are skipped.`,
    zh: `消息 ${place} 阻塞了所在队列，因为消费者的过滤条件不同：${filtersText(filters, 'zh')}。请完成发布，或为每个过滤条件使用单独的消费组。过滤条件在最后一次使用 ${FILTER_LIFETIME_MS / 60_000} 分钟后失效。若提前结束它，只有它匹配的消息会被跳过。`,
  }
  // A leader of version 1.2.0 gives no id.
  const id = filters.find(({ isAwaited }) => isAwaited)?.id ?? ''
  const remedies = id === '' ? [] : [['group', 'end-filter', group, '--topic', topic, '--filter', id]]
  return {
    ...finding('filter', text, listClients(group), ...remedies),
    message: { topic, brokerGroup, queueId, offset, attempts: 0, holder: '' },
  }
}

function staleLock(facts: GroupFacts, { lockHolder }: LaggingQueue): Finding | undefined {
  if (lockHolder === '' || !facts.hasAllClients || lockOwner(facts, lockHolder) !== undefined)
    return undefined
  return finding(
    'lock',
    {
      en: `Client ${lockHolder} has left the group but still locks queues. A lock expires a minute after its last renewal.`,
      zh: `客户端 ${lockHolder} 已离开消费组，但仍持有队列锁。锁在最后一次续期一分钟后过期。`,
    },
    listClients(facts.group),
  )
}

/** A queue that no subscription covers, or whose messages no selector takes. */
function unwanted(facts: GroupFacts, queue: LaggingQueue): Finding | undefined {
  const { clients, receivers } = facts
  const listed = new Set(clients.map(({ clientId }) => clientId))
  const isKnown = facts.hasAllClients && receivers.every((id) => listed.has(id))
  if (!isKnown || clients.length === 0 || isRetryTopic(queue.topic) || heldIn(queue) > 0) return undefined
  const topic = displayName(queue.topic)
  const all = clients.flatMap(({ subscriptions }) => subscriptions)
  if (clients.some(isRocketMqClient))
    return mayBeRead(facts, queue.topic) ? undefined : noSubscriber(facts, topic)
  const selectors = [...new Set(all.map(({ expression }) => expression))]
  if (
    facts.paused ||
    queue.attempts > 0 ||
    queue.lagMs < STALLED_MS ||
    selectors.some((one) => one === '' || one === '*')
  )
    return undefined
  return finding(
    'filter',
    {
      en: `Messages wait in ${topic}, and every consumer has a selector: ${selectors.join('; ')}. A message that matches none stays in the queue.`,
      zh: `${topic} 中有消息等待，而每个消费者都设置了选择器：${selectors.join('; ')}。不匹配的消息会留在队列中。`,
    },
    ['message', 'browse', queue.topic, ...placeFlags(queue)],
  )
}

/** After a failover, a busy worker is unknown to its new member, and states no subscription until it receives again. */
function mayBeRead({ clients, queues }: GroupFacts, topic: string): boolean {
  return (
    clients.some(
      ({ subscriptions }) => subscriptions.length === 0 || subscriptions.some((one) => one.topic === topic),
    ) || queues.some((queue) => queue.topic === topic && heldIn(queue) > 0)
  )
}

function noSubscriber({ group }: GroupFacts, topic: string): Finding {
  return finding(
    'no-consumer',
    { en: `No connected consumer subscribes to ${topic}.`, zh: `没有已连接的消费者订阅 ${topic}。` },
    listClients(group),
  )
}

function blockingMessage(facts: GroupFacts, queue: LaggingQueue): Finding | undefined {
  const { attempts, failing, heldMs, lockHolder } = queue
  const place = `${queueText(queue)}@${queue.offset}`
  const time = timeText(heldMs)
  if (attempts > 1)
    return aboutMessage(facts, queue, 'failing', {
      en: `Message ${place} keeps failing: attempt ${attempts} of ${facts.attemptsMax}.${failing > 1 ? ` It is one of ${failing} failing messages in its queue.` : ''}`,
      zh: `消息 ${place} 反复失败：第 ${attempts} 次投递，最多 ${facts.attemptsMax} 次。${failing > 1 ? `该队列共有 ${failing} 条消息反复失败。` : ''}`,
    })
  if (heldMs < STALLED_MS) return undefined
  if (queue.progress === 'claims')
    return aboutMessage(facts, queue, 'held', {
      en: `Message ${place} was delivered ${time} ago and is not acknowledged.`,
      zh: `消息 ${place} 已投递 ${time}，仍未确认。`,
    })
  // An offset that stands still points to its message only if a consumer had the time to process it.
  const couldConsume = facts.clients.some(({ connectedMs }) => connectedMs >= STALLED_MS)
  const isThrottled = facts.limits.some(({ isRateReached }) => isRateReached)
  if (facts.paused || isThrottled || !couldConsume || obstacle(facts, queue) !== undefined) return undefined
  return aboutMessage(facts, queue, 'held', {
    en: `The committed offset has stayed at message ${place} for ${time}. The consumer ${lockHolder === '' ? '' : 'locks the queue, and '}hangs, retries the message itself or does not commit.`,
    zh: `提交位点停在消息 ${place} 已有 ${time}。消费者${lockHolder === '' ? '' : '持有队列锁，'}可能卡住、在本地重试或未提交位点。`,
  })
}

function aboutMessage(facts: GroupFacts, queue: LaggingQueue, cause: Cause, { en, zh }: Sentence): Finding {
  const { topic, brokerGroup, queueId, offset, attempts, isOrdered } = queue
  const [only, second] = queue.progress === 'claims' ? [] : consumersOf(facts)
  const holder =
    facts.holders.get(queue.holder) ??
    lockOwner(facts, queue.lockHolder) ??
    (second === undefined ? only : '') ??
    ''
  const text = { en, zh }
  if (holder !== '' || queue.holder !== '') {
    text.en += ` It was last delivered to ${holder || `an unlisted client (${queue.holder})`}.`
    text.zh += `最近投递给 ${holder || `未列出的客户端（${queue.holder}）`}。`
  }
  if (isOrdered) {
    text.en += ' Later messages of its message group wait for it.'
    text.zh += '同一消息组的后续消息都在等待它。'
  }
  const place = ['--topic', topic, ...placeFlags(queue)]
  const skip = ['group', 'skip', facts.group, ...place]
  const remedies = queue.progress === 'pull' ? [] : [[...skip, '--dead-letter'], skip]
  if (queue.isReleasable && queue.heldMs >= STALLED_MS)
    remedies.unshift(['group', 'release', facts.group, ...place])
  return {
    ...finding(cause, text, ['trace', ...place], ...remedies),
    message: { topic, brokerGroup, queueId, offset, attempts, holder },
  }
}

function* unevenHolder(facts: GroupFacts): Generator<Finding> {
  if (consumersOf(facts).size < 2 || oldestMs(facts) < STALLED_MS) return
  for (const [hash, clientId] of facts.holders) {
    const held = facts.queues.reduce((sum, { holdings }) => sum + (holdings[hash] ?? 0), 0)
    if (!isMostOf(held, facts.lag)) continue
    yield finding(
      'uneven',
      {
        en: `Consumer ${clientId} holds ${held} of the ${facts.lag} messages, which the others cannot get. Lower its prefetch or batch size.`,
        zh: `消费者 ${clientId} 持有 ${facts.lag} 条消息中的 ${held} 条，其他消费者无法获取。请调小其预取或批量大小。`,
      },
      listClients(facts.group),
    )
  }
}

/** Only queues that belong to one consumer at a time, or whose messages are ordered, can be uneven. */
function* unevenQueues(facts: GroupFacts): Generator<Finding> {
  for (const topic of new Set(facts.queues.map((one) => one.topic))) {
    const queues = facts.queues.filter((one) => one.topic === topic)
    const behind = queues.filter(
      (one) => one.lagMs >= STALLED_MS && (one.progress !== 'claims' || one.isOrdered),
    )
    const counts = new Map(queues.map(({ brokerGroup, queueCount }) => [brokerGroup, queueCount]))
    const count = counts.values().reduce((sum, one) => sum + one, 0)
    const lag = behind.reduce((sum, one) => sum + one.lag, 0)
    if (2 * behind.length > count || !isMostOf(lag, facts.lag)) continue
    const more = behind.splice(NAMED_QUEUES_MAX).length
    const names = behind.map(queueText).join(', ') + (more === 0 ? '' : ` (+${more})`)
    yield finding(
      'uneven',
      {
        en: `${lag} of the ${facts.lag} messages are in ${names}. One consumer is slower than the others, or a few keys get most messages.`,
        zh: `${facts.lag} 条消息中有 ${lag} 条位于 ${names}。某个消费者较慢，或消息集中在少数键上。`,
      },
      ['group', 'describe', facts.group],
    )
  }
}

function pace(facts: GroupFacts): Finding {
  if (facts.lag === 0) return NO_BACKLOG
  const [consumed, sent] = [facts.consumedPerSecond.toFixed(1), facts.sentPerSecond.toFixed(1)]
  const age = timeText(oldestMs(facts))
  const text = {
    en: `The oldest message has waited ${age}. In the last minute, the group consumed ${consumed} messages per second and its topics received ${sent}.`,
    zh: `最早的消息已等待 ${age}。最近一分钟每秒消费 ${consumed} 条，主题每秒收到 ${sent} 条。`,
  }
  if (!facts.queues.some(isBehind)) return finding('none', text)
  const [en, zh] =
    facts.consumedPerSecond > facts.sentPerSecond
      ? ['The group is catching up.', '消费组正在追赶。']
      : facts.consumedPerSecond > 0
        ? ['The consumers do not keep up: add consumers or threads.', '消费速度不足：请增加消费者或线程。']
        : [
            'The consumers have finished nothing lately: check their handlers, logs, permissions and quotas.',
            '消费者最近没有完成任何消息：请检查其处理逻辑、日志、权限和配额。',
          ]
  return finding('slow', { en: `${en} ${text.en}`, zh: zh + text.zh }, listClients(facts.group))
}

function consumersOf({ clients, receivers }: GroupFacts): Set<string> {
  return new Set([...clients.map(({ clientId }) => clientId), ...receivers])
}

/** A lock records the client id with its user, which a list of clients may omit. */
function lockOwner(facts: GroupFacts, holder: string): string | undefined {
  return [...consumersOf(facts)].find((id) => holder === id || holder.endsWith(`/${id}`))
}

function isMostOf(part: number, lag: number): boolean {
  return lag >= UNEVEN_LAG_MIN && part >= UNEVEN_SHARE * lag
}

function oldestMs({ queues }: GroupFacts): number {
  return Math.max(0, ...queues.map(({ lagMs }) => lagMs))
}

function listClients(group: string): Words {
  return ['client', 'list', '--group', group]
}

function placeFlags({ queueId, offset, brokerGroup }: LaggingQueue | RetriedMessage): Words {
  return [
    '--queue',
    queueId,
    '--offset',
    offset,
    ...(brokerGroup === undefined ? [] : ['--broker-groups', brokerGroup]),
  ]
}

function queueText({
  topic,
  brokerGroup,
  queueId,
}: Pick<LaggingQueue, 'topic' | 'brokerGroup' | 'queueId'>): string {
  return `${displayName(topic)}[${brokerGroup === undefined ? '' : `${brokerGroup}/`}${queueId}]`
}

function timeText(ms: number): string {
  if (ms < 120_000) return `${Math.floor(ms / 1_000)} s`
  return ms < 7_200_000 ? `${Math.floor(ms / 60_000)} min` : `${Math.floor(ms / 3_600_000)} h`
}
