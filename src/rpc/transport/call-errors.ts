/** The errors with which the server itself ends a call. They are the same on every transport. */
import { BrokerError, messageOf, type Outcome } from '../../base/errors.ts'
import type { Logger } from '../../base/ports.ts'
import { BUDGET_EXHAUSTED } from '../limits/byte-budget.ts'
import { type CallContext, GrpcCode, GrpcFailure } from '../service.ts'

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

/** RESOURCE_EXHAUSTED: the byte budget has no room for a call whose handler has run. */
export function evicted(): BrokerError {
  return new BrokerError('BUSY', BUDGET_EXHAUSTED, { outcome: 'unknown' })
}

/** UNAVAILABLE: the connection is drained while a response is still streaming. */
export function draining(): BrokerError {
  return new BrokerError('CLOSED', 'the member stops; go on at another one')
}

/** INTERNAL: logs what a handler threw, and keeps the details from the client. */
export function unexpected(error: unknown, call: CallContext, logger: Logger): GrpcFailure {
  logger.error(
    { path: call.metadata(':path'), peer: call.peer, error: messageOf(error) },
    'a call failed unexpectedly',
  )
  return new GrpcFailure(GrpcCode.INTERNAL, 'the call failed unexpectedly')
}
