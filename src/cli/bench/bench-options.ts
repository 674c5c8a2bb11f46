/** The defaults and limits of `bench`, and the rules that keep a run away from data that the user has not named. */
import { randomBytes } from 'node:crypto'
import { MESSAGE_BODY_BYTES_MAX } from '../../base/limits.ts'
import { allowedNames, GROUP_NAME, isName, type NameRule, TOPIC_NAME } from '../../base/text/request-rules.ts'
import { MIB } from '../../base/units.ts'
import { UsageError } from '../../ops/exit-codes.ts'
import type { CommonOptions } from '../options/cli-options.ts'
import { bytesText, countText } from '../../ops/format.ts'
import { type BenchMode, type BenchPlan, storedBytesOf } from '../../ops/bench/bench-plan.ts'

const NAMESPACE = /^[|\w-]{1,64}$/

export const BENCH_LIMITS = {
  rate: 10_000_000,
  durationMs: 24 * 3_600_000,
  inflight: 16_384,
  inflightMessages: 262_144,
  inflightBytes: 256 * MIB,
  callBytes: MESSAGE_BODY_BYTES_MAX,
  connections: 64,
  receivers: 1_024,
  count: 1_000_000_000,
  totalBytes: MIB * MIB,
} as const

/** Durations are in milliseconds, and sizes in bytes. */
export interface BenchOptions extends CommonOptions {
  readonly size?: number
  readonly rate?: number
  readonly duration?: number
  readonly warmup?: number
  readonly batch?: number
  readonly inflight?: number
  readonly connections?: number
  readonly receivers?: number
  readonly count?: number
  readonly maxBytes?: number
  readonly queues?: number
  readonly namespace?: string
  readonly topic?: string
  readonly group?: string
}

/** Throws `UsageError`. */
export function planOf(mode: BenchMode, options: BenchOptions): BenchPlan {
  const { size = 1024, rate = 0, duration = 10_000, batch = 1, receivers = 32, queues = 0 } = options
  const warmupMs = mode === 'consume' ? 0 : (options.warmup ?? 2_000)
  const names = namesOf(mode, options)
  const inflight = inflightOf(size, batch, options.inflight)
  if (options.connections !== undefined && options.connections > inflight) {
    throw new UsageError(
      `--connections exceeds the ${countText(inflight, 'send')} in flight: lower it, or raise --inflight`,
    )
  }
  if (mode !== 'consume' && rate > 0 && 1000 * batch > rate * duration) {
    throw new UsageError(
      `at --rate ${rate}, a send of ${countText(batch, 'message')} is due less often than once in --duration: raise either, or lower --batch`,
    )
  }
  if (options.timeout !== undefined && options.timeout <= warmupMs + duration) {
    throw new UsageError('--timeout would end the run before it cleans up: raise it, or lower --duration')
  }
  return {
    mode,
    ...names,
    queues,
    sizeBytes: size,
    rate,
    durationMs: duration,
    warmupMs,
    batch,
    inflight,
    connections: options.connections ?? Math.min(4, inflight),
    receivers,
    callsMax: mode === 'consume' && !names.isTemporary ? 0 : callsMaxOf(mode, size, batch, options),
  }
}

function inflightOf(size: number, batch: number, given: number | undefined): number {
  const { callBytes, inflightBytes, inflightMessages } = BENCH_LIMITS
  if (size * batch > callBytes) {
    throw new UsageError(`one send is limited to ${bytesText(callBytes)}: lower --size or --batch`)
  }
  const limit = Math.floor(Math.min(inflightBytes / (size * batch), inflightMessages / batch))
  if (given === undefined) return Math.min(256, Math.ceil((32 * MIB) / (size * batch)))
  if (given <= limit) return given
  throw new UsageError(
    `at most ${bytesText(inflightBytes)} and ${inflightMessages} messages can be in flight: lower --inflight to ${limit}`,
  )
}

function callsMaxOf(mode: BenchMode, size: number, batch: number, options: BenchOptions): number {
  const { maxBytes = 1024 * MIB, count } = options
  const allowed = Math.floor(maxBytes / (storedBytesOf(size) * batch))
  const wanted = Math.ceil((count ?? 100_000) / batch)
  if (allowed < (count === undefined ? 1 : wanted)) {
    const what = count === undefined ? 'one send' : countText(count, 'message')
    throw new UsageError(`${what} would exceed --max-bytes, which is ${bytesText(maxBytes)}: raise it`)
  }
  return mode === 'consume' ? Math.min(allowed, wanted) : allowed
}

function namesOf(mode: BenchMode, options: BenchOptions): Pick<BenchPlan, 'topic' | 'group' | 'isTemporary'> {
  const { namespace, topic, group } = options
  if (namespace !== undefined && !NAMESPACE.test(namespace)) {
    throw new UsageError('--namespace takes 1 to 64 letters, digits, "_", "-" and "|"')
  }
  const prefix = namespace === undefined ? '' : `${namespace}%`
  if (mode !== 'produce' && (topic === undefined) !== (group === undefined)) {
    throw new UsageError(
      'give both --topic and --group, or neither: the run acknowledges every message that the group receives',
    )
  }
  if (topic === undefined) {
    const name = `${prefix}dledger-bench-${randomBytes(6).toString('hex')}`
    return { topic: name, group: name, isTemporary: true }
  }
  const sendOptions = ['count', 'size', 'batch', 'inflight'] as const
  const unused = ['queues' as const, ...(mode === 'consume' ? sendOptions : [])].find((key) => key in options)
  if (unused !== undefined)
    throw new UsageError(`--${unused} applies to the temporary topic, so omit it or --topic`)
  return {
    topic: checked('--topic', prefix, topic, TOPIC_NAME),
    group: group === undefined ? '' : checked('--group', prefix, group, GROUP_NAME),
    isTemporary: false,
  }
}

function checked(flag: string, prefix: string, name: string, rule: NameRule): string {
  const afterPrefix = { ...rule, lengthMax: rule.lengthMax - prefix.length }
  if (isName(afterPrefix, name)) return prefix + name
  throw new UsageError(`${flag} takes ${allowedNames(afterPrefix)}`)
}
