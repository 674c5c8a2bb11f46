/** What the calls of MessagingService leave behind. */
import { expect } from 'vitest'
import { filterId } from '../../../../src/broker/filter/message-filter.ts'
import { parseFilter } from '../../../../src/broker/filter/parse-filter.ts'
import { codecOf } from '../../../../src/rpc/protos.ts'
import { WAIT } from '../../../../harness/wait.ts'
import {
  ADMIN,
  APACHE_ADMIN,
  bodies,
  held,
  MESSAGING,
  newGroup,
  newTopic,
  pulled,
  QUERY,
  received,
  type Story,
  send,
  sendRequest,
} from './story.ts'

const DELAY = 3
const TRANSACTION = 4
const COMMIT = 1
const ROLLBACK = 2

function queueOf(topic: string): object {
  return { topic: { name: topic }, id: 0 }
}

const sending: Story = {
  claim: 'a message that was sent is pulled, browsed and queried with all that it had',
  covers: [`${MESSAGING}/SendMessage`, `${MESSAGING}/PullMessage`, `${QUERY}/BrowseMessages`],
  act: async (calls) => {
    await newTopic(calls, 'sent')
    const message = { body: 'one', system: { tag: 'red', keys: ['k'] }, properties: { colour: 'deep' } }
    const { messageId } = await send(calls, 'sent', message)
    return async (after) => {
      const [found] = await pulled(after, 'sent')
      expect(found).toMatchObject({
        userProperties: { colour: 'deep' },
        systemProperties: { messageId, tag: 'red', keys: ['k'] },
      })
      expect(bodies([found])).toEqual(['one'])
      const { messages } = await after.ask(`${QUERY}/BrowseMessages`, { topic: 'sent', withBody: true })
      expect(messages).toMatchObject([{ messageId, tag: 'red', keys: ['k'], properties: { colour: 'deep' } }])
      expect(bodies(messages)).toEqual(['one'])
    }
  },
}

const routes: Story = {
  claim: 'a route and an assignment show the queues that a topic was given and those that were added',
  covers: [
    `${MESSAGING}/QueryRoute`,
    `${MESSAGING}/QueryAssignment`,
    `${ADMIN}/UpdateTopic`,
    `${APACHE_ADMIN}/GetTopicRoute`,
    `${APACHE_ADMIN}/DescribeTopicStatus`,
  ],
  act: async (calls) => {
    await newTopic(calls, 'routed', { queueCount: 3 })
    await newGroup(calls, 'in-order', { fifo: true })
    await calls.ask(`${ADMIN}/UpdateTopic`, {
      name: 'routed',
      queueCount: 5,
      permission: 2,
      retentionMs: 3_600_000,
    })
    return async (after, { second }) => {
      const [host, port] = second.endpoint.split(':')
      const endpoints = { scheme: 1, addresses: [{ host, port: Number(port) }] }
      const request = { topic: { name: 'routed' }, group: { name: 'in-order' }, endpoints }
      const { messageQueues } = await after.ask(`${MESSAGING}/QueryRoute`, request)
      expect(messageQueues.map(({ id }: { id: number }) => id)).toEqual([0, 1, 2, 3, 4])
      expect(messageQueues[0]).toMatchObject({ permission: 2, broker: { endpoints } })
      const { assignments } = await after.ask(`${MESSAGING}/QueryAssignment`, request)
      expect(assignments).toHaveLength(5)
      const described = await after.ask(`${APACHE_ADMIN}/DescribeTopicStatus`, request)
      expect(described.tags).toMatchObject({ 'queue.count': '5', 'reserve.time': '3600000' })
      const { topicRouteData } = await after.ask(`${APACHE_ADMIN}/GetTopicRoute`, request)
      expect(JSON.parse(topicRouteData).queueDatas).toMatchObject([{ readQueueNums: 5, perm: 4 }])
    }
  },
}

const consuming: Story = {
  claim: 'what a group received, acknowledged and put off is as it was, and nobody else gets it',
  covers: [
    `${MESSAGING}/ReceiveMessage`,
    `${MESSAGING}/AckMessage`,
    `${MESSAGING}/ChangeInvisibleDuration`,
    `${QUERY}/TraceMessage`,
    `${APACHE_ADMIN}/DescribeGroupAccumulation`,
  ],
  act: async (calls) => {
    const [topic, group] = ['consumed', 'consumer']
    await newTopic(calls, topic)
    await newGroup(calls, group)
    for (const body of ['done', 'put off', 'open']) await send(calls, topic, { body })
    const messages = await received(calls, topic, group)
    expect(bodies(messages)).toEqual(['done', 'put off', 'open'])
    await calls.ask(`${MESSAGING}/AckMessage`, {
      group: { name: group },
      topic: { name: topic },
      entries: [held(topic, group, messages[0])],
    })
    await calls.ask(`${MESSAGING}/ChangeInvisibleDuration`, {
      ...held(topic, group, messages[1]),
      invisibleDuration: { seconds: 3000, nanos: 0 },
    })
    return async (after) => {
      const traced = []
      for (const queueOffset of [0, 1, 2]) {
        traced.push(await after.ask(`${QUERY}/TraceMessage`, { topic, queueId: 0, queueOffset }))
      }
      expect(traced.map(({ groups }) => groups[0].state)).toEqual(['done', 'inFlight', 'inFlight'])
      expect(traced[0].events.map(({ type }: { type: string }) => type)).toEqual(['delivered', 'acked'])
      expect(traced[1].events.map(({ type }: { type: string }) => type)).toEqual(['delivered', 'changed'])
      expect(traced[1].groups[0].visibleMs - traced[2].groups[0].visibleMs).toBeGreaterThan(2_600_000)
      const asked = { group: { name: group }, topics: [{ name: topic }] }
      const { accumulation } = await after.ask(`${APACHE_ADMIN}/DescribeGroupAccumulation`, asked)
      expect(accumulation).toMatchObject({ inflightMessages: 2, readyMessages: 0, accumulation: 2 })
      await send(after, topic, { body: 'new' })
      expect(bodies(await received(after, topic, group))).toEqual(['new'])
    }
  },
}

const givenUp: Story = {
  claim: 'a message that a consumer gave up on is a dead letter, and comes again once it is given back',
  covers: [
    `${MESSAGING}/ForwardMessageToDeadLetterQueue`,
    `${ADMIN}/RedriveDeadLetters`,
    `${ADMIN}/InspectGroup`,
    `${ADMIN}/PreviewReset`,
    `${ADMIN}/ReleaseMessage`,
    `${ADMIN}/SkipMessage`,
    `${ADMIN}/EndFilter`,
    `${ADMIN}/RedriveSelectedDeadLetters`,
  ],
  act: async (calls) => {
    const forward = async (topic: string, group: string): Promise<void> => {
      await newTopic(calls, topic)
      await newGroup(calls, group)
      await send(calls, topic, { body: topic })
      const [message] = await received(calls, topic, group)
      await calls.ask(`${MESSAGING}/ForwardMessageToDeadLetterQueue`, {
        ...held(topic, group, message),
        deliveryAttempt: 1,
        maxDeliveryAttempts: 1,
      })
    }
    await forward('given-up', 'quitter')
    await forward('given-back', 'returner')
    expect(await calls.ask(`${ADMIN}/RedriveDeadLetters`, { group: 'returner', max: 10 })).toMatchObject({
      moved: 1,
    })
    await forward('picked', 'picker')
    const selection = { group: 'picker', letters: [{ queueId: 0, offset: 0 }] }
    expect(await calls.ask(`${ADMIN}/RedriveSelectedDeadLetters`, selection)).toMatchObject({ moved: 1 })
    await newTopic(calls, 'skipped')
    await newGroup(calls, 'skipper')
    await send(calls, 'skipped', { body: 'skipped' })
    await received(calls, 'skipped', 'skipper')
    await calls.ask(`${ADMIN}/ReleaseMessage`, { group: 'skipper', topic: 'skipped' })
    expect(bodies(await received(calls, 'skipped', 'skipper'))).toEqual(['skipped'])
    await calls.ask(`${ADMIN}/SkipMessage`, { group: 'skipper', topic: 'skipped', deadLetter: true })
    const filter = { group: 'skipper', topic: 'skipped', filterId: filterId(parseFilter('tag', '*')) }
    expect(await calls.ask(`${ADMIN}/EndFilter`, filter)).toMatchObject({ ended: true })
    return async (after) => {
      expect(await after.ask(`${ADMIN}/InspectGroup`, { group: 'skipper' })).toMatchObject({
        lag: 0,
        deadLetters: 1,
      })
      const reset = { group: 'returner', topic: 'given-back', to: 'latest' }
      expect(await after.ask(`${ADMIN}/PreviewReset`, reset)).toMatchObject({ queues: [{ skipped: 1 }] })
      expect(bodies(await received(after, 'picked', 'picker'))).toEqual(['picked'])
      const dead = { topic: '%DLQ%quitter', withBody: true }
      expect(bodies((await after.ask(`${QUERY}/BrowseMessages`, dead)).messages)).toEqual(['given-up'])
      expect(bodies(await received(after, 'given-back', 'returner'))).toEqual(['given-back'])
    }
  },
}

const offsets: Story = {
  claim: 'an offset that a group keeps itself is what it stored, and a queue ends behind what was sent',
  covers: [`${MESSAGING}/UpdateOffset`, `${MESSAGING}/GetOffset`, `${MESSAGING}/QueryOffset`],
  act: async (calls) => {
    const [topic, group] = ['kept', 'keeper']
    await newTopic(calls, topic)
    await newGroup(calls, group)
    for (const body of ['a', 'b', 'c']) await send(calls, topic, { body })
    const request = { group: { name: group }, messageQueue: queueOf(topic) }
    await calls.ask(`${MESSAGING}/UpdateOffset`, { ...request, offset: 2 })
    return async (after) => {
      const { offset } = await after.ask(`${MESSAGING}/GetOffset`, request)
      expect(offset).toBe(2)
      expect(bodies(await pulled(after, topic, offset))).toEqual(['c'])
      const { queues } = await after.ask(`${ADMIN}/DescribeGroup`, { name: group })
      expect(queues).toMatchObject([{ topic, storedOffset: 2 }])
      const end = { messageQueue: queueOf(topic), queryOffsetPolicy: 1 }
      expect((await after.ask(`${MESSAGING}/QueryOffset`, end)).offset).toBe(3)
    }
  },
}

const transactions: Story = {
  claim: 'what was committed is there once, what was rolled back is not, and what is open an operator ends',
  covers: [
    `${MESSAGING}/EndTransaction`,
    'dledger.v1.Transactions/List',
    'dledger.v1.Transactions/Show',
    'dledger.v1.Transactions/End',
  ],
  act: async (calls) => {
    const topic = 'paid'
    await newTopic(calls, topic, { messageType: TRANSACTION })
    const half = async (body: string): Promise<string> => {
      const { transactionId } = await send(calls, topic, { body, system: { messageType: TRANSACTION } })
      return transactionId
    }
    for (const [body, resolution] of [
      ['good', COMMIT],
      ['bad', ROLLBACK],
    ] as const) {
      const end = { topic: { name: topic }, messageId: 'any', transactionId: await half(body), resolution }
      await calls.ask(`${MESSAGING}/EndTransaction`, { ...end, source: 1 })
    }
    const open = await half('open')
    return async (after) => {
      const list = async (): Promise<string[]> => {
        const { transactions } = await after.ask('dledger.v1.Transactions/List', { topic })
        return transactions.map(({ transactionId }: { transactionId: string }) => transactionId)
      }
      expect(bodies(await pulled(after, topic))).toEqual(['good'])
      expect(await list()).toEqual([open])
      const shown = await after.ask('dledger.v1.Transactions/Show', { transactionId: open })
      expect(bodies([shown])).toEqual(['open'])
      await after.ask('dledger.v1.Transactions/End', { transactionId: open, commit: true })
      expect(await list()).toEqual([])
      expect(bodies(await pulled(after, topic))).toEqual(['good', 'open'])
    }
  },
}

const recalling: Story = {
  claim: 'of two delayed messages the one that was recalled never comes',
  covers: [`${MESSAGING}/RecallMessage`],
  act: async (calls) => {
    const topic = 'later'
    await newTopic(calls, topic, { messageType: DELAY })
    const dueS = Math.floor(Date.now() / 1000) + 12
    const system = { messageType: DELAY, deliveryTimestamp: { seconds: dueS, nanos: 0 } }
    const { recallHandle, messageId } = await send(calls, topic, { body: 'recalled', system })
    await send(calls, topic, { body: 'due', system })
    const recalled = await calls.ask(`${MESSAGING}/RecallMessage`, { topic: { name: topic }, recallHandle })
    expect(recalled.messageId).toBe(messageId)
    return async (after) => {
      const seen = async (): Promise<string[]> => bodies(await pulled(after, topic))
      await expect.poll(seen, WAIT).toEqual(['due'])
      // Both were due at the same time: what is still on its way would come now.
      await send(after, topic, {
        body: 'marker',
        system: {
          messageType: DELAY,
          deliveryTimestamp: { seconds: Math.floor(Date.now() / 1000) + 1, nanos: 0 },
        },
      })
      await expect.poll(seen, WAIT).toEqual(['due', 'marker'])
    }
  },
}

const pending: Story = {
  claim: 'a pending delayed message is counted and listed with its due time',
  covers: [`${QUERY}/CountDelayedMessages`, `${QUERY}/ListDelayedMessages`],
  act: async (calls) => {
    const topic = 'pending'
    await newTopic(calls, topic, { messageType: DELAY })
    const dueS = Math.floor(Date.now() / 1000) + 3_600
    const system = { messageType: DELAY, deliveryTimestamp: { seconds: dueS, nanos: 0 } }
    const { messageId } = await send(calls, topic, { body: 'in an hour', system })
    return async (after) => {
      const { topics } = await after.ask(`${QUERY}/CountDelayedMessages`, {})
      expect(topics).toContainEqual(expect.objectContaining({ topic, messages: 1, nextDueMs: dueS * 1000 }))
      const { messages } = await after.ask(`${QUERY}/ListDelayedMessages`, { topic })
      expect(messages).toMatchObject([{ message: { messageId }, position: { dueMs: dueS * 1000 } }])
    }
  },
}

const shared: Story = {
  claim: 'the sends of a shared request are stored in their order',
  covers: ['dledger.v1.Calls/Share'],
  act: async (calls) => {
    await newTopic(calls, 'together')
    const { encode } = codecOf('apache.rocketmq.v2.SendMessageRequest')
    const requests = ['one', 'two'].map((body) => encode(sendRequest('together', { body })))
    await calls.collect('dledger.v1.Calls/Share', { method: 'SendMessage', requests })
    return async (after) => expect(bodies(await pulled(after, 'together'))).toEqual(['one', 'two'])
  },
}

/** The stories of the calls that clients make, but for those of their streams. */
export const MESSAGING_STORIES: readonly Story[] = [
  shared,
  sending,
  routes,
  consuming,
  givenUp,
  offsets,
  transactions,
  recalling,
  pending,
]
