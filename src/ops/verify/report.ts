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
  /** Acknowledged, but still missing after the drain and its grace time, or its offset was used again. */
  readonly lost: number
  /** Delivered while invisible or after its acknowledgement, or stored twice within the deduplication window. */
  readonly duplicated: number
  /** Overtaken within its message group. */
  readonly reordered: number
  /** Delivered, but never sent. */
  readonly unexpected: number
  /** Repeated deliveries that at-least-once delivery allows. */
  readonly redelivered: number
  /** Acknowledged and not received, in a run that could not drain. */
  readonly unverified: number
  /** The longest time without an acknowledged send, and without a delivery, in all lanes or in one that waited. */
  readonly longestOutageMs: number
  /** A lost response hides its messages for their invisible time, which counts here. */
  readonly longestDeliveryGapMs: number
  /** A longer outage or delivery gap fails a run that drained. `null`: no limit. */
  readonly outageMsMax: number | null
  /** The broker groups of a cluster that delivered messages. */
  readonly brokerGroups: readonly string[]
  /** The first few keys of each kind of violation; positions for `unexpected`. */
  readonly examples: Readonly<Record<Violation, readonly string[]>>
  /** The last error of any call; empty if there was none. */
  readonly lastError: string
}

/** What fails a run. */
export type Violation = 'lost' | 'duplicated' | 'reordered' | 'unexpected'

/** Runs the checkers. A violation fails the run even if it did not drain. */
export function reportOf(observed: Observations, outageMsMax: number | null = null): VerifyReport {
  const { history, drained, startMs, trafficEndMs, unexpected } = observed
  const queue = checkQueue(history, {
    invisibleMs: INVISIBLE_MS_MIN,
    acknowledgedMin: 1,
    drained: true,
    inOrder: true,
  })
  const order = orderViolations(history)
  const keysOf = (type: 'overtaken' | 'repeated'): string[] =>
    order.filter((one) => one.type === type).map(({ key }) => key)
  // The result of a send does not name its broker group, but its delivery does, or else the last one of its lane.
  const laneOf = (key: string): string => key.slice(0, key.indexOf(':'))
  const laneGroups = new Map(Array.from(observed.brokerGroups, ([key, group]) => [laneOf(key), group]))
  const truncated = truncatedSends(
    history,
    (key) => observed.brokerGroups.get(key) ?? laneGroups.get(laneOf(key)),
  )
  const lost = new Set([...(drained ? queue.lost : []), ...truncated])
  const deliveredTwice = new Set([...queue.doubled, ...keysOf('repeated')])
  const duplicated = new Set([...deliveredTwice, ...observed.storedTwice])
  const reordered = new Set(keysOf('overtaken').filter((key) => !lost.has(key)))
  const violations = lost.size + duplicated.size + reordered.size + unexpected.length
  const deliveryTimes = history
    .filter((event) => event.t === 'ok' && (event.seen?.length ?? 0) > 0)
    .map(({ ts }) => ts)
  const measuredEndMs = drained ? trafficEndMs : observed.endMs
  const longest = (times: readonly number[], laneWaitMs: number): number =>
    Math.max(longestPause(times, startMs, measuredEndMs), Math.round(laneWaitMs))
  const longestOutageMs = longest(ackTimes(history), observed.sendWaitMsMax)
  const longestDeliveryGapMs = longest(deliveryTimes, observed.deliveryWaitMsMax)
  const wasUnavailable = outageMsMax !== null && Math.max(longestOutageMs, longestDeliveryGapMs) > outageMsMax
  const first = (keys: Iterable<string>): string[] => [...keys].slice(0, EXAMPLES_MAX)
  return {
    verdict: violations > 0 || (drained && wasUnavailable) ? 'fail' : drained ? 'pass' : 'inconclusive',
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
    longestOutageMs,
    longestDeliveryGapMs,
    outageMsMax,
    brokerGroups: [...new Set(observed.brokerGroups.values())].filter((name) => name !== '').sort(),
    examples: {
      lost: first(lost),
      duplicated: first(duplicated),
      reordered: first(reordered),
      unexpected: first(unexpected),
    },
    lastError: observed.lastError,
  }
}
