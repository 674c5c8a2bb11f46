/** The quotas of a broker group of three members, on the real call layer and a manual clock. */
import * as fc from 'fast-check'
import { expect, test } from 'vitest'
import type { Setting } from '../../../src/base/attributes/settings.ts'
import { BrokerError } from '../../../src/base/errors.ts'
import { divideConnections, divideRate } from '../../../src/core/quotas/allowances.ts'
import type { ClientConnection, Write } from '../../../src/core/quotas/quota.ts'
import { ASSIGNMENT_MS, QuotaExchange, ROUND_MS } from '../../../src/core/quotas/quota-exchange.ts'
import { quotaMetrics, quotaWarnings } from '../../../src/core/quotas/quota-reports.ts'
import { Quotas } from '../../../src/core/quotas/quotas.ts'
import type { Calls } from '../../../src/routing/calls/calls.ts'
import { ManualClock, QuietLogger, settle } from '../../support/simulated/manual-clock.ts'
import { testCalls } from '../../support/simulated/test-calls.ts'

const IDS = [1, 2, 3]
const STEP_MS = 100
const WRITE: Write = { user: 'ann', topic: 'live%t', messages: 1, bytes: 10, connection: undefined }

class Connection implements ClientConnection {
  readonly listeners: (() => void)[] = []
  #isClosed = false

  onClose(listener: () => void): void {
    if (this.#isClosed) listener()
    else this.listeners.push(listener)
  }

  close(): void {
    this.#isClosed = true
    for (const listener of this.listeners) listener()
  }
}

class Group {
  readonly clock = new ManualClock()
  readonly isolated = new Set<number>()
  leader = 1
  standbys: readonly number[] = []
  storedBytes = 0
  frames = 0
  #settings: readonly Setting[] = []
  readonly #view = { settings: () => this.#settings, settingsVersion: 0 }
  readonly #members = new Map<number, { quotas: Quotas; exchange: QuotaExchange; calls: Calls }>()

  constructor(...quotas: readonly string[]) {
    const { clock } = this
    this.set(...quotas)
    for (const id of IDS) {
      const leaderId = (): number => (this.isolated.has(id) ? 0 : this.leader)
      const calls = testCalls({
        id,
        clock,
        route: ({ to }) => {
          this.frames++
          return this.isolated.has(id) || this.isolated.has(Number(to))
            ? undefined
            : this.member(Number(to)).calls
        },
      })
      const quotas = new Quotas({
        view: this.#view,
        storedBytes: () => this.storedBytes,
        members: () => IDS.length,
        clock,
        logger: new QuietLogger(),
      })
      const exchange = new QuotaExchange({
        quotas,
        ownId: id,
        members: () => IDS.filter((one) => one === id || !this.standbys.includes(one)),
        standbys: () => this.standbys.filter((one) => one !== id),
        leaderId,
        calls,
        clock,
      })
      exchange.start()
      this.#members.set(id, { quotas, exchange, calls })
    }
  }

  member(id: number): { quotas: Quotas; exchange: QuotaExchange; calls: Calls } {
    const member = this.#members.get(id)
    if (member === undefined) throw new Error(`there is no member ${id}`)
    return member
  }

  /** Replaces all settings. Each is written as `scope name key limit`. */
  set(...quotas: readonly string[]): void {
    this.#settings = quotas.map((text) => {
      const [scope, name, key, value] = text.split(' ')
      return { scope, name, key: `quota.${key}`, value: Number(value) } as Setting
    })
    this.#view.settingsVersion++
    for (const { exchange } of this.#members.values()) exchange.settingsChanged()
  }

  refusal(id: number, write: Partial<Write> = {}): BrokerError | undefined {
    try {
      this.member(id).quotas.admit({ ...WRITE, ...write })
      return undefined
    } catch (error) {
      if (error instanceof BrokerError) return error
      throw error
    }
  }

  /** How many of `count` writes a member admits now. */
  admitted(id: number, count: number, write: Partial<Write> = {}): number {
    return Array.from({ length: count }).filter(() => this.refusal(id, write) === undefined).length
  }

  /** Offers each member its rate of messages, and returns the rate that each admitted. */
  async run(seconds: number, ratesAt: (second: number) => readonly number[] = () => []): Promise<number[]> {
    const counts = IDS.map(() => 0)
    for (let ms = 0; ms < seconds * 1_000; ms += STEP_MS) {
      for (const [i, rate] of ratesAt(Math.floor(ms / 1_000)).entries()) {
        counts[i] = (counts[i] ?? 0) + this.admitted(i + 1, (rate * STEP_MS) / 1_000)
      }
      this.clock.advance(STEP_MS)
      await settle()
    }
    return counts.map((count) => count / seconds)
  }
}

function sum(values: readonly number[]): number {
  return values.reduce((total, value) => total + value, 0)
}

test('without a quota, nothing is refused and the members exchange nothing', async () => {
  const group = new Group()
  expect(await group.run(3, () => [100, 0, 0])).toEqual([100, 0, 0])
  expect([group.member(1).quotas.isAnySet, group.frames]).toEqual([false, 0])
  group.set('user ann messagesPerSecond 5')
  expect(group.member(1).quotas.isAnySet).toBe(true)
})

test('the members have rounds only while a quota is set', async () => {
  const group = new Group()
  const { exchange } = group.member(1)
  expect(group.clock.timers).toBe(0)
  group.set('user ann messagesPerSecond 5')
  await group.run(1)
  expect(exchange.lastRound).toHaveLength(1)
  group.set()
  await group.run(2)
  expect([exchange.lastRound, group.clock.timers]).toEqual([[], 0])
})

test('the burst is one second of the quota, and the refusal is retriable and names the quota', () => {
  const group = new Group('user ann messagesPerSecond 100')
  group.clock.advance(900)
  expect(group.admitted(2, 500)).toBe(100)
  expect(group.refusal(2)).toMatchObject({
    code: 'BUSY',
    outcome: 'none',
    message: 'quota exceeded: user "ann" is limited to 100 messages per second, try again later',
  })
  expect(group.admitted(2, 500, { user: 'bob' })).toBe(500)
})

test('an idle quota saves up no more than its burst', async () => {
  const group = new Group('user ann messagesPerSecond 100')
  expect(group.admitted(2, 500)).toBe(100)
  await group.run(10)
  expect(group.admitted(2, 500)).toBe(100)
})

test.each([
  ['one follower', () => [0, 1_000, 0]],
  ['all members', () => [1_000, 1_000, 1_000]],
  ['uneven members', () => [10, 1_000, 20]],
  ['another member every second', (second: number) => IDS.map((id) => (id % 3 === second % 3 ? 1_000 : 0))],
])('a flood through %s gets the rate of the quota', async (_name, ratesAt) => {
  const group = new Group('topic live%t messagesPerSecond 100')
  await group.run(4, ratesAt)
  const rate = sum(await group.run(30, ratesAt))
  expect(rate).toBeGreaterThan(85)
  expect(rate).toBeLessThanOrEqual(101)
})

test('a light client is not refused beside a flood through another member', async () => {
  const group = new Group('namespace live messagesPerSecond 100')
  expect((await group.run(20, () => [1_000, 20, 0]))[1]).toBe(20)
})

test('a client below its quota is not refused when it moves to another member', async () => {
  const group = new Group('user ann messagesPerSecond 100')
  const rates = await group.run(15, (second) => IDS.map((id) => (id === 1 + Math.floor(second / 5) ? 90 : 0)))
  expect(rates).toEqual([30, 30, 30])
})

test('no spread of the load exceeds the quota by more than the bursts', async () => {
  const rates = fc.array(fc.constantFrom(0, 10, 50, 400), { minLength: 3, maxLength: 3 })
  await fc.assert(
    fc.property(fc.array(rates, { minLength: 12, maxLength: 12 }), async (plan) => {
      const group = new Group('user ann messagesPerSecond 50')
      const total = plan.length * sum(await group.run(plan.length, (second) => plan[second] ?? []))
      expect(total).toBeLessThanOrEqual(50 * (plan.length + IDS.length) + IDS.length)
    }),
    { numRuns: 15 },
  )
})

test('the members that reach the leader share the whole quota, and an isolated one keeps an equal share', async () => {
  const group = new Group('user ann messagesPerSecond 90')
  await group.run(3, () => [900, 0, 0])
  group.isolated.add(1)
  group.leader = 2
  await group.run((ASSIGNMENT_MS + 2 * ROUND_MS) / 1_000, () => [900, 900, 900])
  const rates = await group.run(10, () => [900, 900, 900])
  expect(rates.map(Math.round)).toEqual([30, 45, 45])
  expect((await group.member(3).exchange.survey()).unreachable).toEqual([1])
})

test('a standby shares a rate while it answers, and takes nothing from the voters while it is absent', async () => {
  const group = new Group('user ann messagesPerSecond 90')
  group.standbys = [3]
  const steady = async (...offered: number[]): Promise<number[]> => {
    await group.run(4, () => offered)
    return (await group.run(5, () => offered)).map(Math.round)
  }
  expect(await steady(900, 900, 900)).toEqual([30, 30, 30])
  expect(await steady(900, 0, 0)).toEqual([90, 0, 0])
  expect(await steady(0, 0, 900)).toEqual([0, 0, 90])
  group.isolated.add(3)
  expect(await steady(900, 900, 0)).toEqual([45, 45, 0])
  expect((await group.member(1).exchange.survey()).unreachable).toEqual([])
})

test('a write larger than the burst passes, and its excess is paid off before the next', async () => {
  const group = new Group('user ann bytesPerSecond 100')
  expect(group.admitted(1, 2, { bytes: 1_000 })).toBe(1)
  await group.run(8)
  expect(group.refusal(1)).toBeDefined()
  await group.run(3)
  expect(group.admitted(1, 2, { bytes: 1_000 })).toBe(1)
})

test('a refused write consumes nothing of any quota', () => {
  const group = new Group(
    'user ann messagesPerSecond 10',
    'user ann connections 1',
    'topic live%t storedBytes 50',
  )
  group.storedBytes = 50
  expect(group.admitted(1, 100, { connection: new Connection() })).toBe(0)
  group.storedBytes = 49
  expect(group.admitted(1, 100, { connection: new Connection() })).toBe(10)
})

test('a namespace covers its topics and retry topics, and no other name', () => {
  const group = new Group('namespace live messagesPerSecond 1')
  group.refusal(1)
  const topics = ['live%a', '%RETRY%live%g', 'live', 'lively%a', 'a%live%b', '%RETRY%live', undefined]
  expect(topics.filter((topic) => group.refusal(1, { topic }))).toEqual(['live%a', '%RETRY%live%g'])
})

test('a change of the settings keeps the debt of a quota, and an unset quota is forgotten', () => {
  const group = new Group('user ann messagesPerSecond 10')
  group.refusal(1, { messages: 100 })
  group.set('user ann messagesPerSecond 20', 'user bob connections 1')
  expect(group.refusal(1)?.message).toContain('20 messages per second')
  group.set()
  expect([group.refusal(1), group.member(1).quotas.all.size]).toEqual([undefined, 0])
})

test('a connection holds its place until it closes, on every member', async () => {
  const group = new Group('user ann connections 2', 'topic live%t connections 9')
  const [first, second, third] = [new Connection(), new Connection(), new Connection()]
  expect([first, second, third, first].map((connection) => group.admitted(1, 1, { connection }))).toEqual([
    1, 1, 0, 1,
  ])
  expect(first.listeners).toHaveLength(1)
  await group.run(1)
  expect(group.refusal(2, { connection: third })?.message).toContain('2 sending connections')
  first.close()
  // A request that was still waiting when its connection closed must not take the place again.
  group.refusal(1, { connection: first })
  await group.run(1)
  expect(group.refusal(2, { connection: third })).toBeUndefined()
})

test('connections that arrive at several members at once are cut back to the quota', async () => {
  const group = new Group('user ann connections 2')
  const clients = [1, 1, 2, 2, 3, 3].map((id) => ({ id, connection: new Connection() }))
  const admitted = (): number =>
    sum(clients.map(({ id, connection }) => group.admitted(id, 1, { connection })))
  expect(admitted()).toBe(6)
  for (let round = 0; round < 3; round++) {
    await group.run(1)
    expect(admitted()).toBe(2)
  }
})

test("a send from another broker group pays only the topic's rates, and only if that group has not", () => {
  const group = new Group(
    'user ann messagesPerSecond 1',
    'topic live%t messagesPerSecond 1',
    'topic live%t storedBytes 5',
  )
  const { quotas } = group.member(1)
  quotas.admitRouted(WRITE, true)
  quotas.admitRouted(WRITE, false)
  expect(() => quotas.admitRouted(WRITE, false)).toThrow('1 messages per second')
  expect(group.refusal(1, { topic: 'other' })).toBeUndefined()
  group.storedBytes = 5
  expect(() => quotas.admitRouted(WRITE, true)).toThrow('5 stored bytes')
})

test('the list, the metrics and the status show the use and the refusals of the whole group', async () => {
  const group = new Group('user ann messagesPerSecond 100', 'topic live%t storedBytes 50')
  group.storedBytes = 7
  await group.run(3, () => [10, 20, 0])
  group.storedBytes = 50
  group.admitted(2, 3)
  group.admitted(3, 4)
  expect((await group.member(3).exchange.survey()).uses).toMatchObject([
    { limit: 100, used: 30, refusals: 0, isRefusing: false },
    { limit: 50, used: 50, refusals: 7, isRefusing: true },
  ])
  const values = (id: number): unknown[][] => {
    const { quotas, exchange } = group.member(id)
    return quotaMetrics(quotas, exchange.lastRound).map(({ samples }) => samples.map(({ value }) => value))
  }
  expect(values(1)).toEqual([
    [100, 50],
    [30, 7],
    [0, 0],
  ])
  expect(values(2)).toEqual([[], [], [0, 3]])
  expect(quotaWarnings(group.member(2).quotas, true)).toEqual([expect.stringContaining('exceeded a quota')])
  expect(quotaWarnings(group.member(1).quotas, false)).toEqual([expect.stringContaining('auth.mode is off')])
})

test('a division hands out the whole rate, and never more connections than the quota', async () => {
  const demands = fc.array(fc.nat(50), { minLength: 1, maxLength: 7 })
  await fc.assert(
    fc.property(fc.integer({ min: 1, max: 100 }), demands, (limit, demands) => {
      expect(sum(divideRate(limit, demands))).toBeCloseTo(limit)
      const kept = divideConnections(limit, demands).map((allowed, i) => Math.min(allowed, demands[i] ?? 0))
      expect(sum(kept)).toBe(Math.min(limit, sum(demands)))
    }),
  )
})
