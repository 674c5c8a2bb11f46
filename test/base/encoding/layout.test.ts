import * as fc from 'fast-check'
import { expect, test } from 'vitest'
import { BytesError } from '../../../src/base/bytes.ts'
import {
  BYTES,
  choice,
  converted,
  decoded,
  encoded,
  FLAG,
  list,
  NUMBER,
  optional,
  struct,
  TEXT,
  union,
} from '../../../src/base/encoding/layout.ts'

type Shape =
  | { readonly type: 'none' }
  | {
      readonly type: 'plain'
      readonly count: number
      readonly isSet: boolean
      readonly color: 'red' | 'blue'
    }
  | { readonly type: 'named'; readonly name: string | undefined; readonly bytes: Uint8Array }

const SHAPES = list(
  union<Shape>({
    none: {},
    plain: { count: NUMBER, isSet: FLAG, color: choice(['red', 'blue']) },
    named: { name: optional(TEXT), bytes: BYTES },
  }),
)
const shapes = fc.array(
  fc.oneof(
    fc.record({ type: fc.constant('none' as const) }),
    fc.record({
      type: fc.constant('plain' as const),
      count: fc.maxSafeNat(),
      isSet: fc.boolean(),
      color: fc.constantFrom('red' as const, 'blue' as const),
    }),
    fc.record({
      type: fc.constant('named' as const),
      name: fc.option(fc.string({ unit: 'binary' }), { nil: undefined }),
      bytes: fc.uint8Array(),
    }),
  ),
)

test('fields are stored in the order of their declaration, without names', () => {
  const value: Shape[] = [
    { color: 'blue', isSet: true, count: 300, type: 'plain' },
    { type: 'named', name: 'é', bytes: Uint8Array.of(9) },
    { type: 'none' },
  ]
  expect([...encoded(SHAPES, value)]).toEqual([3, 1, 0xac, 2, 1, 1, 2, 1, 0, 2, 0xc3, 0xa9, 1, 9, 0])
})

test('a value comes back from its bytes, and from no shorter or longer ones', async () => {
  await fc.assert(
    fc.property(shapes, fc.nat(), (value, cut) => {
      const bytes = encoded(SHAPES, value)
      expect(decoded(SHAPES, bytes)).toEqual(value)
      expect(() => decoded(SHAPES, bytes.subarray(0, cut % bytes.length))).toThrow(BytesError)
      expect(() => decoded(SHAPES, Uint8Array.of(...bytes, 0))).toThrow(BytesError)
    }),
  )
})

test.each([
  ['an unknown variant', [1, 3]],
  ['a flag of 2', [1, 1, 0, 2, 0]],
  ['invalid UTF-8', [1, 2, 1, 0, 1, 0xc3, 0]],
  ['a count beyond the bytes', [0xff, 0xff, 0xff, 0xff, 0x7f, 0]],
  ['a number from 2^53 on', [1, 1, 0x80, 0x80, 0x80, 0x80, 0x80, 0x80, 0x80, 0x10, 0, 0]],
])('%s is refused', (_, bytes) => {
  expect(() => decoded(SHAPES, Uint8Array.from(bytes))).toThrow(BytesError)
})

test('a converted value is stored in its other form', () => {
  const set = converted<Set<number>, readonly number[]>(
    list(NUMBER),
    (ids) => [...ids],
    (ids) => new Set(ids),
  )
  const layout = struct({ ids: set })
  const bytes = encoded(layout, { ids: new Set([7, 5]) })
  expect([[...bytes], [...decoded(layout, bytes).ids]]).toEqual([
    [2, 7, 5],
    [7, 5],
  ])
})
