/** The figures of the charts of a topic and of a consumer group, over scripted responses. */
import { expect, test } from 'vitest'
import type { Rpc } from '../../../../src/console/server/api.ts'
import { groupView, topicView } from '../../../../src/console/server/views/catalog/details.ts'

const { signal } = new AbortController()
const QUEUE = { topic: 't', queueId: 0, committed: 0, cursor: 0, nextOffset: 5, inFlight: 0, lag: 5 }
/** The group has a lag of 2 more in lite topics that its description does not list. */
const GROUP = { summary: { name: 'g', lag: 7 }, queues: [QUEUE], losses: [] }
const TOPIC = { summary: { name: 't' }, groups: ['g'], queues: [], liteTopics: [], liteTopicCount: 0 }

function rpcOf(script: Readonly<Record<string, object>>): Rpc {
  return { call: async (name: string) => script[name.replace('dledger.v1.Admin/', '')] } as Rpc
}

test.each([
  [0, 5],
  [1, null],
])('beside unlisted lite topics, a topic with %i lite topics has the lag %s', async (liteTopicCount, lag) => {
  const rpc = rpcOf({ DescribeTopic: { ...TOPIC, liteTopicCount }, DescribeGroup: GROUP })
  expect(await topicView.run(rpc, topicView.request.parse({ name: 't' }), signal)).toMatchObject({ lag })
})

test.each([
  [[], 3],
  [[{ brokerGroup: 'b', error: 'no leader' }], null],
])('with the missing broker groups %j, the rate of a group is %s', async (missing, consumedPerSecond) => {
  const rpc = rpcOf({
    DescribeTopic: TOPIC,
    DescribeGroup: GROUP,
    ListGroups: {
      groups: [{ name: 'g', usage: { messagesPerSecond: 3 } }],
      coverage: { brokerGroups: ['a'], missing, warnings: [] },
    },
  })
  expect(await groupView.run(rpc, groupView.request.parse({ name: 'g' }), signal)).toMatchObject({
    consumedPerSecond,
  })
})
