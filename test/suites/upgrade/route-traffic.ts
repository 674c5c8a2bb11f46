/** Numbered messages of one protocol from one member to another. After a failure, the clients connect again. */
import { expect, onTestFinished, vi } from 'vitest'
import type { Member } from '../../../harness/member.ts'
import { sleep, WAIT } from '../../../harness/wait.ts'
import { messageOf } from '../../../src/base/errors.ts'
import type { Protocol, Route } from './protocols.ts'
import type { Traffic } from './rolling-upgrade.ts'

const PAUSE_MS = 500
/** Progress takes this many messages without a failure between them. */
const MESSAGES_PER_STEP = 3

/** Starts a route from each member to the next, so that messages pass between the versions in both directions. */
export function startRoutes(protocol: Protocol, members: readonly Member[]): Promise<Traffic[]> {
  return Promise.all(
    members.map(async (from, n) => {
      const to = members[(n + 1) % members.length] ?? from
      const name = `${protocol.name}-${from.id}-to-${to.id}`
      await from.admin.createTopic(name, 1)
      const traffic = new RouteTraffic(protocol, { name, from, to })
      onTestFinished(() => traffic.stop())
      return traffic
    }),
  )
}

type Ends = Pick<Route, 'name' | 'from' | 'to'>

class RouteTraffic implements Traffic {
  readonly #ends: Ends
  readonly #running: Promise<void>
  readonly #sent = new Set<string>()
  readonly #acknowledged: string[] = []
  readonly #received = new Set<string>()
  #lastFailure = { message: 'none', acknowledgedCount: 0 }
  #phase: 'sending' | 'draining' | 'stopped' = 'sending'

  constructor(protocol: Protocol, ends: Ends) {
    this.#ends = ends
    this.#running = this.#run(protocol)
  }

  async progress(): Promise<void> {
    const start = this.#acknowledged.length
    await vi.waitFor(() => {
      const recent = this.#acknowledged.slice(Math.max(start, this.#lastFailure.acknowledgedCount))
      const arrived = recent.filter((text) => this.#received.has(text))
      expect(arrived.length, this.#label).toBeGreaterThanOrEqual(MESSAGES_PER_STEP)
    }, WAIT)
  }

  async finish(): Promise<void> {
    this.#phase = 'draining'
    const missing = (): string[] => this.#acknowledged.filter((text) => !this.#received.has(text))
    await vi.waitFor(() => expect(missing(), this.#label).toEqual([]), WAIT)
    await this.stop()
    const neverSent = [...this.#received].filter((text) => !this.#sent.has(text))
    expect(neverSent, this.#label).toEqual([])
  }

  stop(): Promise<void> {
    this.#phase = 'stopped'
    return this.#running
  }

  get #label(): string {
    return `${this.#ends.name} (last failure: ${this.#lastFailure.message})`
  }

  async #run(protocol: Protocol): Promise<void> {
    while (this.#phase !== 'stopped') {
      const closers: (() => unknown)[] = []
      try {
        await this.#exchange(protocol, (close) => closers.push(close))
      } catch (error) {
        this.#lastFailure = { message: messageOf(error), acknowledgedCount: this.#acknowledged.length }
      }
      for (const close of closers) await close()
      await sleep(PAUSE_MS)
    }
  }

  async #exchange(protocol: Protocol, defer: Route['defer']): Promise<void> {
    const clients = await protocol.connect({
      ...this.#ends,
      defer,
      onMessage: (text) => this.#received.add(text),
    })
    const losses = clients.lost ? [clients.lost.then(() => Promise.reject(new Error('disconnected')))] : []
    const round = async (): Promise<void> => {
      await sleep(PAUSE_MS)
      if (this.#phase !== 'sending') return
      const text = `${this.#ends.name}-${this.#sent.size}`
      this.#sent.add(text)
      await clients.send(text)
      this.#acknowledged.push(text)
    }
    // The poll starts before the send, so that a restart or a transfer meets a waiting receive.
    do await Promise.race([Promise.all([clients.poll?.(), round()]), ...losses])
    while (this.#phase !== 'stopped')
  }
}
