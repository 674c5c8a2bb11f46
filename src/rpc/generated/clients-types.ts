/**
 * @generated from proto/dledger/v1/clients.proto by scripts/proto-types.mjs. Do not edit; run `npm run generate`.
 */

import type {
  Coverage,
} from './admin-types.ts'

/**
 * The programs that are connected to a broker group, on the client port of every member: every member answers for all
 * clients, wherever their telemetry streams are. Errors as in dledger.v1.Admin: CLIENT_NOT_FOUND says that no member
 * that can be reached has the client, TIMEOUT that it did not answer.
 *
 * On a member of a joined cluster, calls act on all broker groups or on `broker_groups`, as in dledger.v1.Admin.
 */
export type ClientsCalls = {
  readonly List: { readonly request: ListClientsRequest; readonly response: ClientList }
  /** Where the client's threads are, as its library tells it. */
  readonly Stack: { readonly request: ClientRequest; readonly response: ClientStack }
  /** Has a consumer try one message, and tells what came of it. Nothing is acknowledged. */
  readonly Verify: { readonly request: VerifyMessageRequest; readonly response: VerifyMessageResponse }
  /** Tells a client to connect anew. Java and Node obey; nobody answers. */
  readonly Reconnect: { readonly request: ClientRequest; readonly response: ReconnectResponse }
}

export interface ListClientsRequest {
  /** Each empty for all: only consumers of this group, only clients that publish or read this topic. */
  readonly group: string
  readonly topic: string
  /** Only consumers that subscribe to this lite topic of the topic. */
  readonly liteTopic: string
  /** The broker groups to act on; empty for all. */
  readonly brokerGroups: readonly string[]
  /** Each unset for all. A member of version 0.2 ignores these four. */
  readonly protocol?: string
  readonly clientId?: string
  /** A part of the client id or the address, in any case. */
  readonly contains?: string
  /** producer, consumer, or grouped for a consumer in a consumer group. */
  readonly role?: string
}

export interface ClientSubscription {
  /** Empty for a temporary destination, and for an MQTT filter that names no topic. `expression` then has its name. */
  readonly topic: string
  /** As in apache.rocketmq.v2.FilterType: 1 TAG, 2 SQL. */
  readonly expressionType: number
  readonly expression: string
}

export interface ConnectedClient {
  readonly clientId: string
  /** producer, push, simple, pull, lite push or lite simple. With MQTT and AMQP: consumer if it subscribes, else producer. */
  readonly kind: string
  /** Of the library. */
  readonly language: string
  readonly version: string
  /** Where it is, host:port, and what it calls its host. */
  readonly address: string
  readonly hostname: string
  /** The member that has its stream. */
  readonly memberId: number
  /** Of a consumer. */
  readonly group: string
  readonly subscriptions: readonly ClientSubscription[]
  /** Of a producer. */
  readonly topics: readonly string[]
  readonly connectedMs: number
  /** Since it was heard of last on its stream or by a heartbeat. 0 with MQTT and AMQP. */
  readonly silentMs: number
  /** Of a consumer of lite topics: those that it subscribes to, the first 100 of them, and how many they are. */
  readonly liteTopics: readonly string[]
  readonly liteTopicCount: number
  /** Only from a group that has joined a cluster. */
  readonly brokerGroup?: string
  /** grpc, remoting, http, mqtt or amqp. A classic client is listed once as a producer and once for each of its consumer groups. */
  readonly protocol?: string
  /** Only with AMQP: the id of the connection in dledger.v1.Amqp and in traces. */
  readonly connectionId?: number
  /** Only with gRPC: a consumer that keeps no stream, as those of dledger's own clients. It is listed by its recent calls. */
  readonly isSessionless?: boolean
}

export interface ClientList {
  readonly clients: readonly ConnectedClient[]
  /** Sentences about groups whose members do not subscribe to the same. */
  readonly warnings: readonly string[]
  /** Members that did not answer: their clients are missing here. */
  readonly unreachable: readonly number[]
  /** Only from a group that has joined a cluster. */
  readonly coverage?: Coverage
  /** The matching clients that are not listed. MQTT and AMQP each list at most 1,000 clients and 1 MiB. */
  readonly omitted: readonly OmittedClients[]
  /** Only for a request with `group`: what its consumers were refused in the last minute. The group need not exist. */
  readonly refusals: readonly ConsumerRefusal[]
}

export interface ConsumerRefusal {
  /** Empty if the consumer is not authenticated. */
  readonly user: string
  /** The IP address of the consumer. */
  readonly address: string
  /** The error code, such as FORBIDDEN or GROUP_NOT_FOUND, and the message. */
  readonly code: string
  readonly reason: string
  readonly ageMs: number
}

export interface OmittedClients {
  /** Empty for clients without a consumer group. */
  readonly group: string
  readonly count: number
}

export interface ClientRequest {
  readonly clientId: string
  /** The broker groups to act on; empty for all. */
  readonly brokerGroups: readonly string[]
}

export interface ClientStack {
  readonly text: string
}

export interface VerifyMessageRequest {
  readonly clientId: string
  /** Where the message stands. */
  readonly topic: string
  readonly queueId: number
  readonly offset: number
  /** The broker group that holds the message; can be empty if only one holds the topic. */
  readonly brokerGroups: readonly string[]
  /** Between broker groups only: return the stored message instead of verifying it. */
  readonly readOnly?: boolean
  /** Between broker groups only: the message, as another group stores it. */
  readonly stored?: Uint8Array
}

export interface VerifyMessageResponse {
  /** As in apache.rocketmq.v2.Code: 20000 it was consumed, 60000 it would come again. */
  readonly code: number
  readonly message: string
  /** The answer to `read_only`. */
  readonly stored?: Uint8Array
}

export type ReconnectResponse = Readonly<Record<string, never>>
