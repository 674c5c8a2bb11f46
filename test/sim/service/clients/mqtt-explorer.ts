/**
 * Random MQTT clients and operator's steps on a few shared client ids and names, some of which are the explorer's
 * topics. The accounts, the audits and the watchdog check the results.
 */
import type { Message, MqttFact, Qos } from '../../../../jepsen-like/checkers/mqtt-history.ts'
import { Device, type Network } from '../../../../jepsen-like/clients/mqtt-device.ts'
import { queueOffset } from '../../../../src/base/brand.ts'
import { MQTT_DEFAULT_TOPIC } from '../../../../src/base/mqtt/names.ts'
import type { Prng } from '../../../../src/base/prng.ts'
import type { Broker } from '../../../../src/broker/broker.ts'
import { MESSAGE_TYPE_NORMAL } from '../../../../src/broker/machine/catalog/topics.ts'
import type { Step } from '../../../../src/broker/machine/mqtt/operations.ts'
import { proposeSteps } from '../../../../src/broker/mqtt/mqtt-maintenance.ts'
import type { Cluster } from '../member/cluster.ts'
import { ABSENT_GROUP } from './catalog.ts'
import { sendTo } from './messages.ts'

const USERS = 2
const PAUSE_MS_MAX = 1_500
/** The leader refuses publishes to this topic. 2 is the permission READ. */
const READ_ONLY = { name: 'readOnly', queueCount: 0, permission: 2, retentionMs: 0 }
const CLIENT_IDS = ['x', 'y', 'größe']
const NAMES = ['t0/a', 't1/a', 't2', 'x/a', 'x/订单', 'x/', READ_ONLY.name]
const FILTERS = ['t0/#', '+/a', 'x/+', 't2', '$share/s/+/a', '$share/t/x/#']

export class MqttExplorer {
  isExploring = true
  readonly #cluster: Cluster
  readonly #network: Network
  readonly #prng: Prng
  /** By key: the check that follows the acknowledgement of a publish. */
  readonly #checks = new Map<string, () => void>()
  #stepCount = 0

  constructor(cluster: Cluster, network: Network, prng: Prng) {
    this.#cluster = cluster
    this.#network = network
    this.#prng = prng
  }

  async start(): Promise<void> {
    const cluster = this.#cluster
    await cluster.retryOnLeader(({ admin }) => admin.createTopic(READ_ONLY.name, MESSAGE_TYPE_NORMAL, 1))
    await cluster.retryOnLeader(({ admin }) => admin.updateTopic(READ_ONLY))
    for (let user = 0; user < USERS; user++) cluster.spawn(this.#run())
  }

  async #run(): Promise<void> {
    const prng = this.#prng
    while (this.isExploring) {
      const device = new Device(this.#network, {
        clientId: prng.pick(CLIENT_IDS),
        version: prng.pick([4, 5, 5] as const),
        expirySeconds: prng.pick([0, 2, 2, 600]),
        receiveMaximum: prng.pick([1, 100]),
        record: (fact) => this.#record(fact),
      })
      device.place = prng.below(3)
      await device.connect(
        prng.chance(0.6) ? { ...this.#message(), delayMs: prng.pick([0, 2_000, 90_000]) } : undefined,
      )
      do await this.#cluster.sleep(prng.below(PAUSE_MS_MAX, 1))
      while (this.isExploring && device.isConnected && (await this.#act(device)))
      await device.leave(prng.pick(['disconnect', 'reset', 'silently'] as const))
    }
  }

  #record(fact: MqttFact): void {
    const { accounts } = this.#cluster
    if (fact.type === 'acknowledged') this.#checks.get(fact.key)?.()
    if (fact.type === 'publish' && fact.isEmpty !== true)
      this.#checks.set(fact.key, accounts.sending(fact.key, 'the MQTT explorer'))
  }

  /** Returns whether the device stays. */
  async #act(device: Device): Promise<boolean> {
    const prng = this.#prng
    const action = prng.pick([
      'subscribe',
      'subscribe',
      'unsubscribe',
      'publish',
      'publish',
      'send',
      'operate',
      'leave',
    ])
    if (action === 'subscribe') await device.subscribe(prng.pick(FILTERS), prng.below(3) as Qos)
    if (action === 'unsubscribe') await device.unsubscribe(prng.pick(FILTERS))
    if (action === 'publish')
      void device.publish(this.#message(), prng.chance(0.3) ? { messageExpiryInterval: 3 } : undefined)
    if (action === 'send') await this.#send()
    if (action === 'operate') await this.#operate()
    return action !== 'leave'
  }

  /** The explorer's consumers expect a key in each body, so only the default topic gets empty ones. */
  #message(): Message {
    const prng = this.#prng
    const name = prng.pick(NAMES)
    const isEmpty = name.startsWith('x/') && prng.chance(0.2)
    return {
      key: this.#cluster.accounts.newKey(),
      name,
      qos: prng.below(3) as Qos,
      isRetained: prng.chance(0.5),
      isEmpty,
    }
  }

  /** A RocketMQ producer's message for subscribers. */
  async #send(): Promise<void> {
    const cluster = this.#cluster
    const requestKey = cluster.newRequestKey()
    const message = {
      key: this.#cluster.accounts.newKey(),
      id: `mqtt${this.#prng.uint32()}`,
      messageType: MESSAGE_TYPE_NORMAL,
      bodyBytes: 10,
      value: 0,
      lane: '',
      text: 'plain',
      mqttName: 'x/a',
    }
    const protocol = this.#prng.pick(['grpc', 'classic'] as const)
    await cluster.call(({ broker }) =>
      sendTo(broker, { protocol, topic: MQTT_DEFAULT_TOPIC, queueId: 0, requestKey, messages: [message] }),
    )
  }

  /** Takes the steps in turn that operators, access control and other broker groups cause. */
  async #operate(): Promise<void> {
    const prng = this.#prng
    await this.#cluster.call(async ({ broker }) => {
      const { byClientId, retained, cluster } = broker.machine.mqtt
      const session = byClientId.get(prng.pick(CLIENT_IDS))
      const steps: Step[] = [
        { type: 'disconnect', connection: session?.fields.connection ?? 0 },
        { type: 'deleteSession', session: session?.id ?? 0 },
        { type: 'discardWill', session: session?.id ?? 0, will: session?.fields.will ?? 0 },
        { type: 'deleteRetained', message: retained.get(prng.pick(NAMES))?.id ?? 0 },
        { type: 'yieldRole' },
        { type: 'takeRole', epoch: cluster.fields.epoch + prng.below(2) },
        await relayStep(broker),
      ]
      if (session !== undefined) {
        const { will, isWillDenied } = session.fields
        await proposeSteps(broker.log, [
          { type: 'denyWill', session: session.id, will, isDenied: !isWillDenied },
        ])
      }
      await proposeSteps(broker.log, [steps[this.#stepCount++ % steps.length] as Step])
    })
  }
}

/** Relays the oldest message that was sent while the group was not the home group, or nothing from another group. */
async function relayStep({ machine, reader }: Broker): Promise<Step> {
  const { queue, minOffset: start = 0, nextOffset = 0 } = machine.mqtt.relayQueue ?? {}
  if (queue === undefined || start === nextOffset) {
    const source = {
      name: ABSENT_GROUP,
      clusterId: machine.brokerGroups.groups.get(ABSENT_GROUP)?.clusterId ?? '',
    }
    return { type: 'relay', source, start: 0, end: machine.appliedIndex, messages: [] }
  }
  const stored = await reader.read(queue, queueOffset(start))
  const messages = stored === undefined ? [] : [{ offset: start, stored }]
  return { type: 'relay', source: undefined, start, end: start + 1, messages }
}
