/**
 * Judges the answers of `group why`, the lag and the list of clients by the order of what clients and the operator did. Each call
 * appends an event to the history. An answer describes some moment between its question and its arrival.
 * The oracle has no clock: diagnosis-script.ts checks the promised delays.
 */
import { assert, unreachable } from '../../../../src/base/assert.ts'
import type { Diagnosis } from '../../../../src/health/diagnosis/explain-backlog.ts'
import type { Cause } from '../../../../src/health/diagnosis/finding.ts'
import { commitsOffsets, isMqtt, type Subject } from './diagnosis-plan.ts'

const NEVER = Number.POSITIVE_INFINITY

/**
 * A `consumer` lasts until it is told to stop, and exits before the next one starts. A `possiblePause` lasts from the start of
 * the pause command to the end of the command that resumes, and a `certainPause` lies between those commands.
 */
type SpanKind = 'fault' | 'consumer' | 'possiblePause' | 'certainPause'

/** Two positions in the history. */
interface Span {
  readonly first: number
  last: number
}

interface Message {
  isStored: boolean
  /** The position from which the message is known to be in its queue. */
  queued: number
  isFinished: boolean
  /** From a delivery to the confirmation of its acknowledgement. */
  readonly confirmations: Span[]
}

export class DiagnosisOracle {
  readonly subject: Subject
  readonly #reach: (name: string) => void
  readonly #brokerGroupCount: number
  readonly #spans: Record<SpanKind, Span[]> = { fault: [], consumer: [], possiblePause: [], certainPause: [] }
  readonly #messages = new Map<string, Message>()
  readonly #deliveries: { readonly position: number; heldCount: number }[] = []
  #position = 0

  /** `reach` receives the name of each situation that was judged. */
  constructor(subject: Subject, reach: (name: string) => void, brokerGroupCount = 1) {
    this.subject = subject
    this.#reach = reach
    this.#brokerGroupCount = brokerGroupCount
  }

  /** Returns the function that ends the span. */
  begin(kind: SpanKind): () => void {
    const span = { first: ++this.#position, last: NEVER }
    this.#spans[kind].push(span)
    return () => void (span.last = ++this.#position)
  }

  /** Returns the function to call once the send or the commit has succeeded. */
  sending(key: string): () => void {
    const message: Message = { isStored: false, queued: NEVER, isFinished: false, confirmations: [] }
    this.#messages.set(key, message)
    return () => {
      message.isStored = true
      // The other messages enter their queue later, which only a delivery proves.
      if (this.subject.type !== 'DELAY' && !isMqtt(this.subject.protocol)) this.#enqueue(message)
    }
  }

  /** Call the result just before the acknowledgement, and its result if the broker confirms the acknowledgement. */
  delivered(keys: readonly string[]): () => () => void {
    const messages = keys.map((key) => {
      const message = this.#messages.get(key)
      assert(message !== undefined, 'a delivered message was sent', { key })
      this.#enqueue(message)
      return message
    })
    const delivery = { position: ++this.#position, heldCount: keys.length }
    if (keys.length > 0) this.#deliveries.push(delivery)
    this.#judgeInFlight()
    return () => {
      delivery.heldCount = 0
      for (const message of messages) message.isFinished = true
      return () => {
        const span = { first: delivery.position, last: ++this.#position }
        for (const { confirmations } of messages) confirmations.push(span)
      }
    }
  }

  /** Returns the position of a question, which the judgement of its answer takes as `asked`. */
  ask(): number {
    return ++this.#position
  }

  judgeLag(asked: number, lag: number, isComplete: boolean): void {
    const least = this.#count(({ queued, isFinished }) => queued < asked && !isFinished)
    const most = this.#count((message) => !this.#isGone(message, asked))
    this.#require(lag <= most, 'the lag counts only unfinished messages', { asked, lag, most })
    if (!isComplete) return
    this.#require(lag >= least, 'the lag counts every unfinished message', { asked, lag, least })
    this.#reachIfExact(least, most)
  }

  /** Whether the lag shows every send and acknowledgement, as it must in the end. Only a fault can lose an acknowledgement. */
  isSettled(lag: number): boolean {
    const least = this.#count(({ isStored, isFinished }) => isStored && !isFinished)
    const most = this.#count(({ isFinished }) => !isFinished || this.#overlaps('fault', 0))
    if (lag < least || lag > most) return false
    this.#reachIfExact(least, most)
    return true
  }

  judgeClientCount(asked: number, count: number): void {
    const consumer = this.#servedConsumer(asked)
    // A refused call lists no consumer, and a consumer may need time to announce itself again after a fault.
    if (
      consumer &&
      !this.#overlaps('fault', consumer.first) &&
      !this.#overlaps('possiblePause', consumer.first)
    )
      this.#require(count > 0, 'a running consumer is listed', { asked })
    if (!this.#overlaps('fault', 0) && this.#spans.consumer.length === 1)
      this.#require(count <= 1, 'a consumer is listed once', { asked, count })
  }

  judge(asked: number, answer: Pick<Diagnosis, 'lag' | 'findings' | 'warnings'>): void {
    const { lag, findings, warnings } = answer
    const causes = new Set(findings.map(({ cause }) => cause))
    const facts = {
      asked,
      lag,
      warnings,
      findings: findings.map(({ cause, text }) => `${cause}: ${text.en}`),
    }
    const [isComplete, isServed] = [warnings.length === 0, this.#servedConsumer(asked) !== undefined]
    if (isServed && !this.#overlaps('fault', 0))
      this.#require(isComplete, 'a healthy group knows the answer', facts)
    this.judgeLag(asked, lag, isComplete)
    for (const cause of causes) {
      const isPossible = this.#isPossible(cause, asked, lag > 0, isServed && isComplete)
      this.#require(isPossible, `the cause ${cause} is true`, facts)
      this.#reach(`cause ${cause} judged`)
    }
    if (this.#covering('certainPause', asked))
      this.#require(causes.has('paused'), 'a pause is reported', facts)
    if (
      lag > 0 &&
      (['consumer', 'possiblePause', 'fault'] as const).every((one) => !this.#overlaps(one, 0))
    ) {
      this.#require(causes.has('no-consumer'), 'a lag without a consumer is reported', facts)
      this.#reach('absent consumer judged')
    }
    if (!isComplete) this.#reach('answer with a warning')
    else if (isServed) this.#reach(`running ${this.subject.protocol} consumer judged`)
  }

  #isPossible(cause: Cause, asked: number, hasLag: boolean, mustKnowConsumer: boolean): boolean {
    const { protocol, limits } = this.subject
    switch (cause) {
      case 'no-consumer':
        // An offline device is worth a report even without a lag.
        return (hasLag || isMqtt(protocol)) && !mustKnowConsumer
      case 'paused':
        return this.#overlaps('possiblePause', asked)
      case 'refused':
        return this.#overlaps('possiblePause', 0)
      case 'failing':
        // Only a fault makes these consumers lose a delivery.
        return hasLag && this.#overlaps('fault', 0)
      case 'throttled':
        return hasLag && limits.deliveryRateMax + limits.inFlightMax > 0
      case 'held':
      case 'uneven':
      case 'slow':
        return hasLag
      case 'none':
        // Only the age of the messages tells this cause from the previous three.
        return true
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

  /** A fault can end a claim whose handler still runs, so only later deliveries count. */
  #judgeInFlight(): void {
    const { limits, protocol } = this.subject
    if (limits.inFlightMax === 0 || commitsOffsets(protocol)) return
    const held = this.#deliveries
      .filter(({ position }) => !this.#overlaps('fault', position))
      .reduce((sum, { heldCount }) => sum + heldCount, 0)
    const heldMax = this.#brokerGroupCount * limits.inFlightMax
    this.#require(held <= heldMax, 'held messages stay within the limit', { held })
    if (held === limits.inFlightMax) this.#reach('in-flight limit used up')
  }

  /** The consumer that has run since before the question, and has proved its connection by a delivery since the last fault. */
  #servedConsumer(asked: number): Span | undefined {
    const consumer = this.#covering('consumer', asked)
    const { position = 0 } = this.#deliveries.findLast((one) => one.position < asked) ?? {}
    return consumer && position > consumer.first && !this.#overlaps('fault', position) ? consumer : undefined
  }

  /** A fault can void a receipt. It can also undo a confirmed offset, which is saved later. */
  #isGone({ confirmations }: Message, asked: number): boolean {
    const isUndoable = commitsOffsets(this.subject.protocol)
    return confirmations.some(
      ({ first, last }) => last < asked && !this.#overlaps('fault', first, isUndoable ? NEVER : last),
    )
  }

  #enqueue(message: Message): void {
    message.queued = Math.min(message.queued, ++this.#position)
  }

  #count(matches: (message: Message) => boolean): number {
    return [...this.#messages.values()].filter(matches).length
  }

  /** The span that began before the question and has not ended. */
  #covering(kind: SpanKind, asked: number): Span | undefined {
    return this.#spans[kind].find(({ first, last }) => first < asked && last === NEVER)
  }

  #overlaps(kind: SpanKind, first: number, last = NEVER): boolean {
    return this.#spans[kind].some((span) => span.first <= last && first <= span.last)
  }

  #reachIfExact(least: number, most: number): void {
    if (least !== most || least === 0) return
    for (const kind of [this.subject.protocol, this.subject.type]) this.#reach(`exact ${kind} lag judged`)
  }

  #require(holds: boolean, property: string, facts: object): void {
    if (!holds) assert(false, property, { subject: this.subject, ...facts, ...this.#spans })
  }
}
