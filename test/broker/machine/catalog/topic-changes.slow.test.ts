import { describe, expect, test } from 'vitest'
import { TOPIC_TYPES } from '../../../../src/base/attributes/topic.ts'
import { Prng } from '../../../../src/base/prng.ts'
import type { TopicUpdate } from '../../../../src/broker/catalog/catalog-admin.ts'
import { queueOf } from '../../../../src/broker/catalog/topic-queues.ts'
import { endsOf, topicBacklogs } from '../../../../src/broker/groups/backlog.ts'
import type { SendRequest } from '../../../../src/broker/leader-port.ts'
import { ForwardAdmin } from '../../../../src/broker/forward/forward-admin.ts'
import { RequestCode } from '../../../../src/frontends/classic/codes.ts'
import { ConsumerHarness, FakeConnection } from '../../../frontends/classic/consumer/harness.ts'
import {
  delayed,
  half,
  message,
  requestKey,
  SimBroker,
  typed,
} from '../../../support/simulated/sim-broker.ts'
import { OrderScene } from '../../support/order-scene.ts'

const { NORMAL, FIFO, DELAY, TRANSACTION, PRIORITY, LITE, MIXED } = TOPIC_TYPES

async function withTopic(type: number, queueCount: number): Promise<SimBroker> {
  const sim = await SimBroker.start()
  await sim.finish(sim.admin.createTopic('t', type, queueCount))
  return sim
}

function update(sim: SimBroker, change: Omit<TopicUpdate, 'name'>): Promise<unknown> {
  return sim.finish(sim.admin.updateTopic({ name: 't', ...change }))
}

function sendTo(sim: SimBroker, queueId: number, request: SendRequest) {
  return sim.finish(sim.broker.classic.send({ ...request, queueId }))
}

function sizes(sim: SimBroker): number[] {
  return sim.admin.describeTopic('t').queues.map(({ nextOffset }) => nextOffset)
}

describe('queue counts', () => {
  test('every kind of message goes to the write queues, also one that chose another queue earlier', async () => {
    const sim = await withTopic(MIXED, 4)
    await sim.send('t', ['a', 'b', 'c'])
    await sendTo(sim, 3, delayed('t', 'timer', sim.broker.now() + 2_000))
    const [open] = await sendTo(sim, 3, half('t', 'half'))
    await update(sim, { writeQueueCount: 2 })
    await sim.finish(sim.broker.classic.endTransaction(open?.token ?? 0n, 'commit'))
    await sim.run(2_500)
    expect(sizes(sim)).toEqual([1, 3, 1, 0])
    expect(await sendTo(sim, 2, message('t', 'old route'))).toMatchObject([{ queueId: 0 }])
    await sim.finish(sim.broker.operations.send(typed('t', 'keyed', { messageType: FIFO, hash: 2n })))
    await sim.send('t', ['d', 'e', 'f', 'g'])
    expect(sizes(sim)).toEqual([5, 5, 1, 0])
    await update(sim, { writeQueueCount: 0 })
    await sim.send('t', ['h', 'i', 'j', 'k'])
    expect(sizes(sim)).toEqual([6, 6, 2, 1])
    expect(sim.broker.machine.faults()).toEqual([])
  })

  test('the read count falls only after classic groups have consumed the other queues', async () => {
    const harness = await ConsumerHarness.start()
    const { sim } = harness
    await update(sim, { queueCount: 2 })
    await harness.heartbeat(new FakeConnection(), 'a')
    await sendTo(sim, 1, message('t', 'm'))
    await expect(update(sim, { readQueueCount: 1 })).rejects.toThrow('2 write queues and 1 read queues')
    await expect(update(sim, { writeQueueCount: 3 })).rejects.toThrow('has 2 queues')
    const shrink = { writeQueueCount: 1, readQueueCount: 1 }
    await expect(update(sim, shrink)).rejects.toThrow('consumer group g has a backlog in queue 1')
    const fields = { consumerGroup: 'g', topic: 't', queueId: 1, commitOffset: 1 }
    await harness.ask({ code: RequestCode.UPDATE_CONSUMER_OFFSET, fields })
    await update(sim, shrink)
    await harness.heartbeat(new FakeConnection(), 'b', { groupName: 'later' })
    expect(sim.admin.listGroups()).toMatchObject([{ lag: 0 }, { name: 'later', lag: 0 }])
    await harness.ask({
      code: RequestCode.UPDATE_CONSUMER_OFFSET,
      fields: { consumerGroup: 'later', topic: 't', queueId: 0, commitOffset: 0 },
    })
    const { machine } = sim.broker
    const backlogs = [...machine.topics()].flatMap((topic) =>
      topicBacklogs(
        machine,
        { topic, groups: [...machine.groups()], forwards: [], isForAll: false },
        endsOf(machine, topic.queues),
      ),
    )
    expect(backlogs).toEqual([])
  })

  test('a group that assigns itself queues has a backlog also where it has not committed yet', async () => {
    const sim = await withTopic(NORMAL, 2)
    const commit = { requestKey: requestKey(), group: 'g', topic: 't', queueId: 0, offset: 0 }
    await sim.finish(sim.broker.classic.commitOffset(commit))
    await sendTo(sim, 1, message('t', 'm'))
    await expect(update(sim, { writeQueueCount: 1, readQueueCount: 1 })).rejects.toThrow('backlog in queue 1')
  })

  test('a group that arrived while a queue was hidden misses nothing when the topic grows back', async () => {
    const harness = await ConsumerHarness.start()
    const { sim } = harness
    await update(sim, { queueCount: 2 })
    await sendTo(sim, 1, message('t', 'expired'))
    await update(sim, { writeQueueCount: 1, readQueueCount: 1, retentionMs: 60_000 })
    await sim.run(120_000, 5_000)
    expect(sim.admin.describeTopic('t').queues[1]).toMatchObject({ minOffset: 1 })
    await harness.heartbeat(new FakeConnection(), 'a')
    const offsetIn = (queueId: number) =>
      harness.ask({
        code: RequestCode.QUERY_CONSUMER_OFFSET,
        fields: { consumerGroup: 'g', topic: 't', queueId },
      })
    await offsetIn(0)
    await update(sim, { writeQueueCount: 0, readQueueCount: 0 })
    await sendTo(sim, 1, message('t', 'before the next rebalance'))
    // Without an offset, the client would start at the end of the queue.
    expect(await offsetIn(1)).toMatchObject({ code: 0, fields: { offset: '1' } })
    expect(sim.broker.machine.faults()).toEqual([])
  })

  test('a FIFO group gets each message group in order while the write count falls and rises', () => {
    const scene = new OrderScene({ queues: 8 })
    const keys = ['a', 'b', 'c', 'd', 'e']
    for (const [round, writeQueueCount] of [3, 1, 0, 5].entries()) {
      scene.send(...keys.map((key) => `${key}${round}`))
      const unchanged = { queueCount: null, permission: null, retentionMs: null }
      scene.one({ type: 'updateTopic', name: 'carts', ...unchanged, writeQueueCount })
    }
    scene.restart()
    const texts = scene.receive().map(({ text }) => text)
    for (const key of keys) {
      expect(texts.filter((text) => text.startsWith(key))).toEqual(
        [0, 1, 2, 3].map((round) => `${key}${round}`),
      )
    }
  })

  test('delayed and half messages keep a high queue through a restart, and are found and received', async () => {
    const before = await withTopic(MIXED, 1_024)
    const ids = [64, 254, 255, 1_023]
    for (const id of ids) await sendTo(before, id, delayed('t', `timer ${id}`, before.broker.now() + 20_000))
    const [open] = await sendTo(before, 1_000, half('t', 'half'))
    await before.run(6_000, 500)
    before.crash(new Prng(1))
    const sim = await SimBroker.start({ after: before })
    await sim.run(20_000, 500)
    await sim.finish(sim.broker.classic.endTransaction(open?.token ?? 0n, 'commit'))
    const [sent] = await sendTo(sim, 700, message('t', 'plain'))
    expect(await sim.finish(sim.broker.classic.message(sent?.token ?? 0n))).toMatchObject({ queueId: 700 })
    const { machine } = sim.broker
    const topic = machine.topic('t')
    expect(topic && queueOf(machine, topic, 700)).toBe(topic?.queues[700])
    const received = await sim.finish(sim.receive({ topic: 't', messagesMax: 32, requestKey: requestKey() }))
    expect(received.map(({ queueId }) => queueId).sort((a, b) => a - b)).toEqual([
      64, 254, 255, 700, 1_000, 1_023,
    ])
    expect(machine.faults()).toEqual([])
  })

  test('a LITE topic has at most 64 queues', async () => {
    await expect(withTopic(LITE, 65)).rejects.toThrow('1 to 64 queues')
    await expect(update(await withTopic(LITE, 1), { queueCount: 65 })).rejects.toThrow('1 to 64 queues')
  })
})

describe('the type of a topic', () => {
  test('decides what it takes from then on', async () => {
    const sim = await withTopic(NORMAL, 1)
    await sim.send('t', ['a'])
    await update(sim, { messageType: FIFO })
    await expect(sim.send('t', ['b'])).rejects.toThrow('takes FIFO')
    expect(await sim.finish(sim.receive({ topic: 't' }))).toHaveLength(1)
  })

  test('does not publish a half message that was accepted just before it changed', async () => {
    const sim = await withTopic(TRANSACTION, 1)
    const changing = sim.admin.updateTopic({ name: 't', messageType: NORMAL })
    await sim.finish(Promise.all([changing, sim.broker.operations.send(half('t', 'half'))]))
    expect(sizes(sim)).toEqual([0])
  })

  test('stays if messages, timers or a forward depend on it', async () => {
    const sim = await withTopic(MIXED, 1)
    await sim.send('t', ['a'])
    await sendTo(sim, 0, delayed('t', 'timer', sim.broker.now() + 60_000))
    await expect(update(sim, { messageType: LITE })).rejects.toThrow('stores its messages differently')
    await expect(update(sim, { messageType: PRIORITY })).rejects.toThrow('it holds messages')
    await expect(update(sim, { messageType: NORMAL })).rejects.toThrow('no longer be recalled')
    await expect(update(sim, { messageType: 7 })).rejects.toThrow('no topic type 7')
    await sim.finish(sim.admin.createTopic('copy', MIXED, 1))
    const forwards = new ForwardAdmin(sim.broker.machine, sim.broker.log)
    await sim.finish(forwards.start({ from: 'copy', to: 't', start: 'earliest' }))
    await expect(update(sim, { messageType: DELAY })).rejects.toThrow('cannot be forwarded')
  })
})
