/** Every number in docs/reference/limits.md equals the constant that the comment on its line names. */
import { expect, test } from 'vitest'
import { constantOf } from '../support/source/constants.ts'
import { textOf } from '../support/tree.ts'

const SIZES = { KiB: 2 ** 10, MiB: 2 ** 20, GiB: 2 ** 30, TiB: 2 ** 40 }
const TIMES = { s: 1000, second: 1000, minute: 60_000, hour: 3_600_000, day: 86_400_000 }
const UNITS = new Map(Object.entries({ ...SIZES, ...TIMES, '%': 0.01 }))

const COMMENT = /<!-- (.*) -->/
const NOT_PROSE = /<!--.*-->|`[^`]*`|\]\([^)]*\)|\d+-bit/g
const QUANTITY = /\b(\d+(?:,\d{3})*(?:\.\d+)?) ?(%|\w+?(?=s?\b))?/g

const lines = textOf('docs/reference/limits.md').split('\n')

test.each(lines.filter((line) => numbersIn(line).length > 0))('%s', (line) => {
  const names = COMMENT.exec(line)?.[1]?.split(' ') ?? []
  expect(numbersIn(line)).toEqual(names.map((name) => constantOf(name)))
})

function numbersIn(line: string): number[] {
  return [...line.replace(NOT_PROSE, '').matchAll(QUANTITY)].map(
    ([, digits = '', unit = '']) => Number(digits.replaceAll(',', '')) * (UNITS.get(unit) ?? 1),
  )
}
