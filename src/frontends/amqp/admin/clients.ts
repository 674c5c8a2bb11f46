/** The AMQP connections in the list of all clients. A connection is listed once for each of its consumer groups. */
import { type ReplicatedClients, replicatedClient } from '../../../admin/replicated-clients.ts'
import type { Connection } from '../../../broker/api/amqp.ts'
import type { MachineView } from '../../../broker/api/state.ts'
import { FilterType } from '../../../rpc/generated/apache-enums.ts'
import type { ClientSubscription } from '../../../rpc/generated/clients-types.ts'

export function amqpClients(view: MachineView, ownGroup: string): ReplicatedClients {
  return {
    type: 'replicated',
    protocol: 'amqp',
    has: (clientId) => view.amqp.byContainerId.has(clientId),
    *list() {
      for (const connection of Array.from(view.amqp.connections.values())) {
        const { containerId, peerAddress, openedAt } = connection.fields
        for (const [group, subscriptions] of subscriptionsByGroup(view, connection)) {
          const client = replicatedClient('amqp', connection.holder.fields.member, ownGroup, {
            clientId: containerId,
            address: peerAddress,
            connectedMs: view.now - openedAt,
            group,
            subscriptions,
          })
          yield { ...client, connectionId: connection.id }
        }
      }
    },
  }
}

/** The group is empty for browsers, plain topic subscribers, temporary destinations and a connection without links. */
function subscriptionsByGroup(view: MachineView, { links }: Connection): Map<string, ClientSubscription[]> {
  const groups = new Map<string, ClientSubscription[]>()
  for (const { fields, isClaiming } of links) {
    const group = isClaiming ? (view.groupById(fields.groupId)?.name ?? '') : ''
    const topic = view.topicById(fields.topicId)?.name ?? ''
    const { selector, address } = fields.source
    const subscriptions = groups.get(group) ?? []
    groups.set(group, subscriptions)
    const expressionType = selector === '' ? FilterType.TAG : FilterType.SQL
    subscriptions.push({ topic, expressionType, expression: topic === '' ? address : selector })
  }
  return groups.size === 0 ? groups.set('', []) : groups
}
