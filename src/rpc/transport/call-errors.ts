/** The errors with which the server itself ends a call. They are the same on every transport. */
import { asBrokerError } from '../../base/health/defects.ts'
import { BrokerError, type Outcome } from '../../base/errors.ts'
import { BUDGET_EXHAUSTED } from '../limits/byte-budget.ts'
import { type CallContext, GrpcFailure } from '../service.ts'
import { failureOf } from '../status.ts'

/** DEADLINE_EXCEEDED: `grpc-timeout` has elapsed. */
export function deadlinePassed(outcome: Outcome): BrokerError {
  return new BrokerError('TIMEOUT', 'the deadline of the client has passed', { outcome })
}

/** UNAVAILABLE: the client neither completes its request nor reads the response. */
export function stalled(outcome: Outcome): BrokerError {
  return new BrokerError('CLOSED', 'the call stalled: the client stopped sending or reading; retry it', {
    outcome,
  })
}

/** RESOURCE_EXHAUSTED: the byte budget cannot hold a call whose handler has run. */
export function evicted(): BrokerError {
  return new BrokerError('BUSY', BUDGET_EXHAUSTED, { outcome: 'unknown' })
}

/** UNAVAILABLE: the connection is drained while a response is still streaming. */
export function draining(): BrokerError {
  return new BrokerError(
    'CLOSED',
    'the member is closing this connection, for example because it is stopping or has no working link to a leader; retry on another member',
  )
}

/** Converts any value thrown during a call to a gRPC status. */
export function failureOfThrown(error: unknown, call: CallContext): GrpcFailure {
  if (error instanceof GrpcFailure) return error
  return failureOf(asBrokerError(error, { path: call.metadata(':path'), peer: call.peer }))
}
