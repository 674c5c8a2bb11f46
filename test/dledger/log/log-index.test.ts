import * as fc from 'fast-check'
import { expect, test } from 'vitest'
import { logIndex, logPosition, term } from '../../../src/base/brand.ts'
import { NO_BASE } from '../../../src/dledger/log/log-base.ts'
import { INDEX_LIMITS, RecordIndex } from '../../../src/dledger/log/log-index.ts'
import { placeRecord } from '../../../src/dledger/log/files/segment.ts'

const SEGMENT = 1000

interface Row {
  readonly term: number
  readonly position: number
  readonly size: number
  readonly crc: number
}

type Step = { readonly append: number; readonly newTerm: boolean } | { readonly cutBack: number }

const steps = fc.array(
  fc.oneof(
    { weight: 8, arbitrary: fc.record({ append: fc.integer({ min: 64, max: 700 }), newTerm: fc.boolean() }) },
    { weight: 1, arbitrary: fc.record({ cutBack: fc.nat({ max: 30 }) }) },
  ),
  { maxLength: 200 },
)

function run(list: readonly Step[]): { index: RecordIndex; rows: Row[] } {
  const index = new RecordIndex(SEGMENT, NO_BASE, { ...INDEX_LIMITS, pageRecords: 2 })
  const rows: Row[] = []
  let atTerm = 1
  for (const step of list) {
    if ('cutBack' in step) {
      const from = Math.max(1, rows.length + 1 - step.cutBack)
      index.cut(from)
      rows.splice(from - 1)
      continue
    }
    if (step.newTerm) atTerm++
    const last = rows.at(-1)
    const position = placeRecord(last === undefined ? 0 : last.position + last.size, step.append, SEGMENT)
    const row = { term: atTerm, position, size: step.append, crc: position * 7 + step.append }
    rows.push(row)
    index.append(term(row.term), row.position, row.size, row.crc)
  }
  return { index, rows }
}

test('it knows every record as a plain list does, after any appends and cuts', async () => {
  await fc.assert(
    fc.property(steps, (list) => {
      const { index, rows } = run(list)
      expect(index.lastIndex).toBe(rows.length)
      rows.forEach((row, at) => {
        const i = at + 1
        expect(index.positionOf(i)).toBe(row.position)
        expect(index.sizeOf(i)).toBe(row.size)
        expect(index.headerCrcOf(i)).toBe(row.crc)
        expect(index.termOf(i)).toBe(row.term)
        expect(index.indexAt(row.position)).toBe(i)
        expect(index.indexAt(row.position + row.size - 1)).toBe(i)
      })
      const last = rows.at(-1)
      expect(index.end).toBe(last === undefined ? 0 : last.position + last.size)
      expect(index.indexAt(index.end)).toBeUndefined()
      expect(index.lastCrc).toBe(last?.crc ?? 0)
    }),
  )
})

test('the summary of a page describes the records that replaced those of a cut, wherever the cut is', () => {
  const appends = (size: number): Step[] =>
    Array.from({ length: 16 }, () => ({ append: size, newTerm: true }))
  for (let cutBack = 1; cutBack <= 16; cutBack++) {
    const { index, rows } = run([...appends(100), { cutBack }, ...appends(90)])
    for (let i = 1; i <= rows.length; i++) {
      const { start, firstIndex, count, offset, end, chain } = index.summaryOf(i)
      const [before, first, last] = [-2, -1, count - 2].map((at) => rows[firstIndex + at])
      expect([chain, start + offset, start + end]).toEqual([
        before?.crc ?? 0,
        first?.position,
        last && last.position + last.size,
      ])
    }
  }
})

test('it tells the runs of terms', () => {
  const { index } = run([
    { append: 64, newTerm: false },
    { append: 64, newTerm: false },
    { append: 64, newTerm: true },
    { append: 64, newTerm: true },
    { cutBack: 1 },
  ])
  expect(index.termRuns).toEqual([
    { first: 1, term: 1 },
    { first: 3, term: 2 },
  ])
})

test('it holds more records a segment than it first made room for', () => {
  const index = new RecordIndex(1_000_000)
  for (let i = 0; i < 5000; i++) index.append(term(1), i * 64, 64, i)
  expect(index.positionOf(5000)).toBe(4999 * 64)
  expect(index.headerCrcOf(4321)).toBe(4320)
})

test('it refuses records over the end of a segment and terms that go down', () => {
  const { index } = run([{ append: 100, newTerm: true }])
  expect(() => index.append(term(2), 100, 901, 0)).toThrow('inside its segment')
  expect(() => index.append(term(1), 100, 64, 0)).toThrow('terms never decrease')
})

test('an index that forgot its oldest segments answers as before for the rest', async () => {
  await fc.assert(
    fc.property(steps, fc.nat(), (list, pick) => {
      const { index, rows } = run(list)
      const starts = [...new Set(rows.map(({ position }) => position - (position % SEGMENT)))]
      const start = starts[pick % Math.max(1, starts.length)]
      if (start === undefined) return
      const base = index.baseAt(start)
      const kept = rows.slice(base.index)
      const { lastIndex, end, lastCrc } = index
      const runs = index.termRuns.filter(({ first }) => first > base.index + 1)
      index.dropBelow(base)
      expect([index.lastIndex, index.end, index.lastCrc]).toEqual([lastIndex, end, lastCrc])
      expect(index.headerCrcOf(base.index)).toBe(rows[base.index - 1]?.crc ?? 0)
      expect(index.termOf(base.index)).toBe(rows[base.index - 1]?.term ?? 0)
      expect(index.endOf(base.index)).toBe(start)
      expect(index.termRuns).toEqual([{ first: base.index + 1, term: kept[0]?.term }, ...runs])
      for (const [at, row] of kept.entries()) {
        const place = base.index + 1 + at
        expect(index.positionOf(place)).toBe(row.position)
        expect(index.sizeOf(place)).toBe(row.size)
        expect(index.headerCrcOf(place)).toBe(row.crc)
        expect(index.termOf(place)).toBe(row.term)
        expect(index.indexAt(row.position)).toBe(place)
        if (row.position % SEGMENT === 0) expect(index.firstOfSegmentFrom(row.position)).toBe(place)
      }
    }),
  )
})

test.each([2 ** 30, 2 ** 31, 2 ** 32, 2 ** 52])('indexes, terms and positions cross %d', (boundary) => {
  const start = (Math.floor(boundary / SEGMENT) - 1) * SEGMENT
  const base = { position: logPosition(start), index: logIndex(boundary - 20), term: term(boundary - 20) }
  const index = new RecordIndex(SEGMENT, { ...base, chain: 1, configuration: null })
  for (let i = 0; i < 40; i++) index.append(term(base.term + i), start + 100 * i, 100, i)
  for (let i = 0; i < 40; i++) {
    const wanted = base.index + 1 + i
    expect(index.firstOfSegmentFrom(start + 100 * i)).toBe(base.index + 1 + 10 * Math.ceil(i / 10))
    expect(index.indexAt(start + 100 * i + 99)).toBe(wanted)
    expect(index.positionOf(wanted)).toBe(start + 100 * i)
    expect(index.termOf(wanted)).toBe(base.term + i)
  }
  index.dropBelow(index.baseAt(start + 3 * SEGMENT))
  expect(index.firstOfSegmentFrom(0)).toBe(base.index + 31)
})
