/** The contract between a member and a front end. `member/member.ts` has the list of front ends and calls them in order. */
import type { ClientSource } from '../admin/client-admin.ts'
import type { MemberFacts } from '../health/status/member/describe-member.ts'
import type { AccessRules } from '../auth/rule.ts'
import type { CheckRelay } from '../broker/api/delivery.ts'
import type { Family } from '../observe/prometheus.ts'
import type { CheckOptions } from '../rpc/checks/checked-methods.ts'
import type { HttpService, Method } from '../rpc/service.ts'
import type { ServerTls } from '../rpc/transport/port-gate.ts'
import type { OtherProtocol } from '../rpc/transport/server.ts'
import type { Core } from './core.ts'

/**
 * The entry point of a front end. It registers its calls between members, but opens no port and starts no timer. It runs
 * even where the protocol has no listener, because any member can become the leader and receive forwarded calls.
 */
export type OpenFrontEnd = (core: Core) => FrontEnd

export interface FrontEnd {
  /** The front end's gRPC services on the client port. */
  readonly grpc?: GrpcServices
  /** Serves the connections to the client port that are not HTTP. At most one front end has it. */
  readonly clientPortProtocol?: OtherProtocol | undefined
  /** Serves plain HTTP on the client port. At most one front end has it. */
  readonly http?: HttpService
  /** The source for client lists, consumer counts and deletion warnings. `null` if the protocol has no sessions. */
  readonly clients: ClientSource | null
  /** Checks the transactions of its producers, and passes the others to the front ends listed before it. */
  checkRelay?(others: CheckRelay): CheckRelay
  /** The front end's part of the member's status and registration. */
  facts?(): FrontEndFacts
  metrics?(): readonly Family[]

  /** A topic or consumer group has changed. */
  catalogChanged?(): void
  /** Another member of the broker group has exited or fallen silent. */
  memberLost?(): void
  /** This member has become a standby, and DNS names and load balancers lead to the active site by now. */
  dismissClients?(): void
  /** Log entries were applied. This is on the hot path. */
  applied?(): void
  /** The certificate or the TLS mode of the client port has changed. */
  setTls?(tls: ServerTls): void

  // The life cycle, in order. After a failed start, `disconnect` and `close` run without some of the earlier steps.

  /** Opens the front end's own listeners, after the client port and before the broker starts. */
  listen?(tls: ServerTls): Promise<void>
  /** The broker has started. The member becomes ready after this step. */
  start?(): Promise<void> | void
  /** Runs background work until `stop` aborts. The member awaits it only after the broker has closed. */
  run?(stop: AbortSignal): Promise<unknown>
  /** Gives its clients time to move to other members before a planned stop. `hurry` ends the wait. */
  drain?(member: StoppingMember, hurry: AbortSignal): Promise<void>
  /** Ends long polls, gives other requests `graceMs`, and closes its listeners. Leadership has been handed over. */
  disconnect?(graceMs: number): Promise<void> | void
  /** Stops the front end's remaining work. No client is connected, but the broker and the peer connections are still open. */
  close?(): Promise<void> | void
}

export type FrontEndFacts = Partial<Pick<MemberFacts, 'classic' | 'jobs' | 'securityNotes'>>

/** The member puts the request scan, access control and request metrics in front of the methods. */
export interface GrpcServices {
  /** The service names that health and reflection report. */
  readonly names: readonly string[]
  readonly methods: readonly Method[]
  /** A method without a rule is refused. */
  readonly rules: AccessRules
  /** Exceptions to the request scan. */
  readonly checks?: CheckOptions
  /** Wraps its methods to qualify names with the caller's namespace, and returns all other methods unchanged. */
  readonly withNamespaces?: (methods: readonly Method[]) => readonly Method[]
  /** The methods that are served even beyond the connection limit. */
  readonly statusPaths?: readonly string[]
  /** The methods that find the broker group of a request themselves. Other members cannot call them. */
  readonly routingPaths?: readonly string[]
}

/** What a front end can ask of its member while it drains. */
export interface StoppingMember {
  /** Reports the member as not ready, and registers it with the name servers again. */
  leaveRoutes(): void
  /** Resolves when another member leads, or after a bounded time. */
  handOver(): Promise<void>
  /** Whether the connected voters other than this member are a majority, so that clients have somewhere to go. */
  hasSuccessors(): boolean
}
