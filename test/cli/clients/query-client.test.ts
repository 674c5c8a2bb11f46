import { expect, test } from 'vitest'
import { missingText } from '../../../src/cli/clients/query-client.ts'
import type { StoredMessage } from '../../../src/rpc/generated/query-types.ts'

const NOW_MS = Date.UTC(2026, 10, 1, 12)
const message = { messageId: '01AB', topic: 'orders' } as StoredMessage
const WAITING = { message, dueMs: NOW_MS + 90 * 60_000, transactionId: '', parked: false }

test('who asks for a message that no queue has is told what it waits for, and until when', () => {
  const textOf = (changes: object, waitingUnseen = 0): string =>
    missingText('01AB', { waiting: { ...WAITING, ...changes }, waitingUnseen }, NOW_MS)
  expect(textOf({})).toBe(
    'Message 01AB of topic orders is delayed: it is due at 2026-11-01T13:30:00.000Z, in 1h30m.',
  )
  const half = textOf({ transactionId: 'AQ' })
  expect(half).toContain('is a half message: it becomes visible when transaction AQ is committed.')
  expect(half).toContain('The next transaction check is at 2026-11-01T13:30:00.000Z')
  expect(textOf({ transactionId: 'AQ', parked: true })).toContain('transaction commit|rollback AQ')
})

test('"there is no message" is said only when all that wait were looked at', () => {
  expect(missingText('x', { waiting: null, waitingUnseen: 0 }, 0)).toBe('There is no message with id x.')
  expect(missingText('x', { waiting: null, waitingUnseen: 5 }, 0)).toContain(
    'the search reached its limit and skipped 5 messages',
  )
})
