/** Members that hold MQTT connections, on one simulated broker as their store. */
import { BrokerError } from '../../../src/base/errors.ts'
import { Prng } from '../../../src/base/prng.ts'
import type { MqttStore } from '../../../src/broker/mqtt/mqtt-store.ts'
import { MqttHolder, type MqttHolderOptions } from '../../../src/frontends/mqtt/session/holder.ts'
import type { Permissions } from '../../../src/frontends/mqtt/session/ports.ts'
import { QuietLogger } from './manual-clock.ts'
import { type ConnectOptions, MqttClient, type MqttClientOptions } from '../clients/mqtt-client.ts'
import { SimBroker, type SimBrokerOptions } from './sim-broker.ts'

const WAIT_MS_MAX = 20_000
const STEP_MS = 10

const allowed = (): undefined => undefined
export const ALLOW_ALL: Permissions = {
  user: '',
  isSuspended: false,
  admit: allowed,
  pace: () => undefined,
  quotaWaitMs: () => 0,
  willFault: allowed,
  subscribeFault: allowed,
  review: allowed,
  close: allowed,
}

/** The options of a CONNECT whose session outlives the connection, in either version. */
export function persistent(clientId: string, properties: ConnectOptions['properties'] = {}): ConnectOptions {
  return { clientId, clean: false, properties: { sessionExpiryInterval: 3_600, ...properties } }
}

export interface SimHolder {
  readonly holder: MqttHolder
  readonly logger: QuietLogger
  /** With `down` its calls do not reach the store, and with `deaf` the replies are lost. Both fail with NO_LEADER. */
  link: 'up' | 'down' | 'deaf'
}

export interface ClientOptions extends ConnectOptions, Omit<MqttClientOptions, 'until'> {
  /** By default the first holder. */
  readonly at?: SimHolder
}

export class SimMqtt {
  /** Replace it after a crash of the broker: the holders then use the new one. */
  sim: SimBroker
  readonly holders: SimHolder[] = []
  readonly #prng = new Prng(1)

  constructor(sim: SimBroker) {
    this.sim = sim
  }

  static async start(options: SimBrokerOptions = {}): Promise<SimMqtt> {
    return new SimMqtt(await SimBroker.start(options))
  }

  /** `intercept` replaces some calls of the store. */
  addHolder(
    options: Partial<MqttHolderOptions> = {},
    intercept: (store: MqttStore) => Partial<MqttStore> = () => ({}),
  ): SimHolder {
    const logger = new QuietLogger()
    const linked = async <Reply>(call: (store: MqttStore) => Promise<Reply>): Promise<Reply> => {
      if (added.link === 'down') throw new BrokerError('NO_LEADER', 'the link is down')
      const reply = await call(this.sim.broker.mqtt)
      if (added.link !== 'up') throw new BrokerError('NO_LEADER', 'the reply was lost')
      return reply
    }
    const store: MqttStore = {
      submit: (...call) => linked((own) => own.submit(...call)),
      session: (...call) => linked((own) => own.session(...call)),
      read: (...call) => linked((own) => own.read(...call)),
      retained: (...call) => linked((own) => own.retained(...call)),
      changes: (...call) => linked((own) => own.changes(...call)),
    }
    const holder = new MqttHolder({
      store: { ...store, ...intercept(store) },
      member: `group/${this.holders.length + 1}`,
      authenticate: async () => ALLOW_ALL,
      random: () => this.#prng.uint32(),
      clock: this.sim.clock,
      schedule: setImmediate,
      scheduler: this.sim.broker.scheduler,
      logger,
      ...options,
    })
    const added: SimHolder = { holder, logger, link: 'up' }
    this.holders.push(added)
    return added
  }

  /** A client that has sent nothing yet. */
  open({ at, version, peer }: ClientOptions = {}): MqttClient {
    const { holder } = at ?? this.holders[0] ?? this.addHolder()
    return new MqttClient(holder, { version, peer, until: (what, holds) => this.until(what, holds) })
  }

  /** A client whose CONNECT was accepted. */
  async connect({ at, version, peer, ...options }: ClientOptions = {}): Promise<MqttClient> {
    const client = this.open({ at, version, peer })
    const connack = await client.connect(options)
    if ((connack.reasonCode ?? connack.returnCode) !== 0) throw new Error(JSON.stringify(connack))
    return client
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
