/** The settings of the topic into which a restore copies. */
import { expect, test } from 'vitest'
import { prepareTarget } from '../../../src/cli/topic-restore/target-topic.ts'

test.for([
  ['a topic that a killed run has only created gets the saved settings', 0, 0, 9_000],
  ['a purged topic keeps its settings', 5, 0, 0],
  ['a configured topic keeps its settings', 0, 7_000, 7_000],
])('%s', async ([, end, retentionMs, expected]) => {
  const summary = { messageType: 1, queueCount: 1, messageCount: 0, retentionMs }
  const call = async (method, request) =>
    method === 'UpdateTopic' ? Object.assign(summary, request) : { summary, queues: [{ nextOffset: end }] }
  await prepareTarget(
    { call },
    { ...summary, retentionMs: 9_000 },
    { name: 't', brokerGroups: [] },
    ['a'],
    false,
  )
  expect(summary.retentionMs).toBe(expected)
})
