/**
 * The devices of the MQTT workload, in chaos runs and in the simulator. Most of them leave their member at random, also
 * in the middle of an exchange, and continue on any other.
 */
import type { Prng } from '../../src/base/prng.ts'
import { checkMqtt } from '../checkers/mqtt.ts'
import type { MqttEvent, MqttFact, Qos, Will } from '../checkers/mqtt-history.ts'
import { Device, type DeviceOptions, type Leaving, type Network } from '../clients/mqtt-device.ts'

const PERSISTENT = 24 * 3_600
const RETRY_MS = 200
const BURST_MAX = 4
const PENDING_MAX = 32
const WILL_DELAY_MS = 3_000
/** Missing messages count as lost after this long without progress. It exceeds a member's lease and a keep-alive. */
const IDLE_MS_MAX = 30_000
const LEAVINGS: readonly Leaving[] = ['disconnect', 'reset', 'reset', 'silently']

interface SubscriberPlan extends Omit<DeviceOptions, 'record'> {
  readonly filters: readonly string[]
  readonly qos: Qos
  /** A `steady` one leaves only a member that does not answer, and a `lagging` one stays away for long. */
  readonly habit?: 'steady' | 'lagging'
}

const V4 = { version: 4, expirySeconds: PERSISTENT } as const
const V5 = { version: 5, expirySeconds: PERSISTENT } as const
const SHARE = { filters: ['$share/workers/data/#'], qos: 1 } as const

/** All messages of `data/exact` have QoS 2, so the broker's count of those that retention removed has no slack. */
const SUBSCRIBERS: readonly SubscriberPlan[] = [
  { ...V5, clientId: 'watcher', filters: ['wills/+', 'data/exact'], qos: 2, habit: 'steady' },
  { ...V5, clientId: 'narrow', filters: ['data/exact', 'data/mixed'], qos: 2, receiveMaximum: 8 },
  { ...V4, clientId: 'twice', filters: ['data/#', 'wills/#'], qos: 2 },
  { ...V4, clientId: 'once', filters: ['data/+'], qos: 1 },
  { ...V5, clientId: 'lossy', filters: ['data/#'], qos: 0 },
  { ...V5, clientId: 'lagging', filters: ['data/exact'], qos: 1, habit: 'lagging' },
  { ...V5, ...SHARE, clientId: 'worker-1', receiveMaximum: 4 },
  { ...V4, ...SHARE, clientId: 'worker-2' },
  { ...V5, ...SHARE, clientId: 'worker-3', expirySeconds: 0 },
]
const PUBLISHERS = [V4, V5, V5]

export interface FleetOptions {
  readonly network: Network
  readonly prng: Prng
  /** Publishes per second, over all devices. */
  readonly rate: number
  /** The mean time for which a device stays connected, and the longest for which the lagging one stays away. */
  readonly stayMs: number
  readonly lagMsMax: number
  /** The key with this serial number. */
  readonly keyOf: (serial: number) => string
  readonly onEvent: (event: MqttEvent) => void
}

export class Fleet {
  readonly events: MqttEvent[] = []
  /** After `drain`: every device has found its session again, and the retained messages were read. */
  isDrained = false
  readonly #options: FleetOptions
  readonly #devices = new Set<Device>()
  /** The devices that publish, and the loops that end after `stopSending`. */
  readonly #publishers: Device[] = []
  readonly #senders: Promise<void>[] = []
  #phase: 'sending' | 'draining' | 'ended' = 'sending'
  #serial = 0

  constructor(options: FleetOptions) {
    this.#options = options
  }

  /** Resolves once all subscriptions exist and publishing has begun. */
  async start(): Promise<void> {
    await Promise.all(SUBSCRIBERS.map((plan, n) => this.#startSubscriber(plan, n)))
    for (const [n, session] of PUBLISHERS.entries()) {
      const device = this.#device({ ...session, clientId: `publisher-${n}` }, n)
      this.#publishers.push(device)
      void this.#stayConnected(device, false)
      this.#senders.push(this.#publish(device), this.#leaveWills(n), this.#standBy(n))
      void this.#retain(device, n)
    }
    void this.#readRetainedOften()
  }

  /** From now on nothing new is published, no device has a will, and the others stay connected. */
  async stopSending(): Promise<void> {
    this.#phase = 'draining'
    await Promise.all(this.#senders)
  }

  /** Waits until nothing is missing or nothing more arrives, and reads the retained messages once more. */
  async drain(countedLost: (recipient: string) => number): Promise<void> {
    const { network } = this.#options
    let [least, sinceMs, isRead] = [Number.POSITIVE_INFINITY, network.now(), false]
    while (least > 0 && network.now() - sinceMs < IDLE_MS_MAX) {
      await network.sleep(500)
      const { lost, willsMissing } = checkMqtt(this.events, { disturbances: [], countedLost }).violations
      const pending = this.#publishers.reduce((sum, device) => sum + device.pending, 0)
      const away = [...this.#devices].filter(({ isConnected }) => !isConnected).length
      if (pending === 0) isRead ||= await this.#readRetained()
      this.isDrained = away === 0 && isRead
      const missing = lost.length + willsMissing.length + pending + away + Number(!isRead)
      if (missing < least) [least, sinceMs] = [missing, network.now()]
    }
  }

  async end(): Promise<void> {
    this.#phase = 'ended'
    await Promise.all(Array.from(this.#devices, (device) => device.leave('disconnect')))
  }

  get #isSending(): boolean {
    return this.#phase === 'sending'
  }

  async #startSubscriber(plan: SubscriberPlan, place: number): Promise<void> {
    const { prng, rate } = this.#options
    const device = this.#device(plan, place)
    const subscribe = async (): Promise<boolean> => {
      for (const filter of plan.filters) if (!(await device.subscribe(filter, plan.qos))) return false
      return true
    }
    while (this.#phase !== 'ended' && !((await this.#connect(device)) && (await subscribe())))
      await device.leave('reset')
    if (plan.habit !== 'steady') {
      const chance = Math.min(0.1, 1_000 / (rate * this.#options.stayMs))
      device.onMessage = () => {
        if (this.#isSending && prng.chance(chance)) void device.leave('reset')
      }
    }
    const connected = plan.expirySeconds === 0 ? subscribe : undefined
    void this.#stayConnected(device, plan.habit === 'steady', plan.habit === 'lagging', connected)
  }

  async #stayConnected(
    device: Device,
    isSteady: boolean,
    isLagging = false,
    connected?: () => Promise<unknown>,
  ): Promise<void> {
    const { prng, stayMs, lagMsMax } = this.#options
    while (this.#phase !== 'ended') {
      if (!device.isConnected) {
        if (!(await this.#connect(device))) continue
        await connected?.()
      }
      if (!isSteady) await this.#pause(prng.below(2 * stayMs), device)
      if (!isSteady && this.#isSending) await device.leave(prng.pick(LEAVINGS))
      await device.ended()
      if (!isSteady) device.place += prng.below(3)
      if (isLagging) await this.#pause(prng.below(lagMsMax))
    }
  }

  async #publish(device: Device): Promise<void> {
    const { network, prng, rate, stayMs } = this.#options
    const pauseMs = (1_000 * PUBLISHERS.length * (BURST_MAX + 1)) / 2 / rate
    while (this.#isSending) {
      for (let left = prng.below(BURST_MAX) + 1; left > 0 && device.pending < PENDING_MAX; left--) {
        const content = prng.chance(0.3)
          ? { name: 'data/exact', qos: 2 as Qos }
          : { name: 'data/mixed', qos: prng.below(3) as Qos }
        void device.publish({ key: this.#key(), ...content })
      }
      if (device.isConnected && prng.chance(Math.min(0.2, pauseMs / stayMs))) {
        await network.sleep(prng.below(10))
        if (device.isConnected) await device.leave('reset')
      }
      await network.sleep(prng.below(2 * pauseMs))
    }
  }

  /** One message is never replaced, so that retention must move it. */
  async #retain(device: Device, n: number): Promise<void> {
    const { prng, stayMs } = this.#options
    for (let name = 'constant'; this.#isSending; name = prng.pick(['a', 'b'])) {
      const message = { key: this.#key(), name: `state/${n}/${name}`, qos: prng.below(3, 1) as Qos }
      await device.publish({ ...message, isRetained: true, isEmpty: name !== 'constant' && prng.chance(0.2) })
      await this.#pause(prng.below(stayMs))
    }
  }

  async #readRetainedOften(): Promise<void> {
    while (this.#isSending) {
      await this.#pause(this.#options.prng.below(2 * this.#options.stayMs))
      await this.#readRetained()
    }
  }

  /** Retained messages are sent first, so a message that the reader publishes to itself marks their end. */
  async #readRetained(): Promise<boolean> {
    const { network, prng } = this.#options
    const clientId = `reader-${this.#key()}`
    const device = new Device(network, { clientId, version: 5, expirySeconds: 0, record: () => undefined })
    const marker = { key: this.#key(), name: `marker/${clientId}`, qos: 1 } as const
    const keys: Record<string, string> = {}
    const startMs = network.now()
    let isComplete = false
    device.place = prng.below(3)
    device.onMessage = ({ name, key, isRetained }) => {
      if (isRetained === true) keys[name] = key
      if (name !== marker.name) return
      isComplete = true
      this.#record(clientId, { type: 'retained', startMs, keys })
      void device.leave('disconnect')
    }
    if (
      (await device.connect()) &&
      (await device.subscribe('state/#', 1)) &&
      (await device.subscribe(marker.name, 1))
    ) {
      void device.publish(marker)
      await Promise.race([device.ended(), network.sleep(IDLE_MS_MAX / 6)])
    }
    await device.leave('disconnect')
    return isComplete
  }

  /** Short connections with a will, which end in every possible way. */
  async #leaveWills(n: number): Promise<void> {
    const { prng, stayMs } = this.#options
    const version = n === 0 ? 4 : 5
    const newDevice = (): Device =>
      this.#device(
        { clientId: `mortal-${this.#key()}`, version, expirySeconds: n === 0 ? 0 : 600 },
        prng.below(3),
        false,
      )
    for (let device = newDevice(); this.#isSending;) {
      if (!(await this.#connect(device, this.#will(n === 2 ? WILL_DELAY_MS : 0)))) continue
      await this.#pause(prng.below(stayMs), device)
      const how = prng.pick<Leaving>(['disconnect', 'reset', version === 5 ? 'disconnectWithWill' : 'reset'])
      // Only a takeover ends a silent connection soon.
      if (this.#isSending && prng.chance(0.2)) await device.leave('silently').then(() => device.place++)
      else {
        await device.leave(how)
        // On another member, a new connection may overtake the DISCONNECT.
        if (how !== 'disconnect') device.place += prng.below(3)
        if (prng.chance(0.3)) device = newDevice()
      }
      if (prng.chance(0.5)) await this.#pause(prng.below(stayMs))
    }
  }

  /** A connection with a will that only a fault may end. Its successor has another id, so the member's lease must expire. */
  async #standBy(place: number): Promise<void> {
    for (let device: Device | undefined; this.#isSending;) {
      device ??= this.#device(
        { clientId: `standby-${this.#key()}`, version: 5, expirySeconds: 0 },
        place,
        false,
      )
      if (!(await this.#connect(device, this.#will(0)))) continue
      await this.#pause(Number.POSITIVE_INFINITY, device)
      await device.leave('disconnect')
      device = undefined
    }
  }

  #will(delayMs: number): Will {
    return { key: this.#key(), name: 'wills/gone', qos: 2, delayMs }
  }

  async #connect(device: Device, will?: Will): Promise<boolean> {
    if (await device.connect(will)) return true
    await this.#options.network.sleep(RETRY_MS)
    return false
  }

  /** Ends early when sending stops, or when the device loses its connection. */
  async #pause(ms: number, device?: Device): Promise<void> {
    const { network } = this.#options
    const endMs = network.now() + ms
    const ended = device === undefined ? [] : [device.ended()]
    const isOver = (): boolean => !this.#isSending || network.now() >= endMs || device?.isConnected === false
    while (!isOver())
      await Promise.race([
        network.sleep(Math.min(1_000, Math.max(0, Math.ceil(endMs - network.now())))),
        ...ended,
      ])
  }

  /** A `lasting` device is connected until `end`. */
  #device(options: Omit<DeviceOptions, 'record'>, place: number, isLasting = true): Device {
    const device = new Device(this.#options.network, {
      ...options,
      record: (fact) => this.#record(options.clientId, fact),
    })
    device.place = place
    if (isLasting) this.#devices.add(device)
    return device
  }

  #record(client: string, fact: MqttFact): void {
    const event = { ...fact, client, ms: this.#options.network.now() }
    this.events.push(event)
    this.#options.onEvent(event)
  }

  #key(): string {
    return this.#options.keyOf(++this.#serial)
  }
}
