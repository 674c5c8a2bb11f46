/**
 * A client for one service that several members offer: it stays with the address that worked last and goes on
 * to the next when that one is gone. Only for calls that may be repeated.
 *
 * The CLI does not use the public client, which retries until its timeout and hides the members' own error codes. A
 * command must fail at once, and procedures must tell silence from refusal.
 */
import { BrokerError, type ErrorCode, type Outcome } from '../../base/errors.ts'
import type { Clock } from '../../base/ports.ts'
import { openClient, type RequestOptions, type ServiceClient } from '../../rpc/client.ts'
import type { Draft } from '../../rpc/draft.ts'
import type { CallTypes } from '../../rpc/typed-service.ts'
import { RealClock } from '../../store/real-clock.ts'
import { BACKUP_AFTER_MS, backupOptions, withBackup } from '../calls/backup-attempt.ts'
import { describeError, moreInformative } from '../errors/error-description.ts'
import { publicError } from '../errors/error-mapping.ts'

/** Errors of one address that say nothing about the others. */
const NEXT_CODES: readonly ErrorCode[] = ['CLOSED', 'NOT_LEADER', 'NO_LEADER', 'TIMEOUT']

/** Opens a client for one address; a test gives its own. */
export type OpenClient<Calls extends CallTypes> = (address: string) => ServiceClient<Calls>

/** The error that an answer tells of; `undefined` when it tells of none. */
export type FaultOf<Answer> = (answer: Answer) => BrokerError | undefined

export interface FailoverOptions extends RequestOptions {
  /** The call may run at two members at once, and cancelling one attempt does not undo the other. */
  readonly allowsBackup?: boolean
}

export class FailoverClient<Calls extends CallTypes> {
  readonly addresses: readonly string[]
  readonly #open: OpenClient<Calls>
  readonly #clients = new Map<string, ServiceClient<Calls>>()
  readonly #clock: Pick<Clock, 'timer'>
  #preferred = 0

  /** Rule: there is at least one address. */
  constructor(
    addresses: readonly string[],
    service: string,
    open?: OpenClient<Calls>,
    clock: Pick<Clock, 'timer'> = new RealClock(),
  ) {
    if (addresses.length === 0) throw new BrokerError('BAD_REQUEST', 'a client needs an address')
    this.addresses = addresses
    this.#clock = clock
    this.#open = open ?? ((address) => openClient<Calls>({ service, address }))
  }

  /** The address at which the next call starts. */
  get address(): string {
    return this.addresses[this.#preferred] ?? ''
  }

  /**
   * A unary call at the first address that can answer it. `timeoutMs` is for each address. `faultOf` reads an error
   * out of the answer itself: a member that reaches no leader says so there, and another one may.
   */
  call<Name extends keyof Calls & string>(
    name: Name,
    request: Draft<Calls[Name]['request']>,
    options: FailoverOptions,
    faultOf?: FaultOf<Calls[Name]['response']>,
  ): Promise<Calls[Name]['response']> {
    return this.#anywhere(options, (client, own) => client.call(name, request, own), faultOf)
  }

  /** The same for a call with a streamed response. */
  collect<Name extends keyof Calls & string>(
    name: Name,
    request: Draft<Calls[Name]['request']>,
    options: RequestOptions,
    faultOf?: FaultOf<readonly Calls[Name]['response'][]>,
  ): Promise<readonly Calls[Name]['response'][]> {
    return this.#anywhere(options, (client, own) => client.collect(name, request, own), faultOf)
  }

  close(): void {
    for (const client of this.#clients.values()) client.close()
    this.#clients.clear()
  }

  [Symbol.dispose](): void {
    this.close()
  }

  async #anywhere<T>(
    options: FailoverOptions,
    attempt: (client: ServiceClient<Calls>, options: RequestOptions) => Promise<T>,
    faultOf: FaultOf<T> = () => undefined,
  ): Promise<T> {
    let last: BrokerError | undefined
    let outcome: Outcome = 'none'
    const refusals: BrokerError[] = []
    const count = this.addresses.length
    const start = this.#preferred
    let mayBackUp = options.allowsBackup === true && count > 1 && options.timeoutMs >= 2 * BACKUP_AFTER_MS
    const ended = mayBackUp ? new AbortController() : undefined
    const ask = async (at: number, own: RequestOptions, refused: BrokerError[]): Promise<T> => {
      const address = this.addresses[at] ?? ''
      const client = this.#client(address)
      try {
        const answer = await attempt(client, { ...(ended && { signal: ended.signal }), ...own })
        const fault = faultOf(answer)
        if (fault?.outcome === 'none') refused.push(fault)
        if (fault !== undefined) throw fault
        // A late answer does not bring the client back to a member that other calls have left.
        if (this.#preferred === start && ended?.signal.aborted !== true) this.#preferred = at
        return answer
      } catch (error) {
        if (!(error instanceof BrokerError) || !NEXT_CODES.includes(error.code)) throw error
        // No request leaves before the connection and its handshake.
        if (publicError(error).outcome === 'unknown') outcome = 'unknown'
        if (error.code === 'TIMEOUT') this.#drop(address, client)
        throw error
      }
    }
    try {
      for (let tried = 0; tried < count; tried++) {
        const at = (start + tried) % count
        try {
          const first = ask(at, options, refusals)
          if (!mayBackUp) return await first
          return await withBackup(this.#clock, BACKUP_AFTER_MS, first, () => {
            mayBackUp = false
            return ask((at + 1) % count, backupOptions(options, BACKUP_AFTER_MS), [])
          })
        } catch (error) {
          if (!(error instanceof BrokerError)) throw error
          if (!NEXT_CODES.includes(error.code)) throw withoutAddress(error, this.addresses[at] ?? '', outcome)
          last = moreInformative(last, error)
        }
      }
    } finally {
      ended?.abort('ended')
    }
    throw this.#nobody(refusals, last, outcome, options.timeoutMs)
  }

  /** A stalled connection would be reused until TCP gives up. The calls that have begun on it continue. */
  #drop(address: string, client: ServiceClient<Calls>): void {
    if (this.#clients.get(address) !== client) return
    this.#clients.delete(address)
    client.close()
  }

  /** Rule: the outcome is unknown once that of any attempt was: an earlier one may still take effect. */
  #nobody(
    refusals: readonly BrokerError[],
    last: BrokerError | undefined,
    outcome: Outcome,
    waitedMs: number,
  ): BrokerError {
    const count = this.addresses.length
    const refusers = refusals.length === count ? 'every member' : `${refusals.length} of ${count} members`
    const summary = refusals.length === 0 ? 'no member could answer' : `${refusers} refused`
    // A full disk and a member that is catching up have the same status code, so neither reason can be preferred.
    const reasons = new Set(refusals.concat(last ?? []).map((error) => describeError(error, waitedMs)))
    const why = `${summary} (asked ${this.addresses.join(', ')}): ${[...reasons].join('; another member: ')}`
    return new BrokerError(last?.code ?? 'CLOSED', why, { outcome, cause: last })
  }

  #client(address: string): ServiceClient<Calls> {
    const known = this.#clients.get(address)
    if (known !== undefined) return known
    const opened = this.#open(address)
    this.#clients.set(address, opened)
    return opened
  }
}

/** A refusal holds wherever it was asked, so its words need no address. What came before it may have worked. */
function withoutAddress(error: BrokerError, address: string, before: Outcome): BrokerError {
  const prefix = `${address}: `
  const outcome = before === 'unknown' ? before : error.outcome
  if (!error.message.startsWith(prefix) && outcome === error.outcome) return error
  const words = error.message.startsWith(prefix) ? error.message.slice(prefix.length) : error.message
  return new BrokerError(error.code, words, { outcome, cause: error })
}
