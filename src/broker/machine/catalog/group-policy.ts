/**
 * A consumer group's delivery policy: the number of attempts, the ordering, and the back-off between deliveries of one
 * message (RocketMQ: SubscriptionGroupConfig).
 *
 * Bytes: u8 flags (1 fifo, 2 exclusive), u8 back-off (0 default, 1 list, 2 exponential), then for a list: u32 count,
 * u64 ms each; for an exponential one: u64 first ms, u64 longest ms, u32 thousandths of the multiplier. Then, from
 * format level 4 and only if one differs from its default, the attributes: u8 priority factor, u32 lite quota.
 * From level 11 and only if a tagged attribute differs from its default, those two and then `tagged-attributes.ts`.
 */
import {
  type Attributes,
  changes,
  entriesOf,
  isSame,
  type Settings,
  withDefaults,
} from '../../../base/attributes/attribute.ts'
import { GROUP_NAMED_OPTIONS, GROUP_OPTIONS, GROUP_TAGGED_OPTIONS } from '../../../base/attributes/group.ts'
import { unreachable } from '../../../base/assert.ts'
import type { Millis } from '../../../base/brand.ts'
import { BytesError, type Reader, type Writer } from '../../../base/bytes.ts'
import { readTagged, writeTagged } from './tagged-attributes.ts'

/** The delay before redelivery after a failed attempt. `default` selects RocketMQ's default retry delays. */
export type RetryBackoff =
  | { readonly kind: 'default' }
  | { readonly kind: 'list'; readonly delaysMs: readonly Millis[] }
  | {
      readonly kind: 'exponential'
      readonly initialMs: Millis
      readonly maxMs: Millis
      /** 2000 doubles each time. */
      readonly multiplierThousandths: number
    }

/** Only the commands and rows of level 18 have this attribute. It has no effect. */
const RETIRED_OPTIONS = {
  lossyFilters: { kind: 'boolean', tag: 7, default: false, help: {}, label: { en: '', zh: '' } },
} satisfies Attributes

/** The attributes of all levels, in the order of their tags, in which they are written. */
export const STORED_OPTIONS = Object.fromEntries(
  entriesOf({ ...GROUP_OPTIONS, ...RETIRED_OPTIONS }).sort(
    ([, one], [, other]) => (one.tag ?? 0) - (other.tag ?? 0),
  ),
) as typeof GROUP_OPTIONS & typeof RETIRED_OPTIONS

/** An absent attribute has its default value. */
type GroupAttributes = Partial<Settings<typeof STORED_OPTIONS>>

export interface GroupPolicy extends GroupAttributes {
  /** Deliveries before a message becomes a dead letter (RocketMQ: retryMaxTimes + 1). */
  readonly attemptsMax: number
  /** Messages of one message group are delivered in order (RocketMQ: consumeMessageOrderly). */
  readonly fifo: boolean
  readonly backoff: RetryBackoff
  /** One client at a time subscribes to a lite topic: a new one takes it over (RocketMQ: lite.sub.model). */
  readonly exclusive?: boolean
}

export const DEFAULT_BACKOFF: RetryBackoff = { kind: 'default' }

/** RocketMQ's redelivery delays. Classic consumers skip the first two. */
export const DEFAULT_DELAYS_S: readonly number[] = [
  1, 5, 10, 30, 60, 120, 180, 240, 300, 360, 420, 480, 540, 600, 1200, 1800, 3600, 7200,
]

const FIFO = 1
const EXCLUSIVE = 2

const BACKOFF_DELAYS_MAX = 64
const BACKOFF_MS_MAX = 30 * 24 * 3600_000
const BACKOFF_KINDS = ['default', 'list', 'exponential'] as const

/** A policy that sets only the number of attempts. */
export function plainPolicy(attemptsMax: number): GroupPolicy {
  return { attemptsMax, fifo: false, backoff: DEFAULT_BACKOFF }
}

/** The delay of a group's own back-off after this many retries; `undefined` if the group has none. */
export function backoffMs(backoff: RetryBackoff, retries: number): number | undefined {
  if (backoff.kind === 'default') return undefined
  if (backoff.kind === 'list') return backoff.delaysMs[Math.min(retries, backoff.delaysMs.length - 1)]
  // `apply` depends on the result, and the rounding of `**` can differ between versions of Node.
  let delayMs: number = backoff.initialMs
  let factor = backoff.multiplierThousandths / 1000
  for (let exponent = retries; exponent > 0; exponent >>>= 1) {
    if (exponent % 2 === 1) delayMs *= factor
    factor = Math.min(factor * factor, BACKOFF_MS_MAX)
  }
  return Math.round(Math.min(delayMs, backoff.maxMs))
}

/** Whether clients wait for this time after so many retries. Some round it to whole seconds, and classic ones ignore the back-off. */
export function isRetryDelay(backoff: RetryBackoff, retries: number, ms: number): boolean {
  const usualMs = (at: number): number =>
    1_000 * (DEFAULT_DELAYS_S[Math.min(at, DEFAULT_DELAYS_S.length - 1)] ?? 0)
  return (
    Math.abs(ms - (backoffMs(backoff, retries) ?? usualMs(retries))) < 1_000 || ms === usualMs(retries + 2)
  )
}

/** The effective attributes, including defaults. */
export function attributesOf(attributes?: GroupAttributes): Settings<typeof GROUP_OPTIONS> {
  return withDefaults(GROUP_OPTIONS, attributes)
}

/** Whether any differs from its default. */
export function hasAttributes(attributes: GroupAttributes): boolean {
  return !isSame(STORED_OPTIONS, {}, attributes)
}

/** Whether the policy needs the formats of level 11. */
export function hasTaggedAttributes(attributes: GroupAttributes): boolean {
  return attributes.lossyFilters === true || !isSame(GROUP_TAGGED_OPTIONS, {}, attributes)
}

/** The error message for a client that exceeds its quota. */
export function overQuotaText(quota: number): string {
  return `a client reads at most ${quota} lite topics`
}

/** Whether version 1 of the format can represent the policy. */
export function isPlainPolicy(policy: GroupPolicy): boolean {
  const { fifo, backoff, exclusive = false } = policy
  return !fifo && !exclusive && backoff.kind === 'default' && !hasAttributes(policy)
}

export function isSamePolicy(one: GroupPolicy, other: GroupPolicy): boolean {
  return (
    one.attemptsMax === other.attemptsMax &&
    one.fifo === other.fifo &&
    (one.exclusive ?? false) === (other.exclusive ?? false) &&
    isSame(STORED_OPTIONS, one, other) &&
    JSON.stringify(one.backoff) === JSON.stringify(other.backoff)
  )
}

/** Why a back-off is invalid; `undefined` if it is valid. */
export function backoffFault(backoff: RetryBackoff): string | undefined {
  const inRange = (ms: number): boolean => ms >= 1 && ms <= BACKOFF_MS_MAX
  switch (backoff.kind) {
    case 'default':
      return undefined
    case 'list':
      if (backoff.delaysMs.length >= 1 && backoff.delaysMs.length <= BACKOFF_DELAYS_MAX) {
        return backoff.delaysMs.every(inRange) ? undefined : 'a delay is between 1 ms and 30 days'
      }
      return `a back-off has 1 to ${BACKOFF_DELAYS_MAX} delays`
    case 'exponential':
      if (!inRange(backoff.initialMs) || !inRange(backoff.maxMs)) return 'a delay is between 1 ms and 30 days'
      if (backoff.initialMs > backoff.maxMs) return 'the first delay is at most the longest'
      if (backoff.multiplierThousandths >= 1000 && backoff.multiplierThousandths <= 100_000) return undefined
      return 'the multiplier is between 1 and 100'
    default:
      return unreachable(backoff)
  }
}

/** Writes ordering and back-off, then any attributes. The caller writes the attempts, at their version 1 position. */
export function writeOrder(into: Writer, policy: GroupPolicy): void {
  const { fifo, backoff, exclusive = false } = policy
  into.uint8((fifo ? FIFO : 0) | (exclusive ? EXCLUSIVE : 0)).uint8(BACKOFF_KINDS.indexOf(backoff.kind))
  if (backoff.kind === 'list') {
    into.uint32(backoff.delaysMs.length)
    for (const delay of backoff.delaysMs) into.uint64(delay)
  } else if (backoff.kind === 'exponential') {
    into.uint64(backoff.initialMs).uint64(backoff.maxMs).uint32(backoff.multiplierThousandths)
  }
  const { priorityFactor, liteSubscriptionQuota } = attributesOf(policy)
  if (hasAttributes(policy)) into.uint8(priorityFactor).uint32(liteSubscriptionQuota)
  if (hasTaggedAttributes(policy)) writeTagged(into, STORED_OPTIONS, changes(STORED_OPTIONS, {}, policy))
}

/** Reads what `writeOrder` wrote except the attributes, whose presence depends on the version. Throws `BytesError`. */
export function readOrder(from: Reader, attemptsMax: number): GroupPolicy {
  const flags = from.uint8()
  if (flags > FIFO + EXCLUSIVE) throw new BytesError('unknown consumer group flag')
  const kind = BACKOFF_KINDS[from.uint8()]
  if (kind === undefined) throw new BytesError('unknown backoff kind')
  const policy = { attemptsMax, fifo: (flags & FIFO) !== 0, backoff: readBackoff(from, kind) }
  return (flags & EXCLUSIVE) === 0 ? policy : { ...policy, exclusive: true }
}

/** Reads the attributes that `writeOrder` wrote. Throws `BytesError`. */
export function readAttributes(from: Reader, hasTagged: boolean): GroupAttributes {
  const named = { priorityFactor: from.uint8(), liteSubscriptionQuota: from.uint32() }
  return { ...changes(GROUP_NAMED_OPTIONS, {}, named), ...(hasTagged && readTagged(from, STORED_OPTIONS)) }
}

function readBackoff(from: Reader, kind: RetryBackoff['kind']): RetryBackoff {
  if (kind === 'default') return DEFAULT_BACKOFF
  if (kind === 'exponential') {
    return {
      kind,
      initialMs: from.uint64() as Millis,
      maxMs: from.uint64() as Millis,
      multiplierThousandths: from.uint32(),
    }
  }
  const count = from.uint32()
  if (count * 8 > from.left) throw new BytesError('a list count exceeds the remaining bytes')
  return { kind, delaysMs: Array.from({ length: count }, () => from.uint64() as Millis) }
}
