/** Serves `Campaign`, `Resign` and `WatchWriter`. A call waits on the member that received it, which `apply` wakes. */
import { BrokerError } from '../../base/errors.ts'
import { LEDGER_LEASE_MS_DEFAULT, LEDGER_WATCH_MS_MAX } from '../../base/limits.ts'
import type { Clock } from '../../base/ports.ts'
import {
  type Campaign,
  candidateProblem,
  type LedgerId,
  type LedgersView,
  type Resign,
} from '../../broker/api/ledger.ts'
import { Deadline, dueMonoOf } from '../../routing/deadline.ts'
import type {
  CampaignRequest,
  CampaignResponse,
  LedgerStatus,
  ResignRequest,
  ResignResponse,
  WatchWriterRequest,
  WatchWriterResponse,
} from '../../rpc/generated/ledger-types.ts'
import type { CallContext } from '../../rpc/service.ts'
import { ledgerMissing } from './ledger-leader.ts'
import { TailWatch } from './tail-watch.ts'

/** The part of a lease on which its holder may rely. Log time can run 10% fast, and the rest is for the holder's clock. */
export const LEASE_VALID_SHARE = 0.8

export interface WriterCallsOptions {
  readonly view: LedgersView
  readonly clock: Clock
  /** Resolves when this member has applied the command. */
  readonly change: (context: CallContext, command: Campaign | Resign) => Promise<unknown>
  /** A read barrier. */
  readonly catchUp: (context: CallContext) => Promise<void>
}

export class WriterCalls {
  readonly #options: WriterCallsOptions
  readonly #watch = new TailWatch()
  readonly #waits = new Set<Deadline>()
  #seenChanges = 0

  constructor(options: WriterCallsOptions) {
    this.#options = options
  }

  async campaign(context: CallContext, request: CampaignRequest): Promise<CampaignResponse> {
    const { view } = this.#options
    const { ledger: name, candidateId, label } = request
    const leaseMs = request.leaseMs === 0 ? LEDGER_LEASE_MS_DEFAULT : request.leaseMs
    const untilMono = this.#endOfWait(context, Math.min(request.waitMs, leaseMs / 3))
    await this.#change(context, { type: 'campaign', name, candidateId, label, leaseMs, token: request.token })
    const validMs = Math.floor(leaseMs * LEASE_VALID_SHARE)
    if (request.token !== 0) return { token: request.token, validMs }
    const ownToken = (): number =>
      view.writers.of(name)?.candidates[0]?.id === candidateId ? view.writers.tokenOf(name) : 0
    await this.#wait(context, name, untilMono, () => ownToken() !== 0)
    const token = ownToken()
    return { token, validMs: token === 0 ? 0 : validMs }
  }

  async resign(context: CallContext, { ledger, candidateId }: ResignRequest): Promise<ResignResponse> {
    await this.#change(context, { type: 'resign', name: ledger, candidateId })
    return {}
  }

  async watch(context: CallContext, request: WatchWriterRequest): Promise<WatchWriterResponse> {
    const { view, catchUp } = this.#options
    const { ledger, knownToken, waitMs } = request
    const untilMono = this.#endOfWait(context, Math.min(waitMs, LEDGER_WATCH_MS_MAX))
    await catchUp(context)
    await this.#wait(context, ledger, untilMono, () => view.writers.tokenOf(ledger) !== knownToken)
    return { writer: this.status(ledger).writer }
  }

  status(name: string): Pick<LedgerStatus, 'writer' | 'waitingCandidates'> {
    const { token = 0, electedAtMs = 0, candidates = [] } = this.#options.view.writers.of(name) ?? {}
    const [first] = candidates
    if (first === undefined || token === 0) return { writer: null, waitingCandidates: candidates.length }
    return { writer: { label: first.label, token, electedAtMs }, waitingCandidates: candidates.length - 1 }
  }

  /** Wakes the calls that wait for these ledgers, unless only entries have changed. */
  changed(ids: ReadonlySet<LedgerId>): void {
    const { changes } = this.#options.view.writers
    if (changes === this.#seenChanges) return
    this.#seenChanges = changes
    this.#watch.changed(ids)
  }

  /** Answers all waiting calls now, because the member is stopping. */
  endWaits(): void {
    for (const wait of this.#waits) wait.abandon()
  }

  async #change(context: CallContext, command: Campaign | Resign): Promise<void> {
    const problem = candidateProblem(command)
    if (problem !== undefined) throw new BrokerError('BAD_REQUEST', problem)
    await this.#options.change(context, command)
  }

  #endOfWait({ deadlineMono }: CallContext, waitMs: number): number {
    const nowMono = this.#options.clock.mono()
    const dueMono = Number.isFinite(deadlineMono) ? dueMonoOf(deadlineMono, nowMono) : deadlineMono
    return Math.min(nowMono + waitMs, dueMono)
  }

  /** Throws LEDGER_NOT_FOUND, also if the ledger is deleted during the wait. */
  async #wait(context: CallContext, name: string, untilMono: number, isDone: () => boolean): Promise<void> {
    const { view, clock } = this.#options
    const { id } = view.ledger(name) ?? ledgerMissing(name)
    const wait = new Deadline(clock, untilMono, context.signal, 'lazy')
    this.#waits.add(wait)
    try {
      while (!isDone() && wait.remainingMs() > 0 && wait.over === undefined) {
        await this.#watch.next(id, wait.signal)
        if (view.ledgerById(id) === undefined) ledgerMissing(name)
      }
    } finally {
      this.#waits.delete(wait)
      wait.close()
    }
  }
}
