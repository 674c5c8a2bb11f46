/** State that clients leave in a group before an upgrade, and the checks that it works afterwards. */
import { expect, onTestFinished } from 'vitest'
import { WAIT } from '../../../harness/wait.ts'
import { ClassicClient } from '../../../jepsen-like/clients/classic.ts'
import { TOPIC_TYPES } from '../../../src/base/attributes/topic.ts'
import { HOUR_MS } from '../../../src/base/units.ts'
import { MessagingClient } from '../../../src/client/tools/messaging.ts'
import { type AgingGroup, numbered } from '../integration/storage/aging-group.ts'
import { durableTopic } from '../../support/clients/amqp-application.ts'
import { connectDevice } from '../../support/clients/mqtt-device.ts'
import { classicQueueAt, resumingSession } from './protocols.ts'

/** The delay of messages and the invisible time of deliveries. It is longer than the test. */
export const DEADLINE_MS = HOUR_MS
const TEXTS = numbered('stored', 8)
/** How many of the messages a reader finishes first. */
const TAKEN = 3
const REST = TEXTS.slice(TAKEN)

export interface StateChecks {
  afterUpgrade?(): Promise<void>
  /** The clocks were set ahead by more than `DEADLINE_MS`. Such a step ends delays, but no invisible time. */
  afterDeadline?(): Promise<void>
  /** Retention has deleted every segment that existed during the upgrade. */
  afterRetention?(): Promise<void>
}

export const STORED_STATES: readonly ((aging: AgingGroup) => Promise<StateChecks>)[] = [
  delayedMessages,
  receiptHandles,
  classicOffset,
  offlineSession,
  durableSubscription,
  keptMessages,
]

async function delayedMessages(aging: AgingGroup): Promise<StateChecks> {
  await aging.admin.createTopic('reminders', 1, TOPIC_TYPES.DELAY)
  await aging.send('reminders', TEXTS, { dueMs: aging.now + DEADLINE_MS })
  return {
    afterUpgrade: async () => expect(await aging.drain('reminders', 'reminded', 0)).toEqual([]),
    afterDeadline: async () =>
      expect(await aging.drain('reminders', 'reminded', TEXTS.length)).toEqual(TEXTS),
  }
}

async function receiptHandles(aging: AgingGroup): Promise<StateChecks> {
  const [topic, group] = ['jobs', 'workers']
  await aging.admin.createTopic(topic, 1)
  await aging.send(topic, TEXTS)
  const client = new MessagingClient(aging.group.endpoints)
  onTestFinished(() => client.close())
  const held = await client.receive({
    topic,
    group,
    messagesMax: TEXTS.length,
    waitMs: 20_000,
    invisibleMs: DEADLINE_MS,
  })
  expect(held).toHaveLength(TEXTS.length)
  return {
    async afterUpgrade() {
      expect(await aging.drain(topic, group, 0)).toEqual([])
      await client.acknowledge(topic, group, held.slice(0, TAKEN))
      expect((await aging.admin.describeGroup(group)).summary.inFlight).toBe(REST.length)
    },
  }
}

async function classicOffset(aging: AgingGroup): Promise<StateChecks> {
  await aging.admin.createTopic('pulled', 1)
  const client = new ClassicClient('pulled', 'pullers')
  onTestFinished(() => client.close())
  const queue = classicQueueAt(aging.leader)
  for (const text of TEXTS) await client.send(queue, text)
  await client.commit(queue, TAKEN)
  return {
    async afterUpgrade() {
      const { messages } = await client.pull(queue, await client.storedOffset(queue))
      expect(messages.map(({ key }) => key)).toEqual(REST)
    },
  }
}

async function offlineSession(aging: AgingGroup): Promise<StateChecks> {
  const publish = async (texts: readonly string[]): Promise<void> => {
    const publisher = await connectDevice(aging.leader, 'controller')
    for (const text of texts) await publisher.publishAsync('commands/lamp', text, { qos: 1 })
    await publisher.endAsync()
  }
  await aging.admin.createTopic('commands', 1)
  const device = await connectDevice(aging.leader, 'lamp')
  await device.subscribeAsync('commands/+', { qos: 1 })
  await device.endAsync()
  await publish(TEXTS)
  return {
    async afterUpgrade() {
      await publish(['later'])
      const texts: string[] = []
      const resumed = await connectDevice(
        aging.leader,
        'lamp',
        resumingSession((text) => texts.push(text)),
      )
      await expect.poll(() => texts, WAIT).toEqual([...TEXTS, 'later'])
      await resumed.endAsync()
    },
  }
}

async function durableSubscription(aging: AgingGroup): Promise<StateChecks> {
  await aging.admin.createTopic('news', 1)
  await aging.prefetchJms(durableTopic('news'), 0)
  await aging.sendJms('news', TEXTS)
  return {
    async afterUpgrade() {
      await aging.sendJms('news', ['later'])
      expect(await aging.prefetchJms(durableTopic('news'), TEXTS.length + 1)).toEqual([...TEXTS, 'later'])
    },
  }
}

async function keptMessages(aging: AgingGroup): Promise<StateChecks> {
  const topics = [
    { name: 'orders', keepUnconsumed: true },
    { name: 'audit', retentionMs: 90 * 24 * HOUR_MS },
  ]
  for (const topic of topics) {
    await aging.admin.createTopic(topic.name, 1)
    await aging.admin.call('UpdateTopic', topic)
    await aging.send(topic.name, TEXTS)
    await aging.consume(topic.name, 'slow', TAKEN)
  }
  return {
    async afterRetention() {
      for (const { name } of topics) expect(await aging.drain(name, 'slow', REST.length), name).toEqual(REST)
    },
  }
}
