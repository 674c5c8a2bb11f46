/** Translates between RocketMQ's `SubscriptionGroupConfig` and the policy of a consumer group, for mqadmin and for `import`. */
import { z } from 'zod'
import { changes, collect, entriesOf, withDefaults } from '../../base/attributes/attribute.ts'
import {
  GROUP_NAMED_OPTIONS,
  GROUP_TAGGED_OPTIONS,
  type GroupSettings,
  groupSettingsIn,
} from '../../base/attributes/group.ts'
import { BrokerError } from '../../base/errors.ts'
import { QUEUES_PER_SMALL_TOPIC_MAX } from '../../base/limits.ts'
import { groupPolicy, policyFault, type PolicyUpdate, policyUpdateOf } from '../../broker/api/catalog.ts'
import { parseSettings } from './parse-shape.ts'

const { liteWildcard, liteResetOnTakeover, liteResetOnUnsubscribe, liteEventsMax } = GROUP_TAGGED_OPTIONS
/** The settings whose `name` is that of an attribute in RocketMQ. */
const OPTIONS = {
  ...GROUP_NAMED_OPTIONS,
  liteWildcard,
  liteResetOnTakeover,
  liteResetOnUnsubscribe,
  liteEventsMax,
}
const OPTION_NAMES = Object.values(OPTIONS).map(({ name }) => name)
const positive = z.int().min(1)

/** The defaults are RocketMQ's. */
const GROUP_CONFIG = z.object({
  consumeEnable: z.boolean().default(true),
  consumeBroadcastEnable: z.boolean().default(true),
  consumeMessageOrderly: z.boolean().default(false),
  notifyConsumerIdsChangedEnable: z.boolean().default(true),
  retryMaxTimes: z.int().min(0).default(16),
  retryQueueNums: z.int().default(1),
  consumeFromMinEnable: z.boolean().default(true),
  consumeTimeoutMinute: z.int().default(15),
  brokerId: z.int().default(0),
  whichBrokerWhenConsumeSlowly: z.int().default(1),
  subscriptionDataSet: z.array(z.unknown()).nullish(),
  groupSysFlag: z.int().default(0),
  groupRetryPolicy: z
    .object({
      type: z.enum(['CUSTOMIZED', 'EXPONENTIAL']).default('CUSTOMIZED'),
      customizedRetryPolicy: z.object({ next: z.array(positive).optional() }).nullish(),
      exponentialRetryPolicy: z
        .object({ initial: positive.optional(), max: positive.optional(), multiplier: z.number().optional() })
        .nullish(),
    })
    .nullish(),
  attributes: z.record(z.string(), z.string()).nullish(),
})

export interface ParsedGroupConfig {
  /** The validated policy, in the form in which the catalog reports it. */
  readonly policy: PolicyUpdate
  /** The parent topic, if the configuration names one. */
  readonly liteBindTopic: string | undefined
  /** One sentence for each setting that has no equivalent. */
  readonly unsupported: readonly string[]
}

/** Attribute names may have the `+` of a change request. Throws BAD_REQUEST. */
export function parseGroupConfig(value: unknown): ParsedGroupConfig {
  const config = parseSettings(GROUP_CONFIG, value, 'the consumer group configuration', 'ignore')
  const attributes = Object.entries(config.attributes ?? {}).map(
    ([key, text]) => [key.replace(/^\+/, ''), text] as const,
  )
  const {
    'lite.sub.model': model,
    'lite.bind.topic': liteBindTopic,
    ...named
  } = Object.fromEntries(attributes)
  if (liteBindTopic === '') throw new BrokerError('BAD_REQUEST', 'lite.bind.topic must name a topic')
  const options = collect(OPTIONS, ({ kind }, key) => {
    const { name } = OPTIONS[key]
    const text = named[name]
    // In RocketMQ, a quota of -1 selects the default.
    if (text === undefined || (key === 'liteSubscriptionQuota' && text === '-1')) return undefined
    return kind === 'boolean' ? flag(name, text) : wholeNumber(name, text)
  })
  const others = Object.entries(named).filter(([name]) => !OPTION_NAMES.includes(name))
  const { type, customizedRetryPolicy: list, exponentialRetryPolicy: curve } = config.groupRetryPolicy ?? {}
  const isExponential = type === 'EXPONENTIAL'
  const policy = groupPolicy({
    attemptsMax: config.retryMaxTimes + 1,
    // Lite topics are always read in order.
    fifo: config.consumeMessageOrderly || liteBindTopic !== undefined,
    backoffDelaysMs: isExponential ? [] : (list?.next ?? []),
    backoffInitialMs: isExponential ? (curve?.initial ?? 5_000) : 0,
    backoffMaxMs: isExponential ? (curve?.max ?? 7_200_000) : 0,
    backoffMultiplier: isExponential ? (curve?.multiplier ?? 2) : 0,
    liteExclusive: model === 'Exclusive',
    ...options,
    paused: !config.consumeEnable,
    denyBroadcast: !config.consumeBroadcastEnable,
    retryQueueCount: Math.min(Math.max(config.retryQueueNums, 1), QUEUES_PER_SMALL_TOPIC_MAX),
    consumeFromMinDisabled: !config.consumeFromMinEnable,
    consumeTimeoutMinute: config.consumeTimeoutMinute,
    whichBrokerWhenConsumeSlowly: config.whichBrokerWhenConsumeSlowly,
  })
  const fault = policyFault(policy)
  if (fault !== undefined) throw new BrokerError('BAD_REQUEST', fault)
  const unsupported = [
    config.brokerId !== 0 && 'a brokerId other than 0 is not supported: the leader serves every pull',
    (config.subscriptionDataSet?.length ?? 0) > 0 &&
      'subscriptionDataSet is not supported: consumers announce their subscriptions',
    ![undefined, 'Shared', 'Exclusive'].includes(model) && 'lite.sub.model is Shared or Exclusive',
    config.retryQueueNums > QUEUES_PER_SMALL_TOPIC_MAX &&
      `retryQueueNums is at most ${QUEUES_PER_SMALL_TOPIC_MAX}`,
    config.retryQueueNums <= 0 && 'retryQueueNums=0 is not supported: failed messages are always kept',
    !config.notifyConsumerIdsChangedEnable && 'notifyConsumerIdsChangedEnable=false is not supported',
    config.groupSysFlag !== 0 && 'groupSysFlag is not supported',
    ...others.map(([key, text]) => `the attribute ${key}=${text} is not supported`),
  ].filter((sentence) => sentence !== false)
  return { policy: policyUpdateOf(policy), liteBindTopic, unsupported }
}

/** All settings that a `SubscriptionGroupConfig` expresses, for an `UpdateGroup` that keeps the others. */
export function groupUpdateOf(
  policy: PolicyUpdate,
): Omit<GroupSettings, 'deliveryRateMax' | 'inFlightMax' | 'unordered'> {
  const {
    deliveryRateMax: _rate,
    inFlightMax: _inFlight,
    unordered: _unordered,
    ...settings
  } = groupSettingsIn(policy)
  return settings
}

/** The settings of a group that a `SubscriptionGroupConfig` cannot express, and that a repeated `CreateGroup` must match. */
export function deliveryLimitsOf({
  deliveryRateMax,
  inFlightMax,
  unordered,
}: Partial<GroupSettings>): Partial<GroupSettings> {
  return changes(GROUP_TAGGED_OPTIONS, {}, { deliveryRateMax, inFlightMax, unordered })
}

/** The `SubscriptionGroupConfig` of a consumer group. */
export function groupConfigOf(name: string, policy: PolicyUpdate, liteBindTopic?: string) {
  // Defaults are omitted. RocketMQ 5.5.1 takes any value of `lite.sub.wildcard` for true.
  const options = entriesOf(OPTIONS).flatMap(([key, { name = key, default: usual }]) =>
    (policy[key] ?? usual) === usual ? [] : [[name, String(policy[key])] as const],
  )
  const tagged = withDefaults(GROUP_TAGGED_OPTIONS, policy)
  return {
    groupName: name,
    consumeEnable: !tagged.paused,
    consumeBroadcastEnable: !tagged.denyBroadcast,
    consumeFromMinEnable: !tagged.consumeFromMinDisabled,
    consumeTimeoutMinute: tagged.consumeTimeoutMinute,
    whichBrokerWhenConsumeSlowly: tagged.whichBrokerWhenConsumeSlowly,
    consumeMessageOrderly: policy.fifo,
    notifyConsumerIdsChangedEnable: true,
    retryMaxTimes: policy.attemptsMax - 1,
    retryQueueNums: tagged.retryQueueCount,
    groupRetryPolicy: retryPolicyOf(policy),
    attributes: {
      ...Object.fromEntries(options),
      ...(policy.liteExclusive === true && { 'lite.sub.model': 'Exclusive' }),
      ...(liteBindTopic !== undefined && { 'lite.bind.topic': liteBindTopic }),
    },
  }
}

function retryPolicyOf(policy: PolicyUpdate) {
  const {
    backoffDelaysMs: next,
    backoffInitialMs: initial,
    backoffMaxMs: max,
    backoffMultiplier: multiplier,
  } = policy
  if (initial > 0) return { type: 'EXPONENTIAL', exponentialRetryPolicy: { initial, max, multiplier } }
  return { type: 'CUSTOMIZED', ...(next.length > 0 && { customizedRetryPolicy: { next } }) }
}

function flag(name: string, text: string): boolean {
  if (/^(?:true|false)$/i.test(text)) return text.toLowerCase() === 'true'
  throw new BrokerError('BAD_REQUEST', `${name} must be true or false`)
}

function wholeNumber(name: string, text: string): number {
  if (/^\d{1,19}$/.test(text)) return Number(text)
  throw new BrokerError('BAD_REQUEST', `${name} must be a whole number`)
}
