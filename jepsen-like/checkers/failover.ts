/**
 * Checks the availability of a cluster of broker groups. The longest pause cannot show it: while one group is down, the
 * share of the traffic that belongs to the others succeeds even without a failover. Pure.
 */
import type { HistoryEvent, Operation } from '../history.ts'
import { type Judgement, type Machine, mayBeBusy, verdictOfSlow } from '../verdict.ts'
import { windowsOf } from './availability.ts'

export interface FailoverRules {
  /** The time that members and clients have to notice a fault. */
  readonly detectionMs: number
  /** The share, 0 to 1, that may fail of the sends that begin after that time and before the fault ends. */
  readonly failedShareMax: number
  /** Faults that leave no group to fail over to. */
  readonly total?: readonly string[]
  readonly machine: Machine
}

/** Once a fault is detected, unordered sends succeed at the first attempt, and consumers receive messages. */
export function checkFailover(history: readonly HistoryEvent[], rules: FailoverRules): Judgement {
  const operations = operationsOf(history)
  const violations: string[] = []
  const notes: string[] = []
  for (const { fault, about, begin, end } of windowsOf(history)) {
    const start = begin + rules.detectionMs
    if (end - start < 1_000 || rules.total?.includes(fault) === true) continue
    const sends = operations.filter(({ f, ts }) => f === 'send' && ts >= start && ts < end)
    const failed = sends.filter(({ isOk }) => !isOk).length
    const received = history.reduce(
      (sum, event) =>
        sum + (event.t === 'ok' && event.ts >= start && event.ts < end ? (event.seen?.length ?? 0) : 0),
      0,
    )
    const isAvailable = sends.length > 0 && received > 0 && failed <= sends.length * rules.failedShareMax
    const list = isAvailable ? notes : violations
    list.push(
      `${fault} (${about}): ${failed} of ${sends.length} sends failed, ${received} messages were received`,
    )
  }
  const verdict = violations.length === 0 || (mayBeBusy(rules.machine) && 'unknown')
  return {
    judge: 'failover',
    verdict,
    details: [...violations.map((text) => `unavailable during ${text}`), ...notes],
  }
}

/** A FIFO lane ends with its first failed send, so its order would not be tested by the faults after it. */
export function checkLanesContinue(history: readonly HistoryEvent[], machine: Machine): Judgement {
  const details = operationsOf(history).flatMap(({ f, isOk, error }) =>
    f === 'send' && !isOk ? [`a FIFO send failed despite retries: ${error}`] : [],
  )
  return { judge: 'fifo sends', verdict: details.length === 0 || verdictOfSlow('outage', machine), details }
}

interface Outcome {
  readonly f: Operation['f']
  /** When it was invoked. */
  readonly ts: number
  isOk: boolean
  error: string
}

function operationsOf(history: readonly HistoryEvent[]): Outcome[] {
  const outcomes = new Map<number, Outcome>()
  for (const event of history) {
    if (event.t === 'nemesis') continue
    if (event.t === 'invoke') {
      outcomes.set(event.i, { f: event.v.f, ts: event.ts, isOk: false, error: 'no response' })
      continue
    }
    const outcome = outcomes.get(event.ref)
    if (outcome === undefined) continue
    if (event.t === 'ok') outcome.isOk = true
    else outcome.error = event.e
  }
  return [...outcomes.values()]
}
