/** What the console needs from its member process. */
import type { AccessControl } from '../../auth/access-control.ts'
import type { Clock, Logger } from '../../base/ports.ts'
import type { Messaging } from '../../messaging/service.ts'
import type { ByteBudget } from '../../rpc/limits/byte-budget.ts'
import type { Method } from '../../rpc/service.ts'
import type { SessionInfo } from './api.ts'
import type { ExposurePolicy } from './exposure.ts'

/** An open member. */
export interface ConsoleBackend {
  /** The methods of the client port, behind access control. */
  readonly methods: readonly Method[]
  readonly messaging: Pick<Messaging, 'call'>
  readonly access: AccessControl
  readonly budget: ByteBudget
}

export interface ConsoleOptions {
  /** Read for each request, because a reload can change it. */
  readonly policy: () => ExposurePolicy
  /** The open member, or the reason why there is none. */
  readonly backend: () => ConsoleBackend | string
  readonly identity: Pick<SessionInfo, 'cluster' | 'group' | 'member' | 'version'>
  /** The directory of the built page. */
  readonly filesDirectory: string
  readonly clock: Clock
  readonly logger: Logger
}
