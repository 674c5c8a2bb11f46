import * as fc from 'fast-check'
import { expect, test } from 'vitest'
import { DigestSum } from '../../../../src/broker/machine/rows/digest.ts'
import { PageSums } from '../../../../src/broker/machine/queue/page-sums.ts'

const word = fc.integer({ min: 0, max: 2 ** 32 - 1 })
const step = fc.record({
  act: fc.constantFrom('add', 'add', 'add', 'move', 'drop'),
  at: fc.nat(12),
  a: word,
  b: word,
})

function textOf(sums: readonly DigestSum[]): string {
  const total = new DigestSum()
  for (const { a, b } of sums) total.move(a, b)
  return total.text()
}

test('the sums are those of a plain list, whatever the page numbers', async () => {
  await fc.assert(
    fc.property(
      fc.constantFrom(0, 2 ** 31 - 5, 2 ** 32 - 5),
      fc.array(step, { size: 'medium' }),
      (start, steps) => {
        const pages = new PageSums()
        const list: DigestSum[] = []
        let first: number = start
        for (const { act, at, a, b } of steps) {
          if (act === 'add') {
            pages.add(first + list.length, { a, b })
            list.push(Object.assign(new DigestSum(), { a, b }))
          } else if (act === 'drop') {
            const dropped = list.splice(0, at)
            expect(pages.dropBelow(first + at).text()).toBe(textOf(dropped))
            first += dropped.length
          } else if (at < list.length) {
            pages.move(first + at, -a, b)
            list[at]?.move(-a, b)
          }
          expect([pages.first, pages.total.text()]).toEqual([
            list.length === 0 ? undefined : first,
            textOf(list),
          ])
          expect(pages.sumOf(first + at)).toBe(list[at]?.a)
        }
      },
    ),
    { seed: 1 },
  )
})
