import { expect, test } from 'vitest'
import { TOPIC_TYPES } from '../../../src/base/attributes/topic.ts'
import { isTypeChangeInCluster } from '../../../src/base/cluster/type-change.ts'

const { NORMAL, DELAY, FIFO, MIXED, LITE, PRIORITY } = TOPIC_TYPES

test('a type can change only to one that places its messages in the same way', () => {
  const from = (before: number): number[] =>
    [NORMAL, DELAY, FIFO, MIXED, LITE, PRIORITY].filter((after) => isTypeChangeInCluster(before, after))
  expect([NORMAL, FIFO, LITE, PRIORITY].map(from)).toEqual([
    [NORMAL, DELAY],
    [FIFO, MIXED],
    [LITE],
    [PRIORITY],
  ])
})
