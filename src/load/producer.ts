/**
 * Sends at full speed or at a fixed rate. A paced call counts from when it was due, not from when it could be sent, so a
 * stall shows in the latency of every call that it delays. A repeated call keeps its message ids and its due time.
 */
import { broken } from '../base/assert.ts'
import type { Backlog } from './backlog.ts'
import { ConnectionPool, shareOf } from './connection-pool.ts'
import type { Target } from './frames.ts'
import { type Send, SendConnection, type SendOwner } from './send-connection.ts'
import { type CallTemplate, callTemplate } from './send-template.ts'
import type { Failure } from './status.ts'
import type { Tally } from './tally.ts'

export interface ProducePlan {
  readonly connections: number
  /** Calls in flight over all connections. */
  readonly inflight: number
  readonly bodyBytes: number
  /** Messages in a call. */
  readonly batch: number
  /** Messages per second; 0 is full speed. */
  readonly rate: number
  readonly callsMax: number
  readonly attemptsMax: number
  readonly attemptMsMax: number
  readonly isKeyed?: boolean
}

/** What the producer and the consumer of a run share. */
export interface LoadContext {
  readonly targets: readonly Target[]
  /** Calls and receivers use them in turn. */
  readonly topics: readonly string[]
  /** How long a connection starts no call after a failed one. */
  readonly backoffMs: number
  readonly salt: string
  readonly tally: Tally
  /** Present if the run both produces and consumes. */
  readonly backlog: Backlog | undefined
}

export class Producer implements SendOwner {
  readonly pool: ConnectionPool<SendConnection>
  readonly #plan: ProducePlan
  readonly #context: LoadContext
  readonly #templates: readonly CallTemplate[]
  readonly #retries: Send[] = []
  #calls = 0
  #callsEnded = 0
  #turn = 0
  /** The schedule starts with the first call, when a connection is ready. */
  #nextDueAt: number | undefined
  #isStopped = false

  constructor(plan: ProducePlan, context: LoadContext) {
    this.#plan = plan
    this.#context = context
    const { connections, inflight, attemptMsMax, bodyBytes, batch, isKeyed } = plan
    const shape = { bodyBytes, batch, isKeyed, salt: context.salt }
    this.#templates = context.topics.map((topic) => callTemplate({ ...shape, topic }))
    this.pool = new ConnectionPool(
      context.targets,
      connections,
      (target, slot) => new SendConnection(target, shareOf(inflight, connections, slot), attemptMsMax, this),
    )
  }

  /** Whether `callsMax` calls have been accepted or given up. */
  get isDone(): boolean {
    return this.#callsEnded >= this.#plan.callsMax
  }

  /** Starts no more calls. */
  stop(): void {
    this.#isStopped = true
  }

  /** Sends what is due, over the connections in turn. A call that finds no room stays due. */
  pump(now: number): void {
    if (this.#isStopped) return
    const { connections } = this.pool
    for (let skipped = 0; skipped < connections.length; this.#turn = (this.#turn + 1) % connections.length) {
      const connection = connections[this.#turn]
      if (connection?.hasRoom(now) !== true) {
        skipped += 1
        continue
      }
      const send = this.#retries.shift() ?? this.#nextSend(now)
      if (send === undefined) break
      connection.send(send, now)
      skipped = 0
    }
    for (const connection of connections) connection.flush()
  }

  refill(): void {
    if (this.#plan.rate === 0) this.pump(performance.now())
  }

  ended(send: Send, connection: SendConnection): void {
    if (this.#isStopped) return
    const { tally, backlog, backoffMs } = this.#context
    const { batch, attemptsMax } = this.#plan
    const now = performance.now()
    if (send.failure === undefined) {
      this.#callsEnded += 1
      tally.sent += batch
      tally.interval.accepted(batch, send.dueAt, now)
      return
    }
    tally.failed(send.failure)
    connection.pausedUntil = now + backoffMs
    if (send.attempts < attemptsMax) {
      tally.retried += 1
      this.#retries.push(send)
      return
    }
    this.#callsEnded += 1
    tally.abandoned += 1
    backlog?.release(batch)
  }

  closed(connection: SendConnection, failure: Failure): void {
    if (this.#isStopped) return
    this.#context.tally.failed(failure)
    this.pool.replace(connection)
  }

  #nextSend(now: number): Send | undefined {
    const { rate, batch, callsMax } = this.#plan
    const { backlog } = this.#context
    const dueAt = rate === 0 ? now : (this.#nextDueAt ?? now)
    if (dueAt > now || this.#calls >= callsMax || backlog?.isFull === true) return undefined
    if (rate > 0) this.#nextDueAt = dueAt + (1000 * batch) / rate
    backlog?.started(batch, dueAt)
    const template = this.#templates[this.#calls % this.#templates.length] ?? broken('a load has a topic')
    const number = batch * this.#calls++
    return { template, number, dueAt, attempts: 0, sentAt: now, failure: undefined }
  }
}
