/**
 * What a benchmark asks of a driver, which is a load generator that stays alive, and so compiled, between turns. The driver reads
 * a `Turn` as a line of JSON. It prints `mark` at both ends of the measurement and waits for a line each time, so that the
 * benchmark can read its counters. After closing its connections it prints the `Outcome`.
 */

export const BODY_BYTES = 1024
export const PRODUCERS = 4
/** The messages that one consumer group requests ahead. */
export const PREFETCH = 1024
/** Producers pause when the average group is this many messages behind, so sends cannot crowd out deliveries. */
export const LAG_MAX = 8192

export interface Job {
  readonly groups: number
  /** Sends per second; 0 is full speed. */
  readonly rate: number
  /** If above 0, so many messages are stored first, and only their consumption is measured. */
  readonly backlog: number
  /** The sends in flight of each producer. */
  readonly inflight: number
  readonly warm: number
  readonly seconds: number
}

export interface Route {
  readonly topic: string
  readonly sendTo: string
  /** The address for each group. */
  readonly receiveFrom: readonly string[]
  /** Only for Kafka. */
  readonly lingerMs?: number
}

/** The route of a stock client's driver, which serves several systems and keeps its connections. It has one producer. */
export interface StockRoute {
  readonly system: string
  readonly sendTo: string
  readonly topics: readonly string[]
  readonly group: string
  readonly lagMax: number
  /** Only for Go. Default: that of the client. */
  readonly consumerThreads?: number | undefined
  readonly accessKey?: string
  readonly secretKey?: string
}

export type Turn = Job & Route & { readonly lagMax: number }

export interface Outcome {
  readonly seconds: number
  /** Over all groups. */
  readonly deliveries: number
  /** From when a send was due until its delivery. At full speed, a send is due when it starts. 0 if the driver times no delivery. */
  readonly p50Ms: number
  readonly p99Ms: number
  readonly failed: number
  readonly lastError: string
}

const FLOW = { groups: 1, rate: 0, backlog: 0, inflight: 64, warm: 0.5, seconds: 2 }

export const JOBS = {
  flow: FLOW,
  'fan-out': { ...FLOW, groups: 4 },
  latency: { ...FLOW, rate: 2_000 },
  backlog: { ...FLOW, backlog: 60_000, inflight: 256 },
} as const satisfies Record<string, Job>

/** The time to delivery of a backlog would only be the age of its messages. */
export function isTimed({ backlog }: Job, outcome: Outcome | undefined): boolean {
  return backlog === 0 && outcome !== undefined && outcome.p99Ms > 0
}

export function groupName(topic: string, group: number): string {
  return `${topic}-${group}`
}
