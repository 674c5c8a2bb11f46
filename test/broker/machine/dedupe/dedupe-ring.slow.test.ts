import { expect, test } from 'vitest'
import { DedupeRing } from '../../../../src/broker/machine/dedupe/dedupe-ring.ts'
import { RowTracker } from '../../../../src/broker/machine/rows/rows.ts'
import { TABLE_DEDUPE } from '../../../../src/broker/machine/rows/tables.ts'

/** How many slots there is memory for. */
function room(ring: DedupeRing): number {
  return ring.blocks.reduce((sum, { start, end }) => sum + end - start, 0)
}

function push(ring: DedupeRing, count: number): void {
  for (let i = 0; i < count; i++) {
    const sequence = ring.push()
    ring.wordsOf(sequence)[ring.wordAt(sequence)] = sequence + 7
  }
}

function drop(ring: DedupeRing, count: number): void {
  for (let i = 0; i < count; i++) ring.dropTail()
}

test('memory comes with what is held and goes with it', () => {
  const ring = new DedupeRing(TABLE_DEDUPE, 1 << 20, new RowTracker())
  expect(room(ring)).toBe(0)
  push(ring, 1)
  const least = room(ring)
  // A node that sends little for a long time needs no more than two small blocks.
  for (let i = 0; i < 100; i++) {
    push(ring, 5_000)
    drop(ring, 5_000)
    expect(room(ring)).toBeLessThanOrEqual(2 * least)
  }
  push(ring, 500_000)
  for (let sequence = ring.tail; sequence < ring.head; sequence += 997) {
    expect(ring.wordsOf(sequence)[ring.wordAt(sequence)]).toBe(sequence + 7)
  }
  expect(room(ring)).toBeGreaterThanOrEqual(500_000)
  drop(ring, 500_000)
  expect(room(ring)).toBeLessThan(2 ** 21)
  push(ring, 1_000_000)
  drop(ring, 1_000_000)
  push(ring, 200_000)
  drop(ring, 200_000)
  expect(ring.blocks).toHaveLength(1)
})
