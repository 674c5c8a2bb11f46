/** The producer and the consumers of one agent, and the longest pause of each. */
import { sleep } from '../../../../harness/wait.ts'
import type { Agent } from '../driver/agent.ts'
import { must, until } from '../driver/case.ts'

export const TOPIC = 'orders'
const INTERVAL_MS = 100
const INVISIBLE_MS = 10_000
const WAIT_MS_MAX = 60_000

export type Activity = 'send' | 'simple' | 'push'

export class Traffic {
  readonly #agent: Agent
  /** Agents share the topic, and each reads only its own tag. */
  readonly #tag: string
  readonly #lastMono = new Map<Activity, number>()
  readonly #pausesMs = new Map<Activity, number>()
  readonly #sent: string[] = []
  readonly #received = new Set<string>()
  #isSending = true
  #lastError = 'none'

  constructor(agent: Agent, tag: string) {
    this.#agent = agent
    this.#tag = tag
  }

  /** Resolves once every consumer has received a message. */
  async start(credentials: object, hasPush: boolean): Promise<void> {
    const [agent, tag] = [this.#agent, this.#tag]
    const consumers = hasPush ? ['simple', 'push'] : ['simple']
    agent.on('push', () => this.#progress('push'))
    await agent.ask('producer', { name: 'send', topics: [TOPIC], ...credentials })
    for (const name of consumers) {
      const subscription = { group: `${tag}-${name}`, topic: TOPIC, expression: tag, sql: false }
      await agent.ask(name, { name, ...subscription, awaitMs: 5_000, ...credentials })
    }
    void this.#repeat((round) => this.#send(`m-${round}`))
    void this.#repeat(() => this.#receive())
    const isWorking = await until(WAIT_MS_MAX, () => this.#lastMono.size > consumers.length)
    must(isWorking, `a consumer received nothing; last error: ${this.#lastError}`)
  }

  /** The longest times without progress since the previous call, including a pause that has not ended. */
  takePausesMs(): Map<Activity, number> {
    for (const activity of this.#lastMono.keys()) this.#progress(activity)
    const pausesMs = new Map(this.#pausesMs)
    this.#pausesMs.clear()
    return pausesMs
  }

  /** Throws unless the simple consumer receives every message whose send succeeded. */
  async drain(): Promise<void> {
    this.#isSending = false
    const missing = (): number => this.#sent.filter((body) => !this.#received.has(body)).length
    await until(WAIT_MS_MAX, () => missing() === 0)
    must(missing() === 0, `${missing()} messages were not consumed; last error: ${this.#lastError}`)
  }

  async #send(body: string): Promise<void> {
    if (!this.#isSending) return
    await this.#agent.send('send', TOPIC, body, { tag: this.#tag })
    this.#sent.push(body)
    this.#progress('send')
  }

  async #receive(): Promise<void> {
    const messages = await this.#agent.receive('simple', 16, INVISIBLE_MS)
    for (const { body } of messages) this.#received.add(body)
    await Promise.all(messages.map((one) => this.#agent.ack(one).then(() => this.#progress('simple'))))
  }

  async #repeat(step: (round: number) => Promise<void>): Promise<void> {
    for (let round = 0; this.#agent.isRunning; round++) {
      const attempt = step(round).catch((error: unknown) => {
        this.#lastError = String(error)
      })
      await Promise.all([attempt, sleep(INTERVAL_MS)])
    }
  }

  #progress(activity: Activity): void {
    const now = performance.now()
    const pauseMs = now - (this.#lastMono.get(activity) ?? now)
    this.#pausesMs.set(activity, Math.max(pauseMs, this.#pausesMs.get(activity) ?? 0))
    this.#lastMono.set(activity, now)
  }
}
