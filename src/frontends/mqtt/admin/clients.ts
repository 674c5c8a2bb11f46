/** The connected MQTT sessions in the list of all clients. They belong to no consumer group. */
import { type ReplicatedClients, replicatedClient } from '../../../admin/replicated-clients.ts'
import { firstLevelOf, mayNameTopic } from '../../../base/mqtt/names.ts'
import type { Subscription } from '../../../broker/api/mqtt.ts'
import type { MachineView } from '../../../broker/api/state.ts'
import type { ClientSubscription } from '../../../rpc/generated/clients-types.ts'

export function mqttClients(view: MachineView, ownGroup: string): ReplicatedClients {
  const describe = ({ filter, text }: Subscription): ClientSubscription => {
    const level = firstLevelOf(filter.fields.text)
    const isTopic = mayNameTopic(level) && view.topic(level) !== undefined
    return { topic: isTopic ? level : '', expressionType: 0, expression: text }
  }
  return {
    type: 'replicated',
    protocol: 'mqtt',
    has: (clientId) => (view.mqtt.byClientId.get(clientId)?.fields.connection ?? 0) !== 0,
    *list({ group, role }) {
      if (group !== '' || role === 'grouped') return
      for (const holder of Array.from(view.mqtt.holders.values())) {
        for (const { fields, subscriptions } of Array.from(holder.sessions.values())) {
          if (fields.holder !== holder.id) continue
          yield replicatedClient('mqtt', holder.fields.member, ownGroup, {
            clientId: fields.clientId,
            address: fields.address,
            connectedMs: view.now - fields.changedAt,
            group: '',
            subscriptions: Array.from(subscriptions.values(), describe),
          })
        }
      }
    },
  }
}
