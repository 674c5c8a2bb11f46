/** What a connection needs of access control. The simulator supplies its own. */
import type { Peer } from '../../core/holder/ports.ts'
import type { Content, ConnectPacket, Fault } from '../codec/packets.ts'

/** Authenticates a client. `clientId` is the assigned one if the client gave none. */
export type Authenticate = (
  packet: ConnectPacket,
  clientId: string,
  peer: Peer,
) => Promise<Permissions | Fault>

/** What one client may do, under the users and quotas of the moment. Each check returns why it may not. */
export interface Permissions {
  /** The owner of the session; empty without access control. */
  readonly user: string
  /** The member may have missed a revocation, or the user is being paced. Meanwhile nothing is read or delivered. */
  readonly isSuspended: boolean
  /** Charges the estimated size of a request to the rate of a user who has neither Pub nor Sub. */
  pace(bytes: number): void
  /** Also charges the quotas. */
  admit(name: string, content: Content): Fault | undefined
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
