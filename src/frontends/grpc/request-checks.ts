/** Applies the request scan to apache.rocketmq.v2: the form of its refusals, and the leader's second check. */
import type { BrokerError } from '../../base/errors.ts'
import type { LeaderMethod } from './legacy/call-head.ts'
import { violationOf } from '../../rpc/checks/checked-methods.ts'
import { RequestScan, TooManyItems } from '../../rpc/checks/request-scan.ts'
import { Code } from '../../rpc/generated/apache-enums.ts'
import { type CallDefinition, shapeOf } from '../../rpc/protos.ts'
import { METRICS_EXPORT_PATH } from './session/metrics-export.ts'
import { statusOf } from '../../messaging/status.ts'
import { statusReply } from './status-reply.ts'

/** These requests are never decoded: a send is split as raw bytes, and a metrics export is discarded. */
export const UNDECODED_PATHS = ['/apache.rocketmq.v2.MessagingService/SendMessage', METRICS_EXPORT_PATH]

/** The request type of each leader call; `null` for a send, or for bytes that a member encoded itself. */
const REQUESTS: Readonly<Record<LeaderMethod, string | null>> = {
  sendMessage: null,
  receiveMessage: 'ReceiveMessageRequest',
  awaitMessages: 'ReceiveMessageRequest',
  ackMessage: 'AckMessageRequest',
  changeInvisible: 'ChangeInvisibleDurationRequest',
  queryRoute: 'QueryRouteRequest',
  queryAssignment: 'QueryAssignmentRequest',
  heartbeat: 'HeartbeatRequest',
  notifyTermination: 'NotifyClientTerminationRequest',
  endTransaction: 'EndTransactionRequest',
  recallMessage: 'RecallMessageRequest',
  pullMessage: 'PullMessageRequest',
  updateOffset: 'UpdateOffsetRequest',
  getOffset: 'GetOffsetRequest',
  queryOffset: 'QueryOffsetRequest',
  forwardDead: 'ForwardMessageToDeadLetterQueueRequest',
  syncLite: 'SyncLiteSubscriptionRequest',
  contact: 'Subscription',
  release: null,
  clientSeen: null,
  handedOver: null,
  sendEach: null,
}

const SCANS = new Map(
  Object.entries(REQUESTS).map(([method, type]) => [
    method,
    type === null ? undefined : new RequestScan(shapeOf(`apache.rocketmq.v2.${type}`)),
  ]),
)

/** The limit that a forwarded call breaks, if any. A member of an older version forwards calls unchecked. */
export function leaderCallViolation(method: LeaderMethod, request: Uint8Array): BrokerError | undefined {
  const scan = SCANS.get(method)
  return scan && violationOf(scan, request)
}

/** For `CheckOptions.reply`. */
export function apacheRefusal(call: CallDefinition, error: BrokerError): Uint8Array | undefined {
  const hasStatus = call.responseShape().fields.some(({ name, number }) => name === 'status' && number === 1)
  return call.path.startsWith('/apache.') && hasStatus ? violationReply(error) : undefined
}

/** Returns only a status. Other refusals echo parts of the request, but this request must not be decoded. */
export function violationReply(error: BrokerError): Uint8Array {
  const isTooLarge = error instanceof TooManyItems && error.code === 'BAD_REQUEST'
  return statusReply(isTooLarge ? { code: Code.PAYLOAD_TOO_LARGE, message: error.message } : statusOf(error))
}
