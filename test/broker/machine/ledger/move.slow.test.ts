import * as fc from 'fast-check'
import { expect, test } from 'vitest'
import type { LogPosition } from '../../../../src/base/brand.ts'
import { encodeCommand } from '../../../../src/broker/machine/index.ts'
import { encodeMove, type PageToMove } from '../../../../src/broker/machine/ledger/move-codec.ts'
import { LedgerHarness } from './support/harness.ts'

function numbered(count: number, prefix = 'e'): string[] {
  return Array.from({ length: count }, (_, n) => `${prefix}${n}`)
}

/** Every page with something below a position, as a leader reads it. */
function pagesBelow(harness: LedgerHarness, target: LogPosition): PageToMove[] {
  const places = [...harness.ledgers.pagesBelow(target)]
  return places.map(({ ledgerId, firstIndex }) => harness.pageToMove(ledgerId, firstIndex))
}

function moveAll(harness: LedgerHarness, target: LogPosition): void {
  const pages = pagesBelow(harness, target)
  if (pages.length > 0) expect(harness.one(encodeMove(pages))).toMatchObject({ type: 'done' })
}

test('the floor passes where entries stood that were appended again, and they are what they were', () => {
  const harness = new LedgerHarness()
  const [one, other] = [harness.create('one'), harness.create('other')]
  harness.append(one, numbered(600))
  harness.append(other, ['', 'b', ''])
  harness.drain()
  const target = harness.end
  moveAll(harness, target)
  harness.applyAny([encodeCommand({ type: 'floor', rising: target, position: target })])
  expect(harness.machine.floor).toBe(target)
  expect(harness.ledgers.neededFrom()).toBeGreaterThanOrEqual(target)
  for (const step of [() => harness.drain(), () => harness.restart()]) {
    step()
    expect(harness.texts('one')).toEqual(numbered(600))
    expect(harness.texts('other')).toEqual(['', 'b', ''])
  }
  expect(harness.machine.faults()).toEqual([])
})

test('while only some pages were moved the floor does not pass the others', () => {
  const harness = new LedgerHarness()
  const id = harness.create('l')
  harness.append(id, numbered(256))
  const second = harness.end
  harness.append(id, ['old'])
  const target = harness.end
  harness.one(encodeMove([harness.pageToMove(id, 1)]))
  harness.applyAny([encodeCommand({ type: 'floor', rising: target, position: target })])
  expect(harness.machine.floor).toBeGreaterThan(second)
  expect(harness.machine.floor).toBeLessThan(target)
  expect(harness.texts('l')).toEqual([...numbered(256), 'old'])
})

test('what came to a page after it was read stays where it is', () => {
  const harness = new LedgerHarness()
  const id = harness.create('l')
  harness.append(id, ['a', 'b'])
  const target = harness.end
  const pages = pagesBelow(harness, target)
  harness.append(id, ['c'])
  harness.one(encodeMove(pages))
  expect(harness.texts('l')).toEqual(['a', 'b', 'c'])
  expect(harness.ledgers.neededFrom()).toBeGreaterThanOrEqual(target)
})

test('a page that became full after it was read is left, whether its pointers are in memory or not', () => {
  const digests = [true, false].map((isDrained) => {
    const harness = new LedgerHarness()
    const id = harness.create('l')
    harness.append(id, numbered(200))
    const from = harness.ledgers.neededFrom()
    const pages = pagesBelow(harness, harness.end)
    harness.append(id, numbered(100, 'f'))
    if (isDrained) harness.drain()
    harness.one(encodeMove(pages))
    expect(harness.ledgers.neededFrom()).toBe(from)
    harness.drain()
    expect(harness.texts('l')).toEqual([...numbered(200), ...numbered(100, 'f')])
    return harness.digest
  })
  expect(new Set(digests).size).toBe(1)
})

test('entries that were trimmed are not appended again, nor do they come back by a move from before the trim', () => {
  const harness = new LedgerHarness()
  const id = harness.create('l')
  harness.append(id, ['a', 'b', 'c'])
  const before = pagesBelow(harness, harness.end)
  harness.one({ type: 'trimLedger', name: 'l', firstIndex: 3 })
  const [after] = pagesBelow(harness, harness.end)
  expect(Buffer.from(after?.raw ?? []).toString()).toBe('c')
  harness.one(encodeMove(before))
  expect(harness.texts('l')).toEqual(['c'])
  harness.one(encodeMove(pagesBelow(harness, harness.end)))
  harness.restart()
  expect(harness.texts('l')).toEqual(['c'])
  const gone = pagesBelow(harness, harness.end)
  harness.one({ type: 'trimLedger', name: 'l', firstIndex: 4 })
  harness.one(encodeMove(gone))
  expect(harness.ledgers.neededFrom()).toBeUndefined()
})

test('of two moves that read the same page the first one counts', () => {
  const harness = new LedgerHarness()
  harness.append(harness.create('l'), ['a', 'b'])
  const read = (): PageToMove[] => pagesBelow(harness, harness.end)
  const [first, second] = [read(), read()]
  harness.one(encodeMove(first))
  const from = harness.ledgers.neededFrom()
  harness.one(encodeMove(second))
  expect(harness.ledgers.neededFrom()).toBe(from)
  expect(harness.texts('l')).toEqual(['a', 'b'])
})

test('bytes that are no move are refused and change nothing', () => {
  const harness = new LedgerHarness()
  harness.append(harness.create('l'), ['abc'])
  const { chunks } = encodeMove(pagesBelow(harness, harness.end))
  const head = Buffer.from(chunks[0] ?? [])
  const from = harness.ledgers.neededFrom()
  for (let size = 8; size < head.byteLength; size++) {
    const cut = Buffer.from(head.subarray(0, size))
    cut.writeUInt32BE(size - 8, 4)
    expect(harness.one({ size, chunks: [cut] })).toMatchObject({ type: 'refused', code: 'BAD_REQUEST' })
  }
  expect(harness.ledgers.neededFrom()).toBe(from)
  expect(harness.texts('l')).toEqual(['abc'])
})

test('whatever is appended, trimmed and moved in between, ledgers hold what they held, on every member', async () => {
  const step = fc.oneof(
    fc.record({
      type: fc.constant('append' as const),
      ledger: fc.nat(1),
      count: fc.integer({ min: 1, max: 150 }),
    }),
    fc.record({ type: fc.constant('trim' as const), ledger: fc.nat(1), by: fc.nat(200) }),
    fc.record({ type: fc.constant('read' as const) }),
    fc.record({ type: fc.constant('move' as const) }),
    fc.record({ type: fc.constant('drain' as const), restart: fc.boolean() }),
  )
  const names = ['one', 'other'] as const
  await fc.assert(
    fc.property(fc.array(step, { maxLength: 40 }), (steps) => {
      const harness = new LedgerHarness()
      const idle = new LedgerHarness()
      for (const name of names) for (const each of [harness, idle]) each.create(name)
      const texts: string[][] = [[], []]
      let read: PageToMove[] = []
      let sent = 0
      for (const one of steps) {
        if (one.type === 'append') {
          const more = Array.from({ length: one.count }, () => `${sent++}`)
          texts[one.ledger]?.push(...more)
          for (const each of [harness, idle]) each.append(one.ledger + 1, more)
        } else if (one.type === 'trim') {
          const name = names[one.ledger] ?? 'one'
          const { firstIndex, nextIndex } = harness.ledgers.ledger(name) ?? { firstIndex: 1, nextIndex: 1 }
          const to = Math.min(firstIndex + one.by, nextIndex)
          texts[one.ledger]?.splice(0, to - firstIndex)
          for (const each of [harness, idle]) each.one({ type: 'trimLedger', name, firstIndex: to })
        } else if (one.type === 'read') {
          read = pagesBelow(harness, harness.end)
        } else if (one.type === 'move' && read.length > 0) {
          const bytes = Buffer.concat(encodeMove(read).chunks)
          read = []
          for (const each of [harness, idle]) each.one({ size: bytes.byteLength, chunks: [bytes] })
        } else if (one.type === 'drain') {
          harness.drain()
          if (one.restart) harness.restart()
        }
      }
      harness.drain()
      for (const [at, name] of names.entries()) expect(harness.texts(name)).toEqual(texts[at])
      expect(harness.machine.faults()).toEqual([])
      expect(harness.digest).toBe(idle.digest)
    }),
    { numRuns: 200 },
  )
})
