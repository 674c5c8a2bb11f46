/** Claims that commit in the entry of their send, and what happens when the predicted offsets are wrong. */
import { expect, test } from 'vitest'
import { MESSAGE_BODY_BYTES_MAX } from '../../../../src/base/limits.ts'
import { parseFilter } from '../../../../src/broker/filter/parse-filter.ts'
import type { ReceivedMessage, ReceiveRequest } from '../../../../src/broker/leader-port.ts'
import { encodeSendToQueue } from '../../../../src/broker/machine/codec/command-encode.ts'
import {
  bodyText,
  groupRequest,
  message,
  requestKey,
  SimBroker,
} from '../../../support/simulated/sim-broker.ts'

async function started(queues: number, first: Partial<ReceiveRequest> = {}): Promise<SimBroker> {
  const sim = await SimBroker.start()
  await sim.finish(sim.admin.createTopic('t', 1, queues))
  for (const group of ['g', 'h']) {
    await sim.finish(sim.admin.createGroup(groupRequest(group, 'earliest', 0, 9)))
    await sim.finish(sim.receive({ group, ...first }))
  }
  return sim
}

/** Starts long polls and returns once they wait. */
async function waiting(
  sim: SimBroker,
  ...requests: readonly Partial<ReceiveRequest>[]
): Promise<Promise<readonly ReceivedMessage[]>[]> {
  const pollUntilMono = sim.clock.mono() + 300
  const polls = requests.map((request) => sim.receive({ pollUntilMono, ...request }))
  await sim.run(10)
  return polls
}

async function bodiesOf(
  sim: SimBroker,
  polls: readonly Promise<readonly ReceivedMessage[]>[],
): Promise<string[][]> {
  return (await sim.finish(Promise.all(polls))).map((reply) => reply.map(bodyText).toSorted())
}

test.each([
  [1, 'abc', 'de'],
  [2, 'ace', 'bd'],
  [3, 'abd', 'ce'],
  [8, 'abc', 'de'],
])(
  'all groups claim in the entry of the sends, queue by queue, with %i queues',
  async (queues, first, second) => {
    const sim = await started(queues)
    await sim.send('t', ['first'])
    for (const group of ['g', 'h']) await sim.finish(sim.receive({ group }))
    const polls = await waiting(sim, { messagesMax: 3 }, { messagesMax: 3 }, { group: 'h' })
    const before = sim.broker.machine.appliedIndex
    await sim.send('t', ['a', 'b', 'c', 'd', 'e'])
    expect(sim.broker.receivers.parked).toBe(0)
    expect(sim.broker.machine.appliedIndex).toBe(before + 1)
    expect((await bodiesOf(sim, polls)).map((bodies) => bodies.join(''))).toEqual([first, second, 'abcde'])
    expect(sim.broker.receivers.pendingSends.topics.size).toBe(0)
  },
)

test.each([1, 2, 8])(
  'a duplicate among the sends loses and repeats nothing, with %i queues',
  async (queues) => {
    const sim = await started(queues)
    await sim.send('t', ['a'])
    await sim.finish(sim.receive())
    const polls = await waiting(sim, {}, {}, {})
    await sim.send('t', ['b', 'a', 'c', 'd'])
    expect((await bodiesOf(sim, polls)).flat().toSorted()).toEqual(['b', 'c', 'd'])
  },
)

test('a receiver keeps waiting through duplicates, and is not paused by them', async () => {
  const sim = await started(2)
  await sim.send('t', ['a'])
  await sim.finish(sim.receive())
  const polls = await waiting(sim, {})
  for (let n = 0; n < 3; n++) await sim.send('t', ['a'])
  expect(sim.broker.receivers.parked).toBe(1)
  await sim.send('t', ['b'])
  expect(sim.broker.receivers.parked).toBe(0)
  expect(await bodiesOf(sim, polls)).toEqual([['b']])
})

test('a receiver with a filter claims only matching messages', async () => {
  const filter = parseFilter('tag', 'red')
  const sim = await started(1, { filter })
  const polls = await waiting(sim, { filter, messagesMax: 1 })
  const { operations } = sim.broker
  await sim.finish(
    Promise.all([operations.send(message('t', 'a', 'blue')), operations.send(message('t', 'b', 'red'))]),
  )
  const [reply = []] = await sim.finish(Promise.all(polls))
  expect(reply.map(bodyText)).toEqual(['b'])
  expect(sim.broker.machine.inFlightInAll).toBe(1)
})

test('a large message of another writer that takes a predicted offset is delivered alone', async () => {
  const sim = await started(1)
  const polls = await waiting(sim, {}, {})
  const large = message('t', 'x'.repeat(MESSAGE_BODY_BYTES_MAX))
  const topicId = sim.broker.machine.topic('t')?.id ?? 0
  const other = sim.broker.log.propose(encodeSendToQueue(topicId, 0, large))
  await sim.send('t', ['a', 'b'])
  await other
  const replies = await sim.finish(Promise.all(polls))
  replies.push(await sim.finish(sim.receive()))
  const ofLarge = replies.find((reply) => reply.some(({ offset }) => offset === 0))
  expect(ofLarge).toHaveLength(1)
  const deliveries = replies.flat().map(({ offset, attempt }) => `${offset}/${attempt}`)
  expect(deliveries.toSorted()).toEqual(['0/1', '1/1', '2/1'])
})

test('a receive that is retried after an early claim gets the same messages', async () => {
  const sim = await started(4)
  const key = requestKey()
  const polls = await waiting(sim, { requestKey: key })
  await sim.send('t', ['a', 'b'])
  expect(await bodiesOf(sim, [...polls, sim.receive({ requestKey: key })])).toEqual([
    ['a', 'b'],
    ['a', 'b'],
  ])
})
