/** The load generator of `dledger-cli bench` and of bench/: a producer, a consumer or both (src/libraries.md). */
import { randomBytes } from 'node:crypto'
import { type EventLoopUtilization, performance } from 'node:perf_hooks'
import { setTimeout as pause } from 'node:timers/promises'
import { Backlog } from './backlog.ts'
import { type ConsumePlan, Consumer } from './consumer.ts'
import type { Target } from './frames.ts'
import type { Latencies } from './histogram.ts'
import { type ProducePlan, Producer } from './producer.ts'
import type { ReceiveConnection } from './receive-connection.ts'
import type { SendConnection } from './send-connection.ts'
import { Interval, Tally } from './tally.ts'

/** The period of the timer with and without a rate. Without one, responses drive the load. */
const PACED_TICK_MS = 1
const TICK_MS = 10
const CHECK_MS = 100

export interface LoadPlan {
  /** The connections are spread over them. */
  readonly targets: readonly Target[]
  readonly topics: readonly string[]
  readonly produce?: ProducePlan | undefined
  readonly consume?: ConsumePlan | undefined
  /** With both: the messages that are sent and not yet acknowledged, at most. */
  readonly backlogMax?: number
  /** How long a connection starts no call after a failed one. */
  readonly backoffMs: number
}

/** The results of an interval. */
export interface Measurement {
  readonly seconds: number
  readonly sent: number
  readonly consumed: number
  readonly sendLatencyMs: Latencies
  readonly endToEndLatencyMs: Latencies
  /** The longest time without an accepted send, and its start in Unix milliseconds. */
  readonly longestGapMs: number
  readonly gapBeganAtMs: number
  /** The CPU time of this process. */
  readonly cpuMicros: number
  /** The fraction of the time in which the event loop was not waiting. */
  readonly utilization: number
}

/** Runs from its construction until `stop`. */
export class Load {
  readonly tally: Tally = new Tally()
  /** Called whenever an acknowledgment has ended. */
  onAcknowledged: () => void = () => {}
  readonly #producer: Producer | undefined
  readonly #consumer: Consumer | undefined
  readonly #timers: readonly NodeJS.Timeout[]
  #cpu: NodeJS.CpuUsage = process.cpuUsage()
  #loop: EventLoopUtilization = performance.eventLoopUtilization()

  constructor({ produce, consume, backlogMax = Number.POSITIVE_INFINITY, ...shared }: LoadPlan) {
    const salt = randomBytes(8).toString('hex').toUpperCase()
    const backlog = produce && consume && new Backlog(backlogMax)
    const context = { ...shared, salt, tally: this.tally, backlog }
    this.#consumer =
      consume &&
      new Consumer(consume, context, () => {
        this.#producer?.refill()
        this.onAcknowledged()
      })
    this.#producer = produce && new Producer(produce, context)
    const isPaced = (produce?.rate ?? 0) + (consume?.rate ?? 0) > 0
    this.#timers = [
      setInterval(() => this.#tick(), isPaced ? PACED_TICK_MS : TICK_MS),
      setInterval(() => this.#check(), CHECK_MS),
    ]
  }

  /** Whether the producer has finished its `callsMax` calls. */
  get isProduced(): boolean {
    return this.#producer?.isDone === true
  }

  /** Starts a new interval, which discards the warm-up. */
  restartInterval(): void {
    this.tally.interval = new Interval(performance.now())
    this.#cpu = process.cpuUsage()
    this.#loop = performance.eventLoopUtilization()
  }

  /** The results of the current interval so far. */
  measure(): Measurement {
    const now = performance.now()
    const { interval } = this.tally
    const { user, system } = process.cpuUsage(this.#cpu)
    const gap = interval.longestGap(now)
    return {
      seconds: (now - interval.startedAt) / 1000,
      sent: interval.sent,
      consumed: interval.consumed,
      utilization: performance.eventLoopUtilization(this.#loop).utilization,
      cpuMicros: user + system,
      sendLatencyMs: interval.sendLatency.latencies(),
      endToEndLatencyMs: interval.endToEndLatency.latencies(),
      longestGapMs: Math.round(gap.ms),
      gapBeganAtMs: Math.round(performance.timeOrigin + gap.startedAt),
    }
  }

  /** Stops starting and counting calls, waits up to `waitMsMax` for the open sends and acknowledgments, and closes. */
  async stop(waitMsMax = 0): Promise<void> {
    for (const timer of this.#timers) clearInterval(timer)
    this.#producer?.stop()
    this.#consumer?.stop()
    const deadline = performance.now() + waitMsMax
    while (this.#connections().some(({ inflight }) => inflight > 0) && performance.now() < deadline) {
      await pause(TICK_MS)
    }
    this.#producer?.pool.close()
    this.#consumer?.pool.close()
  }

  #tick(): void {
    const now = performance.now()
    this.#producer?.pump(now)
    this.#consumer?.pump(now)
  }

  #check(): void {
    const now = performance.now()
    for (const connection of this.#connections()) connection.check(now)
  }

  #connections(): readonly (SendConnection | ReceiveConnection)[] {
    return [...(this.#producer?.pool.connections ?? []), ...(this.#consumer?.pool.connections ?? [])]
  }
}
