/** Members that hold AMQP connections, on one simulated broker as their store. */
import type { Open } from '../../../src/frontends/amqp/codec/performatives.ts'
import { AmqpHolder, type AmqpHolderOptions } from '../../../src/frontends/amqp/endpoint/holder.ts'
import type { Authenticate, Permissions } from '../../../src/frontends/amqp/endpoint/ports.ts'
import { BrokerError } from '../../../src/base/errors.ts'
import { Prng } from '../../../src/base/prng.ts'
import type { AmqpStore } from '../../../src/broker/amqp/amqp-store.ts'
import { SettingsOperations } from '../../../src/broker/settings/settings-operations.ts'
import { AmqpClient, type ClientSession, verdictOf } from '../clients/amqp-client.ts'
import { QuietLogger } from './manual-clock.ts'
import { requestKey, SimBroker, type SimBrokerOptions } from './sim-broker.ts'

const WAIT_MS_MAX = 20_000
const STEP_MS = 10

const allowed = (): undefined => undefined
export const AMQP_ALLOW_ALL: Permissions = {
  user: '',
  isSuspended: false,
  pace: () => undefined,
  targetFault: allowed,
  quotaWaitMs: () => 0,
  admit: allowed,
  sourceFault: allowed,
  review: allowed,
  close: allowed,
}

/** Every client passes. */
export function admitting(permissions: Permissions = AMQP_ALLOW_ALL): Authenticate {
  const pass = async () => ({ type: 'passed', data: undefined, permissions }) as const
  return () => ({ mechanisms: ['ANONYMOUS'], start: pass, next: pass })
}

export interface SimAmqpHolder {
  readonly holder: AmqpHolder
  /** With `down` its calls do not reach the store, and with `deaf` the replies are lost. Both fail with NO_LEADER. */
  link: 'up' | 'down' | 'deaf'
}

export interface ConnectOptions extends Partial<Open> {
  /** By default the first holder. */
  readonly at?: SimAmqpHolder | undefined
}

export class SimEndpoint {
  readonly sim: SimBroker
  readonly holders: SimAmqpHolder[] = []
  readonly #prng = new Prng(1)
  #clientCount = 0

  constructor(sim: SimBroker) {
    this.sim = sim
  }

  /** Destinations are created at first use. */
  static async start(options: SimBrokerOptions = {}): Promise<SimEndpoint> {
    const sim = await SimBroker.start(options)
    const autoCreate = { scope: 'group', name: '', key: 'topics.autoCreate', value: 1 } as const
    await sim.finish(new SettingsOperations(sim.broker).change(requestKey(), [autoCreate], false))
    return new SimEndpoint(sim)
  }

  /** `intercept` replaces some calls of the store. */
  addHolder(
    options: Partial<AmqpHolderOptions> = {},
    intercept: (store: AmqpStore) => Partial<AmqpStore> = () => ({}),
  ): SimAmqpHolder {
    const linked = async <Reply>(call: (store: AmqpStore) => Promise<Reply>): Promise<Reply> => {
      if (added.link === 'down') throw new BrokerError('NO_LEADER', 'the link is down')
      const reply = await call(this.sim.broker.amqp)
      if (added.link !== 'up') throw new BrokerError('NO_LEADER', 'the reply was lost')
      return reply
    }
    const store: AmqpStore = {
      submit: (...call) => linked((own) => own.submit(...call)),
      read: (...call) => linked((own) => own.read(...call)),
      scan: (...call) => linked((own) => own.scan(...call)),
      changes: (...call) => linked((own) => own.changes(...call)),
    }
    const holder = new AmqpHolder({
      store: { ...store, ...intercept(store) },
      member: `group/${this.holders.length + 1}`,
      authenticate: admitting(),
      messageBytesMax: () => 1024 * 1024,
      random: () => this.#prng.uint32(),
      clock: this.sim.clock,
      schedule: setImmediate,
      scheduler: this.sim.broker.scheduler,
      logger: new QuietLogger(),
      ...options,
    })
    const added: SimAmqpHolder = { holder, link: 'up' }
    this.holders.push(added)
    return added
  }

  /** A client that has sent nothing yet. */
  client(at = this.holders[0] ?? this.addHolder()): AmqpClient {
    return new AmqpClient(at.holder, { until: (what, holds) => this.until(what, holds) })
  }

  /** A client whose `open` was answered. */
  async connect({ at, ...open }: ConnectOptions = {}): Promise<AmqpClient> {
    const client = this.client(at)
    client.authenticate()
    await client.open({ containerId: `client-${++this.#clientCount}`, ...open })
    return client
  }

  /** A session on a new connection. */
  async session(options: ConnectOptions = {}): Promise<ClientSession> {
    return (await this.connect(options)).begin()
  }

  /** Sends the messages through a connection of their own. */
  async fill(address: string, messages: readonly (string | Uint8Array)[]): Promise<void> {
    const session = await this.session()
    const sender = await session.sender(address)
    for (const id of messages.map((message) => sender.transfer(message))) {
      const outcome = await session.outcomeOf(id)
      if (verdictOf(outcome) !== 'accepted') throw new Error(JSON.stringify(outcome))
    }
    await session.client.close()
  }

  /** Consumes what a queue has, and returns each text, followed by `+` for each earlier delivery. */
  async empty(address: string): Promise<string[]> {
    const session = await this.session()
    const messages = await (await session.receiver(address)).drain(10_000)
    for (const { id } of messages) session.settle(id)
    await session.client.close()
    return marked(messages)
  }

  run(ms: number, stepMs = STEP_MS): Promise<void> {
    return this.sim.run(ms, stepMs)
  }

  async until(what: string, holds: () => boolean): Promise<void> {
    for (let waitedMs = 0; !holds(); waitedMs += STEP_MS) {
      if (waitedMs >= WAIT_MS_MAX) throw new Error(`timed out waiting until ${what}`)
      await this.run(STEP_MS)
    }
  }
}

export function marked(messages: readonly { text: string; deliveryCount: number }[]): string[] {
  return messages.map(({ text, deliveryCount }) => text + '+'.repeat(deliveryCount))
}

export function numbered(count: number): string[] {
  return Array.from({ length: count }, (_, at) => String(at))
}
