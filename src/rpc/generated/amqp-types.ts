/**
 * @generated from proto/dledger/v1/amqp.proto by scripts/proto-types.mjs. Do not edit; run `npm run generate`.
 */

/**
 * The connections, queues and subscriptions of AMQP 1.0 and JMS clients, on the client port of every member. The leader
 * of the home group answers, and a read reflects everything that was acknowledged before it. Errors as in
 * dledger.v1.Admin: CLIENT_NOT_FOUND and GROUP_NOT_FOUND say that no connection or no subscription has the id.
 *
 * A backlog counts the messages that wait for a consumer, including those that a selector will skip. Messages in flight
 * were given to a connection, which has not settled them.
 */
export type AmqpCalls = {
  readonly GetSummary: { readonly request: AmqpSummaryRequest; readonly response: AmqpSummary }
  readonly ListConnections: { readonly request: ListAmqpConnectionsRequest; readonly response: AmqpConnectionList }
  readonly GetConnection: { readonly request: AmqpIdRequest; readonly response: AmqpConnectionDetail }
  /** The temporary queues, the queues that have had a consumer, and the unread topics that appear to be queues. */
  readonly ListQueues: { readonly request: ListAmqpBacklogsRequest; readonly response: AmqpQueueList }
  /** The durable and the shared subscriptions. */
  readonly ListSubscriptions: { readonly request: ListAmqpBacklogsRequest; readonly response: AmqpSubscriptionList }
  /** Its messages in flight are redelivered, and its temporary destinations are deleted. */
  readonly Disconnect: { readonly request: AmqpIdRequest; readonly response: AmqpDisconnectResponse }
  /** Closes its consumers, and deletes its backlog. */
  readonly DeleteSubscription: { readonly request: AmqpIdRequest; readonly response: DeleteAmqpSubscriptionResponse }
}

export type AmqpSummaryRequest = Readonly<Record<string, never>>

export interface AmqpSummary {
  /** The home group, which stores the state of AMQP. */
  readonly brokerGroup: string
  readonly connections: number
  /** The links on which clients receive. */
  readonly links: number
  /** Without the temporary ones. */
  readonly queues: number
  readonly subscriptions: number
  /** Temporary queues and topics. */
  readonly temporaries: number
  /** Of all queues and subscriptions. */
  readonly backlog: number
  readonly inFlight: number
  /** The members that have connections, by name. */
  readonly members: readonly AmqpMember[]
}

export interface AmqpMember {
  /** BROKER_GROUP/ID. */
  readonly member: string
  readonly connections: number
}

/** An empty field selects every connection. The order is by container id. */
export interface ListAmqpConnectionsRequest {
  /** A part of the container id, the user or the address. */
  readonly contains: string
  readonly user: string
  /** BROKER_GROUP/ID. */
  readonly member: string
  /** 0 is 100; at most 1,000. */
  readonly limit: number
  /** The `next` of the previous page. */
  readonly cursor: string
}

export interface AmqpConnectionList {
  readonly connections: readonly AmqpConnection[]
  /** The matches on all pages. */
  readonly total: number
  /** Empty on the last page. */
  readonly next: string
}

export interface AmqpConnection {
  readonly id: number
  /** The JMS client id. */
  readonly containerId: string
  /** Empty without access control. */
  readonly user: string
  /** BROKER_GROUP/ID. */
  readonly member: string
  readonly address: string
  readonly sinceMs: number
  readonly linkCount: number
  readonly temporaryCount: number
  readonly inFlight: number
}

export interface AmqpIdRequest {
  readonly id: number
}

export interface AmqpConnectionDetail {
  readonly connection: AmqpConnection | null
  readonly links: readonly AmqpLink[]
}

/** A link on which the client receives. The log does not record the links on which it sends. */
export interface AmqpLink {
  readonly id: number
  readonly address: string
  /** "queue", "browser", "topic" or "subscription". */
  readonly mode: string
  /** The name of the subscription, in that mode. */
  readonly subscription: string
  readonly selector: string
  readonly noLocal: boolean
}

export interface ListAmqpBacklogsRequest {
  /** A part of the address, or of a subscription's name or container id; empty for all. */
  readonly contains: string
  /** Otherwise the order is by the address of a queue, or the name of a subscription. */
  readonly largestBacklogFirst: boolean
  /** As in ListAmqpConnectionsRequest. */
  readonly limit: number
  readonly cursor: string
}

export interface AmqpQueueList {
  readonly queues: readonly AmqpQueue[]
  readonly total: number
  readonly next: string
}

export interface AmqpQueue {
  readonly address: string
  /** Its topic and its consumer group. A temporary queue has neither. */
  readonly topic: string
  readonly group: string
  /** Without browsers. */
  readonly consumers: number
  readonly backlog: number
  readonly inFlight: number
}

export interface AmqpSubscriptionList {
  readonly subscriptions: readonly AmqpSubscription[]
  readonly total: number
  readonly next: string
}

export interface AmqpSubscription {
  readonly id: number
  readonly name: string
  /** Empty if the name belongs to no client id. */
  readonly containerId: string
  /** Its owner. Empty without access control. */
  readonly user: string
  readonly address: string
  /** Its consumer group. */
  readonly group: string
  readonly durable: boolean
  readonly shared: boolean
  readonly selector: string
  readonly noLocal: boolean
  readonly consumers: number
  readonly backlog: number
  readonly inFlight: number
}

export type AmqpDisconnectResponse = Readonly<Record<string, never>>

export type DeleteAmqpSubscriptionResponse = Readonly<Record<string, never>>
