import { expect, test } from 'vitest'
import { planRedrive } from '../../../../../src/console/browser/pages/dead-letters/redrive-plan.ts'

const QUEUES = [
  { brokerGroup: 'a', queueId: 0, minOffset: 2, nextOffset: 5 },
  { brokerGroup: 'b', queueId: 0, minOffset: 10, nextOffset: 20 },
  { brokerGroup: 'c', queueId: 0, minOffset: 4, nextOffset: 4 },
]

test('a redrive of all ends where each queue ends now', () => {
  expect(planRedrive(QUEUES)).toEqual({
    count: 13,
    parts: [
      { brokerGroup: 'a', ends: [{ queueId: 0, offset: 5 }] },
      { brokerGroup: 'b', ends: [{ queueId: 0, offset: 20 }] },
    ],
  })
})

test('a redrive up to a row covers the older dead letters of its broker group only', () => {
  expect(planRedrive(QUEUES, { brokerGroup: 'b', queueId: 0, queueOffset: 11 })).toEqual({
    count: 2,
    parts: [{ brokerGroup: 'b', ends: [{ queueId: 0, offset: 12 }] }],
  })
})
