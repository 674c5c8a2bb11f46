import * as fc from 'fast-check'
import { expect, test } from 'vitest'
import { BLOCK_BYTES } from '../../../src/base/limits.ts'
import { paddedToBlock } from '../../../src/dledger/log/block-padding.ts'
import { RECORD_HEADER_BYTES } from '../../../src/dledger/log/files/record-codec.ts'

test('the record of a large body ends with the next block, wherever it stands, and only zeros were added', async () => {
  await fc.assert(
    fc.property(
      fc.integer({ min: 32_768, max: 100_000 }),
      fc.integer({ min: 0, max: 2 ** 45 }),
      (size, position) => {
        const body = Buffer.alloc(size, 'x')
        const padded = paddedToBlock({ size, chunks: [body] }, position)
        expect((position + RECORD_HEADER_BYTES + padded.size) % BLOCK_BYTES).toBe(0)
        expect(padded.size - size).toBeLessThan(BLOCK_BYTES)
        expect(
          Buffer.concat(padded.chunks).equals(Buffer.concat([body, Buffer.alloc(padded.size - size)])),
        ).toBe(true)
      },
    ),
  )
})

test('a small body takes no more room than it needs', () => {
  const body = { size: 32_767, chunks: [new Uint8Array(32_767)] }
  expect(paddedToBlock(body, 0)).toBe(body)
})
