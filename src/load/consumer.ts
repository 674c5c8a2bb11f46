/** Receives and acknowledges, at full speed or at a fixed rate, and times the messages that the same run has sent. */
import { ConnectionPool } from './connection-pool.ts'
import type { LoadContext } from './producer.ts'
import { ReceiveConnection, type ReceiveOwner, type Subscription } from './receive-connection.ts'
import { numberOfId } from './send-template.ts'
import type { Failure } from './status.ts'

export interface ConsumePlan extends Subscription {
  readonly connections: number
  /** Receives in flight over all connections. */
  readonly receivers: number
  /** Messages per second; 0 is full speed. */
  readonly rate: number
}

export class Consumer implements ReceiveOwner {
  readonly pool: ConnectionPool<ReceiveConnection>
  readonly #plan: ConsumePlan
  readonly #context: LoadContext
  readonly #onAcknowledged: () => void
  /** When the rate allows the next receive. An open receive counts as if it returned `messagesMax`. */
  #nextDueAt = performance.now()
  #isStopped = false

  constructor(plan: ConsumePlan, context: LoadContext, onAcknowledged: () => void) {
    this.#plan = plan
    this.#context = context
    this.#onAcknowledged = onAcknowledged
    const { topics, targets } = context
    const connections = Math.min(plan.connections, plan.receivers)
    const receivers = Array.from({ length: plan.receivers }, (_, n) => topics[n % topics.length] ?? '')
    this.pool = new ConnectionPool(targets, connections, (target, slot) => {
      const own = receivers.filter((_, n) => n % connections === slot)
      return new ReceiveConnection(target, plan, own, this)
    })
  }

  /** Starts no more receives. */
  stop(): void {
    this.#isStopped = true
  }

  /** Resumes the receivers that a backoff or the rate has held back. */
  pump(now: number): void {
    for (const connection of this.pool.connections) {
      connection.poll(now)
      connection.flush()
    }
  }

  admit(now: number): boolean {
    if (this.#isStopped || now < this.#nextDueAt) return false
    this.#charge(this.#plan.messagesMax)
    return true
  }

  receiveEnded(messages: number): void {
    this.#charge(messages - this.#plan.messagesMax)
  }

  received(messageId: string, now: number): void {
    const { backlog, salt, tally } = this.#context
    if (backlog === undefined || this.#isStopped) return
    const number = numberOfId(messageId, salt)
    if (number < 0) return backlog.foreign()
    const dueAt = backlog.dueAt(number)
    if (dueAt !== undefined) tally.interval.endToEndLatency.add(now - dueAt)
  }

  acknowledged(messages: number, isAccepted: boolean): void {
    if (this.#isStopped) return
    const { backlog, tally } = this.#context
    backlog?.release(messages)
    if (isAccepted) {
      tally.consumed += messages
      tally.interval.consumed += messages
    }
    this.#onAcknowledged()
  }

  failed(failure: Failure, connection: ReceiveConnection): void {
    if (this.#isStopped) return
    this.#context.tally.failed(failure)
    connection.pausedUntil = performance.now() + this.#context.backoffMs
  }

  closed(connection: ReceiveConnection, failure: Failure): void {
    if (this.#isStopped) return
    this.#context.tally.failed(failure)
    this.pool.replace(connection)
  }

  #charge(messages: number): void {
    if (this.#plan.rate > 0) this.#nextDueAt += (1000 * messages) / this.#plan.rate
  }
}
