import * as fc from 'fast-check'
import { expect, test } from 'vitest'
import { fieldBytes, putHead, putNumber, putRange } from '../../../src/base/encoding/wire-put.ts'
import { WireWriter } from '../../../src/base/encoding/wire-writer.ts'

const edges = fc.constantFrom(0, 1, 64, 65, 127, 128, 16_383, 16_384)

test('fields written in place equal those of a WireWriter', async () => {
  await fc.assert(
    fc.property(
      fc.constantFrom(1, 15, 16),
      fc.oneof(edges, fc.maxSafeNat()),
      edges,
      (field, value, length) => {
        const source = Buffer.alloc(length + 2, 'abc')
        const into = Buffer.alloc(length + 32)
        const start = putNumber(into, 0, field, value)
        const end = putRange(into, putHead(into, start, 15, length), source, 1, length + 1)
        const expected = new WireWriter().number(field, value).bytes(15, source, 1, length + 1)
        expect(into.subarray(0, end).compare(expected.view())).toBe(0)
        expect(end - start).toBe(fieldBytes(length))
      },
    ),
  )
})
