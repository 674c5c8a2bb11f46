/** A scripted MQTT client on an in-memory transport. It speaks through `mqtt-packet`, so it shares no code with the server. */
import {
  generate,
  type IConnackPacket,
  type IConnectPacket,
  type IPublishPacket,
  type ISubscribePacket,
  type ISubscription,
  type Packet,
  parser,
} from 'mqtt-packet'
import type { Connection } from '../../../src/frontends/mqtt/session/connection.ts'
import type { MqttHolder } from '../../../src/frontends/mqtt/session/holder.ts'
import type { Peer } from '../../../src/core/holder/ports.ts'

export type PacketOf<Command extends Packet['cmd']> = Extract<Packet, { cmd: Command }>
export type ConnectOptions = Partial<Omit<IConnectPacket, 'cmd' | 'protocolVersion'>>
export type PublishOptions = Partial<Omit<IPublishPacket, 'cmd' | 'topic' | 'payload'>>
export type SubscribeOptions = Partial<Omit<ISubscription, 'topic'>> & Pick<ISubscribePacket, 'properties'>

export interface MqttClientOptions {
  readonly version?: 4 | 5
  readonly peer?: Partial<Peer>
  /** Lets simulated time pass until the condition holds, and throws if it never does. */
  readonly until: (what: string, holds: () => boolean) => Promise<void>
}

export class MqttClient {
  readonly version: 4 | 5
  /** The packets that have arrived and that `next` has not taken. */
  readonly inbox: Packet[] = []
  /** Every PUBLISH that has arrived. */
  readonly messages: IPublishPacket[] = []
  /** Whether it answers PUBLISH and PUBREL by itself. */
  acknowledges = true
  /** The server has closed the connection. */
  isEnded = false
  /** The server does not read. */
  isPaused = false
  readonly #until: MqttClientOptions['until']
  readonly #connection: Connection
  readonly #parser: ReturnType<typeof parser>
  /** What the server has not read yet; `undefined` is the end of the stream. */
  readonly #unsent: (Uint8Array | undefined)[] = []
  /** What the server has written since `stall`. */
  #unread: Uint8Array[] | undefined
  #lastPacketId = 0

  constructor(holder: MqttHolder, { version = 5, peer, until }: MqttClientOptions) {
    this.version = version
    this.#until = until
    this.#parser = parser({ protocolVersion: version })
    this.#parser.on('error', (error: Error) => {
      throw error
    })
    this.#parser.on('packet', (packet) => this.#received(packet))
    const isBlocked = (): boolean => this.unreadBytes > 0
    this.#connection = holder.accept({
      peer: { host: '127.0.0.1', port: 50_000, isTls: false, certificateName: undefined, ...peer },
      get isBlocked() {
        return isBlocked()
      },
      write: (bytes) => void (this.#unread?.push(bytes) ?? this.#parser.parse(Buffer.from(bytes))),
      pause: () => void (this.isPaused = true),
      resume: () => {
        this.isPaused = false
        this.#transmit()
      },
      end: () => void (this.isEnded = true),
    })
  }

  /** The payloads of `messages`. */
  get payloads(): string[] {
    return this.messages.map(({ payload }) => payload.toString())
  }

  get unreadBytes(): number {
    return this.#unread?.reduce((sum, { length }) => sum + length, 0) ?? 0
  }

  /** Sends the packets in one chunk. */
  send(...packets: readonly Packet[]): void {
    this.sendBytes(Buffer.concat(packets.map((one) => generate(one, { protocolVersion: this.version }))))
  }

  sendBytes(bytes: Uint8Array): void {
    this.#unsent.push(bytes)
    this.#transmit()
  }

  /** Closes the connection without a DISCONNECT. */
  drop(): void {
    this.acknowledges = false
    this.#unsent.push(undefined)
    this.#transmit()
  }

  /** Stops reading. The transport is blocked after the next write. */
  stall(): void {
    this.#unread ??= []
  }

  unstall(): void {
    const unread = this.#unread ?? []
    this.#unread = undefined
    for (const bytes of unread) this.#parser.parse(Buffer.from(bytes))
    this.#connection.drained()
  }

  /** Takes the first packet of this kind from the inbox, waiting for it if necessary. */
  async next<Command extends Packet['cmd']>(command: Command): Promise<PacketOf<Command>> {
    const at = (): number => this.inbox.findIndex(({ cmd }) => cmd === command)
    await this.#until(`${command} arrives`, () => at() >= 0 || this.isEnded)
    if (at() < 0) throw new Error(`closed before ${command}, after ${JSON.stringify(this.inbox.at(-1))}`)
    return this.inbox.splice(at(), 1)[0] as PacketOf<Command>
  }

  /** Waits until `count` messages have arrived in all, and returns `payloads`. */
  async receive(count: number): Promise<string[]> {
    await this.#until(`${count} messages arrive`, () => this.messages.length >= count)
    return this.payloads
  }

  /** The kinds of the packets in the inbox. */
  get kinds(): string[] {
    return this.inbox.map(({ cmd }) => cmd)
  }

  /** Waits until the server closes, and returns the reason code of its DISCONNECT, if it sent one. */
  async ended(): Promise<number | undefined> {
    await this.#until('the server closes', () => this.isEnded)
    return this.inbox.find((packet) => packet.cmd === 'disconnect')?.reasonCode
  }

  connectPacket(options: ConnectOptions = {}): IConnectPacket {
    return { cmd: 'connect', protocolVersion: this.version, clientId: '', clean: true, ...options }
  }

  publishPacket(topic: string, payload: string | Buffer, options: PublishOptions = {}): IPublishPacket {
    const messageId = options.messageId ?? this.#packetId()
    return { cmd: 'publish', topic, payload, qos: 1, dup: false, retain: false, ...options, messageId }
  }

  connect(options: ConnectOptions = {}): Promise<IConnackPacket> {
    this.send(this.connectPacket(options))
    return this.next('connack')
  }

  /** Completes the exchange of its QoS, by default 1. Returns the reason code. */
  async publish(topic: string, payload: string | Buffer, options: PublishOptions = {}): Promise<number> {
    const packet = this.publishPacket(topic, payload, options)
    this.send(packet)
    if (packet.qos === 0) return 0
    const { reasonCode = 0, messageId } = await this.next(packet.qos === 1 ? 'puback' : 'pubrec')
    if (packet.qos === 1 || reasonCode >= 0x80) return reasonCode
    this.send({ cmd: 'pubrel', messageId })
    return (await this.next('pubcomp')).reasonCode ?? 0
  }

  /** Returns the granted QoS or the reason code. It asks for QoS 1 by default. */
  async subscribe(topic: string, { properties, ...options }: SubscribeOptions = {}): Promise<number> {
    const subscriptions = [{ topic, qos: 1 as const, ...options }]
    this.send({ cmd: 'subscribe', messageId: this.#packetId(), subscriptions, properties })
    return (await this.next('suback')).granted[0] as number
  }

  async unsubscribe(topic: string): Promise<number> {
    this.send({ cmd: 'unsubscribe', messageId: this.#packetId(), unsubscriptions: [topic] })
    return (await this.next('unsuback')).granted?.[0] ?? 0
  }

  async disconnect(options: Omit<PacketOf<'disconnect'>, 'cmd'> = {}): Promise<void> {
    this.send({ cmd: 'disconnect', ...options })
    await this.ended()
  }

  #packetId(): number {
    this.#lastPacketId = (this.#lastPacketId % 0xffff) + 1
    return this.#lastPacketId
  }

  #received(packet: Packet): void {
    this.inbox.push(packet)
    if (packet.cmd === 'publish') this.messages.push(packet)
    if (!this.acknowledges) return
    const { messageId } = packet
    if (packet.cmd === 'pubrel') this.send({ cmd: 'pubcomp', messageId })
    if (packet.cmd === 'publish' && packet.qos > 0)
      this.send({ cmd: packet.qos === 1 ? 'puback' : 'pubrec', messageId })
  }

  /** Like a socket, it never calls the server from within one of the server's own calls. */
  #transmit(): void {
    queueMicrotask(() => {
      // A paused socket reports its end too, once it has nothing unread.
      while (this.#unsent.length > 0 && (!this.isPaused || this.#unsent[0] === undefined) && !this.isEnded) {
        const bytes = this.#unsent.shift()
        if (bytes === undefined) this.#connection.closed()
        else this.#connection.received(bytes)
      }
    })
  }
}
