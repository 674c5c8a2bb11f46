import { expect, test } from 'vitest'
import { BufferLoan } from '../../../src/base/memory/buffer-loan.ts'
import { bufferPool } from '../../../src/base/memory/buffer-pool.ts'

test('lent buffers are reused only after the loan ends', () => {
  const [first, second] = [bufferPool.take(3_000), bufferPool.take(7_000)]
  const isReused = (bytes: Uint8Array): boolean => bufferPool.take(bytes.length).buffer === bytes.buffer
  const loan = new BufferLoan()
  for (const bytes of [first, second]) bufferPool.hold(bytes)
  for (const bytes of [first, first, second, first]) loan.add(bytes.subarray(1))
  for (const bytes of [first, second]) bufferPool.release(bytes)
  expect([first, second].map(isReused)).toEqual([false, false])
  loan.end()
  expect([first, second].map(isReused)).toEqual([true, true])
})
