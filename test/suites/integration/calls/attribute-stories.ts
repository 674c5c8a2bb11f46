/** What the attributes of groups and topics do under the next leader. */
import { expect } from 'vitest'
import { WAIT } from '../../../../harness/wait.ts'
import { Code, ClientType, MessageType } from '../../../../src/rpc/generated/apache-enums.ts'
import { Stream } from './client-stories.ts'
import {
  ADMIN,
  APACHE_ADMIN,
  bodies,
  MESSAGING,
  newGroup,
  newTopic,
  received,
  type Story,
  send,
} from './story.ts'

const factor: Story = {
  claim: 'with a priority factor of 0 each priority is first in turn',
  covers: [],
  act: async (calls) => {
    const [topic, group, messageType] = ['chores', 'chore-doers', MessageType.PRIORITY] as const
    await newTopic(calls, topic, { messageType, queueCount: 2 })
    await newGroup(calls, group, { priorityFactor: 0 })
    return async (after) => {
      for (const order of ['10', '01']) {
        for (const priority of [0, 1]) {
          await send(after, topic, { body: String(priority), system: { messageType, priority } })
        }
        expect(bodies(await received(after, topic, group)).join('')).toBe(order)
      }
    }
  },
}

const quota: Story = {
  claim: 'a client is told the quota of its group, is held to it, and hears when it changes',
  covers: [],
  act: async (calls) => {
    const [topic, group] = ['desks', 'desk-holders']
    await newTopic(calls, topic, { messageType: MessageType.LITE })
    await newGroup(calls, group, { liteSubscriptionQuota: 5 })
    return async (after) => {
      const liteTopicSet = Array.from({ length: 400 }, (_, n) => `d${n}`)
      const request = { topic: { name: topic }, group: { name: group }, liteTopicSet }
      const sync = async () =>
        (await after.askAnyway(`${MESSAGING}/SyncLiteSubscription`, request)).status.code
      expect(await sync()).toBe(Code.LITE_SUBSCRIPTION_QUOTA_EXCEEDED)
      const stream = new Stream(after, topic, group, ClientType.LITE_PUSH_CONSUMER)
      const told = async () => (await stream.next('settings')).subscription.liteSubscriptionQuota
      expect(await told()).toBe(5)
      await after.ask(`${ADMIN}/UpdateGroup`, { name: group, liteSubscriptionQuota: 400 })
      await expect.poll(told, WAIT).toBe(400)
      expect(await sync()).toBe(Code.OK)
      stream.end()
    }
  },
}

const expiration: Story = {
  claim: 'the expiration of lite topics is told in minutes among the attributes of their parent',
  covers: [],
  act: async (calls) => {
    await newTopic(calls, 'visits', { messageType: MessageType.LITE, liteExpirationMs: 120_000 })
    return async (after) => {
      const { tags } = await after.ask(`${APACHE_ADMIN}/DescribeTopicStatus`, { topic: { name: 'visits' } })
      expect(tags).toMatchObject({ 'lite.topic.expiration': '2' })
    }
  },
}

export const ATTRIBUTE_STORIES: readonly Story[] = [factor, quota, expiration]
