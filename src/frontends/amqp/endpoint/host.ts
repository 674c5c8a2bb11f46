/** An open connection, as its sessions and links use it. */
import type { Source } from '../../../broker/api/amqp.ts'
import type { ConnectionMemory } from '../../../core/holder/connection-memory.ts'
import type { Task } from '../../../core/holder/work-queue.ts'
import type { FrameWriter } from './frame-writer.ts'
import type { Fault, Permissions } from './ports.ts'
import type { Requests } from './requests.ts'
import type { Reservation } from './reservation.ts'
import type { Settlements } from './settlements.ts'
import type { Shared } from './shared.ts'
import type { Transactions } from './transactions.ts'

export interface Host {
  /** The id of the connection in the log. */
  readonly connection: number
  readonly containerId: string
  /** Whether the container id is a JMS client id, which identifies Qpid JMS and its ports. */
  readonly isJms: boolean
  readonly permissions: Permissions
  readonly shared: Shared
  readonly requests: Requests
  readonly settlements: Settlements
  readonly transactions: Transactions
  readonly writer: FrameWriter
  /** Charges the state that the connection cannot do without. A shortage can end the connection. */
  readonly memory: ConnectionMemory
  /** Charges buffered messages. In a shortage, a send is refused and a delivery is read again later. */
  readonly buffers: Reservation
  /** The deliveries that wait for a session's window. */
  readonly deliveries: Reservation
  /** The source of each attached consumer link, by the link's id in the log. `fail` detaches the link. */
  readonly sources: Map<number, Source & { readonly fail: (fault: Fault) => void }>
  /** The tasks to run once when the transport is no longer blocked. */
  readonly blocked: Set<Task>
  /** Postpones the rest of the current frame's handling to the next tick at the latest. No frame is read meanwhile. */
  readonly defer: (task: Task) => void
  /** See `Sessions.review`. */
  readonly review: () => Fault | undefined
  /** Ends the connection, in a later task. */
  readonly fail: (fault: Fault) => void
}
