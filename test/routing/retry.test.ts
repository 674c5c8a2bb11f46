import { expect, test } from 'vitest'
import { BrokerError } from '../../src/base/errors.ts'
import { isPassing } from '../../src/routing/retry.ts'

test('what tells of the way to the leader may be tried again', () => {
  expect(isPassing(new BrokerError('NOT_LEADER', ''))).toBe(true)
  expect(isPassing(new BrokerError('CLOSED', ''))).toBe(true)
  expect(isPassing(new BrokerError('STORAGE_FAILED', '', { outcome: 'unknown' }))).toBe(true)
  expect(isPassing(new BrokerError('BUSY', ''))).toBe(false)
  expect(isPassing(new BrokerError('TOPIC_NOT_FOUND', ''))).toBe(false)
  expect(isPassing(new Error('not a broker error'))).toBe(false)
})
