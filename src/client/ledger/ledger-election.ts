/** Campaigns for a ledger, holds the writer's lease, and watches who leads. */
import { randomUUID } from 'node:crypto'
import { z } from 'zod'
import {
  LEDGER_LABEL_BYTES_MAX,
  LEDGER_LEASE_MS_DEFAULT,
  LEDGER_LEASE_MS_MAX,
  LEDGER_LEASE_MS_MIN,
} from '../../base/limits.ts'
import { onAbort } from '../../base/on-abort.ts'
import type { LedgerWriter as WireWriter } from '../../rpc/generated/ledger-types.ts'
import { CALL_OPTIONS, parseArgument } from '../api/arguments.ts'
import type { Connection } from '../calls/connection.ts'
import { DledgerError } from '../api/dledger-error.ts'
import { isInterruption, publicError } from '../errors/error-mapping.ts'
import type { Leadership, LeadOptions, LedgerWriter } from '../api/ledger-api.ts'
import { Candidacy, type Grant } from './candidacy.ts'
import { callLedger, throughOutages } from './ledger-call.ts'

/** Frequent renewals leave most of a lease for an election of the broker group. */
const RENEWALS_PER_LEASE = 8
const WATCH_WAIT_MS = 5_000

const OPTIONS = CALL_OPTIONS.extend({
  label: z.string().optional(),
  leaseMs: z.int().min(LEDGER_LEASE_MS_MIN).max(LEDGER_LEASE_MS_MAX).default(LEDGER_LEASE_MS_DEFAULT),
})

export async function lead(
  connection: Connection,
  ledger: string,
  options: LeadOptions,
): Promise<Leadership> {
  const defaultLabel = connection.options.clientId.slice(0, LEDGER_LABEL_BYTES_MAX)
  const { signal, leaseMs, label = defaultLabel } = parseArgument('options', OPTIONS, options)
  const candidacy = new Candidacy(connection, { ledger, candidateId: randomUUID(), label, leaseMs })
  try {
    for (;;) {
      const grant = await candidacy.campaign(0, signal)
      // The close has already withdrawn this win.
      if (connection.closed.aborted) throw connection.interruption('none')
      if (grant.token !== 0 && remainingMs(connection, grant) > 0) return hold(connection, candidacy, grant)
    }
  } catch (error) {
    if (signal?.aborted === true) await candidacy.withdraw()
    else candidacy.abandon()
    throw error
  }
}

export async function* watchWriters(
  connection: Connection,
  ledger: string,
  signal: AbortSignal | undefined,
): AsyncIterableIterator<LedgerWriter | undefined> {
  let knownToken: number | undefined
  try {
    for (;;) {
      const waitMs = knownToken === undefined ? 0 : WATCH_WAIT_MS
      const request = { ledger, knownToken, waitMs }
      const { writer } = await throughOutages(connection, () =>
        callLedger(connection, 'WatchWriter', request, { signal, waitMs }),
      )
      if ((writer?.token ?? 0) === knownToken) continue
      knownToken = writer?.token ?? 0
      yield writer == null ? undefined : writerOf(writer)
    }
  } catch (error) {
    if (!isInterruption(publicError(error))) throw error
  }
}

export function writerOf({ label, token, electedAtMs }: WireWriter): LedgerWriter {
  return { label, token, electedAt: new Date(electedAtMs) }
}

/** Renews the lease until it is lost. A loss does not resign, because the application needs the rest of the lease to stop. */
function hold(connection: Connection, candidacy: Candidacy, first: Grant): Leadership {
  const { candidate } = candidacy
  const { clock } = connection.options
  const controller = new AbortController()
  let grant = first
  const expire = (): void =>
    controller.abort(
      new DledgerError('WRITER_FENCED', `the lease on ledger "${candidate.ledger}" was not renewed in time`),
    )
  const signal = checkedOnRead(controller.signal, () => {
    if (remainingMs(connection, grant) <= 0) expire()
  })
  const renew = async (): Promise<void> => {
    let cancelExpiry = (): void => {}
    // The signal aborts within `close`, and so before its resignation is sent.
    const stopWatching = onAbort(connection.closed, () => {
      cancelExpiry()
      controller.abort(connection.interruption('none'))
    })
    const scope = connection.scope(signal)
    try {
      for (let next = first; !signal.aborted;) {
        grant = next
        cancelExpiry()
        cancelExpiry = clock.timer(Math.max(0, remainingMs(connection, grant)), expire)
        const dueMono = grant.sentMono + candidate.leaseMs / RENEWALS_PER_LEASE
        await connection.pause(Math.max(0, dueMono - clock.mono()), scope.signal)
        next = await candidacy.campaign(first.token, signal)
      }
    } finally {
      cancelExpiry()
      scope.end()
      stopWatching()
    }
  }
  let hasResigned = false
  void renew()
    .catch((error: unknown) => controller.abort(error))
    .finally(() => {
      // A program may lose any number of leases without resigning, and the connection must not keep them all.
      if (!hasResigned) candidacy.abandon()
    })
  const resign = (): Promise<void> => {
    hasResigned = true
    controller.abort(new DledgerError('CANCELLED', `the writer of ledger "${candidate.ledger}" resigned`))
    return candidacy.withdraw()
  }
  return { token: first.token, signal, resign, [Symbol.asyncDispose]: resign }
}

/** After SIGSTOP or a blocked event loop, the application can run before an overdue timer. So each read of the signal runs `check` first. */
function checkedOnRead(signal: AbortSignal, check: () => void): AbortSignal {
  let isChecking = false
  for (const name of ['aborted', 'reason', 'throwIfAborted']) {
    Object.defineProperty(signal, name, {
      get: (): unknown => {
        // Aborting a signal can read it.
        if (!isChecking) {
          isChecking = true
          check()
          isChecking = false
        }
        return Reflect.get(AbortSignal.prototype, name, signal)
      },
    })
  }
  return signal
}

/** The monotonic clock stands still while a host is suspended, and the wall clock can be set back, so the faster one counts. */
function remainingMs({ options: { clock } }: Connection, grant: Grant): number {
  return grant.validMs - Math.max(clock.mono() - grant.sentMono, clock.wall() - grant.sentWall)
}
