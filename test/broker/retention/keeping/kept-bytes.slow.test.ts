/** The leader's account of kept bytes, with measurements that the test ends. */
import { expect, test } from 'vitest'
import { DESTINATION_KINDS, TOPIC_TYPES } from '../../../../src/base/attributes/topic.ts'
import { HOUR_MS } from '../../../../src/base/units.ts'
import { KeptBytes } from '../../../../src/broker/retention/keeping/kept-bytes.ts'
import { RetainedBudget } from '../../../../src/broker/retention/keeping/retained-budget.ts'
import { OverdueAccount } from '../../../../src/broker/retention/overdue/overdue-account.ts'
import { ManualClock, settle } from '../../../support/simulated/manual-clock.ts'

const TOPIC = {
  id: 1,
  name: 't',
  destination: DESTINATION_KINDS.queue,
  keepUnconsumed: false,
  retentionMs: 0,
  queues: [],
}

function setUp(config = {}) {
  const [clock, measurements] = [new ManualClock(), [] as ((bytes: number) => void)[]]
  const sent = { at: () => ({ bytesPerSecond: 1 }) }
  const view = {
    now: 0,
    topics: () => [{ sent }, { sent }],
    pinnedBytes: 0,
    pinnedBytesOf: () => 0,
    transactionBytesByTopic: new Map(),
    timerBytesByTopic: new Map(),
  }
  const kept = {
    keepers: () => new Map([[1, { topic: TOPIC, payer: 1 }]]),
    bytesOf: () => new Promise((resolve) => measurements.push(resolve)),
  }
  const overdue = { account: OverdueAccount.EMPTY, measure: async () => OverdueAccount.EMPTY }
  const account = new KeptBytes({ view, config: { hours: 24, ...config }, clock, kept, overdue })
  const end = (bytes: number): Promise<void> => (measurements.at(-1)(bytes), settle())
  return { account, view, clock, measurements, end }
}

test('a measurement replaces earlier sends, but keeps those that arrive while it runs', async () => {
  const { account, end } = setUp()
  account.add(1, 5)
  void account.measure()
  account.add(2, 7)
  expect(account.total).toBe(12)
  await end(100)
  account.add(1, 1)
  expect([account.total, Object.fromEntries(account.byTopic)]).toEqual([108, { 1: 101, 2: 7 }])
})

test('a refresh measures at most once a second, and never beside another measurement', async () => {
  const { account, clock, measurements, end } = setUp()
  const countAfter = (ms: number): number => (clock.advance(ms), account.refresh(), measurements.length)
  expect([countAfter(0), countAfter(5_000)]).toEqual([1, 1])
  await end(1)
  expect([countAfter(999), countAfter(1)]).toEqual([1, 2])
})

test('the end of the leadership forgets everything, also the result of a running measurement', async () => {
  const { account, measurements, end } = setUp()
  void account.measure()
  await end(100)
  account.clear()
  account.refresh()
  expect([account.total, account.byTopic.size, measurements.length]).toEqual([0, 0, 2])
  account.clear()
  await end(100)
  expect(account.total).toBe(0)
})

test.each([
  [{}, 1_000],
  [{ bytes: 8_200 }, 24_000],
  [{ bytes: 1_200 }, 172_800],
])(
  'with the retention %j, 1000 kept bytes beside 2 sent bytes a second are %i rewritten bytes a day',
  async (config, rewrittenBytesPerDay) => {
    const { account, end } = setUp(config)
    void account.measure()
    await end(1_000)
    expect(account.ofTopic(1)).toEqual({ keptBytes: 1_000, rewrittenBytesPerDay })
  },
)

test.each([
  [{ keepUnconsumed: true }, true],
  [{ keepUnconsumed: true, destination: DESTINATION_KINDS.undecided }, false],
  [{ keepUnconsumed: true, name: '%DLQ%g' }, false],
  [{ retentionMs: 24 * HOUR_MS }, false],
  [{ retentionMs: 24 * HOUR_MS + 1 }, true],
])('a send to a topic with %j is charged: %s', (changes, isCharged) => {
  expect(setUp().account.isCharged({ ...TOPIC, ...changes })).toBe(isCharged)
})

test('any topic is charged while it pays for a keeper', async () => {
  const { account, end } = setUp()
  expect(account.isCharged(TOPIC)).toBe(false)
  void account.measure()
  await end(1)
  expect(account.isCharged(TOPIC)).toBe(true)
})

test("the budget measures again beyond its half, and a topic's delayed messages count against its share", () => {
  const { account, view, measurements } = setUp()
  const budget = new RetainedBudget(view, () => 1_700, account)
  const topic = { ...TOPIC, keepUnconsumed: true }
  expect([budget.tryKeep(topic, 850), measurements.length]).toEqual([undefined, 0])
  expect([budget.tryKeep(topic, 10), measurements.length]).toEqual([undefined, 1])
  view.pinnedBytes = 740
  view.timerBytesByTopic.set(1, 740)
  expect(budget.tryKeep(topic, 1)).toMatchObject({ code: 'LIMIT_REACHED' })
  expect(budget.tryKeep({ ...topic, id: 2 }, 1)).toBeUndefined()
})

test('a delayed or half message is not charged as a kept one, because its own admission counts it', () => {
  const { account, view } = setUp()
  const budget = new RetainedBudget(view, () => 1_000, account)
  const topic = { ...TOPIC, keepUnconsumed: true }
  for (const type of [TOPIC_TYPES.DELAY, TOPIC_TYPES.TRANSACTION, TOPIC_TYPES.NORMAL])
    budget.keep(topic, { messageTypes: new Set([type]), bytes: 10 })
  expect(account.total).toBe(10)
})

test('an append to a ledger needs pending memory and a share of the budget, which it holds while it runs', async () => {
  const { account, view } = setUp()
  Object.assign(view, { hasPendingMemory: ({ ledgerBytes }) => ledgerBytes < 100, memoryShare: () => 1 })
  const budget = new RetainedBudget(view, () => 1_000, account)
  const totalDuring = async (): Promise<number> => budget.demandOf('ledgers', 0).total
  const ledgerOf = (bytes: number) => ({ bytes, entries: 0, snapshots: [], uploads: [] })
  expect([await budget.admitEntries(ledgerOf(99), 10, totalDuring), await totalDuring()]).toEqual([10, 0])
  await expect(budget.admitEntries(ledgerOf(100), 10, totalDuring)).rejects.toMatchObject({
    code: 'LIMIT_REACHED',
  })
  await expect(budget.admitEntries(ledgerOf(0), 1_000, totalDuring)).rejects.toThrow(
    'this ledger has no share left',
  )
})
