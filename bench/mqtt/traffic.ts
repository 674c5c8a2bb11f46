/** QoS 1 publishes of 1 KiB, and persistent subscribers of one filter that each get all of them. */
import { randomUUID } from 'node:crypto'
import { sleep } from '../../harness/wait.ts'
import { median } from '../support/report.ts'
import { MqttConnection, publishPacket } from './connection.ts'

const PAYLOAD = Buffer.alloc(1024, 'x')
/** Few connections open one by one, because NATS can refuse subscriptions that are made at once. */
const CONNECT_STEPS = 100
const DRAIN_MS_MAX = 30_000

export interface TrafficShape {
  readonly publishers: number
  /** Unacknowledged publishes of each. */
  readonly window: number
  readonly subscribers: number
  /** Publishers pause while the average subscriber is this many messages behind. */
  readonly backlogMax: number
}

export interface TrafficResult {
  readonly published: number
  /** Repeats are not counted. */
  readonly delivered: number
  /** From the first publish to the last delivery. */
  readonly seconds: number
  readonly pubackMedianMs: number
}

export class Traffic {
  readonly #addresses: readonly string[]
  readonly #shape: TrafficShape
  readonly #id = randomUUID().slice(0, 8)
  #connections: MqttConnection[] = []
  /** Each publishes the next message of a free place in a window. */
  readonly #paused: (() => void)[] = []
  readonly #pubackMs: number[] = []
  #endsAt = 0
  #sent = 0
  #delivered = 0

  /** Connections take the addresses in turn. */
  constructor(addresses: readonly string[], shape: TrafficShape) {
    this.#addresses = addresses
    this.#shape = shape
  }

  async connect(): Promise<void> {
    const subscribers = await openMany(this.#shape.subscribers, (n) => this.#subscriber(n))
    this.#connections = [
      ...subscribers,
      ...(await openMany(this.#shape.publishers, (n) => this.#publisher(n))),
    ]
  }

  /** Call it once. Throws unless every message is acknowledged and reaches every subscriber. */
  async run(seconds: number): Promise<TrafficResult> {
    const startedAt = performance.now()
    this.#endsAt = startedAt + 1000 * seconds
    this.#publish()
    await sleep(1000 * seconds)
    while (this.#pubackMs.length < this.#sent || this.#backlog > 0) {
      if (performance.now() > this.#endsAt + DRAIN_MS_MAX) {
        const failure = this.#connections.find((one) => one.failure !== '')?.failure ?? 'no connection failed'
        const counts = `${this.#pubackMs.length} acknowledgements and ${this.#delivered} deliveries`
        throw new Error(`${this.#sent} publishes led to ${counts}; ${failure}`)
      }
      await sleep(2)
    }
    return {
      published: this.#sent,
      delivered: this.#delivered,
      seconds: (performance.now() - startedAt) / 1000,
      pubackMedianMs: median(this.#pubackMs),
    }
  }

  /** Also deletes the sessions, so that they do not burden the next run. */
  async close(): Promise<void> {
    for (const connection of this.#connections) connection.close()
    const clean = await openMany(this.#shape.subscribers, (n) => this.#open('s', n, false))
    for (const connection of clean) connection.close()
  }

  get #backlog(): number {
    return this.#sent - this.#delivered / this.#shape.subscribers
  }

  #publish(): void {
    while (
      this.#paused.length > 0 &&
      this.#backlog < this.#shape.backlogMax &&
      performance.now() < this.#endsAt
    )
      this.#paused.shift()?.()
  }

  async #subscriber(n: number): Promise<MqttConnection> {
    const connection = await this.#open('s', n, true)
    const seen: boolean[] = []
    connection.onMessage = (payload) => {
      const number = payload.readUInt32BE(0)
      if (seen[number] === true) return
      seen[number] = true
      this.#delivered++
      this.#publish()
    }
    await connection.subscribe(`bench/${this.#id}/+`)
    return connection
  }

  async #publisher(n: number): Promise<MqttConnection> {
    const connection = await this.#open('p', n, false)
    const sentAt = new Float64Array(this.#shape.window)
    // A packet is reused only after its PUBACK, when the socket no longer reads it.
    const sends = Array.from(sentAt, (_, place) => {
      const packet = publishPacket(`bench/${this.#id}/${n}`, place + 1, PAYLOAD)
      return (): void => {
        packet.writeUInt32BE(this.#sent++, packet.length - PAYLOAD.length)
        sentAt[place] = performance.now()
        connection.write(packet)
      }
    })
    connection.onPuback = (packetId) => {
      this.#pubackMs.push(performance.now() - (sentAt[packetId - 1] ?? 0))
      this.#paused.push(...sends.slice(packetId - 1, packetId))
      this.#publish()
    }
    this.#paused.push(...sends)
    return connection
  }

  #open(role: string, n: number, isPersistent: boolean): Promise<MqttConnection> {
    const address = this.#addresses[n % this.#addresses.length] ?? ''
    return MqttConnection.open(address, `${this.#id}${role}${n}`, isPersistent)
  }
}

async function openMany(
  count: number,
  open: (n: number) => Promise<MqttConnection>,
): Promise<MqttConnection[]> {
  const connections: MqttConnection[] = []
  while (connections.length < count) {
    const first = connections.length
    const length = Math.min(Math.ceil(count / CONNECT_STEPS), count - first)
    connections.push(...(await Promise.all(Array.from({ length }, (_, n) => open(first + n)))))
  }
  return connections
}
