import { expect, test } from 'vitest'
import { readyText, topicText } from '../../../src/cli/output/topic-text.ts'
import type { TopicDescription } from '../../../src/rpc/generated/admin-types.ts'
import { MessageType } from '../../../src/rpc/generated/apache-enums.ts'

const SUMMARY = {
  name: 't',
  queueCount: 3,
  messageCount: 6,
  createdMs: 0,
  permission: 4,
  retentionMs: 0,
  liteExpirationMs: 0,
}

function described(messageType: number, changes: Partial<TopicDescription> = {}): TopicDescription {
  const queues = [0, 1, 2].map((queueId) => ({ queueId, minOffset: 0, nextOffset: queueId + 1 }))
  const none = { groups: [], liteTopics: [], liteTopicCount: 0 }
  return { summary: { ...SUMMARY, messageType }, queues, ...none, ...changes }
}

test('the counts of a topic include the messages that groups hold below the first offset', () => {
  const summary = { ...SUMMARY, messageType: MessageType.NORMAL, messageCount: 0, heldMessages: 100 }
  const queues = [{ queueId: 0, minOffset: 200, nextOffset: 200, heldMessages: 100 }]
  expect(topicText('t', described(MessageType.NORMAL, { summary, queues }))).toMatch(
    /100 messages in 1 queue[^]*200 +200 +100/,
  )
})

test('a topic of type PRIORITY is described with the priority of each queue', () => {
  const text = topicText('alerts', described(MessageType.PRIORITY))
  expect(text).toContain('Topic alerts (PRIORITY): 6 messages in 3 queues.')
  expect(text).toMatch(/QUEUE +PRIORITY +FIRST/)
  expect(text).toMatch(/^ *1 +1 +0 +2 +2$/m)
  expect(text).toMatch(/^ *2 +2 and above +0 +3 +3$/m)
  expect(topicText('plain', described(MessageType.NORMAL))).not.toContain('PRIORITY')
})

test('a topic of type LITE is described with its lite topics and what bounds them', () => {
  const lite = { name: 'session-1', queueId: 70, minOffset: 1, nextOffset: 7, subscribers: 2, createdMs: 0 }
  const text = topicText('s', described(MessageType.LITE, { liteTopics: [lite], liteTopicCount: 3 }))
  expect(text).toContain('Topic s (LITE): 6 messages in 3 lite topics, of 65,536 at most.')
  expect(text).toContain(
    'A client can subscribe to at most 2,000 of them, unless its group sets another quota.',
  )
  expect(text).toContain(
    'An empty lite topic without subscribers is deleted after 10m, or 30d if a group read it.',
  )
  expect(text).toMatch(/session-1 +6 +2 +70/)
  expect(text).toContain('2 more with fewer messages.')
  expect(text).not.toContain('FIRST')
})

test('who makes a topic is told what its queues stand for', () => {
  expect(readyText('t', 'NORMAL', 8)).toBe('Topic t (NORMAL, 8 queues) is ready.')
  expect(readyText('t', 'PRIORITY', 4)).toBe(
    'Topic t (PRIORITY, 4 queues) is ready: one for each priority, 0 to 3 and above, the highest first.',
  )
  expect(readyText('t', 'PRIORITY', 1)).toBe(
    'Topic t (PRIORITY, 1 queue) is ready: with one queue all messages have the same priority.',
  )
  expect(readyText('t', 'LITE', 1)).toBe(
    'Topic t (LITE) is ready: up to 65,536 lite topics by name, each created by its first message or subscriber.',
  )
})

test('a topic with an expiration is described with that in place of the usual times', () => {
  const summary = { ...SUMMARY, messageType: MessageType.LITE, liteExpirationMs: 7_200_000 }
  expect(topicText('s', described(MessageType.LITE, { summary }))).toMatch(
    /subscribers is deleted after 2h\.$/,
  )
})
