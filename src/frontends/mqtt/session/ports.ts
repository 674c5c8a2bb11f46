/** What a connection needs of access control. The simulator supplies its own. */
import type { Peer } from '../../../core/holder/ports.ts'
import type { Content, ConnectPacket, Fault } from '../codec/packets.ts'

/** Authenticates a client. `clientId` is the assigned one if the client gave none. `allowsPlaintext`: a secret key needs no TLS. */
export type Authenticate = (
  packet: ConnectPacket,
  clientId: string,
  peer: Peer,
  allowsPlaintext?: boolean,
) => Promise<Permissions | Fault>

/** What one client may do under the current users and quotas. Each check returns a fault, or `undefined` if it passes. */
export interface Permissions {
  /** The owner of the session; empty without access control. */
  readonly user: string
  /**
   * True while the member may have missed a revocation, or the user exceeds its request rate. The connection then reads
   * and delivers nothing.
   */
  readonly isSuspended: boolean
  /** Charges the estimated size of a request to the rate of a user who has neither Pub nor Sub. */
  pace(bytes: number): void
  /** Checks the permission for one PUBLISH, and charges the quotas. */
  admit(name: string, content: Content): Fault | undefined
  /** The least time until the rate quotas admit a PUBLISH. */
  quotaWaitMs(name: string): number
  willFault(name: string): Fault | undefined
  /** `text` may start with `$share/`. */
  subscribeFault(text: string): Fault | undefined
  /**
   * Called each second and before deliveries. A fault ends the connection. Calls `changed` if `subscribeFault` may now give
   * other answers.
   */
  review(will: string | undefined, changed: () => void): Fault | undefined
  close(): void
}
