/** The settings of the topic into which a restore copies. */
import { expect, test } from 'vitest'
import { prepareTarget } from '../../../src/ops/topic-restore/target-topic.ts'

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

test.for([
  [true, true, 1, 10],
  [false, true, 10, 1],
  [true, false, 1, 1],
])(
  'with JMS priority %s in the backup and %s in a topic of %i queues, %i are used',
  async ([was, jmsPriority, queueCount, count]) => {
    const summary = { messageType: 1, queueCount, writeQueueCount: 1, jmsPriority }
    const saved = { ...summary, queueCount: 10, jmsPriority: was }
    const { queues, warnings } = await prepareTarget(
      { call: async () => ({ summary }) },
      saved,
      {},
      ['a'],
      true,
    )
    expect(queues.count).toBe(count)
    expect(warnings.join().includes('by JMS priority')).toBe(!jmsPriority)
  },
)

test('a former JMS queue is created without the priority that only a queue can get', async () => {
  const summary = { messageType: 1, queueCount: 1, messageCount: 0, destination: 2, jmsPriority: false }
  const call = async (method, request) =>
    method === 'UpdateTopic' ? Object.assign(summary, request) : { summary, queues: [] }
  await prepareTarget({ call }, { ...summary, queueCount: 10, jmsPriority: true }, {}, ['a'], false)
  expect(summary.jmsPriority).toBe(false)
})
