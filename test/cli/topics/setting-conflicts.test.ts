import { expect, test } from 'vitest'
import { conflictOf } from '../../../src/cli/topics/setting-conflicts.ts'

test('a topic may write to and read from all of its queues, but no more', () => {
  expect(conflictOf({ queueCount: 4, writeQueueCount: 4, readQueueCount: 4 })).toBeUndefined()
  expect(conflictOf({ queueCount: 4, readQueueCount: 5 })).toContain('cannot exceed --queues, which is 4')
})
