/**
 * Takes calls to a leader together: they share one timer, one retry loop and one forwarded call. Each has its own result,
 * and only those without one are retried.
 *
 * A retried call keeps its request key, so it has the same result at a new leader. A send that an earlier leader may
 * have stored never fails with an error that implies that nothing was stored.
 */
import { assert, broken } from '../../base/assert.ts'
import { BrokerError } from '../../base/errors.ts'
import { asBrokerError } from '../../base/health/defects.ts'
import { BufferLoan } from '../../base/memory/buffer-loan.ts'
import type { Clock } from '../../base/ports.ts'
import { NEVER_ABORTED } from '../../base/signal.ts'
import type { Leadership } from '../../routing/cluster.ts'
import { Deadline, DeadlineExceeded } from '../../routing/deadline.ts'
import { type Attempts, overdue, type RetriedCall, retryAtLeader } from '../../routing/retry.ts'
import type { LeaderCall } from '../leader-operation.ts'
import type { Leader } from '../leader.ts'
import type { Forwarding } from './forwarding.ts'
import type { AttemptObserver, PendingCall } from './pending-call.ts'

/** A call can outlive its deadline by this much, so that calls which start together need only one timer. */
const DUE_SLACK_MS = 10

export interface Destination {
  readonly group: string
  readonly leadership: Leadership
  readonly leader: Pick<Leader, 'run'>
  readonly forwarding: Pick<Forwarding, 'forward'>
  readonly clock: Clock
}

export class CallBatch implements RetriedCall, Attempts<void>, AttemptObserver {
  readonly prefix = ''
  readonly repeatable = true
  /** The latest deadline of the calls. */
  readonly deadline: Deadline
  readonly givesUp: (() => boolean) | undefined
  readonly outlastsOutage: boolean
  isUnknown = false
  readonly #destination: Destination
  #calls: readonly PendingCall[]
  #cancelExpiry: (() => void) | undefined
  /** The attempts of the current round that have not ended. */
  #running = 0
  #retried: BrokerError | undefined
  #resolveRound: (() => void) | undefined
  #rejectRound: ((error: BrokerError) => void) | undefined

  constructor(destination: Destination, calls: readonly PendingCall[]) {
    const first = calls[0] ?? broken('a batch has a call')
    let earliestMono = Number.POSITIVE_INFINITY
    let latestMono = Number.NEGATIVE_INFINITY
    let mayGiveUp = false
    for (const { call } of calls) {
      earliestMono = Math.min(earliestMono, call.deadline.dueMono)
      latestMono = Math.max(latestMono, call.deadline.dueMono)
      mayGiveUp ||= call.givesUp !== undefined
    }
    this.#destination = destination
    this.#calls = calls
    this.deadline = calls.length === 1 ? first.call.deadline : new Deadline(destination.clock, latestMono)
    this.givesUp = mayGiveUp ? () => this.#dropImpatient() : undefined
    this.outlastsOutage = first.call.operation.outlastsOutage === true
    if (calls.length > 1) this.#expireAt(earliestMono)
  }

  /** Calls `done` once every caller has its answer. */
  run(done: () => void): void {
    const { leadership, clock } = this.#destination
    const ownsDeadline = this.#calls.length > 1
    const finish = (): void => {
      assert(!this.#calls.some(isOpen), 'a batch ends after each of its callers has an answer')
      this.#cancelExpiry?.()
      if (ownsDeadline) this.deadline.close()
      done()
    }
    void retryAtLeader(leadership, clock, this, this).then(finish, (error: unknown) => {
      for (const pending of this.#calls) if (pending.isOpen) pending.giveUp(asBrokerError(error))
      finish()
    })
  }

  /** One round: an attempt of each open call. Rejects if a call has to be retried. */
  start(place: 'here' | 'elsewhere'): Promise<void> {
    assert(this.#running === 0, 'a round starts after the previous one has ended')
    const open: PendingCall[] = []
    for (const pending of this.#calls) if (pending.isOpen) open.push(pending)
    if (open.length === 0) return Promise.resolve()
    const round = new Promise<void>((resolve, reject) => {
      this.#resolveRound = resolve
      this.#rejectRound = reject
    })
    this.#running = open.length
    this.#retried = undefined
    for (const pending of open) pending.begin(this)
    const { group, forwarding } = this.#destination
    if (place === 'here') for (const pending of open) void this.#runHere(pending)
    else forwarding.forward(group, open, this.deadline.signal)
    return this.deadline.wait(round)
  }

  failed(error: unknown): error is BrokerError {
    return error === this.#retried
  }

  attemptEnded(pending: PendingCall, retried: BrokerError | undefined): void {
    assert(this.#running > 0, 'an attempt ends within its round')
    assert(pending.isOpen === (retried !== undefined), 'a call stays open exactly if it is retried')
    if (retried !== undefined) {
      if (pending.lane?.takeBack(pending) === true)
        this.#calls = this.#calls.filter((other) => other !== pending)
      else if (this.#retried?.outcome !== 'unknown') this.#retried = retried
    }
    if (--this.#running > 0) return
    if (this.#retried === undefined) this.#resolveRound?.()
    else this.#rejectRound?.(this.#retried)
  }

  /** Never rejects. */
  async #runHere(pending: PendingCall): Promise<void> {
    const { operation, request, client, requestKey, isConfined } = pending.call
    const isPoll = operation.kind === 'poll'
    const call: LeaderCall = {
      client,
      requestKey,
      isConfined,
      remainingMs: pending.remainingMs(),
      signal: isPoll ? this.deadline.signal : NEVER_ABORTED,
      loan: isPoll ? new BufferLoan() : undefined,
    }
    try {
      pending.complete(await this.#destination.leader.run(operation, request, call))
    } catch (error) {
      pending.fail(error)
    } finally {
      call.loan?.end()
    }
  }

  /** Fails the calls that would rather try another broker group. Returns whether no call is left. */
  #dropImpatient(): boolean {
    for (const pending of this.#calls) {
      if (pending.isOpen && pending.call.givesUp?.(pending.mayHaveWorked) === true)
        pending.giveUp(new BrokerError('NO_LEADER', 'the broker group has no leader'))
    }
    return !this.#calls.some(isOpen)
  }

  #expireAt(dueMono: number): void {
    const { clock, leadership } = this.#destination
    if (dueMono + DUE_SLACK_MS >= this.deadline.dueMono) return
    this.#cancelExpiry = clock.timer(Math.max(0, dueMono + DUE_SLACK_MS - clock.mono()), () => {
      const nowMono = clock.mono()
      let nextMono = Number.POSITIVE_INFINITY
      for (const pending of this.#calls) {
        if (!pending.isOpen) continue
        const { deadline } = pending.call
        if (deadline.dueMono > nowMono) nextMono = Math.min(nextMono, deadline.dueMono)
        else
          pending.giveUp(
            overdue(leadership, { prefix: '', isUnknown: pending.mayHaveWorked }, new DeadlineExceeded()),
          )
      }
      this.#expireAt(nextMono)
    })
  }
}

function isOpen(pending: PendingCall): boolean {
  return pending.isOpen
}
