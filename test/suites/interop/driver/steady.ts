/** Steady traffic of one language while a member is killed, and what must hold of it. */
import type { Agent, Received } from './agent.ts'
import { must, pause, type Setting, until } from './case.ts'

const INVISIBLE_MS = 15_000
/** Messages of push consumers are hidden for 60 s at a time: what comes again earlier was not due. */
const PUSH_AGAIN_MS_MIN = 59_000
const LOOPS = 2
/** One letter each: a library subscribes to the letters of a name (docs/using/clients.md). */
const LITE_TOPICS = ['a', 'b', 'c', 'd', 'e', 'f', 'g', 'h']
const DRAIN_MS_MAX = 90_000
/** How long after the last message came its acknowledgement may take, with the tries of the library. */
const ACKED_MS_MAX = 30_000
/** How long after the death of its node a library that does not try again may fail sends. */
const CONNECTED_AGAIN_MS_MAX = 500
const READY_MS_MAX = 60_000
/** A consumer that gets nothing for longer than this while messages are sent has not gone on by itself. */
const GOES_ON_MS_MAX = 10_000

/** What one consumer has got of a message, in order. */
interface Delivery {
  readonly at: number
  readonly attempt: number
  ackedAt?: number
}

/** All deliveries to one consumer group. */
export class Consumed {
  readonly name: string
  readonly group: string
  readonly deliveries = new Map<string, Delivery[]>()
  #gapMs = 0
  #last = 0

  constructor(name: string, group: string) {
    this.name = name
    this.group = group
  }

  add({ body, at, attempt }: Received): Delivery {
    const delivery = { at, attempt }
    this.deliveries.set(body, [...(this.deliveries.get(body) ?? []), delivery])
    this.#gapMs = this.longestGapMs(at)
    this.#last = at
    return delivery
  }

  /** Bodies that came again although their invisible time had not run out, or after they were acknowledged. */
  doubled(againMsMin: number): string[] {
    return [...this.deliveries].flatMap(([body, list]) => {
      const faults = list.slice(1).flatMap((delivery, n) => {
        const before = list[n]
        const gap = delivery.at - (before?.at ?? 0)
        if (before?.ackedAt !== undefined) return [`${body} after it was acknowledged`]
        return gap < againMsMin ? [`${body} after ${gap} ms as attempt ${delivery.attempt}`] : []
      })
      return faults
    })
  }

  /** Gaps count from now on. */
  restart(now: number): void {
    this.#gapMs = 0
    this.#last = now
  }

  /** The longest time without a delivery, including the time since the last one. */
  longestGapMs(now: number): number {
    return Math.max(this.#gapMs, now - this.#last)
  }

  get again(): number {
    return [...this.deliveries.values()].reduce((sum, list) => sum + list.length - 1, 0)
  }
}

/** One send that failed: when it began and ended. */
interface Failed {
  readonly startedAt: number
  readonly endedAt: number
  readonly text: string
}

export class Steady {
  readonly #setting: Setting
  readonly #topic: string
  readonly #producer: string
  readonly #consumed: readonly Consumed[]
  /** Where the messages go in turn; none for an ordinary topic. */
  readonly #liteTopics: readonly string[]
  #sent = 0
  readonly #acknowledged: string[] = []
  readonly #failed: Failed[] = []
  readonly #inFlight = new Set<Promise<void>>()
  #running = true
  /** Longest time without a delivery while messages were sent, of each consumer. */
  #gapsMs: readonly number[] = []
  #slowestMs = 0
  #ackFaults = 0
  #loops: Promise<void>[] = []

  private constructor(
    setting: Setting,
    topic: string,
    producer: string,
    consumed: readonly Consumed[],
    liteTopics: readonly string[] = [],
  ) {
    this.#liteTopics = liteTopics
    this.#setting = setting
    this.#topic = topic
    this.#producer = producer
    this.#consumed = consumed
  }

  /** Starts a producer, a simple consumer and, where the library has one, a push consumer, and sees them work. */
  static async start(setting: Setting): Promise<Steady> {
    const topic = await setting.topic()
    const producer = await setting.producer(topic)
    const simple = new Consumed('simple', await setting.group())
    const consumed = [simple]
    const consumer = await setting.simple(topic, simple.group)
    if (setting.has('push')) {
      const pushed = new Consumed('push', await setting.group())
      consumed.push(pushed)
      await listen(setting, topic, pushed)
    }
    const steady = new Steady(setting, topic, producer, consumed)
    steady.#loops = Array.from({ length: LOOPS }, () => steady.#receive(consumer, simple))
    await steady.#seeItWork()
    return steady
  }

  /** Starts a producer and a consumer of lite topics, and sees them work. */
  static async startLite(setting: Setting): Promise<Steady> {
    const topic = await setting.topic('lite')
    const producer = await setting.producer(topic)
    const consumed = new Consumed('lite', await setting.group())
    const name = setting.name('l')
    setting.agent.on(name, (message) => consumed.add(message))
    await setting.start('lite', { name, group: consumed.group, topic, liteTopics: LITE_TOPICS })
    const steady = new Steady(setting, topic, producer, [consumed], LITE_TOPICS)
    await steady.#seeItWork()
    return steady
  }

  async #seeItWork(): Promise<void> {
    await this.#send('first')
    const working = await until(READY_MS_MAX, () => this.#consumed.every((one) => one.deliveries.size > 0))
    const fault = this.#failed[0]?.text ?? ''
    must(
      working,
      `the consumers did not get the first message${fault === '' ? '' : `, whose send failed: ${fault}`}`,
    )
  }

  get agent(): Agent {
    return this.#setting.agent
  }

  /** Sends for `seconds` at `rate` a second, each call on its own. */
  async traffic(seconds: number, rate: number): Promise<void> {
    for (const one of this.#consumed) one.restart(Date.now())
    const start = performance.now()
    const count = seconds * rate
    for (let n = 0; n < count; n++) {
      await pause(Math.max(0, start + (n * 1_000) / rate - performance.now()))
      const sending = this.#send(`m-${n}`)
      this.#inFlight.add(sending)
      void sending.finally(() => this.#inFlight.delete(sending))
    }
    this.#gapsMs = this.#consumed.map((one) => one.longestGapMs(Date.now()))
    await Promise.all(this.#inFlight)
  }

  /** Waits until everything acknowledged has come, and judges. `killedAt` is 0 when its node never died. */
  async judge(killedAt: number): Promise<void> {
    const missing = (one: Consumed): string[] =>
      this.#acknowledged.filter((body) => !one.deliveries.has(body))
    await until(DRAIN_MS_MAX, () => this.#consumed.every((one) => missing(one).length === 0))
    const left = await Promise.all(
      this.#consumed.map(({ group }) => this.#setting.untilConsumed(group, ACKED_MS_MAX)),
    )
    this.#running = false
    await Promise.all(this.#loops)
    const gaps = this.#consumed.map((one, n) => `${one.name} ${this.#gapsMs[n]}`).join(', ')
    const again = this.#consumed.reduce((sum, one) => sum + one.again, 0)
    this.#setting.note(
      `${this.#acknowledged.length} sent, ${this.#failed.length} failed, ${again} again, ` +
        `slowest send ${Math.round(this.#slowestMs)} ms, longest gap ms ${gaps}, ${this.#ackFaults} acks failed`,
    )
    for (const [n, one] of this.#consumed.entries()) {
      const lost = missing(one)
      must(
        lost.length === 0,
        `${one.name}: ${lost.length} acknowledged messages never came (${lost.slice(0, 3).join(', ')})`,
      )
      must(left[n] === 0, `${one.name}: the broker counts ${left[n]} messages as not acknowledged`)
      const againMsMin = one.name !== 'simple' ? PUSH_AGAIN_MS_MIN : INVISIBLE_MS - 500
      const doubled = one.doubled(againMsMin - this.#setting.slackMs)
      must(
        doubled.length === 0,
        `${one.name}: ${doubled.length} came twice too soon (${doubled.slice(0, 3).join(', ')})`,
      )
    }
    this.#setting.mustBeTimely(
      Math.max(...this.#gapsMs) <= GOES_ON_MS_MAX,
      'a consumer did not go on by itself',
    )
    this.#judgeFailed(killedAt)
  }

  /**
   * No send may fail. Of a library that tries once, those may that were in flight when its node died, and those
   * that began before it was connected again.
   */
  #judgeFailed(killedAt: number): void {
    const failed = this.#failed.map((one) => ({ ...one, afterMs: one.startedAt - killedAt }))
    if (failed.length > 0 && killedAt > 0) {
      const starts = failed.map((one) => one.afterMs)
      this.#setting.note(`they began ${Math.min(...starts)} to ${Math.max(...starts)} ms after the kill`)
    }
    const excused = killedAt > 0 && !this.#setting.has('send-retry')
    const faults = failed.filter(({ afterMs, endedAt }) => {
      const brokeOff = endedAt >= killedAt && afterMs <= CONNECTED_AGAIN_MS_MAX + this.#setting.slackMs
      return !(excused && brokeOff)
    })
    const text = faults[0]?.text.slice(0, 160) ?? ''
    must(
      faults.length === 0,
      `${faults.length} of ${this.#acknowledged.length + failed.length} sends failed: ${text}`,
    )
  }

  async #send(body: string): Promise<void> {
    const startedAt = Date.now()
    try {
      const liteTopic = this.#liteTopics[this.#sent++ % this.#liteTopics.length]
      const more = liteTopic === undefined ? {} : { liteTopic }
      await this.#setting.agent.send(this.#producer, this.#topic, body, more)
      this.#acknowledged.push(body)
    } catch (error) {
      this.#failed.push({ startedAt, endedAt: Date.now(), text: (error as Error).message })
    }
    this.#slowestMs = Math.max(this.#slowestMs, Date.now() - startedAt)
  }

  async #receive(consumer: string, consumed: Consumed): Promise<void> {
    while (this.#running && this.agent.isRunning) {
      try {
        const messages = await this.#setting.agent.receive(consumer, 16, INVISIBLE_MS)
        await Promise.all(messages.map((message) => this.#acknowledge(message, consumed.add(message))))
      } catch {
        await pause(100)
      }
    }
  }

  /** Acknowledges, again after an error as a user would, while the message is still ours. */
  async #acknowledge(message: Received, delivery: Delivery): Promise<void> {
    const end = Date.now() + INVISIBLE_MS - 2_000
    while (Date.now() < end) {
      try {
        await this.#setting.agent.ack(message)
        delivery.ackedAt = Date.now()
        return
      } catch {
        this.#ackFaults++
        await pause(100)
      }
    }
  }
}

async function listen(setting: Setting, topic: string, pushed: Consumed): Promise<void> {
  const name = setting.name('c')
  setting.agent.on(name, (message) => pushed.add(message))
  await setting.start('push', { name, group: pushed.group, topic, expression: '*', sql: false })
}
