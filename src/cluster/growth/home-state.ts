/** The MQTT and AMQP state of a broker group. Only the home group of a cluster may have any, and it cannot move. */
import type { MachineView } from '../../broker/api/state.ts'
import type { GroupInventory } from '../../rpc/generated/cluster-types.ts'

type HomeInventory = Pick<GroupInventory, 'mqtt' | 'amqp'>

export interface HomeState {
  readonly protocol: 'MQTT' | 'AMQP'
  /** Such as `2 sessions, 1 retained message`. */
  readonly counts: string
  /** The CLI commands that delete the state. */
  readonly commands: string
}

export function homeInventoryOf(view: MachineView): HomeInventory {
  const { mqtt, amqp } = view
  const [sessions, retained] = [mqtt.sessions.size, mqtt.retained.size]
  const queues = [...view.groups()].filter(
    ({ id, name, topics }) => view.amqp.reserves(name) && topics.length > 0 && !amqp.byGroup.has(id),
  ).length
  return {
    ...(sessions + retained > 0 && { mqtt: { sessions, retained } }),
    ...(amqp.hasState && {
      amqp: { connections: amqp.connections.size, subscriptions: amqp.subscriptions.size, queues },
    }),
  }
}

/** The ids of the topics that a JMS queue, a subscription or an attached consumer reads. */
export function jmsTopicsOf(view: MachineView): Set<number> {
  const named = [...view.groups()].flatMap(({ name, topics }) => (view.amqp.reserves(name) ? topics : []))
  return new Set([...named, ...Array.from(view.amqp.links.values(), ({ fields }) => fields.topicId)])
}

export function homeStatesIn({ mqtt, amqp }: HomeInventory): HomeState[] {
  const states: HomeState[] = []
  if (mqtt !== undefined) {
    const counts = countsText({ session: mqtt.sessions, 'retained message': mqtt.retained })
    states.push({ protocol: 'MQTT', counts, commands: 'the "mqtt" commands' })
  }
  if (amqp !== undefined) {
    const counts = countsText({
      connection: amqp.connections,
      subscription: amqp.subscriptions,
      queue: amqp.queues,
    })
    const commands = '"amqp subscription delete", and "amqp queue delete" for each queue'
    states.push({ protocol: 'AMQP', counts, commands })
  }
  return states
}

function countsText(counts: Readonly<Record<string, number>>): string {
  return Object.entries(counts)
    .map(([noun, count]) => `${count} ${noun}${count === 1 ? '' : 's'}`)
    .join(', ')
}
