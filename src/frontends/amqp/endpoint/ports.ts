/** What a connection needs of access control. The simulator supplies its own. */
import type { Source } from '../../../broker/api/amqp.ts'
import type { StreamPeer } from '../../../rpc/streams/client-stream.ts'

/** An AMQP `error`, for example with the condition `amqp:unauthorized-access`. */
export interface Fault {
  readonly condition: string
  readonly description: string
}

/** Begins the authentication of one connection. With `allowsPlaintext`, a password is accepted without TLS. */
export type Authenticate = (peer: StreamPeer, allowsPlaintext?: boolean) => Authentication

export interface Authentication {
  /** The SASL mechanisms to offer, the strongest first. */
  readonly mechanisms: readonly string[]
  /** Answers `sasl-init`. A client that skips SASL counts as `ANONYMOUS`. */
  start(mechanism: string, response: Uint8Array | undefined): Promise<SaslStep>
  /** Answers `sasl-response`. */
  next(response: Uint8Array): Promise<SaslStep>
}

export type SaslStep =
  | { readonly type: 'challenge'; readonly data: Uint8Array }
  | { readonly type: 'passed'; readonly data: Uint8Array | undefined; readonly permissions: Permissions }
  | { readonly type: 'failed'; readonly isTransient: boolean; readonly text: string }

/** What one client may do under the current users and quotas. Each check returns a fault, or `undefined` if it passes. */
export interface Permissions {
  /** The name of the authenticated user; empty without access control. */
  readonly user: string
  /**
   * True while the member may have missed a revocation, or the user exceeds its request rate. The connection then reads
   * and delivers nothing.
   */
  readonly isSuspended: boolean
  /** Charges the estimated size of a request to the rate of a user who has neither Pub nor Sub. */
  pace(bytes: number): void
  /** Checks the target of a sending client. */
  targetFault(address: string): Fault | undefined
  /** The least time until the rate quotas admit a message to this address; 0 if they do now. */
  quotaWaitMs(address: string): number
  /** Checks one message, and charges the quotas. */
  admit(address: string, bytes: number): Fault | undefined
  sourceFault(source: Source, containerId: string): Fault | undefined
  /** Called each second and before deliveries, with the sources of the attached links. */
  review(sources: () => Iterable<Source>, containerId: string): Fault | undefined
  close(): void
}
