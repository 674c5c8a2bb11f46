/** The permissions that the packets of one MQTT client need. */
import { onGroup, onMqtt, type Permission } from '../../../auth/permission.ts'
import type { Principal } from '../../../auth/principal.ts'
import { splitShare } from '../../../base/mqtt/names.ts'
import { topicOfName } from '../../../broker/api/mqtt.ts'
import type { MachineView } from '../../../broker/api/state.ts'
import { type AccessContext, type Client, ClientAccess } from '../../../core/holder/client-access.ts'
import type { Content, Fault } from '../codec/packets.ts'
import type { Permissions } from '../session/ports.ts'

export interface PermissionsContext extends AccessContext {
  readonly broker: { readonly machine: Pick<MachineView, 'topic'> }
}

export class ClientPermissions implements Permissions {
  readonly #context: PermissionsContext
  readonly #clientId: string
  readonly #access: ClientAccess

  constructor(
    context: PermissionsContext,
    client: Client & { readonly clientId: string },
    principal: Principal | undefined,
  ) {
    this.#context = context
    this.#clientId = client.clientId
    this.#access = new ClientAccess(context, client, principal)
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

  admit(name: string, { payload, properties }: Content): Fault | undefined {
    const { quotas } = this.#context
    const fault = this.#access.checkPublish('mqtt/PUBLISH', name, this.#toPublish)
    if (fault !== undefined || !quotas.isAnySet) return fault
    return this.#access.charge(
      this.#topicOf(name),
      payload.length + properties.length + Buffer.byteLength(name),
    )
  }

  quotaWaitMs(name: string): number {
    return this.#context.quotas.isAnySet ? this.#access.quotaWaitMs(this.#topicOf(name)) : 0
  }

  willFault(name: string): Fault | undefined {
    return this.#access.check('mqtt/WILL', this.#toPublish(name))
  }

  subscribeFault(text: string): Fault | undefined {
    return this.#access.check('mqtt/SUBSCRIBE', toSubscribe(text, this.#clientId))
  }

  review(will: string | undefined, changed: () => void): Fault | undefined {
    return this.#access.review('mqtt/SESSION', () => {
      changed()
      return will === undefined ? [] : this.#toPublish(will)
    })
  }

  close(): void {
    this.#access.close()
  }

  #topicOf(name: string): string {
    return topicOfName(name, (topic) => this.#context.broker.machine.topic(topic))
  }

  readonly #toPublish = (name: string): Permission[] => [onMqtt(name, this.#clientId, 'Pub')]
}

/** The permissions that a subscription needs. `text` may start with `$share/`. */
export function toSubscribe(text: string, clientId: string): Permission[] {
  const { share, filter } = splitShare(text)
  const toRead = onMqtt(filter, clientId, 'Sub')
  return share === '' ? [toRead] : [toRead, onGroup(share, 'Sub')]
}
