/** What SyncLiteSubscription leaves behind: which lite topics a client reads, and where its group goes on in them. */
import { expect } from 'vitest'
import type { Answer, Caller } from './caller.ts'
import { Stream } from './client-stories.ts'
import { ADMIN, bodies, held, MESSAGING, newGroup, newTopic, received, type Story, send } from './story.ts'

const LITE = 5
const LITE_PUSH_CONSUMER = 5
/** LiteSubscriptionAction. */
const ADD = 0
const REMOVE = 1
const REPLACE = 2
const LEAVE = 3

const TOPIC = 'sessions'
const GROUP = 'session-readers'

async function sync(
  calls: Caller,
  action: number,
  names: readonly string[],
  more: object = {},
): Promise<void> {
  const request = { action, topic: { name: TOPIC }, group: { name: GROUP }, liteTopicSet: names, ...more }
  await calls.ask(`${MESSAGING}/SyncLiteSubscription`, request)
}

async function sendTo(calls: Caller, liteTopic: string, body: string): Promise<void> {
  await send(calls, TOPIC, { body, system: { messageType: LITE, liteTopic } })
}

const subscribing: Story = {
  claim:
    'a client that subscribed to lite topics gets their messages and no others, from where its group was',
  covers: [`${MESSAGING}/SyncLiteSubscription`],
  act: async (calls, { first }) => {
    await newTopic(calls, TOPIC, { messageType: LITE })
    for (const name of ['old', 'kept', 'dropped', 'other']) await sendTo(calls, name, `${name} 1`)
    await sync(calls, REPLACE, ['kept', 'dropped'])
    await sync(calls, ADD, ['old'], { offsetOption: { policy: 1 } })
    await sync(calls, REMOVE, ['dropped'])
    await sendTo(calls, 'kept', 'kept 2')
    const messages = await received(calls, TOPIC, GROUP)
    expect(bodies(messages).toSorted()).toEqual(['kept 2', 'old 1'])
    const names = new Set(messages.map(({ systemProperties }) => systemProperties.liteTopic))
    expect(names).toEqual(new Set(['kept', 'old']))
    const entries = messages.map((message) => held(TOPIC, GROUP, message))
    await calls.ask(`${MESSAGING}/AckMessage`, { group: { name: GROUP }, topic: { name: TOPIC }, entries })
    const gone = calls.at(first.endpoint)
    return async (after, { second }) => {
      for (const name of ['kept', 'dropped', 'other', 'old']) await sendTo(after, name, `${name} 3`)
      // The same client at a member that never heard of it.
      const same = gone.at(second.endpoint)
      const found = [...(await received(same, TOPIC, GROUP)), ...(await received(same, TOPIC, GROUP))]
      expect(bodies(found).toSorted()).toEqual(['kept 3', 'old 3'])
      await sync(after, ADD, ['dropped'])
      expect(bodies(await received(after, TOPIC, GROUP))).toEqual(['dropped 3'])
      await sync(same, LEAVE, [])
      await sendTo(after, 'kept', 'kept 4')
      expect(bodies(await received(same, TOPIC, GROUP))).toEqual([])
    }
  },
}

const takingOver: Story = {
  claim: 'in an exclusive group a client hears on its stream that another one has taken a lite topic over',
  covers: [],
  act: async (calls) => {
    const [topic, group] = ['seats', 'seat-holders']
    const request = {
      action: ADD,
      topic: { name: topic },
      group: { name: group },
      liteTopicSet: ['a1', 'a2'],
    }
    await newTopic(calls, topic, { messageType: LITE })
    await newGroup(calls, group, { liteExclusive: true })
    await calls.ask(`${MESSAGING}/SyncLiteSubscription`, request)
    const stream = new Stream(calls, topic, group, LITE_PUSH_CONSUMER)
    await stream.next('settings')
    return async (after) => {
      await stream.reopen()
      await after.ask(`${MESSAGING}/SyncLiteSubscription`, { ...request, liteTopicSet: ['a2'] })
      expect(await stream.next('notifyUnsubscribeLiteCommand')).toMatchObject({ liteTopic: 'a2' })
      const { clients } = await after.ask('dledger.v1.Clients/List', { group })
      expect(clients).toMatchObject([{ clientId: calls.clientId, kind: 'lite push', liteTopics: ['a1'] }])
      const described = await after.ask(`${ADMIN}/DescribeTopic`, { name: topic })
      const subscribers = described.liteTopics.map(({ name, subscribers: count }: Answer) => [name, count])
      expect(new Map(subscribers)).toEqual(
        new Map([
          ['a1', 1],
          ['a2', 1],
        ]),
      )
      stream.end()
    }
  },
}

export const LITE_STORIES: readonly Story[] = [subscribing, takingOver]
