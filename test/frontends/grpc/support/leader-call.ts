/** Runs one attempt of a gRPC request on a leader, with the request key and the remaining time that a test chooses. */
import { BrokerError } from '../../../../src/base/errors.ts'
import { NEVER_ABORTED, type Signal } from '../../../../src/base/signal.ts'
import type { CallCodec } from '../../../../src/frontends/grpc/calls/call-codec.ts'
import {
  HEARTBEAT_CODEC,
  SYNC_LITE_CODEC,
  TERMINATION_CODEC,
} from '../../../../src/frontends/grpc/calls/client-calls.ts'
import {
  receivedItems,
  receiveOf,
  receiveRefusal,
} from '../../../../src/frontends/grpc/calls/delivery-calls.ts'
import {
  GET_OFFSET_CODEC,
  QUERY_OFFSET_CODEC,
  UPDATE_OFFSET_CODEC,
} from '../../../../src/frontends/grpc/calls/offset-calls.ts'
import { END_TRANSACTION_CODEC, sendResponse } from '../../../../src/frontends/grpc/calls/producer-calls.ts'
import { DEAD_LETTER_CODEC } from '../../../../src/frontends/grpc/calls/receipt-calls.ts'
import { receiveRequests } from '../../../../src/frontends/grpc/codecs.ts'
import { statusReply } from '../../../../src/frontends/grpc/status-reply.ts'
import { RECEIVE } from '../../../../src/messaging/consume/receive.ts'
import type { LeaderContext } from '../../../../src/messaging/leader-context.ts'
import type { LeaderOperation } from '../../../../src/messaging/leader-operation.ts'
import { SEND } from '../../../../src/messaging/send/send.ts'
import { statusOf } from '../../../../src/messaging/status.ts'
import { isRetryable, isTransientRefusal } from '../../../../src/routing/retry.ts'
import { grpcMember, methodOf } from '../../../support/simulated/grpc-member.ts'
import { type CallHead, callContext, FakeCluster, headFor } from './facade-world.ts'

type AnyCodec = CallCodec<unknown, unknown, Uint8Array | Uint8Array[]>

function codecsOf({ clock }: LeaderContext): AnyCodec[] {
  return [
    {
      operation: SEND,
      decode: (payload) => ({ request: { payload, isKeyed: false, isBackup: false }, encode: sendResponse }),
    },
    {
      operation: RECEIVE,
      decode: (bytes) => ({
        request: receiveOf(receiveRequests.decode(bytes), 0),
        encode: (received) => receivedItems(received, clock.wall()),
      }),
      refusal: (_, status) => receiveRefusal(status, clock.wall()),
    },
    HEARTBEAT_CODEC,
    SYNC_LITE_CODEC,
    TERMINATION_CODEC,
    GET_OFFSET_CODEC,
    QUERY_OFFSET_CODEC,
    UPDATE_OFFSET_CODEC,
    END_TRANSACTION_CODEC,
    DEAD_LETTER_CODEC,
  ]
}

/** Returns the response messages. Throws the errors after which the entry member decides. */
export async function runLeaderCall(
  context: LeaderContext,
  head: CallHead,
  bytes: Uint8Array,
  signal: Signal = NEVER_ABORTED,
): Promise<readonly Uint8Array[]> {
  const codec = codecsOf(context).find(({ operation }) => operation.name === head.method)
  if (codec === undefined) throw new Error(`${head.method} has no codec here`)
  try {
    const { request, encode } = codec.decode(bytes)
    return [await serveOperation(context, codec.operation, request, head, encode, signal)].flat()
  } catch (error) {
    if (isRetryable(error) || isTransientRefusal(error)) throw error
    return [codec.refusal?.(bytes, statusOf(error)) ?? statusReply(statusOf(error))].flat()
  }
}

/** Decodes a request, runs its operation on a leader and returns the response. Throws every error. */
export async function runOperation(
  context: LeaderContext,
  codec: CallCodec<unknown, unknown>,
  bytes: Uint8Array,
): Promise<Uint8Array> {
  const { request, encode } = codec.decode(bytes)
  return serveOperation(context, codec.operation, request, {}, encode)
}

/** Runs an operation on a leader, as if a follower had forwarded it. */
export function serveOperation<Request, Result, Reply = Result>(
  context: LeaderContext,
  operation: LeaderOperation<Request, Result>,
  request: Request,
  head: Partial<CallHead> = {},
  encode = (result: Result, _request: Request) => result as unknown as Reply,
  signal: Signal = NEVER_ABORTED,
): Promise<Reply> {
  const call = { isConfined: false, ...headFor(operation.name, head), hasSession: true, caller: undefined }
  const arrival = { group: context.brokerName, requestBytes: 0, signal }
  const { leader } = grpcMember({ context }).messaging
  return leader.serve(operation, request, call, arrival, (result) => encode(result, request))
}

/** The response of a follower; `undefined` if it has asked the leader. */
export async function answerOfFollower(
  context: LeaderContext,
  name: string,
  request: Buffer,
): Promise<Uint8Array | undefined> {
  const cluster = new FakeCluster('elsewhere')
  cluster.onCall = async () => new BrokerError('BAD_REQUEST', 'the leader was asked')
  const member = grpcMember({ context, leadership: cluster, calls: cluster })
  const response = await methodOf(member, name).handle(callContext(3_000), request)
  return cluster.calls.every(({ head }) => head.method === 'clientSeen') ? response : undefined
}
