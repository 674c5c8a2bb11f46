/** The permissions that the links and messages of one AMQP client need. */
import { onGroup, onTopic, type Permission } from '../../../auth/permission.ts'
import type { Principal } from '../../../auth/principal.ts'
import { isTemporaryAddress, subscriptionGroupName, topicOfAddress } from '../../../base/amqp/names.ts'
import type { Source } from '../../../broker/api/amqp.ts'
import { type AccessContext, type AccessFault, ClientAccess } from '../../../core/holder/client-access.ts'
import type { Fault, Permissions } from '../endpoint/ports.ts'

const CONDITIONS: Readonly<Record<AccessFault['reason'], string>> = {
  notAuthorized: 'amqp:unauthorized-access',
  busy: 'amqp:connection:forced',
  quotaExceeded: 'amqp:resource-limit-exceeded',
}

export class ClientPermissions implements Permissions {
  readonly #context: AccessContext
  readonly #access: ClientAccess

  constructor(context: AccessContext, host: string, principal: Principal | undefined) {
    this.#context = context
    this.#access = new ClientAccess(context, { host, hasSecret: true }, principal)
  }

  get user(): string {
    return this.#access.user
  }

  get isSuspended(): boolean {
    return this.#access.isSuspended
  }

  pace(bytes: number): void {
    this.#access.pace(bytes)
  }

  targetFault(address: string): Fault | undefined {
    return faultOf(this.#access.check('amqp/attach', toSend(address)))
  }

  quotaWaitMs(address: string): number {
    return this.#context.quotas.isAnySet ? this.#access.quotaWaitMs(chargedTopic(address)) : 0
  }

  admit(address: string, bytes: number): Fault | undefined {
    const fault = this.#access.checkPublish('amqp/transfer', address, toSend)
    if (fault !== undefined || !this.#context.quotas.isAnySet) return faultOf(fault)
    return faultOf(this.#access.charge(chargedTopic(address), bytes))
  }

  sourceFault(source: Source, containerId: string): Fault | undefined {
    return faultOf(this.#access.check('amqp/attach', toReceive(source, containerId)))
  }

  review(sources: () => Iterable<Source>, containerId: string): Fault | undefined {
    const needs = (): Permission[] => [...sources()].flatMap((source) => toReceive(source, containerId))
    return faultOf(this.#access.review('amqp/connection', needs))
  }

  close(): void {
    this.#access.close()
  }
}

function chargedTopic(address: string): string | undefined {
  return isTemporaryAddress(address) ? undefined : topicOfAddress(address)
}

function toSend(address: string): Permission[] {
  return isTemporaryAddress(address) ? [] : [onTopic(topicOfAddress(address), 'Pub')]
}

/** A temporary destination needs no permission, because the store lets only the connection that created it read from it. */
function toReceive({ address, subscription }: Source, containerId: string): Permission[] {
  const needs = isTemporaryAddress(address) ? [] : [onTopic(topicOfAddress(address), 'Sub')]
  if (subscription === undefined || isTemporaryAddress(address)) return needs
  // The owner needs no check here, because the store refuses the subscription of another user.
  const origin = { isJms: true, topics: [topicOfAddress(address)], owner: '' }
  return [...needs, { ...onGroup(subscriptionGroupName(subscription, containerId), 'Sub'), origin }]
}

function faultOf(fault: AccessFault | undefined): Fault | undefined {
  return fault && { condition: CONDITIONS[fault.reason], description: fault.text }
}
