/** What one case has, for one client and protocol version: names of its own, and connections to chosen members. */
import type { Agent } from '../../driver/agent.ts'
import type { Feature } from './clients.ts'
import { type ConnectOptions, Device, type Message } from './device.ts'

export interface Case {
  readonly name: string
  readonly about: string
  readonly needs?: Feature
  /** Default: both. */
  readonly versions?: readonly (4 | 5)[]
  /** It calls `Scenario.kill`. */
  readonly kills?: true
  readonly run: (scenario: Scenario) => Promise<void>
}

export interface ScenarioOptions {
  readonly agent: Agent<Message>
  readonly version: 4 | 5
  /** The MQTT addresses, with the leader's first. */
  readonly servers: readonly string[]
  /** The first level of its names. */
  readonly root: string
  readonly kill: () => Promise<void>
}

export class Scenario {
  readonly root: string
  /** Kills the leader with SIGKILL, once for all running cases: when the last of them has asked for it or ended. */
  readonly kill: () => Promise<void>
  readonly #options: ScenarioOptions
  readonly #devices: Device[] = []

  constructor(options: ScenarioOptions) {
    this.root = options.root
    this.kill = options.kill
    this.#options = options
  }

  /** Member 0 leads, and 1 and 2 follow. */
  async connect(member: 0 | 1 | 2, options: ConnectOptions = {}): Promise<Device> {
    const { agent, version, servers } = this.#options
    const device = new Device(agent, `${this.root}-${this.#devices.length}`)
    this.#devices.push(device)
    const inTurn = [...servers.slice(member), ...servers.slice(0, member)]
    await device.connect(version, options.reconnects === true ? inTurn : inTurn.slice(0, 1), options)
    return device
  }

  /** Some connections are already lost. */
  async close(): Promise<void> {
    await Promise.allSettled(this.#devices.map((device) => device.end()))
  }
}
