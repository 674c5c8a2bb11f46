/**
 * The way to one broker group's leader. It gathers the calls that start together into batches. An order key is in at most
 * one running batch, so a call that is retried at a new leader is never overtaken. Different keys do not wait for each other.
 */
import { BrokerError } from '../../base/errors.ts'
import { SMALL_CALL_BYTES_MAX } from '../../rpc/limits/byte-budget.ts'
import { CallBatch, type Destination } from './call-batch.ts'
import type { OperationCall } from './operation-call.ts'
import { type Attempt, PendingCall } from './pending-call.ts'

/** A batch takes no further call at either limit. */
const BATCH_CALLS_MAX = 256
/** Rule: no call reaches the leader together with, and after, one of this size. */
export const CALL_BATCH_BYTES_MAX = 512 * 1024
/**
 * A call without an order key joins no batch beyond this size, because a leader that is short of memory admits only small
 * calls. The other half is for the heads of the calls.
 */
const UNORDERED_BYTES_MAX = SMALL_CALL_BYTES_MAX / 2

const EXPIRED_IN_LANE = new BrokerError(
  'BUSY',
  'flow limit: the request expired behind earlier requests of its connection, try again later',
)

/** The calls of one order key. */
interface Lane {
  /** The batch that has the key. */
  readonly batch: readonly PendingCall[]
  readonly behind: PendingCall[]
}

export class LeaderPath {
  readonly #destination: Destination
  readonly #lanes = new Map<string, Lane>()
  readonly #running = new Set<CallBatch>()
  #gathered: PendingCall[] = []
  #isClosed = false

  constructor(destination: Destination) {
    this.#destination = destination
  }

  /**
   * Rejects with BUSY if too many calls are in progress, with TIMEOUT or NO_LEADER and the outcome so far at the deadline,
   * and with any error of the operation that is unrelated to leadership.
   */
  call<Request, Result, Reply>(call: OperationCall<Request, Result, Reply>): Promise<Reply> {
    return new Promise<Reply>((resolve, reject) => {
      // A batch mixes operations. Each call meets only its own request, result and reply.
      const untyped = call as Attempt['call']
      const pending = new PendingCall(
        untyped,
        this.#destination.group,
        resolve as (reply: unknown) => void,
        reject,
      )
      if (call.operation.kind !== 'batched') this.#start([pending])
      else if (this.#gathered.push(pending) === 1) void Promise.resolve().then(this.#flush)
    })
  }

  /** Fails the current and future calls with CLOSED. */
  close(): void {
    this.#isClosed = true
    for (const { deadline } of this.#running) deadline.abandon()
  }

  /** A batch gets one reply, and the leader may delay its answers to sends. So sends have batches of their own. */
  readonly #flush = (): void => {
    const sends: PendingCall[] = []
    const others: PendingCall[] = []
    for (const pending of this.#gathered) {
      if (pending.call.operation.usage === undefined) others.push(pending)
      else sends.push(pending)
    }
    this.#gathered = []
    if (others.length > 0) this.#startBatches(others)
    if (sends.length > 0) this.#startBatches(sends)
  }

  #startBatches(calls: readonly PendingCall[]): void {
    let batch: PendingCall[] = []
    let bytes = 0
    for (const pending of calls) {
      const { orderKey, client } = pending.call
      // A batch holds its keys until its slowest call ends, so ordered calls share one only with those of their client.
      const fits =
        orderKey === undefined
          ? bytes + pending.call.bytes <= UNORDERED_BYTES_MAX
          : client.clientId === batch[0]?.call.client.clientId
      if (!fits && batch.length > 0) {
        this.#start(batch)
        batch = []
        bytes = 0
      }
      if (orderKey !== undefined) {
        const lane = this.#lanes.get(orderKey)
        if (lane === undefined) this.#lanes.set(orderKey, { batch, behind: [] })
        else if (lane.batch !== batch) {
          lane.behind.push(pending)
          continue
        }
      }
      bytes += pending.call.bytes
      if (batch.push(pending) < BATCH_CALLS_MAX && bytes < CALL_BATCH_BYTES_MAX) continue
      this.#start(batch)
      batch = []
      bytes = 0
    }
    if (batch.length > 0) this.#start(batch)
  }

  #start(calls: readonly PendingCall[]): void {
    const batch = new CallBatch(this.#destination, calls)
    this.#running.add(batch)
    if (this.#isClosed) batch.deadline.abandon()
    batch.run(() => {
      this.#running.delete(batch)
      if (this.#lanes.size > 0) this.#freeLanes(calls)
    })
  }

  #freeLanes(finished: readonly PendingCall[]): void {
    const nowMono = this.#destination.clock.mono()
    const next: PendingCall[] = []
    for (const { call } of finished) {
      if (call.orderKey === undefined) continue
      for (const pending of this.#lanes.get(call.orderKey)?.behind ?? []) {
        if (pending.call.deadline.dueMono > nowMono) next.push(pending)
        else pending.refuse(EXPIRED_IN_LANE)
      }
      this.#lanes.delete(call.orderKey)
    }
    this.#startBatches(next)
  }
}
