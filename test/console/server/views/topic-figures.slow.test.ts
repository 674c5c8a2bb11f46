/** The figures of the charts of a topic and of a consumer group, over scripted responses. */
import { expect, test } from 'vitest'
import type { Rpc } from '../../../../src/console/server/api.ts'
import { groupView, topicView } from '../../../../src/console/server/views/catalog/details.ts'

const { signal } = new AbortController()
const QUEUE = { topic: 't', queueId: 0, committed: 0, cursor: 0, nextOffset: 5, inFlight: 0, lag: 5 }
const GROUP = { summary: { name: 'g', lag: 5 }, queues: [QUEUE], losses: [] }
const TOPIC = { summary: { name: 't' }, groups: ['g'], queues: [], liteTopics: [], liteTopicCount: 0 }

function rpcOf(script: Readonly<Record<string, object>>): Rpc {
  return { call: async (name: string) => script[name.replace('dledger.v1.Admin/', '')] } as Rpc
}

test.each([
  ['is the sum of its subscriptions', {}, 7],
  ['is unknown if they fill more than one page', { next: 'h' }, null],
  ['is unknown if a broker group did not answer', { coverage: { missing: [{ brokerGroup: 'b' }] } }, null],
])('the lag of a topic %s', async (_, fields, lag) => {
  const ListSubscriptions = { subscriptions: [{ backlog: 5 }, { backlog: 2 }], next: '', ...fields }
  const rpc = rpcOf({ DescribeTopic: TOPIC, ListSubscriptions })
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
