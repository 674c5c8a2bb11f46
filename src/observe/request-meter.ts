/** The latency and concurrency of client requests of every protocol. Labels are built only at scrape time. */
import { Histogram } from '../base/health/metrics.ts'
import type { Family } from './prometheus.ts'

const LATENCY_BOUNDS_MS = [1, 3, 5, 7, 10, 100, 1000, 2000, 3000]
/** Those of RocketMQ's `putMessageDistributeTime`. */
const SEND_BOUNDS_MS = [0, 10, 50, 100, 200, 500, 1000, 2000, 3000, 4000, 5000, 10_000]

/** RocketMQ's thread pools, which here only classify requests. */
export type Processor =
  | 'send'
  | 'pull'
  | 'ack'
  | 'query_message'
  | 'client_manager'
  | 'heartbeat'
  | 'transaction'
  | 'consumer_manager'
  | 'reply'
  | 'ledger'
  | 'admin'

/** `success` means that a response was produced, whatever its code. */
export type RequestResult = 'success' | 'oneway' | 'cancelled' | 'process_request_failed'

/** Rule: every name comes from a fixed set, never from a client. */
export interface RequestType {
  readonly protocol: 'grpc' | 'http' | 'remoting'
  readonly name: string
  readonly processor: Processor
  readonly isLongPolling: boolean
}

/** The latency of all requests that send messages. */
export interface SendTimes {
  readonly histogram: Histogram
  maxMs: number
}

/** The measurements of one type of request. Each `begin` needs one `end`. */
export class RequestTimer {
  readonly type: RequestType
  readonly latencies = new Map<RequestResult, Map<string, Histogram>>()
  running = 0
  readonly #sendTimes: SendTimes | undefined

  constructor(type: RequestType, sendTimes?: SendTimes) {
    this.#sendTimes = sendTimes
    this.type = type
  }

  begin(): void {
    this.running++
  }

  /** `response` is the name of the response code, a constant of the protocol. */
  end(result: RequestResult, response: string, elapsedMs: number): void {
    this.running--
    let byResponse = this.latencies.get(result)
    if (byResponse === undefined) this.latencies.set(result, (byResponse = new Map<string, Histogram>()))
    let latency = byResponse.get(response)
    if (latency === undefined) byResponse.set(response, (latency = new Histogram(LATENCY_BOUNDS_MS)))
    latency.observe(elapsedMs)
    if (this.#sendTimes === undefined) return
    this.#sendTimes.histogram.observe(elapsedMs)
    if (elapsedMs > this.#sendTimes.maxMs) this.#sendTimes.maxMs = elapsedMs
  }
}

export class RequestMeter {
  readonly sendTimes: SendTimes = { histogram: new Histogram(SEND_BOUNDS_MS), maxMs: 0 }
  readonly #timers = new Map<string, RequestTimer>()

  /** The caller keeps the timer, so that a request needs no look-up by name. */
  timer(type: RequestType): RequestTimer {
    const key = `${type.protocol} ${type.name}`
    const timer =
      this.#timers.get(key) ?? new RequestTimer(type, type.processor === 'send' ? this.sendTimes : undefined)
    this.#timers.set(key, timer)
    return timer
  }

  /** How many requests of a processor have ended with each response. A response can come several times. */
  *responses(processor: Processor): Generator<[response: string, count: number]> {
    for (const { type, latencies } of this.#timers.values()) {
      if (type.processor !== processor) continue
      for (const byResponse of latencies.values())
        for (const [response, { count }] of byResponse) yield [response, count]
    }
  }

  metrics(): Family[] {
    const timers = [...this.#timers.values()]
    const running = new Map<Processor, number>()
    for (const timer of timers) {
      running.set(timer.type.processor, (running.get(timer.type.processor) ?? 0) + timer.running)
    }
    return [
      {
        type: 'histogram',
        name: 'rocketmq_rpc_latency_milliseconds',
        help: 'Time to handle a client request.',
        samples: timers.flatMap(({ type, latencies }) =>
          [...latencies].flatMap(([result, byResponse]) =>
            Array.from(byResponse, ([response, value]) => ({
              labels: {
                protocol_type: type.protocol,
                request_code: type.name.toLowerCase(),
                response_code: response.toLowerCase(),
                is_long_polling: String(type.isLongPolling),
                result,
              },
              value,
            })),
          ),
        ),
      },
      {
        type: 'gauge',
        name: 'rocketmq_processor_watermark',
        help: 'Client requests in progress.',
        samples: Array.from(running, ([processor, value]) => ({ labels: { processor }, value })),
      },
    ]
  }
}
