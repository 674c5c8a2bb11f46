/** Consumer loops that receive and ack messages, and track the acknowledged sends not yet delivered. */
import { BrokerError } from '../../src/base/errors.ts'
import type { SeenMessage } from '../history.ts'
import type { Workers } from './workers.ts'

const WAIT_MS = 1_000
/** The shortest that the broker allows. */
export const INVISIBLE_MS = 10_000
const ACK_TRIES = 3
const SPREAD_MS = 5_000

/** `count` loops receive up to `batch` messages at a time. */
export interface ConsumerOptions {
  readonly topic: string
  readonly group: string
  readonly count: number
  readonly batch: number
  /** Selects the messages to leave unacknowledged, so that they are redelivered. */
  readonly leaves?: (message: SeenMessage) => boolean
  /** Each loop returns to its first member periodically, because faults would gather all loops on one member. */
  readonly staysSpread?: boolean
  /** While this holds, no receive begins. */
  readonly isPaused?: (() => boolean) | undefined
}

export class Consumers {
  readonly #missing = new Set<string>()
  readonly #received = new Set<string>()

  constructor(workers: Workers, options: ConsumerOptions) {
    const { topic, group, batch, leaves = () => false } = options
    const clients = Array.from({ length: options.count }, (_, n) => workers.light(n + 1))
    const ackers = clients.map(() => workers.process())
    const spreadAtMs = clients.map(() => performance.now())
    workers.receives(options.count, async (n, process) => {
      const [client, acker] = [clients[n], ackers[n]]
      if (client === undefined || acker === undefined || options.isPaused?.() === true) return false
      if (options.staysSpread === true && performance.now() - (spreadAtMs[n] ?? 0) > SPREAD_MS) {
        spreadAtMs[n] = performance.now()
        client.returnToFirstMember()
      }
      const answer = await workers.once(process, { f: 'receive' }, async () => {
        const seen = await client.receive(topic, group, batch, WAIT_MS, INVISIBLE_MS)
        return { seen }
      })
      if (answer instanceof BrokerError) return false
      for (const { key } of answer.seen) {
        this.#received.add(key)
        this.#missing.delete(key)
      }
      const done = answer.seen.filter((message) => !leaves(message))
      if (done.length === 0) return true
      const acks = done.map(({ key, attempt }) => ({ f: 'ack', key, attempt }) as const)
      await workers.together(acker, acks, ACK_TRIES, () => client.acknowledge(topic, group, done))
      return true
    })
  }

  /** Records an acknowledged send, whose message must be delivered. */
  expect(key: string): void {
    if (!this.#received.has(key)) this.#missing.add(key)
  }

  get missing(): number {
    return this.#missing.size
  }

  get missingKeys(): readonly string[] {
    return [...this.#missing]
  }
}
