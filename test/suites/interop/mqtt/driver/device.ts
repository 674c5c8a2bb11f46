/** One MQTT connection of an agent. The requests are described in test/suites/interop/agents.md. */
import { sleep } from '../../../../../harness/wait.ts'
import type { Agent } from '../../driver/agent.ts'

const RECEIVE_MS_MAX = 60_000
const POLL_MS = 20

export type Qos = 0 | 1 | 2

export interface ConnectOptions {
  /** Default: a new one. */
  readonly clientId?: string
  /** Resumes the session, and keeps it for an hour. */
  readonly persistent?: boolean
  /** After a lost connection, the library tries the other members. */
  readonly reconnects?: boolean
  /** It has QoS 1. */
  readonly will?: { readonly topic: string; readonly payload: string }
  /** Made once, after the first CONNACK. */
  readonly subscription?: { readonly filter: string; readonly qos: Qos; readonly identifier?: number }
}

export interface Properties {
  readonly contentType: string
  readonly responseTopic: string
  readonly correlationData: string
  readonly expirySeconds: number
  readonly user: readonly (readonly [name: string, value: string])[]
}

export interface PublishOptions {
  /** Default: 1. */
  readonly qos?: Qos
  readonly retain?: boolean
  readonly properties?: Properties
}

export interface Message {
  readonly topic: string
  readonly payload: string
  readonly qos: Qos
  readonly retain: boolean
  readonly properties?: Partial<Properties>
  readonly identifier?: number
}

export class Device {
  readonly received: Message[] = []
  /** Of the first CONNACK; `undefined` if the client does not show it. */
  sessionPresent: boolean | undefined
  readonly #agent: Agent<Message>
  readonly #name: string
  #isEnded = false

  constructor(agent: Agent<Message>, name: string) {
    this.#agent = agent
    this.#name = name
    agent.on(name, (message) => this.received.push(message))
  }

  get payloads(): string[] {
    return this.received.map(({ payload }) => payload)
  }

  /** Resolves after the CONNACK and the SUBACK. */
  async connect(version: 4 | 5, servers: readonly string[], options: ConnectOptions): Promise<void> {
    const request = { name: this.#name, version, servers, clientId: this.#name, ...options }
    const answer = await this.#agent.ask<{ sessionPresent?: boolean }>('connect', request)
    this.sessionPresent = answer.sessionPresent
  }

  /** Sends the payloads without waiting between them, and resolves when all are acknowledged. */
  async publish(topic: string, payloads: readonly string[], options: PublishOptions = {}): Promise<void> {
    await this.#agent.ask('publish', { name: this.#name, topic, payloads, qos: 1, retain: false, ...options })
  }

  /** `drop` closes the socket without a DISCONNECT. */
  async end(how: 'disconnect' | 'drop' = 'disconnect'): Promise<void> {
    if (this.#isEnded) return
    this.#isEnded = true
    await this.#agent.ask(how, { name: this.#name })
  }

  /** Waits until it has at least `count` messages, and returns all. */
  async receive(count: number): Promise<readonly Message[]> {
    await until(
      () => this.received.length >= count,
      () => `${this.received.length} of ${count} messages arrived`,
    )
    return this.received
  }
}

export async function until(holds: () => boolean, failure: () => string): Promise<void> {
  const end = performance.now() + RECEIVE_MS_MAX
  while (!holds()) {
    if (performance.now() > end) throw new Error(`${failure()} within ${RECEIVE_MS_MAX / 1_000} s`)
    await sleep(POLL_MS)
  }
}
