/** The types of `dledger/testing`. They refer to no internal or generated type. */
import type { Credentials, ReceivedMessage } from '../client/api/client-api.ts'

/** The options of `startBroker`. An unknown option is an error. */
export interface BrokerOptions {
  /** Up to 1,000 topics to create, as `NAME` or `NAME:TYPE`, for example `payments:FIFO`. */
  readonly topics?: readonly string[] | undefined
  /** The number of members. Default: 1. */
  readonly nodes?: 1 | 3 | undefined
  /** Configuration keys of every member, for example `{ 'retention.hours': 1 }`. The test's `DLEDGER_*` variables have no effect. */
  readonly set?: Readonly<Record<string, string | number | boolean>> | undefined
  /** The address to listen on. Default: 127.0.0.1. */
  readonly host?: string | undefined
  /** Turns authentication on, with this super user. */
  readonly credentials?: Credentials | undefined
  /** Aborting it stops the broker, also during the start. */
  readonly signal?: AbortSignal | undefined
}

/** The id of a member, from 1, or the member that `leader()` returns. */
export type Member = number | 'leader'

/** A running broker. Its addresses never change, and the URLs are those of member 1. */
export interface TestBroker extends AsyncDisposable {
  /** The `host:port` of each member, for gRPC clients. */
  readonly endpoints: readonly [string, ...string[]]
  /** The `host:port` for classic clients. */
  readonly nameServer: string
  readonly http: string
  readonly mqtt: string
  readonly amqp: string
  readonly console: string

  /**
   * Lists a topic's messages, oldest first, including those that were consumed and those that are not due yet. The list has
   * every send that was acknowledged before the call, also while one of three members is down or isolated.
   */
  messages(topic: string): Promise<ListedMessage[]>
  /**
   * Waits until the consumer group has subscribed, and has no message that is undelivered, in flight or awaiting a retry. Dead
   * letters and delayed messages that are not due do not count. The retries of a classic group count for each of its topics.
   */
  caughtUp(group: string, options?: CaughtUpOptions): Promise<void>
  /**
   * Makes the delayed messages and the retries of one topic, or of all topics, due now. They can then no longer be recalled.
   * A message that a consumer has received and not answered stays invisible, except after a restart of the leader. A change of
   * the invisible time counts as a retry, unless it repeats the time of the receive after at least a quarter of that time.
   */
  makeDue(topic?: string): Promise<void>
  /** Deletes all data, ends all faults, and creates the topics of `topics` again. */
  reset(): Promise<void>

  /** Waits for a leader that reaches a majority, and returns its id. */
  leader(): Promise<number>
  /** Ends a member, which stays down until `restart`. Returns its id. */
  kill(member: Member): Promise<number>
  /** Starts a member again with its data, whether it is down or running. Returns its id. */
  restart(member: Member): Promise<number>
  /** Starts the members that are down. If none is, restarts each member in turn. */
  restart(): Promise<void>
  /** Freezes the process of a member until `heal`. Returns its id. Needs `nodes: 3`. */
  pause(member: Member): Promise<number>
  /** Cuts a member off from the others until `heal`. Clients still reach it. Returns its id. Needs `nodes: 3`. */
  isolate(member: Member): Promise<number>
  /** Restores all links, and resumes paused members. */
  heal(): Promise<void>

  /** Resolves when the processes have ended and the data is deleted. It can be called again. */
  stop(): Promise<void>
}

export interface CaughtUpOptions {
  /** Default: every topic to which the group has subscribed so far. */
  readonly topic?: string | undefined
  /** Real time, up to one hour. Default: 30,000. */
  readonly timeoutMs?: number | undefined
}

export interface ListedMessage
  extends Pick<
    ReceivedMessage,
    'messageId' | 'topic' | 'body' | 'tag' | 'keys' | 'properties' | 'messageGroup' | 'bornAt' | 'text'
  > {
  /** The delivery time that the producer asked for. */
  readonly deliverAt: Date | undefined
  /** False for a delayed message that consumers cannot receive yet. */
  readonly isDue: boolean
}
