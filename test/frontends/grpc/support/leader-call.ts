/** Runs one attempt of a gRPC request on a leader, with the request key and the remaining time that a test chooses. */
import { NEVER_ABORTED, type Signal } from '../../../../src/base/signal.ts'
import type { CallHead } from '../../../../src/frontends/grpc/legacy/call-head.ts'
import { CLIENT_CALL } from '../../../../src/frontends/grpc/legacy/client-call.ts'
import type { LeaderContext } from '../../../../src/messaging/leader-context.ts'
import { grpcMember } from '../../../support/grpc-member.ts'
import { testCalls } from '../../../support/test-calls.ts'

/** Returns the response messages. Throws the errors after which the entry member decides. */
export async function runLeaderCall(
  context: LeaderContext,
  head: CallHead,
  request: Uint8Array,
  signal: Signal = NEVER_ABORTED,
): Promise<readonly Uint8Array[]> {
  const group = context.brokerName
  const calls = testCalls({ group })
  grpcMember({ context, calls })
  return await calls.registry.handlerOf(CLIENT_CALL)({ head, request }, signal, { group, id: 2 })
}
