import { expect, test } from 'vitest'
import { traceText } from '../../../src/cli/messages/message-command.ts'

test('a trace without groups does not claim that the topic is unread', () => {
  const message = { messageId: 'id', storedMs: 1, topic: 'orders', queueId: 0, offset: 0 }
  const text = traceText({
    message,
    groups: [],
    events: [],
    eventsComplete: true,
    unloggedReaders: [],
  } as never)
  expect(text).toContain('Broadcasting consumers leave no trace')
})
