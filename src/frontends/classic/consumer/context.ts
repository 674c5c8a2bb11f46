/** What the handlers of classic consumers work with. */
import type { AuditLog } from '../../../auth/audit-log.ts'
import type { Clock, Logger } from '../../../base/ports.ts'
import type { QueueName } from '../../../broker/api/delivery.ts'
import type { Broker } from '../../../broker/api/lifecycle.ts'
import type { Messaging } from '../../../messaging/service.ts'
import type { TopicRoutes } from '../../../routing/groups/api.ts'
import type { ReadCounts } from '../../../routing/groups/read-counts.ts'
import type { Command, Members } from '../api.ts'
import { integerField, textField } from '../codec/fields.ts'
import type { ClassicClients } from '../session/classic-clients.ts'

export interface ConsumerContext {
  readonly broker: Broker
  readonly audit: AuditLog
  readonly clients: ClassicClients
  readonly members: Members
  readonly messaging: Pick<Messaging, 'release' | 'decodedBodyBytesMax'>
  readonly cluster: string
  readonly brokerName: string
  readonly routes: TopicRoutes
  readonly readCounts: ReadCounts
  /** Who keeps broker id 0 reachable: the members (`remoting.failover`), or a load balancer (`remoting.stableAddress`). */
  readonly stableAddressKind?: 'members' | 'external' | undefined
  readonly clock: Clock
  readonly logger: Logger
}

/** The queue that the header names. */
export function queueNameOf(command: Command): QueueName {
  return { topic: textField(command, 'topic'), queueId: integerField(command, 'queueId') }
}
