/**
 * Contains a defect to the request that met it. Every place where a request enters the process, or where work for a
 * request is not awaited, passes what it catches to `asBrokerError`. Raft, storage and `apply` stay fail-stop: their
 * boundary (dledger/fail-stop-boundary.ts) stops the member before a request can catch anything.
 */
import { BrokerError } from '../errors.ts'

/** Receives what was thrown, and facts that identify the request. */
export type DefectListener = (error: unknown, facts: Readonly<Record<string, unknown>>) => void

const listeners = new Set<DefectListener>()
/** One throw can fail several requests, or pass several layers. It is reported once. */
const reported = new WeakSet<object>()

/**
 * Returns a `BrokerError` as it is, and the reason of a standard `AbortSignal` as TIMEOUT or CANCELLED. Anything else is
 * a defect: it is reported and becomes INTERNAL, whose message reveals nothing of it.
 */
export function asBrokerError(error: unknown, facts: Readonly<Record<string, unknown>> = {}): BrokerError {
  if (error instanceof BrokerError) return error
  const options = { outcome: 'unknown', cause: error } as const
  if (error instanceof Error) {
    if (error.name === 'TimeoutError') return new BrokerError('TIMEOUT', 'the request timed out', options)
    if (error.name === 'AbortError') return new BrokerError('CANCELLED', 'the request was cancelled', options)
  }
  if (!(error instanceof Error && reported.has(error))) {
    if (error instanceof Error) reported.add(error)
    for (const listener of listeners) listener(error, facts)
  }
  return new BrokerError(
    'INTERNAL',
    "the request failed with an internal error; see the server's log",
    options,
  )
}

/** Subscribes to the defects of this process. Returns the function that unsubscribes. */
export function onDefect(listener: DefectListener): () => void {
  listeners.add(listener)
  return () => void listeners.delete(listener)
}
