/**
 * @generated from proto/dledger/v1/mqtt.proto by scripts/proto-types.mjs. Do not edit; run `npm run generate`.
 */

/**
 * The sessions, subscriptions and retained messages of MQTT, on the client port of every member. The leader of the
 * broker group that stores them answers, and a read reflects everything that was acknowledged before it. Errors as in
 * dledger.v1.Admin: CLIENT_NOT_FOUND says that a client id has no session.
 *
 * A backlog counts the messages that wait to be sent, once for each subscription or share. Members report their
 * deliveries periodically, so it can include messages that were sent in the last seconds.
 */
export type MqttCalls = {
  readonly GetSummary: { readonly request: MqttSummaryRequest; readonly response: MqttSummary }
  readonly ListSessions: { readonly request: ListMqttSessionsRequest; readonly response: MqttSessionList }
  readonly GetSession: { readonly request: MqttSessionRequest; readonly response: MqttSessionDetail }
  /** The distinct filters and shares. */
  readonly ListFilters: { readonly request: ListMqttFiltersRequest; readonly response: MqttFilterList }
  readonly ListRetained: { readonly request: ListMqttRetainedRequest; readonly response: MqttRetainedList }
  readonly GetRetained: { readonly request: GetMqttRetainedRequest; readonly response: MqttRetainedDetail }
  /** Asks the client's member to close its connection. The session and the will are treated as after a lost connection. */
  readonly Disconnect: { readonly request: MqttSessionRequest; readonly response: MqttDisconnectResponse }
  /** Closes the connection, publishes the will, and deletes the subscriptions with their backlog. */
  readonly DeleteSession: { readonly request: MqttSessionRequest; readonly response: DeleteMqttSessionResponse }
  /** Subscribers are not notified. A message that is retained during the call stays. */
  readonly DeleteRetained: { readonly request: DeleteMqttRetainedRequest; readonly response: DeleteMqttRetainedResponse }
}

export type MqttSummaryRequest = Readonly<Record<string, never>>

export interface MqttSummary {
  /** The broker group that stores the state of MQTT. */
  readonly brokerGroup: string
  readonly sessions: number
  readonly connected: number
  readonly subscriptions: number
  readonly filters: number
  readonly shares: number
  readonly backlog: number
  /** Sent and not yet acknowledged. */
  readonly inFlight: number
  readonly retained: number
  /** Their size in the log. */
  readonly retainedBytes: number
  /** Messages that retention removed from a backlog of QoS 1 or 2, and the time of the latest loss; 0 without one. */
  readonly lost: number
  readonly lostAtMs: number
  /** The members that have connections, by name. */
  readonly members: readonly MqttMember[]
}

export interface MqttMember {
  /** BROKER_GROUP/ID. */
  readonly member: string
  readonly connections: number
}

/** An empty field selects every session. */
export interface ListMqttSessionsRequest {
  /** A part of the client id, the user or the address. */
  readonly contains: string
  readonly user: string
  /** BROKER_GROUP/ID. */
  readonly member: string
  /** "connected", "offline", or "suspended" for sessions with a suspended subscription. */
  readonly state: string
  /** "3.1.1" or "5.0". */
  readonly version: string
  /** A filter exactly as the client subscribed to it. */
  readonly subscription: string
  /** Only sessions that have lost messages. */
  readonly lostOnly: boolean
  /** Otherwise the order is by client id. */
  readonly largestBacklogFirst: boolean
  /** 0 is 100; at most 1,000. */
  readonly limit: number
  /** The `next` of the previous page. */
  readonly cursor: string
}

export interface MqttSessionList {
  readonly sessions: readonly MqttSession[]
  /** The matches on all pages. */
  readonly total: number
  /** Empty on the last page. */
  readonly next: string
}

export interface MqttSession {
  readonly clientId: string
  /** Empty without access control. */
  readonly user: string
  readonly connected: boolean
  /** BROKER_GROUP/ID; empty while it is offline. */
  readonly member: string
  /** The address and the version, "3.1.1" or "5.0", of the last connection. */
  readonly address: string
  readonly version: string
  /** Since when it is connected or offline. */
  readonly sinceMs: number
  /** The Session Expiry Interval. */
  readonly expiryMs: number
  /** When an offline session ends; 0 while it is connected. Time without a leader postpones it. */
  readonly expiresAtMs: number
  readonly will: MqttWill | null
  readonly subscriptionCount: number
  /** Without the messages that a share has not yet assigned. */
  readonly backlog: number
  readonly inFlight: number
  readonly lost: number
  /** The subscriptions that keep their messages and deliver none, because the user or a permission is missing. */
  readonly suspendedCount: number
}

export interface MqttWill {
  readonly name: string
  readonly retained: boolean
  readonly delayMs: number
}

export interface MqttSessionRequest {
  readonly clientId: string
}

export interface MqttSessionDetail {
  readonly session: MqttSession | null
  readonly subscriptions: readonly MqttSubscription[]
}

export interface MqttSubscription {
  /** With $share/NAME/ if it is shared. */
  readonly filter: string
  readonly qos: number
  readonly noLocal: boolean
  readonly retainAsPublished: boolean
  /** The Subscription Identifier, or 0. */
  readonly identifier: number
  readonly backlog: number
  readonly inFlight: number
  /** Why the subscription is suspended; empty if it is not. */
  readonly suspension: string
}

export interface ListMqttFiltersRequest {
  /** A part of the filter; empty for all. */
  readonly contains: string
  /** Otherwise the order is by filter. */
  readonly largestBacklogFirst: boolean
  /** As in ListMqttSessionsRequest. */
  readonly limit: number
  readonly cursor: string
}

export interface MqttFilterList {
  readonly filters: readonly MqttFilter[]
  readonly total: number
  readonly next: string
}

/** A share, or the subscriptions of a filter that are not shared. */
export interface MqttFilter {
  /** With $share/NAME/ if it is shared. */
  readonly filter: string
  /** NAME; empty if it is not shared. */
  readonly share: string
  readonly subscriptions: number
  /** Those whose session has a connection. */
  readonly connected: number
  readonly backlog: number
}

export interface ListMqttRetainedRequest {
  /** An MQTT filter. Empty for all, including the names that start with $. */
  readonly filter: string
  /** As in ListMqttSessionsRequest. The order is by name. */
  readonly limit: number
  readonly cursor: string
}

export interface MqttRetainedList {
  readonly messages: readonly MqttRetained[]
  readonly total: number
  readonly next: string
}

export interface MqttRetained {
  readonly name: string
  readonly publishedAtMs: number
  /** 0 if it does not expire. */
  readonly expiresAtMs: number
  /** Its size in the log. */
  readonly storedBytes: number
}

export interface GetMqttRetainedRequest {
  readonly name: string
}

export interface MqttRetainedDetail {
  /** Absent if the name has no retained message. */
  readonly message: MqttRetained | null
  /** Of the publisher. */
  readonly clientId: string
  readonly qos: number
  readonly contentType: string
  readonly userProperties: readonly MqttUserProperty[]
  readonly payload: Uint8Array
}

export interface MqttUserProperty {
  readonly name: string
  readonly value: string
}

export interface MqttDisconnectResponse {
  /** False if the session was offline. */
  readonly wasConnected: boolean
}

export type DeleteMqttSessionResponse = Readonly<Record<string, never>>

export interface DeleteMqttRetainedRequest {
  /** An MQTT filter. */
  readonly filter: string
  /** Only counts the messages. */
  readonly dryRun: boolean
}

export interface DeleteMqttRetainedResponse {
  readonly messages: number
}
