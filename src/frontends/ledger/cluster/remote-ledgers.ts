/** Runs one caller's ledger calls on other broker groups. Streams become sequences of unary calls. */
import { logIndex, type Millis } from '../../../base/brand.ts'
import { BrokerError } from '../../../base/errors.ts'
import type { ReplyMemory } from '../../../base/memory/memory-port.ts'
import type { Clock } from '../../../base/ports.ts'
import type { Signal } from '../../../base/signal.ts'
import { Deadline } from '../../../routing/deadline.ts'
import { isRetryable } from '../../../routing/retry.ts'
import type {
  AppendRequest,
  AppendResponse,
  ReadPageResponse,
  ReadRequest,
  ReadResponse,
} from '../../../rpc/generated/ledger-types.ts'
import { codecOf } from '../../../rpc/protos.ts'
import type { Flow } from '../../../rpc/service.ts'
import type { CutAppend } from '../cut-append.ts'
import type { LedgerAnswer } from '../leader-calls.ts'
import { ledgerMissing } from '../ledger-leader.ts'
import { withWaitWithin } from './forwarded-wait.ts'
import type { LedgerLocator } from './ledger-locator.ts'

const RETRY_MS = 200
/** A unary call is retried for this long after its first failure: enough for an election, not for an outage. */
const RETRYING_MS_MAX = 5_000
/** A read ends with an error if it gets no page, not even an empty one, for this long. */
const PAGE_MS_MAX = 15_000

const appendRequests = codecOf<AppendRequest>('dledger.v1.AppendRequest')
const appendResponses = codecOf<AppendResponse>('dledger.v1.AppendResponse')
const readRequests = codecOf<ReadRequest>('dledger.v1.ReadRequest')
const readResponses = codecOf<ReadResponse>('dledger.v1.ReadResponse')
const pages = codecOf<ReadPageResponse>('dledger.v1.ReadPageResponse')

/** Runs a unary method of `dledger.v1.Ledger` once on a group, as the caller. Throws `BrokerError`. */
export type CallGroup = (group: string, method: string, request: Buffer, signal: Signal) => Promise<Buffer>

/** Lives as long as one client call. */
export class RemoteLedgers {
  readonly #locator: LedgerLocator
  readonly #call: CallGroup
  readonly #clock: Clock
  /** Ledgers with an append of this stream that may still commit, which a later append could overtake. */
  readonly #inDoubt = new Set<string>()

  constructor(locator: LedgerLocator, call: CallGroup, clock: Clock) {
    this.#locator = locator
    this.#call = call
    this.#clock = clock
  }

  /** Runs a unary call on the group of the ledger. An unknown outcome is retried only if `isRepeatable`. */
  unary(
    ledger: string,
    method: string,
    request: Buffer,
    dueMono: number,
    isRepeatable: boolean,
  ): Promise<Buffer> {
    return this.#retried(dueMono, RETRYING_MS_MAX, isRepeatable, undefined, (signal) =>
      this.#locator.withGroup(ledger, signal, (group) =>
        this.#call(group, method, withWaitWithin(method, request, dueMono - this.#clock.mono()), signal),
      ),
    )
  }

  /** See `RemoteAppends.append`. */
  async append(cuts: readonly CutAppend[], dueMono: number): Promise<LedgerAnswer> {
    const ledger = cuts[0]?.ledger ?? ''
    if (this.#inDoubt.has(ledger)) {
      const message = `an earlier append of this stream to ledger "${ledger}" has an unknown outcome: open a new stream`
      throw new BrokerError('CLOSED', message)
    }
    // Concatenated protobuf messages merge: the entries add up, and the last name wins.
    const request = Buffer.concat([...cuts.map(({ raw }) => raw), appendRequests.encode({ ledger })])
    try {
      const reply = await this.unary(ledger, 'Append', request, dueMono, cuts[0]?.key != null)
      const { firstIndex, lastIndex, appendedAtMs, repeated } = appendResponses.decode(reply)
      const count = lastIndex - firstIndex + 1
      return { index: logIndex(0), value: firstIndex, count, stampMs: appendedAtMs as Millis, repeated }
    } catch (error) {
      if (error instanceof BrokerError && error.outcome === 'unknown') this.#inDoubt.add(ledger)
      throw error
    }
  }

  /** Serves `Read` page by page. It continues through a change of the other group's leader. */
  async read(asked: ReadRequest, flow: Flow, memory?: ReplyMemory): Promise<void> {
    const { ledger, follow } = asked
    let request = asked
    let source: { readonly group: string; readonly ledgerId: number } | undefined
    const pageOf = async (group: string, signal: Signal): Promise<ReadPageResponse> => {
      const page = pages.decode(await this.#call(group, 'ReadPage', readRequests.encode(request), signal))
      source ??= { group, ledgerId: page.ledgerId }
      return source.ledgerId === page.ledgerId ? page : ledgerMissing(ledger)
    }
    const next = (signal: Signal): Promise<ReadPageResponse> =>
      source === undefined
        ? this.#locator.withGroup(ledger, signal, (group) => pageOf(group, signal))
        : pageOf(source.group, signal)
    let last = asked.toIndex ?? Number.MAX_SAFE_INTEGER - 1
    /** Resolves to whether the read continues. It returns its waits unawaited, so that the page does not stay in memory. */
    const relayPage = async (isReserved: boolean): Promise<boolean> => {
      const { entries, lastIndex } = await this.#retried(
        this.#clock.mono() + PAGE_MS_MAX,
        PAGE_MS_MAX,
        true,
        flow.over,
        next,
      )
      if (!follow) last = Math.min(last, lastIndex)
      const newest = entries.at(-1)
      if (newest === undefined) {
        memory?.release()
        return follow && lastIndex < last && (request.fromIndex ?? 0) <= last
      }
      const response = readResponses.encode({ entries })
      // A page that does not fit is dropped, and fetched again once there is memory for it.
      if (!isReserved && memory?.tryReserve(response.length) === false)
        return memory.reserve(response.length).then(() => relayPage(true))
      const hasRoom = flow.send(response)
      memory?.release()
      const isLast = newest.index >= last
      // A stale page from a member that lags would end the read early.
      request = {
        ledger,
        follow,
        stale: false,
        fromIndex: newest.index + 1,
        previousAppendedAtMs: newest.appendedAtMs,
        toIndex: last,
      }
      return hasRoom.then((isOpen) => isOpen && !isLast)
    }
    try {
      while (!flow.over.aborted) if (!(await relayPage(false))) return
    } finally {
      memory?.release()
    }
  }

  async #retried<T>(
    dueMono: number,
    retryingMs: number,
    isRepeatable: boolean,
    client: Signal | undefined,
    attempt: (signal: Signal) => Promise<T>,
  ): Promise<T> {
    if (dueMono <= this.#clock.mono()) throw new BrokerError('TIMEOUT', 'the call was not sent in time')
    const deadline = new Deadline(this.#clock, dueMono, client)
    let isUnknown = false
    let lastTryMono = dueMono - 2 * RETRY_MS
    try {
      for (;;) {
        try {
          return await attempt(deadline.signal)
        } catch (error) {
          if (!(error instanceof BrokerError)) throw error
          isUnknown ||= error.outcome === 'unknown' || error === deadline.over
          const mayRetry = (error.code === 'BUSY' || isRetryable(error)) && (isRepeatable || !isUnknown)
          const nowMono = this.#clock.mono()
          lastTryMono = Math.min(lastTryMono, nowMono + retryingMs)
          if (!mayRetry || deadline.over !== undefined || nowMono >= lastTryMono) {
            const { code, message } = explainCancellation(error, deadline)
            throw new BrokerError(code, message, {
              outcome: isUnknown ? 'unknown' : 'none',
              cause: error,
            })
          }
        }
        await new Promise<void>((resolve) => this.#clock.timer(RETRY_MS, resolve))
      }
    } finally {
      deadline.close()
    }
  }
}

/** A link reports every aborted call as CANCELLED, which gRPC clients do not retry. The deadline knows the reason. */
export function explainCancellation(error: BrokerError, { over }: Deadline): BrokerError {
  if (error.code !== 'CANCELLED' || over === undefined) return error
  return new BrokerError(over.code, over.message, { outcome: error.outcome, cause: error })
}
