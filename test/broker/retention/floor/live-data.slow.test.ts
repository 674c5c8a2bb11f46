/** The searches for live data on a made-up queue: their limits, their costs, and the work that they charge to the scheduler. */
import { expect, test } from 'vitest'
import { QUEUE_PAGE_POINTERS } from '../../../../src/base/limits.ts'
import { ITEM_UNITS } from '../../../../src/base/scheduler.ts'
import { PAGE_BYTES_MAX } from '../../../../src/broker/machine/queue/consume-queue.ts'
import { LiveData } from '../../../../src/broker/retention/floor/live-data.ts'

/** A message of 10 bytes costs this much as a copy. */
const COPY_BYTES = 74

/** The message at offset N was sent to position 100 N. `moved` has the rows of moved ones, and `merged` their pages' positions. */
function setUp({ minOffset = 0, nextOffset = 10, stranded = [], moved = {}, merged = {}, late = [] } = {}) {
  const queue = { queue: 1, minOffset, nextOffset, gaps: [] }
  const sent = (offset: number) =>
    offset < nextOffset
      ? { position: 100 * offset, size: 10, sinceSeconds: Number(late.includes(offset)) }
      : undefined
  const movedPointer = (_, offset: number) =>
    offset in moved ? { position: moved[offset], size: 10 } : undefined
  const pointerInPage = (_, offset: number) =>
    offset in merged ? { position: merged[offset], size: 10 } : sent(offset)
  const view = {
    floors: { position: 0 },
    mqtt: { filters: new Map() },
    queues: () => [queue],
    queue: () => queue,
    stranded: () => stranded.map((offset) => ({ queue: 1, offset })),
    movedRows: () =>
      Object.entries(moved).map(([offset, position]) => ({ offset: Number(offset), position })),
    latePages: () => (late.length + Object.keys(merged).length > 0 ? [{ page: 0 }] : []),
    entryInPage: (_, offset: number) => sent(offset),
    movedPointer,
    pointerInPage,
  }
  const work = { units: 0, pages: 0 }
  const reader = {
    pace: async (units: number) => (work.units += units),
    page: async () => ++work.pages,
    readablePointer: async (_, offset: number) => movedPointer(1, offset) ?? pointerInPage(1, offset),
  }
  const live = new LiveData({ view, reader })
  const costs = (survey = {}) =>
    live.costs({
      start: 0,
      segments: 3,
      segmentBytes: 300,
      movers: [],
      ...survey,
    })
  return { live, view, work, costs }
}

async function offsetsOf(places: AsyncIterable<{ offset: number } | number>): Promise<number[]> {
  const offsets: number[] = []
  for await (const place of places) offsets.push(place.offset ?? place)
  return offsets
}

test('late pointers are found once, from the minimum on and strictly below the target', async () => {
  const moved = { 0: 400, 1: 499, 2: 500 }
  const { live, work } = setUp({ minOffset: 1, moved, merged: { 1: 7, 3: 499, 6: 500 }, late: [0, 4, 5] })
  expect(await offsetsOf(live.late.below(1, 500))).toEqual([1, 3, 4])
  expect(work.units).toBe(1 + 3 + QUEUE_PAGE_POINTERS)
})

test('the live messages below a position are the queued ones that were not moved above it, and stranded ones', async () => {
  const { live, work } = setUp({
    minOffset: 2,
    stranded: [0, 1],
    moved: { 1: 500, 3: 900 },
    merged: { 4: 900 },
  })
  expect(await offsetsOf(live.messages(() => 500))).toEqual([2, 0, 1])
  expect(work.units).toBe(1 + 2 + 2 * QUEUE_PAGE_POINTERS + 2 * ITEM_UNITS)
  expect(await offsetsOf(live.messagesBelow(500))).toEqual([2, 0])
})

test('a search reads each page once, and the next one starts after the pages below the floor', async () => {
  const { live, view, work } = setUp({ nextOffset: 2 * QUEUE_PAGE_POINTERS + 1 })
  view.floors.position = 100 * QUEUE_PAGE_POINTERS
  await offsetsOf(live.queued(() => 1e9))
  expect(work.pages).toBe(3)
  expect((await offsetsOf(live.queued(() => 1e9)))[0]).toBe(QUEUE_PAGE_POINTERS)
})

test('each segment costs its copies', async () => {
  const { costs, work } = setUp({ minOffset: 2, nextOffset: 5, stranded: [0], moved: { 4: 850 } })
  const movers = [{ extentsBelow: () => [{ position: 310, size: 36 }] }]
  expect(await costs({ movers })).toEqual([
    { bytes: 2 * COPY_BYTES, queuedBytes: 2 * COPY_BYTES },
    { bytes: COPY_BYTES + 100, queuedBytes: COPY_BYTES },
    { bytes: COPY_BYTES, queuedBytes: COPY_BYTES },
  ])
  expect(work.units).toBe(2 + QUEUE_PAGE_POINTERS + 5 * ITEM_UNITS)
  expect((await costs({ omitsStranded: true }))[0]?.bytes).toBe(COPY_BYTES)
})

test('a full page is copied once with the messages of each segment, in place of their rows', async () => {
  const { costs } = setUp({ nextOffset: QUEUE_PAGE_POINTERS })
  expect((await costs()).map(({ bytes }) => bytes)).toEqual(
    Array(3).fill(PAGE_BYTES_MAX + 3 * (COPY_BYTES - 32)),
  )
})

test('a stranded message is copied unless it was moved above the new floor', async () => {
  const { live, view, work } = setUp({ minOffset: 9, stranded: [1, 2, 8], moved: { 1: 500, 2: 499 } })
  expect([await live.strandedBytes(500, view.stranded()), work.units]).toEqual([
    2 * COPY_BYTES,
    3 * ITEM_UNITS,
  ])
})
