/** The workloads of the delivery ring must put each promise to the test. `npm run sim -- --ring delivery` runs many more seeds. */
import { expect, test } from 'vitest'
import { Tally } from '../../shared/tally.ts'
import { runServiceSeed } from '../seed.ts'
import { DELIVERY_RING_KINDS, drawDeliverySettings } from './plan.ts'

const SEEDS = { subscriptions: [2, 38, 93, 123, 138, 182, 199, 203, 209], keeping: [11, 27, 29, 32, 36, 40] }
const FAULTS = ['outage', 'partition', 'crash', 'powerCut', 'transfer', 'restore', 'upgrade']
const SITUATIONS = [
  // Order.
  ...['fifo', 'lite'].flatMap((topic) => [
    `extension that moves ${topic} keys`,
    `drain that moves ${topic} keys`,
    `move while ${topic} messages wait for a reader`,
    `${topic} key delivered from two broker groups`,
  ]),
  'extension refused',
  'drain refused',
  'wildcard delivery',
  // Debts.
  'owed waiting message',
  'owed retained message',
  'owed unread message of another reader',
  'owed message in a broker group that the reader had not reached',
  'owed backlog of a deleted subscription',
  'owed backlog of a subscription that keeps nothing',
  'owed in-flight message of a deleted subscription',
  'owed parked message of a deleted subscription',
  'owed message during a filter change',
  ...['receive', 'classic', 'pop'].map((protocol) => `filter change of a ${protocol} consumer`),
  'restore beside acknowledged or dropped messages',
  'first subscription after a deletion by age',
  // Overdue messages.
  'overdue message',
  'overdue retained message',
  'overdue redriven message',
  'overdue restored message',
  'overdue message in a broker group that the reader had not reached',
  'return to overdue messages that are in flight or parked',
  'return to overdue messages after a leader change',
  'replay between the plan of a trim and its commit',
  ...['the size limit', 'a short disk'].flatMap((shortage) => [
    `stopped reader yields at ${shortage}`,
    `polling reader yields at ${shortage}`,
    `slow reader refuses its topic at ${shortage}`,
  ]),
  ...['topic retention', 'time to live', 'retention.hoursMax'].map((limit) => `hard limit: ${limit}`),
  ...['shortage of space', 'hard limit', 'time to live'].map((excuse) => `counted loss: ${excuse}`),
  // Refusals.
  'flood while a broker group without the topic is down',
  'flood after a leader change in an outage',
  'flood after the end of a hold',
  'flood with a reader that never commits',
  'flood with a broadcaster',
  'flood with a subscription that keeps nothing',
  'send refused while a broker group is down',
  // Agreement.
  'deletion that missed a broker group',
  'read in a broker group that has just returned',
  'subscription created again before its deletion arrived',
]

test('a few seeds pass, and together reach every situation', async () => {
  const total = new Tally()
  for (const profile of ['subscriptions', 'keeping'] as const) {
    for (const seed of SEEDS[profile]) {
      const { failure, tally } = await runServiceSeed(drawDeliverySettings(profile, seed))
      expect(failure, `${profile} seed ${seed}`).toBeNull()
      total.join(tally)
    }
  }
  const events = [
    ...FAULTS.map((name) => `fault: ${name}`),
    ...SITUATIONS.map((name) => `reached: ${name}`),
    ...DELIVERY_RING_KINDS.map((kind) => `committed: ${kind}`),
  ]
  expect(
    events.filter((event) => total.count(event) === 0),
    'add a seed that reaches these',
  ).toEqual([])
})
