/**
 * @generated from proto/apache/rocketmq/v2/admin.proto by scripts/proto-types.mjs. Do not edit; run `npm run generate`.
 */

import type {
  Duration,
  FilterExpression,
  Message,
  MessageQueue,
  Resource,
  Status,
  SystemProperties,
  Timestamp,
} from './apache-definition.ts'

/** Sets how much is logged. */
export interface ChangeLogLevelRequest {
  /** Enum `ChangeLogLevelRequestLevel`. */
  readonly level: number
}

/** What was done, in words. */
export interface ChangeLogLevelResponse {
  readonly remark: string
}

/** Asks how busy the member is. */
export type GetProxyRuntimeStatsRequest = Readonly<Record<string, never>>

/** Rates a second, and counts. */
export interface ProxyRuntimeStats {
  readonly status: Status | null
  readonly proxyName: string
  readonly version: string
  readonly inTps: number
  readonly outTps: number
  readonly connections: number
  readonly producers: number
  readonly consumers: number
}

/** Asks for a route in the older JSON form. */
export interface GetTopicRouteRequest {
  readonly deploymentName?: string
  readonly topic: Resource | null
  /** Enum `GetTopicRouteRequestNetworkType`. */
  readonly networkType: number
  readonly protocolType: string
  readonly streamRequestType: boolean
  readonly clientAddress: string
}

/** The route as JSON. */
export interface GetTopicRouteResponse {
  readonly status: Status | null
  readonly topicRouteData: string
}

/** Asks about a topic. */
export interface DescribeTopicStatusRequest {
  readonly deploymentName?: string
  readonly topic: Resource | null
}

/** What a topic is. */
export interface DescribeTopicStatusResponse {
  readonly status: Status | null
  /** Enum `MessageType`. */
  readonly topicMessageType: number
  readonly description?: string
  readonly createTimestamp?: Timestamp
  readonly tags: Readonly<Record<string, string>>
}

/** A group's subscription to a topic. */
export interface SubscriptionInfo {
  readonly group: Resource | null
  readonly topic: Resource | null
  readonly expression: FilterExpression | null
  readonly online: boolean
  readonly lastUpdateTimestamp: Timestamp | null
  /** Enum `MessageModel`. */
  readonly messageModel: number
  readonly subscriptionConsistency: boolean
}

/** A connected client. */
export interface ClientInfo {
  readonly clientId: string
  readonly version: string
  readonly language: string
  readonly hostname: string
  readonly egressIp: string
  /** Enum `MessageModel`. */
  readonly messageModel: number
}

/** Asks for subscriptions of a topic, of a group, or both. */
export interface ListSubscriptionRequest {
  readonly deploymentName?: string
  readonly topic?: Resource
  readonly group?: Resource
}

/** The subscriptions found. */
export interface ListSubscriptionResponse {
  readonly status: Status | null
  readonly subscriptionInfo: readonly SubscriptionInfo[]
}

/** Asks for the subscriptions of each client. */
export interface DescribeSubscriptionRequest {
  readonly deploymentName?: string
  readonly topic?: Resource
  readonly group?: Resource
}

/** The subscriptions of each client. */
export interface DescribeSubscriptionResponse {
  readonly status: Status | null
  readonly clientSubscriptionInfo: readonly ClientSubscriptionInfo[]
}

/** One client and one of its subscriptions. */
export interface ClientSubscriptionInfo {
  readonly clientInfo: ClientInfo | null
  readonly subscriptionInfo: SubscriptionInfo | null
}

/** Removes a subscription. */
export interface DeleteSubscriptionRequest {
  readonly deploymentName?: string
  readonly topic: Resource | null
  readonly group: Resource | null
  readonly expression: FilterExpression | null
}

/** Whether the subscription was removed. */
export interface DeleteSubscriptionResponse {
  readonly status: Status | null
}

/** Asks how much a group has still to consume. */
export interface DescribeGroupAccumulationRequest {
  readonly deploymentName?: string
  readonly group: Resource | null
  readonly topics: readonly Resource[]
  readonly liteTopic?: string
}

/** The backlog as a whole, by topic and by lite topic. */
export interface DescribeGroupAccumulationResponse {
  readonly status: Status | null
  readonly accumulation: GroupAccumulation | null
  readonly topicAccumulation: Readonly<Record<string, GroupAccumulation>>
  readonly liteTopicAccumulation: Readonly<Record<string, GroupAccumulation>>
}

/** A backlog. */
export interface GroupAccumulation {
  readonly inflightMessages: number
  readonly readyMessages: number
  readonly accumulation: number
  readonly deliverDelayTime: Duration | null
  readonly lastConsumeTimestamp: number
}

/** Asks which times the queues of topics cover. */
export interface QueryTimeSpanRequest {
  readonly deploymentName?: string
  readonly group: Resource | null
  readonly topics: readonly Resource[]
}

/** One entry for each queue. */
export interface QueryTimeSpanResponse {
  readonly status: Status | null
  readonly queueTimeSpanList: readonly QueueTimeSpan[]
}

/** Times in milliseconds since 1970. */
export interface QueueTimeSpan {
  readonly messageQueue: MessageQueue | null
  readonly minTimestamp: number
  readonly maxTimestamp: number
  readonly consumeTimestamp: number
  readonly delayTimeMs: number
}

/** Moves a group to a time. */
export interface ResetGroupOffsetRequest {
  readonly deploymentName?: string
  readonly group: Resource | null
  readonly topic: Resource | null
  readonly resetTimestamp: Timestamp | null
}

/** Whether the group was moved. */
export interface ResetGroupOffsetResponse {
  readonly status: Status | null
}

/** Asks for the connected clients of a group. */
export interface ListConsumerConnectionRequest {
  readonly deploymentName?: string
  readonly group: Resource | null
  readonly topic?: Resource
  readonly liteTopic?: string
}

/** The connected clients. */
export interface ListConsumerConnectionResponse {
  readonly status: Status | null
  readonly clientInfo: readonly ClientInfo[]
}

/** The state of a queue inside a consumer. */
export interface ProcessQueueInfo {
  readonly commitOffset: number
  readonly cachedMsgMinOffset: number
  readonly cachedMsgMaxOffset: number
  readonly cachedMsgCount: number
  readonly cachedMsgSizeInMib: number
  readonly transactionMsgMinOffset: number
  readonly transactionMsgMaxOffset: number
  readonly transactionMsgCount: number
  readonly locked: boolean
  readonly tryUnlockTimes: number
  readonly lastLockTimestamp: number
  readonly dropped: boolean
  readonly lastPullTimestamp: number
  readonly lastConsumeTimestamp: number
}

/** A queue and its state. */
export interface MessageQueueItem {
  readonly messageQueue: MessageQueue | null
  readonly processQueueInfo: ProcessQueueInfo | null
}

/** Times in milliseconds and rates a second. */
export interface ConsumeStatus {
  readonly receiveRt: number
  readonly receiveTps: number
  readonly consumeRt: number
  readonly consumeOkTps: number
  readonly consumeFailedTps: number
  readonly consumeFailedMsgs: number
}

/** What a consumer tells about itself. */
export interface ConsumerRunningInfo {
  readonly properties: Readonly<Record<string, string>>
  readonly subscriptions: Readonly<Record<string, FilterExpression>>
  readonly messageQueueTable: readonly MessageQueueItem[]
  readonly consumeStatusTable: Readonly<Record<string, ConsumeStatus>>
}

/** Asks a consumer about itself. */
export interface GetConsumerRunningInfoRequest {
  readonly deploymentName?: string
  readonly group: Resource | null
  readonly clientId: string
}

/** What the broker knows about the consumer. */
export interface GetConsumerRunningInfoResponse {
  readonly status: Status | null
  readonly consumerRunningInfo: ConsumerRunningInfo | null
}

/** Asks a client for its stacks. */
export interface PrintThreadStackTraceRequest {
  readonly deploymentName?: string
  readonly clientId: string
  readonly group: Resource | null
}

/** The stacks of the client. */
export interface PrintThreadStackTraceResponse {
  readonly status: Status | null
  readonly threadStackTrace?: string
}

/** Has a consumer try one message. */
export interface VerifyMessageRequest {
  readonly deploymentName?: string
  readonly clientId: string
  readonly group: Resource | null
  readonly topic: Resource | null
  readonly messageId: string
}

/** Whether the consumer could do it. */
export interface VerifyMessageResponse {
  readonly status: Status | null
}

/** Looks messages up, in pages or by scrolling. */
export interface ListMessageRequest {
  readonly deploymentName?: string
  readonly topic: Resource | null
  readonly maxMessageNums: number
  readonly beginTimestamp: Timestamp | null
  readonly endTimestamp: Timestamp | null
  /** The field of the oneof that is set. */
  readonly searchKey?: 'messageId' | 'messageKey' | 'subscription' | 'liteTopic'
  readonly messageId?: string
  readonly messageKey?: string
  readonly subscription?: string
  readonly liteTopic?: string
  readonly scrollId?: string
  readonly pageNum?: number
  readonly pageSize?: number
  readonly brokerName?: string
  readonly queueId?: number
}

/** One page of messages. */
export interface ListMessageResponse {
  readonly status: Status | null
  readonly messages: readonly Message[]
  readonly scrollId: string
}

/** Sends a message without being a client. */
export interface AdminSendMessageRequest {
  readonly deploymentName?: string
  readonly topic: Resource | null
  readonly tag?: string
  readonly key?: string
  readonly body: Uint8Array
  readonly userProperties: Readonly<Record<string, string>>
  readonly systemProperties?: SystemProperties
  readonly extInfo: Readonly<Record<string, string>>
}

/** The id of the stored message. */
export interface AdminSendMessageResponse {
  readonly status: Status | null
  readonly messageId: string
}

/** Every member of every group offers these calls. */
export type ApacheAdminCalls = {
  readonly ChangeLogLevel: { readonly request: ChangeLogLevelRequest; readonly response: ChangeLogLevelResponse }
  readonly DescribeTopicStatus: { readonly request: DescribeTopicStatusRequest; readonly response: DescribeTopicStatusResponse }
  readonly ListSubscription: { readonly request: ListSubscriptionRequest; readonly response: ListSubscriptionResponse }
  readonly DescribeSubscription: { readonly request: DescribeSubscriptionRequest; readonly response: DescribeSubscriptionResponse }
  readonly DeleteSubscription: { readonly request: DeleteSubscriptionRequest; readonly response: DeleteSubscriptionResponse }
  readonly DescribeGroupAccumulation: { readonly request: DescribeGroupAccumulationRequest; readonly response: DescribeGroupAccumulationResponse }
  readonly ListConsumerConnection: { readonly request: ListConsumerConnectionRequest; readonly response: ListConsumerConnectionResponse }
  readonly ResetGroupOffset: { readonly request: ResetGroupOffsetRequest; readonly response: ResetGroupOffsetResponse }
  readonly QueryMessage: { readonly request: ListMessageRequest; readonly response: ListMessageResponse }
  readonly PrintThreadStackTrace: { readonly request: PrintThreadStackTraceRequest; readonly response: PrintThreadStackTraceResponse }
  readonly VerifyMessage: { readonly request: VerifyMessageRequest; readonly response: VerifyMessageResponse }
  readonly AdminSendMessage: { readonly request: AdminSendMessageRequest; readonly response: AdminSendMessageResponse }
  readonly GetConsumerRunningInfo: { readonly request: GetConsumerRunningInfoRequest; readonly response: GetConsumerRunningInfoResponse }
  readonly GetTopicRoute: { readonly request: GetTopicRouteRequest; readonly response: GetTopicRouteResponse }
  readonly QueryTimeSpan: { readonly request: QueryTimeSpanRequest; readonly response: QueryTimeSpanResponse }
  readonly GetProxyRuntimeStats: { readonly request: GetProxyRuntimeStatsRequest; readonly response: ProxyRuntimeStats }
}
