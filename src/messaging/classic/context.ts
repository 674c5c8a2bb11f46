/** What the operations of classic clients work with on the leader. */
import { lookedUp, type Permission } from '../../auth/permission.ts'
import { BrokerError } from '../../base/errors.ts'
import { confirmGroup, wouldCreateGroup } from '../../broker/api/catalog.ts'
import type { QueueName } from '../../broker/api/delivery.ts'
import type { Broker } from '../../broker/api/lifecycle.ts'
import type { QueueView } from '../../broker/api/state.ts'
import type { Client } from '../caller.ts'
import type { TopicCreation, TopicCreationOptions } from './topic-creation.ts'

export interface ClassicOptions extends TopicCreationOptions {
  readonly broker: Broker
  /** The address in records and offset message ids, from `addressBytes`. */
  readonly storeAddress: () => Uint8Array
  readonly delayLevelsMs: readonly number[]
}

export interface ClassicContext extends ClassicOptions {
  readonly topics: TopicCreation
  readonly access: LookUpAccess | undefined
}

/** The part of `MessagingAccess` that decides about a resource which the leader has looked up. */
interface LookUpAccess {
  authorize(rule: { permissions(need: Permission): Permission[] }, client: Client, need: Permission): void
}

/** Throws NO_LEADER while the member is still opening. */
export function classicOf({ classic }: { readonly classic?: ClassicContext }): ClassicContext {
  if (classic === undefined)
    throw new BrokerError('NO_LEADER', 'the leader does not serve classic clients yet')
  return classic
}

/** Authorizes a resource that the request does not name. `method` names the request in the audit log. */
export function requirePermission(
  { access }: ClassicContext,
  client: Client,
  method: string,
  need: Permission,
): void {
  access?.authorize({ permissions: (one) => [lookedUp(one)] }, { ...client, method }, need)
}

/** The queue in this member's applied state. */
export function queueViewOf({ machine }: Broker, { topic, queueId }: QueueName): QueueView | undefined {
  const number = machine.topic(topic)?.queues[queueId]
  return number === undefined ? undefined : machine.queue(number)
}

/** Throws GROUP_NOT_FOUND if the call would create the group although its user lacks Create. */
export async function requireMayUseGroup(
  broker: Broker,
  call: { readonly isConfined: boolean },
  group: string,
): Promise<void> {
  if (wouldCreateGroup(broker.machine, call, group))
    await confirmGroup(broker.machine, broker.names.confirm(), group)
}
