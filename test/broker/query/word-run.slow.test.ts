import * as fc from 'fast-check'
import { describe, expect, test } from 'vitest'
import { decodeRun, encodeRun, locationsWithHash, rowOf } from '../../../src/broker/query/index-rows.ts'
import { WordRun } from '../../../src/broker/query/word-run.ts'

const word = fc.record({
  hash: fc.constantFrom(0, 1, 0x00ff_ffff, 0x0100_0000, 0x8000_0000, 0xffff_ffff),
  queue: fc.constantFrom(1, 2, 0xffff_fffe),
})

describe('a run of words', () => {
  test('stored, gives the places that it gave in memory, and tells where each queue ends', async () => {
    await fc.assert(
      fc.property(fc.array(word, { maxLength: 50 }), fc.nat({ max: 2 ** 40 }), (words, first) => {
        const run = new WordRun(50)
        words.forEach(({ hash, queue }, i) => run.add([hash], queue, first + i))
        const content = run.content()
        for (const hash of new Set(words.map((each) => each.hash))) {
          const row = content.rows[rowOf(hash)]
          const wanted = words.flatMap((each, i) =>
            each.hash === hash ? [{ queue: each.queue, offset: first + i }] : [],
          )
          expect(run.find(hash)).toEqual(wanted.reverse())
          expect(row && locationsWithHash(row, hash)).toEqual(wanted)
        }
        const ends = new Map(words.map(({ queue }, i) => [queue, first + i + 1]))
        expect(decodeRun(encodeRun(content.ends))).toEqual(ends)
      }),
    )
  })

  test('has room until it is full, and again when it was cleared', () => {
    const run = new WordRun(2)
    run.add([1], 1, 0)
    expect([run.hasRoom(1), run.hasRoom(2)]).toEqual([true, false])
    run.add([1], 1, 1)
    expect(run.hasRoom(1)).toBe(false)
    run.clear()
    expect([run.size, run.hasRoom(2), run.find(1)]).toEqual([0, true, []])
  })
})
