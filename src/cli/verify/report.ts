/** Turns the observations of a `verify` run into its verdict and figures. Pure. */
import { INVISIBLE_MS_MIN } from '../../base/limits.ts'
import { orderViolations } from './checkers/order.ts'
import { ackTimes, longestPause } from './checkers/pauses.ts'
import { checkQueue } from './checkers/queue.ts'
import { truncatedSends } from './checkers/truncation.ts'
import type { Observations } from './traffic.ts'

const EXAMPLES_MAX = 10

/** The result of a run, as `--json` prints it. Counts are of messages unless stated. */
export interface VerifyReport {
  /** `inconclusive`: no violation was seen, but the run could not drain. */
  readonly verdict: 'pass' | 'fail' | 'inconclusive'
  readonly drained: boolean
  readonly durationMs: number
  readonly sent: number
  readonly acknowledged: number
  readonly received: number
  readonly lost: number
  readonly duplicated: number
  readonly reordered: number
  readonly unexpected: number
  /** Repeated deliveries that at-least-once delivery allows. */
  readonly redelivered: number
  /** Acknowledged and not received, in a run that could not drain. */
  readonly unverified: number
  /** The longest time without an acknowledged send, and without a delivery. */
  readonly longestOutageMs: number
  readonly longestDeliveryGapMs: number
  /** The first few keys of each kind of violation; offsets for `unexpected`. */
  readonly examples: Readonly<Record<Violation, readonly string[]>>
  /** The last error of any call; empty if there was none. */
  readonly lastError: string
}

/** What fails a run. */
export type Violation = 'lost' | 'duplicated' | 'reordered' | 'unexpected'

/** Runs the checkers. A violation fails the run even if it did not drain. */
export function reportOf(observed: Observations): VerifyReport {
  const { history, drained, startMs, trafficEndMs } = observed
  const queue = checkQueue(history, {
    invisibleMs: INVISIBLE_MS_MIN,
    acknowledgedMin: 1,
    drained: true,
    inOrder: true,
  })
  const order = orderViolations(history)
  const keysOf = (type: 'overtaken' | 'repeated'): string[] =>
    order.filter((one) => one.type === type).map(({ key }) => key)
  const lost = new Set([...(drained ? queue.lost : []), ...truncatedSends(history)])
  const deliveredTwice = new Set([...queue.doubled, ...keysOf('repeated')])
  const duplicated = new Set([...deliveredTwice, ...observed.storedTwice])
  const reordered = new Set(keysOf('overtaken').filter((key) => !lost.has(key)))
  const unexpected = observed.unexpected.map((offset) => `offset ${offset}`)
  const violations = lost.size + duplicated.size + reordered.size + unexpected.length
  const deliveryTimes = history
    .filter((event) => event.t === 'ok' && (event.seen?.length ?? 0) > 0)
    .map(({ ts }) => ts)
  const measuredEndMs = drained ? trafficEndMs : observed.endMs
  const first = (keys: Iterable<string>): string[] => [...keys].slice(0, EXAMPLES_MAX)
  return {
    verdict: violations > 0 ? 'fail' : drained ? 'pass' : 'inconclusive',
    drained,
    durationMs: Math.round(trafficEndMs - startMs),
    sent: observed.sent,
    acknowledged: queue.acknowledged,
    received: observed.received,
    lost: lost.size,
    duplicated: duplicated.size,
    reordered: reordered.size,
    unexpected: unexpected.length,
    redelivered: observed.redelivered - deliveredTwice.size + observed.storedTwiceLate.length,
    unverified: queue.lost.filter((key) => !lost.has(key)).length,
    longestOutageMs: longestPause(ackTimes(history), startMs, measuredEndMs),
    longestDeliveryGapMs: longestPause(deliveryTimes, startMs, measuredEndMs),
    examples: {
      lost: first(lost),
      duplicated: first(duplicated),
      reordered: first(reordered),
      unexpected: first(unexpected),
    },
    lastError: observed.lastError,
  }
}
