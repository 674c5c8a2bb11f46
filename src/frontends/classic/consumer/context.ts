/** What the handlers of classic consumers work with, and the checks that they share. */
import { confirmGroup, wouldCreateGroup } from '../../../broker/api/catalog.ts'
import type { QueueName } from '../../../broker/api/delivery.ts'
import type { Broker } from '../../../broker/api/lifecycle.ts'
import type { QueueView } from '../../../broker/api/state.ts'
import { onGroup, onTopic, type Permission } from '../../../auth/permission.ts'
import type { ReplyMemory } from '../../../base/memory/memory-port.ts'
import type { Clock, Logger } from '../../../base/ports.ts'
import type { Signal } from '../../../base/signal.ts'
import type { FollowerDeliveries } from '../../../messaging/path/follower-deliveries.ts'
import type { TopicRoutes } from '../../../routing/groups/api.ts'
import type { ReadCounts } from '../../../routing/groups/read-counts.ts'
import type { Call, Command, Members } from '../api.ts'
import { integerField, textField } from '../codec/fields.ts'
import type { ClassicClients } from '../session/classic-clients.ts'

/** The time for an election and the answer, beside the time that a pull or pop waits. Clients allow 10 s. */
export const ANSWER_MS = 8_000

export interface ConsumerContext {
  readonly broker: Broker
  readonly clients: ClassicClients
  readonly members: Members
  /** The server's byte budget. */
  readonly budget: { replyMemory(signal: Signal, owner: string): ReplyMemory } | undefined
  /** Lets followers encode answers from their own logs. If absent, the leader encodes every answer. */
  readonly deliveries?: FollowerDeliveries
  readonly cluster: string
  readonly brokerName: string
  readonly routes: TopicRoutes
  readonly readCounts: ReadCounts
  /** The store host of records, from `addressBytes`. */
  readonly storeAddress: () => Uint8Array
  /** Who keeps broker id 0 reachable: the members (`remoting.failover`), or a load balancer (`remoting.stableAddress`). */
  readonly stableAddressKind?: 'members' | 'external' | undefined
  readonly delayLevelsMs: readonly number[]
  readonly clock: Clock
  readonly logger: Logger
}

/** The queue that the header names. */
export function queueNameOf(command: Command): QueueName {
  return { topic: textField(command, 'topic'), queueId: integerField(command, 'queueId') }
}

/** The queue in this member's applied state. */
export function queueViewOf({ machine }: Broker, { topic, queueId }: QueueName): QueueView | undefined {
  const number = machine.topic(topic)?.queues[queueId]
  return number === undefined ? undefined : machine.queue(number)
}

/** Sub on the topic and on the consumer group that the header names. */
export function consumes(command: Command): Permission[] {
  return [onTopic(textField(command, 'topic'), 'Sub'), onGroup(textField(command, 'consumerGroup'), 'Sub')]
}

/** Throws GROUP_NOT_FOUND if the call would create the group although its user lacks Create. */
export async function requireMayUseGroup(broker: Broker, call: Call, group: string): Promise<void> {
  if (wouldCreateGroup(broker.machine, call, group))
    await confirmGroup(broker.machine, broker.names.confirm(), group)
}
