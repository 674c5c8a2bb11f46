/**
 * Judges the answers of `group why`, the lag and the list of clients by "Why a group is behind" in the manual. It knows only
 * what clients and the operator did, and when. An answer describes some moment between its question and its arrival.
 */
import { assert, unreachable } from '../../../../src/base/assert.ts'
import type { Diagnosis } from '../../../../src/health/diagnosis/explain-backlog.ts'
import type { Cause } from '../../../../src/health/diagnosis/finding.ts'
import type { Cluster } from '../member/cluster.ts'
import { isMqtt, type Subject } from './diagnosis-plan.ts'

const NEVER = Number.POSITIVE_INFINITY
/** Without a fault, a request takes effect within this time, and a due message is stored. */
const SETTLE_MS = 2_500
/** The time after a fault in which clients reconnect. */
const RECOVERY_MS = 12_000
/** A fault can undo the offsets and acknowledgements of this period. */
const UNSAVED_MS = 10_000
/** The times that the manual states. */
const [WAITING_MS, STALLED_MS, LINGER_MS, REFUSAL_MS] = [3_000, 30_000, 30_000, 60_000]
/** The period of the promise about a delivery rate, and the factor by which deliveries may exceed the rate in it. */
const [RATE_PERIOD_MS, RATE_TOLERANCE] = [10_000, 1.1]
/** A message that a fault left in flight to no client is visible again after this time. */
const INVISIBLE_MS = 60_000
/** The broker keeps some times in whole seconds. */
const ROUNDING_MS = 1_000

export interface Period {
  readonly startMs: number
  endMs: number
}

interface Message {
  /** The message enters its queue in this period. A send without an answer never ends it. */
  readonly arrival: Period
  readonly deliveriesMs: number[]
  /** From each delivery to the start of its acknowledgement. */
  readonly finishes: Period[]
}

export class DiagnosisOracle {
  readonly subject: Subject
  /** From the start of each consumer to its exit. From `stopMs` on, it only finishes what it holds. */
  readonly runs: (Period & { readonly stopMs: number; readonly handlerMs: number })[] = []
  /** From the start of each pause command to the end of the command that resumes. */
  readonly possiblePauses: Period[] = []
  readonly certainPauses: Period[] = []
  readonly #cluster: Cluster
  readonly #faults: readonly Period[]
  readonly #messages = new Map<string, Message>()

  constructor(cluster: Cluster, subject: Subject, faults: readonly Period[]) {
    this.#cluster = cluster
    this.subject = subject
    this.#faults = faults
  }

  /** Returns the function to call once the send or the commit has succeeded. */
  sending(key: string, delayMs = 0): () => void {
    const { nowMs } = this.#cluster
    const arrival = { startMs: nowMs + delayMs, endMs: NEVER }
    this.#messages.set(key, { arrival, deliveriesMs: [], finishes: [] })
    return () => {
      const isLater = delayMs > 0 || isMqtt(this.subject.protocol)
      arrival.endMs = this.#cluster.nowMs + delayMs + (isLater ? SETTLE_MS : 0)
    }
  }

  /** Returns the function to call just before the acknowledgement. */
  delivered(keys: readonly string[]): () => void {
    const startMs = this.#cluster.nowMs
    const messages = keys.map((key) => {
      const message = this.#messages.get(key)
      assert(message !== undefined, 'a delivered message was sent', { key })
      message.deliveriesMs.push(startMs)
      return message
    })
    if (keys.length > 0) this.#judgeLimits(startMs)
    return () => {
      for (const { finishes } of messages) finishes.push({ startMs, endMs: this.#cluster.nowMs })
    }
  }

  judgeLag(asked: Period, lag: number, isComplete: boolean): void {
    const [least, most] = [this.#certain(asked).length, this.#possible(asked).length]
    this.#require(lag <= most, 'the lag counts only unfinished messages', { asked, lag, most })
    if (!isComplete) return
    this.#require(lag >= least, 'the lag counts every unfinished message', { asked, lag, least })
    if (least !== most || lag === 0) return
    this.#reach(`exact ${this.subject.protocol} lag judged`)
    this.#reach(`exact ${this.subject.type} lag judged`)
  }

  judgeClientCount(asked: Period, count: number): void {
    // A refused call lists no consumer.
    const run = this.#mayBeRefused(asked) ? undefined : this.#runDuring(asked)
    if (run !== undefined && this.#isCalm(run.startMs - RECOVERY_MS, asked.endMs))
      this.#require(count > 0, 'a running consumer is listed', { asked, run })
    if (this.#isCalm(0, asked.endMs) && this.runs.length === 1)
      this.#require(count <= 1, 'a consumer is listed once', { asked, count })
  }

  judge(asked: Period, answer: Diagnosis): void {
    const { lag, findings, warnings } = answer
    const causes = new Set(findings.map(({ cause }) => cause))
    const facts = { asked, lag, findings: findings.map(({ cause, text }) => `${cause}: ${text.en}`) }
    const isComplete = warnings.length === 0
    if (!isComplete && this.#runDuring(asked) !== undefined)
      this.#require(!this.#isCalm(0, asked.endMs), 'a healthy group knows the answer', { ...facts, warnings })
    if (!isComplete) this.#reach('answer with a warning')
    this.judgeLag(asked, lag, isComplete)
    for (const cause of causes) {
      this.#require(this.#isPossible(cause, asked, answer), `the cause ${cause} is true`, facts)
      this.#reach(`cause ${cause} judged`)
    }
    this.#judgeProgress(asked.startMs)
    if (this.certainPauses.some((pause) => covers(pause, asked)))
      this.#require(causes.has('paused'), 'a pause is reported', facts)
    if (lag === 0 && !isMqtt(this.subject.protocol)) return
    if (lag > 0 && this.#isAbsent(asked) && !this.#mayBeRefused(asked)) {
      this.#require(causes.has('no-consumer'), 'a lag without a consumer is reported', facts)
      this.#reach('absent consumer judged')
    }
    if (!isComplete || this.#runDuring(asked) === undefined) return
    this.#reach(`running ${this.subject.protocol} consumer judged`)
    const isHeld = ({ deliveriesMs: [firstMs = NEVER] }: Message): boolean =>
      firstMs < asked.startMs - LINGER_MS
    if (this.#certain(asked).some(isHeld)) this.#reach('silent holder judged')
  }

  /** The rate holds across faults. A fault can end a claim whose handler still runs, so it suspends the other check. */
  #judgeLimits(nowMs: number): void {
    const { limits, protocol } = this.subject
    const groupCount = this.#cluster.settings.faults.has('secondGroup') ? 2 : 1
    const messages = [...this.#messages.values()]
    if (limits.deliveryRateMax > 0) {
      // A fault can hold a delivery back on its way to the client, so a period that starts within one includes all of it.
      const startMs = nowMs - RATE_PERIOD_MS
      const fault = this.#faults.find((one) => overlaps(one, { startMs, endMs: startMs }))
      const periodMs = nowMs - (fault?.startMs ?? startMs)
      const count = this.#deliveryCount(nowMs - periodMs)
      const max = Math.floor((RATE_TOLERANCE * limits.deliveryRateMax * Math.round(periodMs)) / 1_000)
      this.#require(count <= groupCount * max, 'deliveries stay within the rate', { nowMs, count })
      if (count >= max - 2) this.#reach('delivery rate used up')
    }
    if (limits.inFlightMax === 0 || protocol === 'pull' || protocol === 'classic') return
    if (!this.#isCalm(nowMs - INVISIBLE_MS - RECOVERY_MS, nowMs)) return
    const held = messages.filter(({ deliveriesMs, finishes }) => deliveriesMs.length > finishes.length).length
    this.#require(held <= groupCount * limits.inFlightMax, 'held messages stay within the limit', {
      nowMs,
      held,
    })
    if (held === limits.inFlightMax) this.#reach('in-flight limit used up')
  }

  /** A quick consumer of a limited group gets messages for as long as some wait. */
  #judgeProgress(endMs: number): void {
    const { deliveryRateMax, inFlightMax } = this.subject.limits
    const period = { startMs: endMs - RATE_PERIOD_MS / 2, endMs }
    if (deliveryRateMax + inFlightMax === 0 || this.#mayBeRefused(period)) return
    if (!this.#isCalm(period.startMs - INVISIBLE_MS - RECOVERY_MS, endMs)) return
    const isQuick = (this.#runDuring(period)?.handlerMs ?? NEVER) < WAITING_MS
    if (!isQuick || !this.#certain(period).some(({ deliveriesMs }) => deliveriesMs.length === 0)) return
    this.#require(this.#deliveryCount(period.startMs) > 0, 'a limited group makes progress', { period })
    this.#reach('progress under a limit judged')
  }

  #deliveryCount(sinceMs: number): number {
    return [...this.#messages.values()]
      .flatMap(({ deliveriesMs }) => deliveriesMs)
      .filter((ms) => ms > sinceMs).length
  }

  #isPossible(cause: Cause, asked: Period, { lag, warnings }: Diagnosis): boolean {
    const { protocol } = this.subject
    const mayBeOlder = (ms: number): boolean =>
      this.#possible(asked).some(({ arrival }) => arrival.startMs <= asked.endMs - ms + ROUNDING_MS)
    switch (cause) {
      case 'no-consumer':
        // An offline device is worth a report even without a lag.
        return (lag > 0 || isMqtt(protocol)) && (warnings.length > 0 || this.#runDuring(asked) === undefined)
      case 'paused':
        return this.possiblePauses.some((pause) => overlaps(pause, asked))
      case 'refused':
        return this.#mayBeRefused(asked)
      case 'failing':
        // Only a fault makes these consumers lose a delivery.
        return lag > 0 && !this.#isCalm(0, asked.endMs)
      case 'throttled':
        return lag > 0 && this.subject.limits.deliveryRateMax + this.subject.limits.inFlightMax > 0
      case 'held':
      case 'uneven':
        return lag > 0 && mayBeOlder(STALLED_MS)
      case 'slow':
        // A session reports no ages.
        return lag > 0 && (isMqtt(protocol) || mayBeOlder(WAITING_MS))
      case 'none':
        return warnings.length > 0 || !this.#certain(asked).some((one) => this.#isOverdue(one, asked))
      case 'filter':
      case 'lock':
      case 'unordered':
      case 'unreadable':
        // No client filters, locks or ignores the order, and every topic is readable.
        return false
      default:
        return unreachable(cause)
    }
  }

  /** After a fault, a message may be in flight to no client. */
  #isOverdue({ arrival, deliveriesMs }: Message, asked: Period): boolean {
    const ageMs = asked.startMs - arrival.endMs - ROUNDING_MS
    const commitsOffsets = this.subject.protocol === 'pull' || this.subject.protocol === 'classic'
    const isWaiting =
      !commitsOffsets && deliveriesMs.length === 0 && this.#isCalm(arrival.startMs - RECOVERY_MS, asked.endMs)
    return ageMs > (isWaiting ? WAITING_MS : STALLED_MS)
  }

  /** The messages that were in their queue and unfinished during the whole period. */
  #certain({ startMs, endMs }: Period): Message[] {
    // A fault postpones a delayed message until the group has recovered.
    const hasArrived = (arrival: Period): boolean =>
      arrival.endMs < startMs &&
      (this.#isCalm(arrival.startMs - RECOVERY_MS, arrival.endMs) ||
        this.#isCalm(startMs - RECOVERY_MS, endMs))
    return [...this.#messages.values()].filter(
      ({ arrival, finishes }) => hasArrived(arrival) && finishes.every((finish) => finish.endMs > endMs),
    )
  }

  /** The messages that may have been in their queue and unfinished at some time of the period. */
  #possible({ startMs, endMs }: Period): Message[] {
    const isCertain = (finish: Period): boolean =>
      finish.endMs + SETTLE_MS < startMs &&
      this.#isCalm(finish.startMs - RECOVERY_MS, finish.endMs + UNSAVED_MS)
    return [...this.#messages.values()].filter(
      ({ arrival, finishes }) => arrival.startMs - ROUNDING_MS <= endMs && !finishes.some(isCertain),
    )
  }

  /** A consumer that has had the time to connect. */
  #runDuring({ startMs, endMs }: Period): DiagnosisOracle['runs'][number] | undefined {
    if (!this.#isCalm(startMs - RECOVERY_MS, endMs)) return undefined
    return this.runs.find((run) => run.startMs + SETTLE_MS <= startMs && endMs <= run.stopMs)
  }

  /** A paused group refuses its consumers, and a refusal is reported for a minute. */
  #mayBeRefused({ startMs, endMs }: Period): boolean {
    const recent = { startMs: startMs - REFUSAL_MS - SETTLE_MS, endMs }
    return this.possiblePauses.some((pause) => overlaps(pause, recent))
  }

  #isAbsent({ startMs, endMs }: Period): boolean {
    const recent = { startMs: startMs - LINGER_MS - SETTLE_MS, endMs }
    return this.#isCalm(0, endMs) && !this.runs.some((run) => overlaps(run, recent))
  }

  #isCalm(startMs: number, endMs: number): boolean {
    return !this.#faults.some((fault) => overlaps(fault, { startMs, endMs }))
  }

  #require(holds: boolean, property: string, facts: object): void {
    if (!holds)
      assert(false, property, { subject: this.subject, ...facts, runs: this.runs, faults: this.#faults })
  }

  #reach(name: string): void {
    this.#cluster.tally.add(`reached: ${name}`)
  }
}

function covers(outer: Period, inner: Period): boolean {
  return outer.startMs <= inner.startMs && inner.endMs <= outer.endMs
}

function overlaps(one: Period, other: Period): boolean {
  return one.startMs <= other.endMs && other.startMs <= one.endMs
}
