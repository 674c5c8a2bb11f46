import { expect, test } from 'vitest'
import { BrokerError } from '../../../src/base/errors.ts'
import { unless } from '../../../src/base/tasks/unless.ts'

test('only a broker error with a listed code is tolerated', async () => {
  const busy = new BrokerError('BUSY', 'the queue is full')
  const foreign = Object.assign(new Error('of a library'), { code: 'BUSY' })
  expect(await unless(['BUSY'], Promise.resolve(1))).toBe(1)
  expect(await unless(['TIMEOUT', 'BUSY'], Promise.reject(busy))).toBeUndefined()
  await expect(unless(['TIMEOUT'], Promise.reject(busy))).rejects.toBe(busy)
  await expect(unless(['BUSY'], Promise.reject(foreign))).rejects.toBe(foreign)
})
