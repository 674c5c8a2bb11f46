import { describe, expect, test } from 'vitest'
import type { Writer } from '../../../../src/base/bytes.ts'
import { UNSETTLED_ROWS_MAX } from '../../../../src/base/limits.ts'
import { DigestSum } from '../../../../src/broker/machine/rows/digest.ts'
import { Row, RowTracker } from '../../../../src/broker/machine/rows/rows.ts'

class Cell extends Row {
  readonly name: number
  value: number
  /** How often it was encoded. */
  encoded = 0

  constructor(name: number, value: number) {
    super()
    this.name = name
    this.value = value
  }

  override sizeHint(): number {
    return 5
  }

  override writeKey(into: Writer): void {
    into.uint8(this.name)
  }

  override writeValue(into: Writer): void {
    this.encoded++
    into.uint32(this.value)
  }
}

function taken(tracker: RowTracker): (readonly [number, number | null])[] {
  return tracker
    .take()
    .map(({ key, value }) => [key[0] as number, value === null ? null : (value[3] as number)] as const)
}

describe('a row', () => {
  test('is written once with its last value', () => {
    const tracker = new RowTracker()
    const cell = new Cell(1, 5)
    tracker.touch(cell)
    tracker.settle()
    cell.value = 6
    tracker.touch(cell)
    tracker.touch(cell)
    expect(taken(tracker)).toEqual([[1, 6]])
    expect(taken(tracker)).toEqual([])
  })

  test('keeps its bytes while as many others are encoded behind it as fill several buffers', () => {
    const tracker = new RowTracker()
    const cells = Array.from({ length: 20_000 }, (_, i) => new Cell(i & 0xff, i))
    for (const cell of cells) {
      tracker.touch(cell)
      if (cell.value % 1000 === 0) tracker.settle()
    }
    const values = tracker.take().map(({ value }) => Buffer.from(value ?? []).readUInt32BE(0))
    expect(values).toEqual(cells.map(({ value }) => value))
  })

  test('that came and went between two calls never shows, even with a digest between', () => {
    const tracker = new RowTracker()
    const cell = new Cell(1, 5)
    tracker.touch(cell)
    tracker.settle()
    tracker.remove(cell)
    expect(taken(tracker)).toEqual([])
    expect(tracker.digest.text()).toBe(new DigestSum().text())
  })

  test('that was written is deleted by one write', () => {
    const tracker = new RowTracker()
    const cell = new Cell(1, 5)
    tracker.touch(cell)
    tracker.take()
    cell.value = 7
    tracker.touch(cell)
    tracker.settle()
    tracker.remove(cell)
    expect(taken(tracker)).toEqual([[1, null]])
    expect(tracker.digest.text()).toBe(new DigestSum().text())
  })

  test('counts for the digest with its last value only', () => {
    const changed = new RowTracker()
    const cell = new Cell(1, 5)
    changed.touch(cell)
    changed.settle()
    cell.value = 6
    changed.touch(cell)
    changed.settle()
    const once = new RowTracker()
    once.touch(new Cell(1, 6))
    once.settle()
    expect(changed.digest.text()).toBe(once.digest.text())
  })

  test('is looked at for the digest when it has changed, and never again', () => {
    const tracker = new RowTracker()
    const first = new Cell(0, 0)
    const cells = [first, ...Array.from({ length: 199 }, (_, i) => new Cell(i + 1, i))]
    for (const cell of cells) tracker.touch(cell)
    tracker.settle()
    for (let value = 0; value < 10; value++) {
      first.value = value
      tracker.touch(first)
      tracker.settle()
      expect(tracker.digest.text()).toHaveLength(16)
    }
    expect(cells.map(({ encoded }) => encoded)).toEqual([11, ...Array<number>(199).fill(1)])
  })
})

test('many rows are deleted by their keys, and what waits among them is not written', () => {
  const tracker = new RowTracker()
  const stays = new Cell(9, 1)
  const waits = new Cell(1, 2)
  const settled = new Cell(2, 3)
  tracker.touch(stays)
  tracker.touch(settled)
  tracker.settle()
  const alone = new RowTracker()
  alone.touch(new Cell(9, 1))
  alone.settle()
  const sum = new DigestSum()
  sum.addRow(Uint8Array.of(2), Uint8Array.of(0, 0, 0, 3))
  tracker.touch(waits)
  tracker.removeMany(sum, [waits, settled], [Uint8Array.of(1), Uint8Array.of(2)])
  expect(taken(tracker)).toEqual([
    [9, 1],
    [1, null],
    [2, null],
  ])
  expect(tracker.digest.text()).toBe(alone.digest.text())
})

test('changed rows are encoded early once they are many, and are still written once with their last value', () => {
  const tracker = new RowTracker()
  const first = new Cell(1, 5)
  tracker.touch(first)
  for (let n = 2; n < UNSETTLED_ROWS_MAX; n++) tracker.touch(new Cell(2, n))
  tracker.settleIfMany()
  expect(first.encoded).toBe(0)
  tracker.touch(new Cell(2, 0))
  tracker.settleIfMany()
  expect(first.encoded).toBe(1)
  first.value = 6
  tracker.touch(first)
  expect(taken(tracker).filter(([name]) => name === 1)).toEqual([[1, 6]])
})
