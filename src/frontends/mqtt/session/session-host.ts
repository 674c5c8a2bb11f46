/** An accepted connection, as the parts of its session use it. */
import type { Eviction } from '../../../broker/api/mqtt.ts'
import type { Dialect } from '../codec/encode.ts'
import type { Fault } from '../codec/packets.ts'
import type { ConnectionMemory } from '../../../core/holder/connection-memory.ts'
import type { Output } from '../../../core/holder/output.ts'
import type { Permissions } from './ports.ts'
import type { Requests } from './requests.ts'
import type { Shared } from './shared.ts'

export interface SessionHost {
  /** The id of the connection in the log. */
  readonly connection: number
  readonly clientId: string
  readonly host: string
  readonly dialect: Dialect
  readonly receiveMaximum: number
  /** The session outlives the connection. */
  readonly isPersistent: boolean
  /** Every subscription of a bridge has No Local and Retain As Published. */
  readonly isBridge: boolean
  readonly aliasesMax: number
  /** The topic name of the will. */
  readonly will: string | undefined
  readonly permissions: Permissions
  readonly shared: Shared
  readonly requests: Requests
  readonly output: Output
  readonly memory: ConnectionMemory
  readonly evict: (eviction: Eviction) => void
  /** `abort` and `failed` close the connection without answering its pending requests. */
  readonly abort: (fault: Fault) => void
  readonly failed: (error: unknown) => void
}
