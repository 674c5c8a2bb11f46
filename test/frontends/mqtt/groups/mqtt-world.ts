/** Simulated broker groups, each with a member that holds MQTT connections and runs the relay. */
import { randomUUID } from 'node:crypto'
import { isHomeGroup } from '../../../../src/broker/machine/lease/home-group.ts'
import { serveElection } from '../../../../src/core/holder/election-calls.ts'
import { GroupLocator } from '../../../../src/core/holder/group-locator.ts'
import { serveRelay } from '../../../../src/frontends/mqtt/groups/relay-call.ts'
import { type MqttGroups, openMqttGroups } from '../../../../src/frontends/mqtt/groups/mqtt-groups.ts'
import { MqttHolder } from '../../../../src/frontends/mqtt/session/holder.ts'
import { serveStore } from '../../../../src/frontends/mqtt/store-calls.ts'
import { storeMessages } from '../../../../src/messaging/classic/message/store-message.ts'
import { NEVER, World } from '../../../cluster/growth/world.ts'
import { classicSend } from '../../classic/message/classic-messages.ts'
import { type ConnectOptions, MqttClient } from '../../../support/clients/mqtt-client.ts'
import type { SimBrokerOptions } from '../../../support/simulated/sim-broker.ts'
import { ALLOW_ALL } from '../../../support/simulated/sim-mqtt.ts'

const STEP_MS = 20
const WAIT_MS_MAX = 20_000

export const PERSISTENT: ConnectOptions = {
  clientId: 'device',
  clean: false,
  properties: { sessionExpiryInterval: 3_600 },
}

type Groups = MqttGroups & { readonly locator: GroupLocator }

export class MqttWorld {
  readonly world: World
  readonly #members = new Map<string, { readonly groups: Groups; readonly holder: MqttHolder }>()
  #incarnations = 0

  private constructor(world: World) {
    this.world = world
  }

  /** Groups that have not joined, each with the topic `orders`. */
  static async start(...names: readonly string[]): Promise<MqttWorld> {
    return MqttWorld.withSegments(undefined, ...names)
  }

  /** As `start`, with segments small enough to be compacted. */
  static async withSegments(
    segmentBytes: number | undefined,
    ...names: readonly string[]
  ): Promise<MqttWorld> {
    return MqttWorld.withOptions({ segmentBytes }, ...names)
  }

  static async withOptions(options: SimBrokerOptions, ...names: readonly string[]): Promise<MqttWorld> {
    const mqtt = new MqttWorld(await World.withOptions(() => options, ...names))
    for (const name of names) {
      await mqtt.world.finish(mqtt.world.at(name).sim.admin.createTopic('orders', 0, 4))
      mqtt.open(name)
    }
    return mqtt
  }

  static async joined(...names: readonly string[]): Promise<MqttWorld> {
    const mqtt = await MqttWorld.start(...names)
    await mqtt.world.record(...names)
    return mqtt
  }

  /** Call it again after a restore. */
  open(name: string): void {
    this.#members.get(name)?.groups.relay.stop()
    const { sim, links, leader } = this.world.at(name)
    const { broker, clock, logger } = sim
    const options = { broker, links, clock, logger }
    const locator = new GroupLocator(options)
    const groups = { ...openMqttGroups(options, locator), locator }
    for (const calls of [links.calls, leader]) serveElection(calls, broker)
    serveStore(leader, broker.mqtt)
    serveRelay(leader, broker)
    groups.relay.start()
    const holder = new MqttHolder({
      store: groups.store,
      member: `${name}/2`,
      authenticate: async () => ALLOW_ALL,
      random: () => ++this.#incarnations,
      clock,
      schedule: setImmediate,
      scheduler: broker.scheduler,
      logger,
    })
    this.#members.set(name, { groups, holder })
  }

  member(name: string): { readonly groups: Groups; readonly holder: MqttHolder } {
    const member = this.#members.get(name)
    if (member === undefined) throw new Error(`there is no group ${name}`)
    return member
  }

  machine(name: string) {
    return this.world.at(name).sim.broker.machine
  }

  /** The groups that are up and would apply a batch. */
  get elected(): string[] {
    return [...this.#members.keys()].filter(
      (name) => !this.world.down.has(name) && isHomeGroup(this.machine(name)),
    )
  }

  find(name: string): Promise<string> {
    return this.world.finish(this.member(name).groups.locator.find())
  }

  async connect(name: string, options: ConnectOptions = {}): Promise<MqttClient> {
    const client = new MqttClient(this.member(name).holder, { until: (...wait) => this.until(...wait) })
    const connack = await client.connect(options)
    if (connack.reasonCode !== 0) throw new Error(JSON.stringify(connack))
    return client
  }

  /** A classic send to the topic `orders` of a group, for the name `orders/1`. */
  async send(name: string, body: string, properties: Record<string, string> = {}): Promise<void> {
    const rest = {
      requestKey: Buffer.from(randomUUID()),
      body: Buffer.from(body),
      nowMs: this.world.at(name).sim.broker.storeTime(),
    }
    const stored = storeMessages(classicSend({ originMqttTopic: 'orders/1', ...properties }, rest))
    await this.world.finish(this.world.at(name).sim.broker.classic.send(stored))
  }

  drain(group: string, through: string) {
    const request = { group, cancel: false, fenceMs: 200, dryRun: false }
    return this.world.finish(this.world.at(through).admin.drain(request, NEVER))
  }

  async run(ms: number): Promise<void> {
    for (let passed = 0; passed < ms; passed += STEP_MS)
      await Promise.all(
        Array.from(this.#members.keys(), (name) => this.world.at(name).sim.run(STEP_MS, STEP_MS)),
      )
  }

  async until(what: string, holds: () => boolean): Promise<void> {
    for (let waitedMs = 0; !holds(); waitedMs += STEP_MS) {
      if (waitedMs >= WAIT_MS_MAX) throw new Error(`timed out waiting until ${what}`)
      await this.run(STEP_MS)
    }
  }
}
