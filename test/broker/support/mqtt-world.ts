/** A simulated broker, used through its `MqttStore` as a member with connections uses it. */
import { expect } from 'vitest'
import { utf8 } from '../../../src/base/bytes.ts'
import type { Subscription } from '../../../src/broker/machine/mqtt/mqtt-rows.ts'
import type { MqttView } from '../../../src/broker/machine/mqtt/mqtt-state.ts'
import type { Connect, Operation } from '../../../src/broker/machine/mqtt/operations.ts'
import type { Publication } from '../../../src/broker/message/mqtt-message.ts'
import type { FeedPage } from '../../../src/broker/mqtt/mqtt-store.ts'
import { SimBroker, type SimBrokerOptions } from '../../support/simulated/sim-broker.ts'
import { connectOf, found, subscribeOf } from '../machine/support/mqtt-scene.ts'

export const DAY_MS = 86_400_000
export const SIGNAL = new AbortController().signal

export function publicationOf(name: string, body: string, changes: Partial<Publication> = {}): Publication {
  const part = { name, qos: 1, isRetained: false, expiryMs: undefined, clientId: 'p' } as const
  return {
    ...part,
    properties: new Uint8Array(),
    userProperties: [],
    host: 'h',
    payload: utf8(body),
    ...changes,
  }
}

export function publishOf(
  connection: number,
  ...message: Parameters<typeof publicationOf>
): Operation<Publication> {
  return { type: 'publish', connection, receipt: 0, message: publicationOf(...message) }
}

export class MqttWorld {
  sim: SimBroker
  #incarnation = 0
  #sequence = 0

  private constructor(sim: SimBroker) {
    this.sim = sim
  }

  static async start(options: SimBrokerOptions = {}): Promise<MqttWorld> {
    return new MqttWorld(await SimBroker.start(options))
  }

  /** A new incarnation on a broker that exists. `incarnation` must exceed the earlier ones by 2. */
  static on(sim: SimBroker, incarnation: number): MqttWorld {
    const world = new MqttWorld(sim)
    world.#incarnation = incarnation
    return world
  }

  get mqtt(): MqttView {
    return this.sim.broker.machine.mqtt
  }

  get index(): number {
    return this.sim.broker.machine.appliedIndex
  }

  /** Submits a batch, in a new incarnation if the lease has ended. Returns the type or the refusal of each result. */
  async submit(...operations: Operation<Publication>[]): Promise<string[]> {
    if (![...this.mqtt.holders.values()].some(({ fields }) => fields.leaseDue !== 0)) {
      this.#incarnation++
      this.#sequence = 0
      await this.#send([])
    }
    return this.#send(operations)
  }

  /** Returns the connection of a session that lasts 30 days. */
  async connect(clientId: string, changes: Partial<Connect<Publication>> = {}): Promise<number> {
    const operation = connectOf(clientId, { sessionExpiryMs: 30 * DAY_MS, force: true, ...changes })
    expect(await this.submit(operation)).toEqual(['connected'])
    return found(this.mqtt.byClientId.get(clientId)).fields.connection
  }

  async close(connection: number): Promise<void> {
    await this.submit({ type: 'close', connection, discardsWill: false, sessionExpiryMs: undefined })
  }

  async subscribe(...request: Parameters<typeof subscribeOf>): Promise<Subscription> {
    expect(await this.submit(subscribeOf(...request))).toEqual(['subscribed'])
    return found(this.mqtt.byConnection.get(request[0])?.subscriptions.get(request[1]))
  }

  async publish(name: string, bodies: readonly string[], changes: Partial<Publication> = {}): Promise<void> {
    const connection = await this.connect('p')
    const outcomes = await this.submit(...bodies.map((body) => publishOf(connection, name, body, changes)))
    expect(outcomes).toEqual(bodies.map(() => 'done'))
  }

  page(feed: number, offset = 0): Promise<FeedPage> {
    return this.sim.finish(this.sim.broker.mqtt.read({ index: this.index, feed, offset }, SIGNAL))
  }

  /** The bodies of a feed from an offset to its end. */
  async read(feed: number, offset = 0): Promise<(string | undefined)[]> {
    const { start, messages, end } = await this.page(feed, offset)
    const bodies = messages.map((message) => message && Buffer.from(message.payload).toString())
    const next = start + messages.length
    return next < end ? [...bodies, ...(await this.read(feed, next))] : bodies
  }

  async retained(filter: string): Promise<(string | undefined)[]> {
    const request = { index: this.index, filter, start: 0, end: Number.MAX_SAFE_INTEGER, countMax: 100 }
    const ids = await this.sim.finish(this.sim.broker.mqtt.retained(request, SIGNAL))
    const bodies: (string | undefined)[] = []
    for (const id of ids) bodies.push(...(await this.read(id)))
    return bodies
  }

  async #send(operations: Operation<Publication>[]): Promise<string[]> {
    const batch = { member: 'g/1', incarnation: this.#incarnation, sequence: this.#sequence, operations }
    const { results } = await this.sim.finish(this.sim.broker.mqtt.submit(batch, SIGNAL))
    this.#sequence++
    return found(results).map((result) => (result.type === 'refused' ? result.refusal : result.type))
  }
}
