/** Random commands of MQTT, aimed at what exists in a machine, whether or not a member would send them. */
import type { Prng } from '../../../../src/base/prng.ts'
import { MQTT_RELAY_CHECK_LEVEL } from '../../../../src/broker/machine/levels.ts'
import type { Session } from '../../../../src/broker/machine/mqtt/mqtt-rows.ts'
import type {
  Delivery,
  MqttCommand,
  Operation,
  Progress,
  Step,
  StoredPublication,
} from '../../../../src/broker/machine/mqtt/operations.ts'
import type { MachineView } from '../../../../src/broker/machine/machine-view.ts'
import { storedMessage } from './messages.ts'
import { connectOf, publication, subscribeOf } from './mqtt-scene.ts'

const CLIENTS = ['a', 'b', 'c', '\uFEFFa']
const NAMES = ['a', 'a/b', 'a/c', 'a/', '$a/b', 'a/+']
const FILTERS = ['#', 'a/+', 'a/b', '+/b', '$share/g/a/+', '$share/g/a/+', '$share/h/a/+', '$share/g/#', 'a#']

export function anyMqttCommand(random: Prng, view: MachineView): MqttCommand {
  if (random.chance(0.15))
    return { type: 'mqttMaintain', steps: [anyStep(random, view), ...relaySteps(view)] }
  const member = random.pick(['x', 'y'])
  const holder = [...view.mqtt.holders.values()].find(
    ({ fields }) => fields.member === member && fields.leaseDue !== 0,
  )
  if (holder === undefined || random.chance(0.01))
    return { type: 'mqttBatch', member, incarnation: random.uint32(), sequence: 0, operations: [] }
  const { incarnation, sequence } = holder.fields
  const sessions = [...(random.chance(0.95) ? holder.sessions : view.mqtt.sessions.values())].sort(
    (one, other) => one.id - other.id,
  )
  const operations = Array.from({ length: random.below(8) }, () =>
    sessions.length === 0 || random.chance(0.08)
      ? anyConnect(random)
      : anyOperation(random, random.pick(sessions)),
  )
  const step = random.chance(0.9) ? 1 : random.pick([0, 2])
  return { type: 'mqttBatch', member, incarnation, sequence: sequence + step, operations }
}

function anyPublication(random: Prng): StoredPublication {
  const message = publication(random.pick(NAMES), random.pick(['', 'x', 'x', 'x']), {
    isRetained: random.chance(0.3),
    expiryMs: random.pick([undefined, 1000]),
    topicId: random.below(4),
    queueHash: random.below(3),
  })
  return random.chance(0.03) ? { ...message, stored: message.stored.subarray(0, -1) } : message
}

function anyConnect(random: Prng): Operation<StoredPublication> {
  return connectOf(random.pick(CLIENTS), {
    user: random.pick(['', '', 'ann', 'ann', 'bob']),
    cleanStart: random.chance(0.15),
    force: random.chance(0.5),
    sessionExpiryMs: random.pick([0, 5_000, 600_000, 600_000]),
    will: random.chance(0.5) ? anyPublication(random) : undefined,
    willDelayMs: random.pick([0, 3_000]),
  })
}

function anyOperation(random: Prng, session: Session): Operation<StoredPublication> {
  const { connection } = session.fields
  const receipt = random.below(3)
  const text = random.pick(FILTERS)
  const draw = random.below(100)
  const requires = draw % 4 === 0 ? draw % 3 : undefined
  if (draw < 40) return { type: 'publish', connection, receipt, requires, message: anyPublication(random) }
  if (draw < 50) return { type: 'release', connection, receipt }
  if (draw < 70) {
    const sendsRetained = random.pick(['always', 'ifNew', 'never'] as const)
    const qos = random.pick([0, 1, 1, 2] as const)
    return subscribeOf(connection, text, { qos, sendsRetained, window: random.below(4) })
  }
  if (draw < 75) return { type: 'unsubscribe', connection, text }
  if (draw < 79) {
    const subscription = session.subscriptions.get(text)?.id ?? 0
    return { type: 'suspend', connection, subscription, isSuspended: draw < 78 }
  }
  if (draw < 96) return anyProgress(random, session)
  const sessionExpiryMs = random.pick([undefined, undefined, 0])
  return { type: 'close', connection, discardsWill: random.chance(0.3), sessionExpiryMs }
}

function anyProgress(random: Prng, { fields, subscriptions }: Session): Progress {
  const chosen = [...subscriptions.values()].filter(() => random.chance(0.6))
  const deliveries = chosen
    .filter(() => random.chance(0.5))
    .map(
      ({ id, fields: { offset } }): Delivery => ({
        packetId: 1 + random.below(6),
        stage: random.pick(['awaitsPuback', 'awaitsPubrec', 'awaitsPubcomp'] as const),
        subscription: id,
        isRetained: random.chance(0.1),
        source: offset,
      }),
    )
  const cursors = chosen.map(({ id, fields: { offset, retainedEnd } }) => ({
    subscription: id,
    offset: Math.max(0, offset - 1 + random.below(4)),
    retainedStart: random.below(retainedEnd + 1),
    retainedEnd,
  }))
  const finished = [...fields.deliveries.keys()].filter(() => random.chance(0.5))
  return { type: 'progress', connection: fields.connection, finished, deliveries, cursors }
}

function relaySteps({ level, brokerGroups, mqtt, appliedIndex }: MachineView): Step[] {
  if (level < MQTT_RELAY_CHECK_LEVEL || appliedIndex % 2 === 0) return []
  const { name, clusterId } = brokerGroups.own ?? { name: 'b', clusterId: 'c' }
  const { end = 0, check = 0 } = mqtt.cluster.fields.sources[0] ?? {}
  const batch = { source: { name, clusterId }, start: 0, end: 1, messages: [] }
  return [{ type: 'relayChecked', ...batch, overlap: { type: 'replace', end, check }, check: appliedIndex }]
}

function anyStep(random: Prng, { mqtt }: MachineView): Step {
  const idOf = (rows: ReadonlyMap<number, unknown>): number =>
    random.pick([...rows.keys(), random.below(20)].sort((one, other) => one - other))
  const connections = [idOf(mqtt.byConnection), idOf(mqtt.byConnection)]
  return random.pick<Step>([
    { type: 'endHolder', holder: idOf(mqtt.holders), connections },
    { type: 'endHolder', holder: idOf(mqtt.holders), connections },
    { type: 'expireSession', session: idOf(mqtt.sessions) },
    { type: 'expireSession', session: idOf(mqtt.sessions) },
    { type: 'disconnect', connection: idOf(mqtt.byConnection) },
    { type: 'deleteSession', session: idOf(mqtt.sessions) },
    { type: 'takeRole', epoch: mqtt.cluster.fields.epoch },
    { type: 'yieldRole' },
    { type: 'deleteRetained', message: idOf(mqtt.held) },
    { type: 'discardWill', session: idOf(mqtt.sessions), will: idOf(mqtt.held) },
    { type: 'denyWill', session: idOf(mqtt.sessions), will: idOf(mqtt.held), isDenied: true },
    { type: 'moveHeld', message: idOf(mqtt.held), stored: storedMessage(1, 'x') },
  ])
}
