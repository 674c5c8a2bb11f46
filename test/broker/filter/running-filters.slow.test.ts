/**
 * Random releases of a group's consumers, with leader changes. The oracle: a message is delivered if a consumer whose filter
 * matches it was running from its send until the group passed it. In the end an operator ends the former filters, and the group
 * passes every message.
 */
import * as fc from 'fast-check'
import { expect, test } from 'vitest'
import { requestKey } from '../../support/simulated/sim-broker.ts'
import { bodiesOf, FilterWorld } from '../support/filter-world.ts'

const TAGS = ['a', 'b', 'c', 'junk']
const EXPRESSIONS = ['a', 'b', 'a || b', 'b || c', '*', "TAGS = 'c'", "TAGS = 'a' OR TAGS = 'c'"]
const QUEUE_IDS = [0, 1]
const PROTOCOLS = ['session', 'worker', 'fifo', 'push', 'pull'] as const

const pick = fc.nat(5)
const STEP = fc.oneof(
  { weight: 5, arbitrary: fc.record({ type: fc.constant('send'), tag: fc.constantFrom(...TAGS) }) },
  { weight: 6, arbitrary: fc.record({ type: fc.constant('read'), pick, fails: fc.boolean() }) },
  {
    weight: 2,
    arbitrary: fc.record({ type: fc.constant('start'), expression: fc.constantFrom(...EXPRESSIONS) }),
  },
  { weight: 1, arbitrary: fc.record({ type: fc.constant('stop'), pick, crashes: fc.boolean() }) },
  { weight: 1, arbitrary: fc.record({ type: fc.constant('changeLeader') }) },
  { weight: 1, arbitrary: fc.record({ type: fc.constant('wait') }) },
)

interface Consumer {
  readonly id: string
  readonly expression: string
}

function wants({ expression }: Consumer, body: string): boolean {
  const tag = body.replace(/\d+$/, '')
  return expression === '*' || expression.split(/\W+/).includes(tag)
}

class Release {
  readonly running: Consumer[] = []
  /** For each undelivered message, the consumers that want it and have been running since its send. */
  readonly owed = new Map<string, Consumer[]>()
  readonly #world: FilterWorld
  readonly #protocol: (typeof PROTOCOLS)[number]
  readonly #isClassic: boolean
  readonly #offsets = QUEUE_IDS.map(() => 0)
  #startedCount = 0

  constructor(world: FilterWorld, protocol: (typeof PROTOCOLS)[number]) {
    this.#world = world
    this.#protocol = protocol
    this.#isClassic = protocol === 'push' || protocol === 'pull'
  }

  async send(tag: string): Promise<void> {
    for (const body of await this.#world.send(tag))
      this.owed.set(
        body,
        this.running.filter((one) => wants(one, body)),
      )
  }

  async start(expression: string): Promise<void> {
    const consumer = { id: `c${this.#startedCount++}`, expression }
    this.running.push(consumer)
    await this.#showLife(consumer)
  }

  async stop(consumer: Consumer, crashes: boolean): Promise<void> {
    this.running.splice(this.running.indexOf(consumer), 1)
    if (crashes || this.#protocol === 'worker') return
    await (this.#isClassic ? this.#world.unregister(consumer.id) : this.#world.terminate(consumer.id))
  }

  /** A consumer that fails leaves its messages for a redelivery. */
  async read(consumer: Consumer, fails = false): Promise<void> {
    const bodies = this.#isClassic ? await this.#pull(consumer) : await this.#receive(consumer, fails)
    // A classic client filters by tag again.
    for (const body of bodies) if (wants(consumer, body)) this.owed.delete(body)
  }

  /** Less time than any running consumer may be silent. */
  async wait(): Promise<void> {
    await this.showLife()
    await this.#world.wait(12_000)
    await this.showLife()
  }

  async showLife(): Promise<void> {
    for (const consumer of this.running) await this.#showLife(consumer)
  }

  get lag(): number {
    const { machine } = this.#world.sim.broker
    if (!this.#isClassic) return this.#world.sim.admin.describeGroup('g').summary.lag
    const queues = machine.topic('t')?.queues ?? []
    return queues.reduce(
      (sum, queue, id) => sum + (machine.queue(queue)?.nextOffset ?? 0) - (this.#offsets[id] ?? 0),
      0,
    )
  }

  async #showLife(consumer: Consumer): Promise<void> {
    if (!this.#isClassic) return this.read(consumer)
    const isPush = this.#protocol === 'push'
    await this.#world.heartbeat(consumer.id, consumer.expression, isPush ? undefined : 'CONSUME_ACTIVELY')
    // A pull consumer's `*` counts from its first pull.
    if (!isPush && consumer.expression === '*') await this.read(consumer)
  }

  async #receive({ id, expression }: Consumer, fails: boolean): Promise<string[]> {
    const terms = { isSessionless: this.#protocol === 'worker', messagesMax: 2, invisibleMs: 2_000 }
    const messages = await this.#world.hold(id, expression, terms)
    if (fails) return []
    await this.#world.ack(id, messages)
    return bodiesOf(messages)
  }

  /** Every read follows a rebalance that gives the consumer all queues. */
  async #pull({ id, expression }: Consumer): Promise<string[]> {
    const all: string[] = []
    const { sim } = this.#world
    for (const queueId of QUEUE_IDS) {
      const terms = { queueId, expression: this.#protocol === 'pull' ? expression : '' }
      const [bodies, offset] = await this.#world.pull(id, this.#offsets[queueId] ?? 0, terms)
      this.#offsets[queueId] = offset
      await sim.finish(
        sim.broker.classic.commitOffset({
          requestKey: requestKey(),
          group: 'g',
          topic: 't',
          queueId,
          offset,
        }),
      )
      all.push(...bodies)
    }
    return all
  }
}

test.each(PROTOCOLS)(
  "a message that a running consumer's filter matches is delivered: %s",
  { timeout: 120_000 },
  async (protocol) => {
    const steps = fc.array(STEP, { minLength: 20, maxLength: 50 })
    const property = fc.property(fc.constantFrom(...EXPRESSIONS), steps, async (first, drawn) => {
      const world = await FilterWorld.start({ fifo: protocol === 'fifo', queueCount: QUEUE_IDS.length })
      const release = new Release(world, protocol)
      const { running, owed } = release
      await release.start(first)
      for (const step of drawn) {
        const consumer = 'pick' in step ? running[step.pick % running.length] : undefined
        if (step.type === 'send') await release.send(step.tag)
        else if (step.type === 'start') await release.start(step.expression)
        else if (step.type === 'wait') await release.wait()
        else if (step.type === 'changeLeader') await world.changeLeader()
        else if (step.type === 'read' && consumer) await release.read(consumer, step.fails)
        else if (step.type === 'stop' && consumer && running.length > 1)
          await release.stop(consumer, step.crashes)
      }
      const inUse = running.map(({ expression }) => expression)
      for (const former of EXPRESSIONS) if (!inUse.includes(former)) await world.end(former)
      for (let round = 0; round < 40 && release.lag > 0; round++) {
        await release.wait()
        for (const consumer of running) await release.read(consumer)
      }
      const lost = [...owed].filter(([, wanting]) => wanting.some((one) => running.includes(one)))
      expect({ lost: lost.map(([body]) => body), lag: release.lag }).toEqual({ lost: [], lag: 0 })
      expect(world.sim.broker.machine.faults()).toEqual([])
    })
    await fc.assert(property, { numRuns: Number(process.env['FILTER_RUNS'] ?? 12) })
  },
)
