/**
 * The traffic of `verify`: numbered messages in several FIFO message groups (lanes), one consumer, and the history of both.
 * A lane repeats a send under the same message id until it is acknowledged, so its numbers have no gaps.
 */
import { setMaxListeners } from 'node:events'
import { BrokerError } from '../../base/errors.ts'
import { DEDUPE_MS, INVISIBLE_MS_MIN, POLLING_MS_MIN, RECEIVE_MESSAGES_MAX } from '../../base/limits.ts'
import type { Clock } from '../../base/ports.ts'
import type { Delivery, MessagingClient } from '../../client/messaging.ts'
import { History, type HistoryEvent, type SeenMessage } from './checkers/history.ts'

const LANES = 16
/** The consumer's process number in the history. The lanes have those below it. */
const CONSUMER = LANES
const RETRY_MS = 100
const DRAIN_POLL_MS = 50
/** While draining, a lane whose last message has not arrived sends another one after this time. */
const MARKER_MS = 5_000
/** A skipped message gets this long to arrive out of order before it counts as lost. */
const SKIPPED_GRACE_MS = INVISIBLE_MS_MIN + 2_000

/** The calls that the traffic makes. */
export type Messaging = Pick<MessagingClient, 'newMessageId' | 'send' | 'receive' | 'acknowledge'>

/** `name` is that of a FIFO topic with one queue and of a FIFO consumer group. `rate` is in messages per second. */
export interface TrafficPlan {
  readonly name: string
  readonly rate: number
  readonly durationMs: number
  readonly drainMsMax: number
}

/** The state of a run. Times are milliseconds. */
export interface Progress {
  readonly phase: 'sending' | 'draining'
  readonly elapsedMs: number
  readonly acknowledged: number
  readonly received: number
  /** How long the oldest unacknowledged send has waited. */
  readonly stalledMs: number
  readonly lastError: string
}

/** What a run observed. Times are on the monotonic clock. */
export interface Observations {
  readonly history: readonly HistoryEvent[]
  readonly startMs: number
  readonly trafficEndMs: number
  readonly endMs: number
  /** Every send was acknowledged, and the last message of every lane was delivered. */
  readonly drained: boolean
  readonly sent: number
  readonly received: number
  /** Deliveries of a stored message after its first. */
  readonly redelivered: number
  /** Keys that were delivered from a second offset within the deduplication window, and after it. */
  readonly storedTwice: readonly string[]
  readonly storedTwiceLate: readonly string[]
  /** Offsets of deliveries whose id or body matches no send. */
  readonly unexpected: readonly number[]
  readonly lastError: string
}

interface Lane {
  readonly process: number
  acknowledged: number
  /** One more than the highest number that was delivered. */
  receivedEnd: number
  /** When the send that is in progress began. */
  pendingSinceMs: number | undefined
}

interface SentMessage {
  readonly lane: Lane
  readonly number: number
  readonly sentMs: number
  /** The offset of its first delivery. */
  offset: number | undefined
}

/** One run. It retries every `BrokerError`, because the cluster is expected to fail meanwhile. */
export class Traffic {
  readonly #client: Messaging
  readonly #clock: Clock
  readonly #plan: TrafficPlan
  readonly #history: History
  readonly #startMs: number
  readonly #lanes: readonly Lane[]
  /** By message id. */
  readonly #messages = new Map<string, SentMessage>()
  readonly #storedTwice = new Set<string>()
  readonly #storedTwiceLate = new Set<string>()
  readonly #unexpected = new Set<number>()
  #trafficEndMs: number | undefined
  #nextSendMs = 0
  #received = 0
  #redelivered = 0
  #lastError = ''

  constructor(client: Messaging, clock: Clock, plan: TrafficPlan) {
    this.#client = client
    this.#clock = clock
    this.#plan = plan
    this.#history = new History(() => clock.mono())
    this.#startMs = clock.mono()
    this.#lanes = Array.from({ length: LANES }, (_, process) => ({
      process,
      acknowledged: 0,
      receivedEnd: 0,
      pendingSinceMs: undefined,
    }))
  }

  get progress(): Progress {
    const now = this.#clock.mono()
    return {
      phase: this.#trafficEndMs === undefined ? 'sending' : 'draining',
      elapsedMs: now - this.#startMs,
      acknowledged: this.#lanes.reduce((sum, lane) => sum + lane.acknowledged, 0),
      received: this.#received,
      stalledMs: now - Math.min(...this.#lanes.map((lane) => lane.pendingSinceMs ?? now)),
      lastError: this.#lastError,
    }
  }

  /** Sends for the planned time or until `stop`, then drains until the drain timeout or `abandon`. */
  async run(stop: AbortSignal, abandon: AbortSignal): Promise<Observations> {
    const [trafficOver, runOver] = [new AbortController(), new AbortController()]
    setMaxListeners(2 * LANES, trafficOver.signal, runOver.signal)
    const end = (): void => {
      trafficOver.abort()
      runOver.abort()
    }
    const control = async (): Promise<boolean> => {
      await this.#sleep(this.#plan.durationMs, stop)
      this.#trafficEndMs = this.#clock.mono()
      trafficOver.abort()
      return this.#drain(producers, abandon)
    }
    const producers = Promise.all(
      this.#lanes.map((lane) => this.#produce(lane, trafficOver.signal, runOver.signal)),
    )
    const [drained] = await Promise.all([
      control().finally(end),
      producers,
      this.#consume(runOver.signal),
    ]).finally(end)
    const endMs = this.#clock.mono()
    return {
      history: this.#history.events,
      startMs: this.#startMs,
      trafficEndMs: this.#trafficEndMs ?? endMs,
      endMs,
      drained,
      sent: this.#messages.size,
      received: this.#received,
      redelivered: this.#redelivered,
      storedTwice: [...this.#storedTwice],
      storedTwiceLate: [...this.#storedTwiceLate],
      unexpected: [...this.#unexpected],
      lastError: this.#lastError,
    }
  }

  /** Returns whether all lanes finished in time. */
  async #drain(producers: Promise<unknown>, abandon: AbortSignal): Promise<boolean> {
    let finished = false
    // `run` reports a rejection.
    producers.then(
      () => (finished = true),
      () => undefined,
    )
    await this.#until(() => finished, this.#plan.drainMsMax, abandon)
    if (!finished) return false
    const isComplete = (): boolean => this.#received === this.#messages.size
    await this.#until(isComplete, SKIPPED_GRACE_MS, abandon)
    return isComplete() || !abandon.aborted
  }

  async #produce(lane: Lane, trafficOver: AbortSignal, runOver: AbortSignal): Promise<void> {
    while (!trafficOver.aborted) {
      const now = this.#clock.mono()
      const dueMs = Math.max(now, this.#nextSendMs)
      this.#nextSendMs = dueMs + 1_000 / this.#plan.rate
      await this.#sleep(dueMs - now, trafficOver)
      if (!trafficOver.aborted) await this.#send(lane, runOver)
    }
    // A marker ends the lane. Delivery is ordered, so whatever has not arrived before the marker was skipped.
    const isDrained = (): boolean => lane.receivedEnd >= lane.acknowledged
    while (!runOver.aborted) {
      await this.#send(lane, runOver)
      await this.#until(isDrained, MARKER_MS, runOver)
      if (isDrained()) return
    }
  }

  async #send(lane: Lane, signal: AbortSignal): Promise<void> {
    const message: SentMessage = {
      lane,
      number: lane.acknowledged,
      sentMs: this.#clock.mono(),
      offset: undefined,
    }
    const key = keyOf(message)
    const messageId = this.#client.newMessageId()
    const outgoing = { messageId, messageGroup: `lane${lane.process}`, body: Buffer.from(key) }
    this.#messages.set(messageId, message)
    lane.pendingSinceMs = message.sentMs
    const ref = this.#history.invoke(lane.process, { f: 'send', key })
    const [sent] = (await this.#retry(() => this.#client.send(this.#plan.name, [outgoing]), signal)) ?? []
    if (sent === undefined) return this.#history.info(lane.process, ref, this.#lastError)
    this.#history.ok(lane.process, ref, { value: sent.offset })
    lane.acknowledged++
    lane.pendingSinceMs = undefined
  }

  async #consume(signal: AbortSignal): Promise<void> {
    const { name } = this.#plan
    const request = {
      topic: name,
      group: name,
      messagesMax: RECEIVE_MESSAGES_MAX,
      waitMs: POLLING_MS_MIN,
      invisibleMs: INVISIBLE_MS_MIN,
      signal,
    }
    while (!signal.aborted) {
      const ref = this.#history.invoke(CONSUMER, { f: 'receive' })
      const deliveries = await this.#retry(() => this.#client.receive(request), signal)
      if (deliveries === undefined) return
      const seen = deliveries.flatMap((delivery) => this.#identify(delivery) ?? [])
      this.#history.ok(CONSUMER, ref, { seen })
      if (deliveries.length === 0) await this.#sleep(RETRY_MS, signal)
      else await this.#acknowledge(deliveries, seen)
    }
  }

  /** Counts a delivery. Returns it for the history, unless it is unexpected or a second stored copy. */
  #identify({ messageId, body, offset, attempt }: Delivery): SeenMessage | undefined {
    const message = this.#messages.get(messageId)
    if (message === undefined || !Buffer.from(keyOf(message)).equals(body)) {
      this.#unexpected.add(offset)
      return undefined
    }
    const key = keyOf(message)
    if (message.offset === undefined) {
      message.offset = offset
      message.lane.receivedEnd = Math.max(message.lane.receivedEnd, message.number + 1)
      this.#received++
    } else if (message.offset === offset) {
      this.#redelivered++
    } else {
      const isLate = this.#clock.mono() - message.sentMs >= DEDUPE_MS
      const copies = isLate ? this.#storedTwiceLate : this.#storedTwice
      copies.add(key)
      return undefined
    }
    return { key, attempt }
  }

  /** Tries once. After a failure the broker either has the acknowledgement or redelivers. */
  async #acknowledge(deliveries: readonly Delivery[], seen: readonly SeenMessage[]): Promise<void> {
    const refs = seen.map(({ key, attempt }) => this.#history.invoke(CONSUMER, { f: 'ack', key, attempt }))
    try {
      await this.#client.acknowledge(this.#plan.name, this.#plan.name, deliveries)
      for (const ref of refs) this.#history.ok(CONSUMER, ref)
    } catch (error) {
      if (!(error instanceof BrokerError)) throw error
      this.#lastError = error.message
      for (const ref of refs) this.#history.info(CONSUMER, ref, error.code)
    }
  }

  /** Repeats a call until it succeeds. Returns `undefined` once the signal aborts. */
  async #retry<T>(call: () => Promise<T>, signal: AbortSignal): Promise<T | undefined> {
    while (!signal.aborted) {
      try {
        return await call()
      } catch (error) {
        if (!(error instanceof BrokerError)) throw error
        if (!signal.aborted) this.#lastError = error.message
        await this.#sleep(RETRY_MS, signal)
      }
    }
    return undefined
  }

  async #until(isDone: () => boolean, msMax: number, signal: AbortSignal): Promise<void> {
    const deadline = this.#clock.mono() + msMax
    while (!isDone() && !signal.aborted && this.#clock.mono() < deadline)
      await this.#sleep(DRAIN_POLL_MS, signal)
  }

  /** Ends early, without an error, when the signal aborts. */
  async #sleep(ms: number, signal: AbortSignal): Promise<void> {
    try {
      await this.#clock.sleep(ms, signal)
    } catch (error) {
      if (!signal.aborted) throw error
    }
  }
}

function keyOf({ lane, number }: SentMessage): string {
  return `lane${lane.process}:${number}`
}
