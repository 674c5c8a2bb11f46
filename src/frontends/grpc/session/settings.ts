/**
 * Builds the response to a client's settings: the same settings, with the server's fields filled in as each client
 * language and type requires.
 *
 * Pure.
 */
import {
  DELIVERY_ATTEMPTS_DEFAULT,
  LITE_TOPIC_NAME_BYTES_MAX,
  MESSAGE_BODY_BYTES_MAX,
  POLLING_MS_DEFAULT,
  PUSH_MESSAGES_MAX,
  RECEIVE_MESSAGES_MAX,
} from '../../../base/limits.ts'
import {
  attributesOf,
  DEFAULT_DELAYS_S,
  type GroupPolicy,
  plainPolicy,
  type RetryBackoff,
} from '../../../broker/api/catalog.ts'
import type { Metric, RetryPolicy, Settings, Subscription } from '../../../rpc/generated/apache-definition.ts'
import { ClientType, Language } from '../../../rpc/generated/apache-enums.ts'
import type { Draft } from '../../../rpc/draft.ts'
import { durationOf } from '../../../rpc/durations.ts'

const PRODUCER_ATTEMPTS = 3
const PRODUCER_BACKOFF = { initialMs: 10, maxMs: 1000, multiplier: 2 }
const CONSUMER_BACKOFF = { initialMs: 5000, maxMs: 2 * 3600_000, multiplier: 2 }
const DEFAULT_POLICY = plainPolicy(DELIVERY_ATTEMPTS_DEFAULT)
/** No client needs a longer list. */
const DELAYS_MAX = 64

/** The last Node client version that misreads the seconds of a backoff as milliseconds. */
const NODE_UNIT_FAULT_LAST = [1, 0, 8] as const

/** Fields that the server does not own are returned as the client sent them. */
export function mergeSettings(
  settings: Settings,
  group: GroupPolicy | undefined,
  bodyBytesMax = MESSAGE_BODY_BYTES_MAX,
): Draft<Settings> {
  const { publishing, subscription } = settings
  const metric = metricOf(settings)
  if (subscription === undefined) {
    return {
      ...settings,
      backoffPolicy: exponential(PRODUCER_ATTEMPTS, PRODUCER_BACKOFF, 1),
      publishing: {
        topics: publishing?.topics ?? [],
        maxBodySize: bodyBytesMax,
        validateMessageType: true,
      },
      metric,
    }
  }
  return {
    ...settings,
    backoffPolicy: consumerBackoff(settings, group ?? DEFAULT_POLICY),
    subscription: mergeSubscription(settings, subscription, group ?? DEFAULT_POLICY),
    metric,
  }
}

function mergeSubscription(
  { clientType }: Settings,
  subscription: Subscription,
  group: GroupPolicy,
): Subscription {
  // The leader decides how much of the larger batch each receive gets.
  const mayGrow = clientType === ClientType.PUSH_CONSUMER && !group.fifo
  return {
    ...subscription,
    fifo: group.fifo,
    receiveBatchSize: mayGrow ? PUSH_MESSAGES_MAX : RECEIVE_MESSAGES_MAX,
    longPollingTimeout: durationOf(POLLING_MS_DEFAULT),
    // Without these two fields, the lite consumers of some languages fail or never start. Others ignore them.
    liteSubscriptionQuota: attributesOf(group).liteSubscriptionQuota,
    maxLiteTopicSize: LITE_TOPIC_NAME_BYTES_MAX,
  }
}

/** Node clients support only the exponential form, Python clients only the customized one, and others both. */
function consumerBackoff({ userAgent }: Settings, { attemptsMax, backoff }: GroupPolicy): RetryPolicy {
  if (userAgent?.language !== Language.NODE_JS) {
    // The Python client ignores fractions of a second, so it would retry early, or without any delay.
    const stepMs = userAgent?.language === Language.PYTHON ? 1000 : 1
    const next = delaysMsOf(backoff, attemptsMax).map((ms) => durationOf(Math.ceil(ms / stepMs) * stepMs))
    return { maxAttempts: attemptsMax, strategy: 'customizedBackoff', customizedBackoff: { next } }
  }
  return exponential(attemptsMax, exponentialOf(backoff), hasNodeUnitFault(userAgent.version) ? 1000 : 1)
}

/** The delays in order. The last one applies to all further deliveries. */
function delaysMsOf(backoff: RetryBackoff, attemptsMax: number): readonly number[] {
  if (backoff.kind === 'default') return DEFAULT_DELAYS_S.map((seconds) => seconds * 1000)
  if (backoff.kind === 'list') return backoff.delaysMs
  const { initialMs, maxMs, multiplierThousandths } = backoff
  const delays: number[] = [initialMs]
  while ((delays.at(-1) as number) < maxMs && delays.length < Math.min(attemptsMax, DELAYS_MAX)) {
    delays.push(Math.min(maxMs, Math.round(((delays.at(-1) as number) * multiplierThousandths) / 1000)))
    if (delays.at(-1) === delays.at(-2)) break
  }
  return delays
}

/** Approximates a list by the exponential backoff with the same first and maximum delay. */
function exponentialOf(backoff: RetryBackoff): typeof CONSUMER_BACKOFF {
  if (backoff.kind === 'default') return CONSUMER_BACKOFF
  if (backoff.kind === 'exponential') {
    const { initialMs, maxMs, multiplierThousandths } = backoff
    return { initialMs, maxMs, multiplier: multiplierThousandths / 1000 }
  }
  const { delaysMs } = backoff
  const [first = CONSUMER_BACKOFF.initialMs] = delaysMs
  const maxMs = Math.max(...delaysMs)
  const steps = Math.max(1, delaysMs.length - 1)
  return { initialMs: first, maxMs, multiplier: Math.max(1, (maxMs / first) ** (1 / steps)) }
}

function exponential(
  maxAttempts: number,
  { initialMs, maxMs, multiplier }: typeof CONSUMER_BACKOFF,
  factor: number,
): RetryPolicy {
  return {
    maxAttempts,
    strategy: 'exponentialBackoff',
    exponentialBackoff: {
      initial: durationOf(initialMs * factor),
      max: durationOf(maxMs * factor),
      multiplier,
    },
  }
}

/** Whether a Node client of this version must be sent delays multiplied by 1,000 to wait for the right time. */
function hasNodeUnitFault(version: string): boolean {
  const parts = /^v?(\d+)\.(\d+)\.(\d+)/.exec(version)
  if (parts === null) return true
  for (const [i, last] of NODE_UNIT_FAULT_LAST.entries()) {
    const part = Number(parts[i + 1])
    if (part !== last) return part < last
  }
  return true
}

/** The Python push consumer starts only with metrics enabled. They are disabled for all other clients. */
function metricOf({ userAgent, clientType, accessPoint }: Settings): Metric {
  const push = clientType === ClientType.PUSH_CONSUMER || clientType === ClientType.LITE_PUSH_CONSUMER
  if (userAgent?.language === Language.PYTHON && push && accessPoint !== undefined) {
    return { on: true, endpoints: accessPoint }
  }
  return { on: false }
}
