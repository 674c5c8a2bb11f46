/** What the calls of an administrator leave behind: topics, groups, messages and where groups are. */
import { expect } from 'vitest'
import { storedFor } from '../../../support/stored.ts'
import { WAIT } from '../../../../harness/wait.ts'
import { until } from '../../../../jepsen-like/workloads/official-client.ts'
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
} from './story.ts'

const topics: Story = {
  claim: 'topics that were made are listed and described, one that was deleted is gone',
  covers: [`${ADMIN}/CreateTopic`, `${ADMIN}/DeleteTopic`, `${ADMIN}/ListTopics`, `${ADMIN}/DescribeTopic`],
  act: async (calls) => {
    await newTopic(calls, 'made', { messageType: 2, queueCount: 2 })
    await newTopic(calls, 'deleted')
    await send(calls, 'deleted', { body: 'gone with it' })
    await calls.ask(`${ADMIN}/DeleteTopic`, { name: 'deleted' })
    return async (after) => {
      const { topics: listed } = await after.ask(`${ADMIN}/ListTopics`, {})
      const names = listed.map(({ name }: { name: string }) => name)
      expect(names).toContain('made')
      expect(names).not.toContain('deleted')
      const { summary, queues } = await after.ask(`${ADMIN}/DescribeTopic`, { name: 'made' })
      expect(summary).toMatchObject({ name: 'made', messageType: 2, queueCount: 2, messageCount: 0 })
      expect(queues).toHaveLength(2)
      await newTopic(after, 'deleted')
      expect(await pulled(after, 'deleted')).toEqual([])
    }
  },
}

const groups: Story = {
  claim: 'groups that were made and changed are listed and described, one that was deleted is gone',
  covers: [
    `${ADMIN}/CreateGroup`,
    `${ADMIN}/UpdateGroup`,
    `${ADMIN}/DeleteGroup`,
    `${ADMIN}/ListGroups`,
    `${ADMIN}/DescribeGroup`,
  ],
  act: async (calls) => {
    await newGroup(calls, 'made-group', { attemptsMax: 5 })
    await newGroup(calls, 'changed-group')
    await newGroup(calls, 'deleted-group')
    await calls.ask(`${ADMIN}/UpdateGroup`, {
      name: 'changed-group',
      attemptsMax: 3,
      fifo: true,
      backoffDelaysMs: [1000, 2000],
    })
    await calls.ask(`${ADMIN}/DeleteGroup`, { name: 'deleted-group' })
    return async (after) => {
      const { groups: listed } = await after.ask(`${ADMIN}/ListGroups`, {})
      const found = new Map(listed.map((one: { name: string }) => [one.name, one]))
      expect(found.get('made-group')).toMatchObject({ attemptsMax: 5, start: 'earliest', fifo: false })
      expect(found.get('changed-group')).toMatchObject({ attemptsMax: 3, fifo: true })
      expect(found.has('deleted-group')).toBe(false)
      const { summary } = await after.ask(`${ADMIN}/DescribeGroup`, { name: 'changed-group' })
      expect(summary.backoffDelaysMs).toEqual([1000, 2000])
    }
  },
}

const resets: Story = {
  claim: 'a group that was set back gets again what it had acknowledged',
  covers: [`${ADMIN}/ResetOffsets`, `${APACHE_ADMIN}/ResetGroupOffset`],
  act: async (calls) => {
    for (const topic of ['set-back', 'set-back-in-time']) {
      await newTopic(calls, topic)
      const group = `of-${topic}`
      await newGroup(calls, group)
      for (const body of ['a', 'b']) await send(calls, topic, { body })
      const entries = (await received(calls, topic, group)).map((message) => held(topic, group, message))
      expect(entries).toHaveLength(2)
      const asked = { group: { name: group }, topic: { name: topic }, entries }
      await calls.ask(`${MESSAGING}/AckMessage`, asked)
    }
    const reset = { group: 'of-set-back', topic: 'set-back', to: 'offset', value: 1 }
    await calls.ask(`${ADMIN}/ResetOffsets`, reset)
    await calls.ask(`${APACHE_ADMIN}/ResetGroupOffset`, {
      group: { name: 'of-set-back-in-time' },
      topic: { name: 'set-back-in-time' },
      resetTimestamp: { seconds: 0, nanos: 0 },
    })
    return async (after) => {
      expect(bodies(await received(after, 'set-back', 'of-set-back'))).toEqual(['b'])
      expect(bodies(await received(after, 'set-back-in-time', 'of-set-back-in-time'))).toEqual(['a', 'b'])
    }
  },
}

const messages: Story = {
  claim: 'a message that an operator sent is found by id, by key and in its time, with the bytes it had',
  covers: [
    `${APACHE_ADMIN}/AdminSendMessage`,
    `${APACHE_ADMIN}/QueryMessage`,
    `${APACHE_ADMIN}/QueryTimeSpan`,
    `${QUERY}/GetMessage`,
    `${QUERY}/QueryMessages`,
  ],
  act: async (calls) => {
    const topic = { name: 'operated' }
    await newTopic(calls, topic.name)
    await newGroup(calls, 'spanned')
    await send(calls, topic.name, { body: 'before' })
    const [before] = await received(calls, topic.name, 'spanned')
    await calls.ask(`${MESSAGING}/AckMessage`, {
      group: { name: 'spanned' },
      topic,
      entries: [held(topic.name, 'spanned', before)],
    })
    const { messageId } = await calls.ask(`${APACHE_ADMIN}/AdminSendMessage`, {
      topic,
      key: 'by-hand',
      tag: 'red',
      body: Buffer.from('operator'),
      userProperties: { from: 'operator' },
    })
    return async (after) => {
      const byId = await after.ask(`${QUERY}/GetMessage`, { messageId, withBody: true })
      const byKey = await after.ask(`${QUERY}/QueryMessages`, {
        topic: topic.name,
        key: 'by-hand',
        withBody: true,
      })
      for (const answer of [byId, byKey]) {
        expect(answer.messages).toMatchObject([
          { messageId, tag: 'red', keys: ['by-hand'], properties: { from: 'operator' } },
        ])
        expect(bodies(answer.messages)).toEqual(['operator'])
      }
      const request = { topic, messageKey: 'by-hand', maxMessageNums: 10 }
      const queried = await after.ask(`${APACHE_ADMIN}/QueryMessage`, request)
      expect(bodies(queried.messages)).toEqual(['operator'])
      expect(bodies(await pulled(after, topic.name))).toEqual(['before', 'operator'])
      const spans = await after.ask(`${APACHE_ADMIN}/QueryTimeSpan`, {
        group: { name: 'spanned' },
        topics: [topic],
      })
      const stored = byId.messages[0].storedMs
      expect(spans.queueTimeSpanList).toMatchObject([{ maxTimestamp: stored }])
      expect(spans.queueTimeSpanList[0].minTimestamp).toBe(spans.queueTimeSpanList[0].consumeTimestamp)
    }
  },
}

const left: Story = {
  claim: 'a subscription that was removed is listed no more, and the group starts anew in the topic',
  covers: [`${APACHE_ADMIN}/DeleteSubscription`, `${APACHE_ADMIN}/ListSubscription`],
  act: async (calls) => {
    for (const topic of ['left', 'stayed']) {
      await newTopic(calls, topic)
      await newGroup(calls, `of-${topic}`)
      await send(calls, topic, { body: topic })
      expect(await received(calls, topic, `of-${topic}`)).toHaveLength(1)
    }
    await calls.ask(`${APACHE_ADMIN}/DeleteSubscription`, {
      group: { name: 'of-left' },
      topic: { name: 'left' },
    })
    return async (after) => {
      const listed = async (topic: string): Promise<string[]> => {
        const asked = { topic: { name: topic } }
        const { subscriptionInfo } = await after.ask(`${APACHE_ADMIN}/ListSubscription`, asked)
        return subscriptionInfo.map(({ group }: { group: { name: string } }) => group.name)
      }
      expect(await listed('left')).toEqual([])
      expect(await listed('stayed')).toEqual(['of-stayed'])
      expect(bodies(await received(after, 'left', 'of-left'))).toEqual(['left'])
      expect(await listed('left')).toEqual(['of-left'])
    }
  },
}

const declaredSubscriptions: Story = {
  claim: 'a declared subscription is owed its messages at the next leader, and a deleted one stays deleted',
  covers: [
    'CreateSubscription',
    'ListSubscriptions',
    'DescribeSubscription',
    'UpdateSubscription',
    'DeleteSubscription',
  ].map((name) => `${ADMIN}/${name}`),
  act: async (calls) => {
    const topic = 'declared'
    await newTopic(calls, topic, { queueCount: 1 })
    await send(calls, topic, { body: 'owed' })
    for (const group of ['declared-stays', 'declared-leaves'])
      await calls.ask(`${ADMIN}/CreateSubscription`, { group, topic, start: 'earliest' })
    await calls.ask(`${ADMIN}/DeleteSubscription`, { group: 'declared-leaves', topic })
    await calls.ask(`${ADMIN}/UpdateSubscription`, { group: 'declared-stays', topic, keepUnconsumed: false })
    return async (after) => {
      const subscription = { group: 'declared-stays', topic, backlog: 1, keepsNothing: true }
      expect(await after.ask(`${ADMIN}/ListSubscriptions`, { topic })).toMatchObject({
        subscriptions: [subscription],
      })
      expect(
        await after.ask(`${ADMIN}/DescribeSubscription`, { group: 'declared-stays', topic }),
      ).toMatchObject({ subscription })
    }
  },
}

const forwards: Story = {
  claim: 'a topic that is forwarded goes on with that at the next leader, one that was stopped does not',
  covers: [`${ADMIN}/StartForward`, `${ADMIN}/StopForward`, `${ADMIN}/ListForwards`],
  act: async (calls) => {
    for (const name of ['copied', 'copy', 'no-copy']) await newTopic(calls, name, { queueCount: 1 })
    await calls.ask(`${ADMIN}/StartForward`, { from: 'copied', to: 'copy' })
    await calls.ask(`${ADMIN}/StartForward`, { from: 'copied', to: 'no-copy', start: 'latest' })
    await calls.ask(`${ADMIN}/StopForward`, { from: 'copied', to: 'no-copy' })
    await send(calls, 'copied', { body: 'before' })
    return async (after) => {
      await send(after, 'copied', { body: 'after' })
      const isThere = async (): Promise<boolean> => {
        const { forwards: all } = await after.ask(`${ADMIN}/ListForwards`, {})
        return all.length === 1 && all[0].to === 'copy' && all[0].forwarded === 2
      }
      await until('both were forwarded', WAIT.timeout, isThere)
      expect(bodies(await pulled(after, 'copy'))).toEqual(['before', 'after'])
      expect(await pulled(after, 'no-copy')).toEqual([])
    }
  },
}

const levels: Story = {
  claim: 'a member whose log level was changed logs so from then on',
  covers: [`${APACHE_ADMIN}/ChangeLogLevel`],
  act:
    async () =>
    async (after, { leader, second }) => {
      const saysMore = (): boolean => second.log().includes('"level":"debug"')
      expect(saysMore()).toBe(false)
      await after.ask(`${APACHE_ADMIN}/ChangeLogLevel`, { level: 1 })
      // The dead leader is dialled again and again, which is told at this level only.
      await until('it logs more', WAIT.timeout, () => Promise.resolve(saysMore()))
      const { peers } = await after.ask(`${ADMIN}/DescribeMember`, {})
      expect(peers).toContainEqual(expect.objectContaining({ id: leader.id, connected: false }))
    },
}

/** The stories of administration. */
const purges: Story = {
  claim:
    'a purged topic holds only what was sent or restored afterwards, and a log of one segment is not compacted',
  covers: ['PurgeTopic', 'ScanTopic', 'RestoreMessages', 'PlanCompaction', 'Compact'].map(
    (name) => `dledger.v1.Storage/${name}`,
  ),
  act: async (calls) => {
    const name = 'purged'
    await newTopic(calls, name)
    await send(calls, name, { body: 'before' })
    expect(await calls.ask('dledger.v1.Storage/PurgeTopic', { name })).toMatchObject({ messages: 1 })
    await send(calls, name, { body: 'after' })
    const session = { name, session: 's' }
    expect((await calls.ask('dledger.v1.Storage/ScanTopic', session)).fingerprints).toHaveLength(1)
    await calls.ask('dledger.v1.Storage/RestoreMessages', {
      ...session,
      sequence: 1,
      messages: [storedFor({}, {}, 'restored')],
    })
    const { plans } = await calls.ask('dledger.v1.Storage/PlanCompaction', {})
    expect(plans).toMatchObject([{ floor: 0, target: 0, limit: 'newestSegment' }])
    expect(await calls.ask('dledger.v1.Storage/Compact', { target: 0 })).toMatchObject({ floor: 0 })
    return async (after) => {
      expect((await after.ask(`${ADMIN}/DescribeTopic`, { name })).summary.messageCount).toBe(2)
      expect(bodies(await pulled(after, name, 1))).toEqual(['after', 'restored'])
    }
  },
}

const resends: Story = {
  claim: 'a resent origin is stored once, and its reader and a recall are remembered',
  covers: ['DescribeHistory', 'FindOrigins', 'PrepareReaders', 'Resend', 'ResendRecalls'].map(
    (name) => `dledger.v1.Storage/${name}`,
  ),
  act: async (calls) => {
    const [name, storage] = ['resent', 'dledger.v1.Storage']
    const origins = [{ position: 1, check: 2 }]
    const batch = { name, items: [{ ...origins[0], bytes: storedFor({}, {}, 'lost') }] }
    const readers = [{ group: 'owed', topic: name }]
    await newTopic(calls, name)
    const { check } = await calls.ask(`${storage}/DescribeHistory`, { index: 1 })
    expect(await calls.ask(`${storage}/PrepareReaders`, { readers })).toMatchObject({ isReady: [true] })
    await calls.ask(`${storage}/Resend`, batch)
    await calls.ask(`${storage}/ResendRecalls`, { sends: origins })
    expect(await calls.ask(`${storage}/FindOrigins`, { name, origins })).toMatchObject({ isKnown: [true] })
    return async (after) => {
      expect(await after.ask(`${storage}/DescribeHistory`, { index: 1 })).toMatchObject({ check })
      expect(await after.ask(`${storage}/PrepareReaders`, { readers })).toMatchObject({ createdGroups: [] })
      expect(await after.ask(`${storage}/FindOrigins`, { origins })).toMatchObject({ isKnown: [true] })
      expect(await after.ask(`${storage}/Resend`, batch)).toMatchObject({ count: 0 })
      expect(bodies(await pulled(after, name, 0))).toEqual(['lost'])
    }
  },
}

export const ADMIN_STORIES: readonly Story[] = [
  resends,
  purges,
  topics,
  groups,
  resets,
  messages,
  left,
  forwards,
  declaredSubscriptions,
  levels,
]
