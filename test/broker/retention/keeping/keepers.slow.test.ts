/** Whom a topic keeps its messages for, from which offset, and how large they are, on a made-up view. */
import { expect, test } from 'vitest'
import { DESTINATION_KINDS, RETENTION_KINDS } from '../../../../src/base/attributes/topic.ts'
import { QUEUE_PAGE_POINTERS } from '../../../../src/base/limits.ts'
import { ITEM_UNITS } from '../../../../src/base/scheduler.ts'
import { KEPT_MESSAGES_LEVEL } from '../../../../src/broker/machine/levels.ts'
import { keepersByTopic, keptFor } from '../../../../src/broker/retention/keeping/keepers.ts'
import { KeptMessages } from '../../../../src/broker/retention/keeping/kept-messages.ts'

const ONE_SECOND = { hours: 1 / 3_600 }
const QUEUE = { queue: 1, topicId: 1, minOffset: 2, released: 2, keptFrom: 2, nextOffset: 10, gaps: [] }
const topicOf = (id: number, name: string, changes = {}) => ({
  id,
  name,
  destination: DESTINATION_KINDS.queue,
  keepUnconsumed: false,
  retentionMs: 0,
  queues: [id],
  ...changes,
})
/** A group may have a `cursor`, a `stored` offset, and `held` messages. */
const groupOf = (id: number, topics: number[], changes = {}) => ({
  id,
  name: `g${id}`,
  topics,
  subscriptions: { byTopicId: new Map() },
  isPulled: () => false,
  ...changes,
})
const KEEPING = topicOf(1, 't', { keepUnconsumed: true })

function viewOf(topics: object[], groups: object[], changes = {}) {
  const group = (id: number) => groups.find((one) => one.id === id)
  return {
    level: KEPT_MESSAGES_LEVEL,
    amqp: { byGroup: new Map(), subscriptions: new Map(), byFeed: new Map() },
    topics: () => topics,
    groups: () => groups,
    group: (name) => groups.find((one) => one.name === name),
    forwards: () => [],
    topicById: (id) => topics.find((one) => one.id === id),
    queue: (queue) => ({ ...QUEUE, queue, topicId: queue }),
    liteTopicOf: () => undefined,
    liteTopics: () => [],
    pullQueues: (id) => (group(id).stored === undefined ? [] : group(id).topics),
    pullOffset: (id) => ({ offset: group(id).stored }),
    consumer: (id) => ({ cursor: group(id).cursor, ...group(id).held }),
    ...changes,
  }
}

const keepersOf = (topics: object[], groups: object[]) =>
  [...keepersByTopic(viewOf(topics, groups), ONE_SECOND, () => false).values()].map(
    ({ topic, payer, longerMs, groups: kept }) => [
      topic.name,
      payer,
      longerMs,
      kept?.map(({ name }) => name),
    ],
  )

test('only a retention time above that of the log keeps messages', () => {
  const topics = [topicOf(1, 'equal', { retentionMs: 1_000 }), topicOf(2, 'longer', { retentionMs: 1_001 })]
  expect(keepersOf(topics, [])).toEqual([['longer', 2, 1_001, undefined]])
})

test('under retention.hoursMax, a best-effort retention time keeps messages too', () => {
  const view = viewOf(
    [topicOf(1, 't', { retentionMs: 2_000, retentionKind: RETENTION_KINDS.bestEffort })],
    [],
  )
  const counts = [undefined, 9].map(
    (hoursMax) => keepersByTopic(view, { ...ONE_SECOND, hoursMax }, () => false).size,
  )
  expect(counts).toEqual([0, 1])
})

test('a pulling group keeps messages only once it has stored an offset', () => {
  const isPulled = (): boolean => true
  const groups = [groupOf(1, [1], { isPulled }), groupOf(2, [1], { isPulled, stored: 3 }), groupOf(3, [1])]
  expect(keepersOf([KEEPING], groups)).toEqual([['t', 1, 0, ['g2', 'g3']]])
})

test("a keeping group's dead letters are kept at the cost of its first keeping topic, unless they have a time", () => {
  const letters = [topicOf(4, '%DLQ%g1'), topicOf(5, '%DLQ%g2'), topicOf(6, '%DLQ%g3', { retentionMs: 5 })]
  const topics = [KEEPING, topicOf(2, 'plain'), topicOf(3, 'u', { keepUnconsumed: true }), ...letters]
  const groups = [groupOf(1, [2, 3, 1]), groupOf(2, [2]), groupOf(3, [1])]
  expect(keepersOf(topics, groups).slice(2)).toEqual([['%DLQ%g1', 3, 0, []]])
})

test.each([
  ['the slowest group', KEEPING, [{ cursor: 7 }, { cursor: 4 }], 4],
  ['a group that has not started', KEEPING, [{ cursor: 7 }, {}], 2],
  ['the stored offset of a pulling group', KEEPING, [{ cursor: 9, stored: 5, isPulled: () => true }], 5],
  ['the offset of a pull consumer whose cursor never moves', KEEPING, [{ cursor: 2, stored: 5 }], 5],
  ['the end of the queue', KEEPING, [{ stored: 99 }], 10],
  ['the fastest reader of dead letters', topicOf(1, '%DLQ%g'), [{ cursor: 7 }, { cursor: 4 }], 7],
  [
    'the slowest reader of kept dead letters',
    { ...KEEPING, name: '%DLQ%g' },
    [{ cursor: 7 }, { cursor: 4 }],
    4,
  ],
])('messages are kept from %s', (_, topic, positions, offset) => {
  const groups = positions.map((position, at) => groupOf(at + 1, [1], position))
  expect(keptFor(viewOf([topic], groups), { topic, groups, forwards: [] }, QUEUE).undeliveredFrom).toBe(
    offset,
  )
})

test('a lite topic waits only for the groups that have a position in it', () => {
  const groups = [groupOf(1, [1], { cursor: 7 }), groupOf(2, [1])]
  const view = viewOf([KEEPING], groups, { liteTopicOf: () => ({}) })
  expect(keptFor(view, { topic: KEEPING, groups, forwards: [] }, QUEUE).undeliveredFrom).toBe(7)
})

test.each([
  ['nothing held', [{}], [], 0],
  ['claims, by their mean size', [{ inFlight: 2, parked: 3 }], [2, 4], 5 * 300],
  ['parked messages, by the last delivered one', [{ parked: 2 }], [], 2 * 500],
  ['no claim that is counted already', [{ inFlight: 2 }], [4, 6], 400],
  ['the group that holds the most', [{ inFlight: 3 }, { inFlight: 1 }], [2], 3 * 200],
])('the kept bytes are those from the cursor on, plus %s', async (_, helds, claims, heldBytes) => {
  const groups = helds.map((held, at) => groupOf(at + 1, [1], { cursor: 6, held }))
  // The message at offset N has 100 N bytes. Those from offset 8 on have a known sum.
  const view = viewOf([KEEPING], groups, {
    claimsIn: () => claims.map((offset) => ({ offset })),
    blockAt: () => ({ end: 8, laterBytes: 1_700 }),
    entryInPage: (_, offset) => ({ size: 100 * offset }),
  })
  let units = 0
  const reader = {
    pace: async (charged) => (units += charged),
    read: async () => undefined,
    page: async () => [],
    pointer: async (_, offset) => ({ size: 100 * offset }),
  }
  const kept = new KeptMessages({ view, reader, now: () => -1 })
  expect(await kept.bytesOf({ topic: KEEPING, longerMs: 0, groups, forwards: [] })).toBe(
    600 + 700 + 1_700 + heldBytes,
  )
  const samples =
    groups.filter(({ held }) => held.inFlight ?? held.parked).length * Math.max(1, claims.length)
  expect(units).toBe(QUEUE_PAGE_POINTERS + (1 + samples) * ITEM_UNITS)
})

test('a durable wildcard whose user is barred everywhere still keeps its own retries', () => {
  const byGroup = new Map([[1, { wildcard: {}, fields: { keepsUnconsumed: true, user: 'ann' } }]])
  const amqp = { byGroup, subscriptions: byGroup, byFeed: new Map() }
  const view = viewOf([topicOf(1, 't'), topicOf(2, '%RETRY%g1')], [groupOf(1, [1, 2])], { amqp })
  expect([...keepersByTopic(view, ONE_SECOND, () => true).keys()]).toEqual([2])
})
