/** The codecs of the apache.rocketmq.v2 messages that the proxy decodes or encodes as objects. */
import { BrokerError } from '../../base/errors.ts'
import type { Subscription } from '../../rpc/generated/apache-definition.ts'
import type {
  AckMessageRequest,
  AckMessageResponse,
  ChangeInvisibleDurationRequest,
  ChangeInvisibleDurationResponse,
  ForwardMessageToDeadLetterQueueRequest,
  GetOffsetRequest,
  GetOffsetResponse,
  EndTransactionRequest,
  HeartbeatRequest,
  NotifyClientTerminationRequest,
  PullMessageRequest,
  PullMessageResponse,
  QueryAssignmentRequest,
  QueryAssignmentResponse,
  QueryOffsetRequest,
  QueryOffsetResponse,
  QueryRouteRequest,
  QueryRouteResponse,
  RecallMessageRequest,
  RecallMessageResponse,
  ReceiveMessageRequest,
  SyncLiteSubscriptionRequest,
  TelemetryCommand,
  UpdateOffsetRequest,
} from '../../rpc/generated/apache-service.ts'
import { codecOf, type MessageCodec } from '../../rpc/protos.ts'

function codec<Message extends object>(name: string): MessageCodec<Message> {
  return codecOf<Message>(`apache.rocketmq.v2.${name}`)
}

export const ackRequests = codec<AckMessageRequest>('AckMessageRequest')
export const ackResponses = codec<AckMessageResponse>('AckMessageResponse')
export const assignmentRequests = codec<QueryAssignmentRequest>('QueryAssignmentRequest')
export const assignmentResponses = codec<QueryAssignmentResponse>('QueryAssignmentResponse')
export const changeRequests = codec<ChangeInvisibleDurationRequest>('ChangeInvisibleDurationRequest')
export const changeResponses = codec<ChangeInvisibleDurationResponse>('ChangeInvisibleDurationResponse')
export const forwardRequests = codec<ForwardMessageToDeadLetterQueueRequest>(
  'ForwardMessageToDeadLetterQueueRequest',
)
export const getOffsetRequests = codec<GetOffsetRequest>('GetOffsetRequest')
export const getOffsetResponses = codec<GetOffsetResponse>('GetOffsetResponse')
export const endTransactionRequests = codec<EndTransactionRequest>('EndTransactionRequest')
export const heartbeatRequests = codec<HeartbeatRequest>('HeartbeatRequest')
export const pullRequests = codec<PullMessageRequest>('PullMessageRequest')
export const pullResponses = codec<PullMessageResponse>('PullMessageResponse')
export const queryOffsetRequests = codec<QueryOffsetRequest>('QueryOffsetRequest')
export const queryOffsetResponses = codec<QueryOffsetResponse>('QueryOffsetResponse')
export const receiveRequests = codec<ReceiveMessageRequest>('ReceiveMessageRequest')
export const recallRequests = codec<RecallMessageRequest>('RecallMessageRequest')
export const recallResponses = codec<RecallMessageResponse>('RecallMessageResponse')
export const routeRequests = codec<QueryRouteRequest>('QueryRouteRequest')
export const routeResponses = codec<QueryRouteResponse>('QueryRouteResponse')
export const subscriptions = codec<Subscription>('Subscription')
export const syncLiteRequests = codec<SyncLiteSubscriptionRequest>('SyncLiteSubscriptionRequest')
export const telemetryCommands = codec<TelemetryCommand>('TelemetryCommand')
export const updateOffsetRequests = codec<UpdateOffsetRequest>('UpdateOffsetRequest')
export const terminationRequests = codec<NotifyClientTerminationRequest>('NotifyClientTerminationRequest')

/** Decodes a message, or returns `undefined` if it is malformed. For responses that only echo parts of a request. */
export function readable<Message extends object>(
  messages: MessageCodec<Message>,
  bytes: Uint8Array,
): Message | undefined {
  try {
    return messages.decode(bytes)
  } catch (error) {
    if (error instanceof BrokerError) return undefined
    throw error
  }
}
