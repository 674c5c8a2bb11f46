import { expect, test } from 'vitest'
import { BrokerError } from '../../src/base/errors.ts'
import { isRetryable } from '../../src/routing/retry.ts'

test('what tells of the way to the leader may be tried again', () => {
  expect(isRetryable(new BrokerError('NOT_LEADER', ''))).toBe(true)
  expect(isRetryable(new BrokerError('CLOSED', ''))).toBe(true)
  expect(isRetryable(new BrokerError('STORAGE_FAILED', '', { outcome: 'unknown' }))).toBe(true)
  expect(isRetryable(new BrokerError('BUSY', ''))).toBe(false)
  expect(isRetryable(new BrokerError('TOPIC_NOT_FOUND', ''))).toBe(false)
  expect(isRetryable(new Error('not a broker error'))).toBe(false)
})
