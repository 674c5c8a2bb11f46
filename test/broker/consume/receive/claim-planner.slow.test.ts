/** Random programs of a topic with priorities and receivers that come at any time, against its promise in plain words. */
import * as fc from 'fast-check'
import { expect, test } from 'vitest'
import type { Millis } from '../../../../src/base/brand.ts'
import { Prng } from '../../../../src/base/prng.ts'
import type { Chosen } from '../../../../src/broker/delivery/draft.ts'
import { ClaimPlanner } from '../../../../src/broker/consume/receive/claim-planner.ts'
import type { Command, QueueNumber, Receipt } from '../../../../src/broker/machine/commands.ts'
import { plainPolicy } from '../../../../src/broker/machine/catalog/group-policy.ts'
import { MESSAGE_TYPE_PRIORITY } from '../../../../src/broker/machine/index.ts'
import { priorityTurn } from '../../../../src/broker/delivery/queue-order.ts'
import { ALL_MESSAGES } from '../../../../src/broker/filter/tag-filter.ts'
import { Harness } from '../../machine/support/harness.ts'
import { clientHash, requestKey, sendOf, storedMessage } from '../../machine/support/messages.ts'

const INVISIBLE_MS = 30_000
const PRIORITIES = 4

/** A message as the promise knows it: who can get it now. */
interface Sent {
  readonly priority: number
  /** Until then somebody has it; `Infinity` while a claim on it is under way. */
  heldUntil: number
}

/** Claims that were planned together and are not applied yet. */
interface Round {
  readonly queues: ReadonlySet<QueueNumber>
  readonly claims: readonly Command[]
}

class Run extends Harness {
  readonly #random: Prng
  readonly #waiting = new Map<string, Sent>()
  readonly #rounds: Round[] = []
  #receipts: Receipt[] = []
  #sent = 0
  #requests = 0
  #rotation = 0

  constructor(seed: number, priorityFactor: number) {
    super()
    this.#random = new Prng(seed)
    this.apply([
      { type: 'createTopic', name: 'p', messageType: MESSAGE_TYPE_PRIORITY, queueCount: PRIORITIES },
      { type: 'createGroup', name: 'g', start: { from: 'default' }, ...plainPolicy(1_000), priorityFactor },
      { type: 'contact', group: 'g', topicId: 1, timeOffsets: [] },
    ])
  }

  get left(): number {
    return this.#waiting.size
  }

  step(): void {
    const kind = this.#random.below(100)
    if (kind < 30) return this.#send()
    if (kind < 60) return this.plan()
    if (kind < 80) return this.land()
    if (kind < 95) return this.ack(this.#random.below(4))
    this.later(this.#random.pick([1, 10_000, INVISIBLE_MS]))
  }

  later(ms: number): void {
    this.one({ type: 'advance' }, ms)
  }

  #send(): void {
    const value = this.#random.below(PRIORITIES)
    const reply = this.one(
      sendOf(1, [storedMessage(this.#sent++, 'x', { messageType: MESSAGE_TYPE_PRIORITY, value })]),
    )
    if (reply.type !== 'sent') throw new Error('a send is answered')
    for (const { queueId, offset } of reply.messages) {
      this.#waiting.set(keyOf(this.#queues[queueId], offset), { priority: value, heldUntil: 0 })
    }
  }

  /** Plans for some receivers while earlier claims may be under way, as a leader does. */
  plan(): void {
    const { machine } = this
    const [group, topic] = [machine.groupById(1), machine.topicById(1)]
    if (group === undefined || topic === undefined) throw new Error('the topic and the group are there')
    const planner = new ClaimPlanner({
      view: machine,
      group,
      topic,
      now: machine.now,
      pointer: (queue, offset) => this.pointer(queue, offset),
      stored: () => undefined,
      isBusy: (queue) => this.#rounds.some(({ queues }) => queues.has(queue)),
    })
    const queues = new Set<QueueNumber>()
    const claims: Command[] = []
    for (let left = this.#random.below(4, 1); left > 0; left--) {
      const messagesMax = this.#random.below(4, 1)
      const { parts, chosen } = planner.plan({ filter: ALL_MESSAGES, messagesMax }, this.#rotation)
      this.#judge(chosen, messagesMax)
      if (parts.length === 0) continue
      this.#rotation++
      for (const { queue } of parts) queues.add(queue)
      claims.push({
        type: 'claim',
        request: requestKey(this.#requests++),
        client: clientHash(1),
        groupId: 1,
        invisibleMs: INVISIBLE_MS as Millis,
        autoRenew: false,
        parts,
      })
    }
    if (claims.length > 0) this.#rounds.push({ queues, claims })
  }

  /** What was chosen is free, in a turn by priority nothing free is higher, and nobody goes without when all is known. */
  #judge(chosen: readonly Chosen[], messagesMax: number): void {
    const isFree = ({ heldUntil }: Sent): boolean => heldUntil <= this.nowMs
    const free = [...this.#waiting.values()].filter(isFree).map(({ priority }) => priority)
    const got = chosen.map(({ queue, offset }) => {
      const sent = this.#waiting.get(keyOf(queue, offset))
      expect(sent !== undefined && isFree(sent)).toBe(true)
      if (sent !== undefined) sent.heldUntil = Number.POSITIVE_INFINITY
      return sent?.priority
    })
    const highest = free.toSorted((one, other) => other - one).slice(0, messagesMax)
    const factor = this.machine.groupById(1)?.policy.priorityFactor ?? 100
    if (priorityTurn(this.#rotation, factor).byPriority) expect(got).toEqual(highest.slice(0, got.length))
    if (this.#rounds.length === 0) expect(got).toHaveLength(highest.length)
  }

  /** Applies the claims that have waited for longest. */
  land(): void {
    for (const claim of this.#rounds.shift()?.claims ?? []) {
      const reply = this.one(claim)
      if (reply.type !== 'claimed') throw new Error('a claim is answered')
      for (const { queue, offset, attempt, deadline } of reply.messages) {
        const sent = this.#waiting.get(keyOf(queue, offset))
        if (sent !== undefined) sent.heldUntil = deadline
        this.#receipts.push({ groupId: 1, queue, offset, attempt, deadline })
      }
    }
  }

  ack(count: number): void {
    const receipts = this.#receipts.splice(0, count)
    const reply = this.one({ type: 'ack', request: requestKey(this.#requests++), receipts })
    if (reply.type !== 'acked') throw new Error('an ack is answered')
    for (const [i, { queue, offset }] of receipts.entries()) {
      if (reply.valid[i] === true) this.#waiting.delete(keyOf(queue, offset))
    }
  }

  get #queues(): readonly QueueNumber[] {
    return this.machine.topicById(1)?.queues ?? []
  }
}

function keyOf(queue: QueueNumber | undefined, offset: number): string {
  return `${queue}:${offset}`
}

test('the highest priority that is free comes first, whatever is under way, and in the end all is consumed', async () => {
  const factors = fc.oneof(fc.constant(100), fc.nat(100))
  await fc.assert(
    fc.property(fc.nat(), fc.integer({ min: 5, max: 120 }), factors, (seed, steps, factor) => {
      const run = new Run(seed, factor)
      for (let step = 0; step < steps; step++) run.step()
      for (let round = 0; round < 1_000 && run.left > 0; round++) {
        run.land()
        run.ack(100)
        run.plan()
        run.later(INVISIBLE_MS / 10)
      }
      expect(run.left).toBe(0)
      expect(run.machine.faults()).toEqual([])
    }),
    { numRuns: 100 },
  )
})
