/** MQTT and AMQP producers that transmit each message once, and move to the next member after a failure. */
import { sleep } from '../../harness/wait.ts'
import { BrokerError } from '../../src/base/errors.ts'
import { ConnectionEnded, JmsConnection, type Link } from './jms-connection.ts'
import { Device, type Network } from './mqtt-device.ts'

const ANSWER_MS_MAX = 5_000

export class MqttSender {
  readonly #network: Network
  #device: Device | undefined
  #connections = 0
  #acknowledgedKey = ''

  constructor(network: Network) {
    this.#network = network
  }

  /** Rejects with a `BrokerError`. */
  async send(topic: string, key: string): Promise<void> {
    const device = this.#device?.isConnected ? this.#device : await this.#connect()
    await Promise.race([device.publish({ key, name: `${topic}/data`, qos: 1 }), device.ended()])
    if (this.#acknowledgedKey !== key) throw new BrokerError('CLOSED', 'no PUBACK', { outcome: 'unknown' })
  }

  /** Each connection has a new device, because a device would resend its unanswered publishes. */
  async #connect(): Promise<Device> {
    const device = new Device(this.#network, {
      clientId: `sender-${this.#connections}`,
      version: 5,
      expirySeconds: 0,
      record: (fact) => {
        if (fact.type === 'acknowledged') this.#acknowledgedKey = fact.key
      },
    })
    device.place = this.#connections++
    this.#device = device
    if (await device.connect()) return device
    throw new BrokerError('CLOSED', 'no MQTT connection', { outcome: 'none' })
  }
}

export class AmqpSender {
  readonly #endpoints: readonly string[]
  readonly #topic: string
  #connection: JmsConnection | undefined
  #link: Link | undefined
  #place = 0

  constructor(endpoints: readonly string[], topic: string) {
    this.#endpoints = endpoints
    this.#topic = topic
  }

  /** Rejects with a `BrokerError`. */
  async send(key: string): Promise<void> {
    this.#connection ??= new JmsConnection(
      this.#endpoints[this.#place++ % this.#endpoints.length] ?? '',
      'sender',
      false,
    )
    try {
      this.#link ??= await this.#connection.sender({ address: this.#topic, capabilities: ['topic'] })
      const answer = this.#connection.send(this.#link, key, { messageId: `ID:${key}` })
      if (!(await Promise.race([answer, sleep(ANSWER_MS_MAX)])))
        throw new ConnectionEnded('the send was not accepted')
    } catch (error) {
      if (!(error instanceof ConnectionEnded)) throw error
      const outcome = this.#link === undefined ? 'none' : 'unknown'
      this.close()
      throw new BrokerError('CLOSED', error.message, { outcome })
    }
  }

  close(): void {
    this.#connection?.drop('the client left')
    this.#connection = undefined
    this.#link = undefined
  }
}
