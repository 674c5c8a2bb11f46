import { expect, test } from 'vitest'
import { queueOffset } from '../../../../src/base/brand.ts'
import { PARKED_PAGE_OFFSETS } from '../../../../src/base/limits.ts'
import { ParkedList, ParkedPage } from '../../../../src/broker/machine/fifo/parked.ts'
import { RowTracker } from '../../../../src/broker/machine/rows/rows.ts'

const LANE = { groupId: 1, topicId: 2, key: 3 }
const QUEUE = 4

function park(list: ParkedList, rows: RowTracker, first: number, count: number): void {
  for (let offset = first; offset < first + count; offset++) {
    list.push(rows, { queue: QUEUE, offset: queueOffset(offset) }, 0)
  }
}

test('what is parked after a restart comes into the pages of a member that runs on', () => {
  const rows = new RowTracker()
  const list = new ParkedList(LANE)
  park(list, rows, 0, PARKED_PAGE_OFFSETS - 10)
  for (let times = 0; times < 100; times++) list.shift(rows)
  rows.take()

  const restored = new RowTracker()
  const again = new ParkedList(LANE)
  const offsets = list.places().map(({ offset }) => offset)
  again.restore(new ParkedPage(LANE, 0, QUEUE, offsets))

  park(list, rows, PARKED_PAGE_OFFSETS, 120)
  park(again, restored, PARKED_PAGE_OFFSETS, 120)
  expect(restored.take()).toEqual(rows.take())
})

test('a page that is always refilled forgets what was taken', () => {
  const rows = new RowTracker()
  const list = new ParkedList(LANE)
  park(list, rows, 0, 10)
  for (let offset = 10; offset < 4 * PARKED_PAGE_OFFSETS; offset++) {
    list.push(rows, { queue: QUEUE, offset: queueOffset(offset) }, 0)
    expect(list.shift(rows)?.offset).toBe(offset - 10)
  }
  expect(list.places().map(({ offset }) => offset)).toEqual(
    Array.from({ length: 10 }, (_, at) => 4 * PARKED_PAGE_OFFSETS - 10 + at),
  )
  expect(rows.take()).toHaveLength(1)
})
