/** A consumer that has not committed yet is no consumer that never commits. */
import { expect, test } from 'vitest'
import { HOUR_MS } from '../../../src/base/units.ts'
import { ALL_MESSAGES } from '../../../src/broker/filter/tag-filter.ts'
import { MESSAGE_TYPE_NORMAL } from '../../../src/broker/machine/catalog/topics.ts'
import { classicMember } from '../../sim/service/clients/classic-session.ts'
import { numbered, QUEUE, RetentionWorld, SEGMENT_BYTES } from '../support/retention-world.ts'

const SMALL_QUOTA = { retention: { hours: 72, bytes: 10 * SEGMENT_BYTES, awayBytes: 0 } }

async function start(options = { retention: { hours: 20_000 / HOUR_MS, awayBytes: 0 } }) {
  const world = await RetentionWorld.start(options)
  const { sim } = world
  await sim.finish(sim.admin.updateTopic({ name: 't', keepUnconsumed: true }))
  await sim.finish(sim.broker.names.declare('billing', world.machine.topic('t'), {}))
  const pull = (offset) =>
    world.sim.finish(
      world.sim.broker.classic.pull({
        group: 'billing',
        topic: 't',
        queueId: 0,
        offset,
        filter: ALL_MESSAGES,
        messagesMax: 32,
        pollUntilMono: 0,
        signal: new AbortController().signal,
      }),
    )
  return { world, sim, pull }
}

test('a consumer that crashes within a second of its first pull is owed what it has prefetched', async () => {
  const { world, sim, pull } = await start()
  await sim.send('t', numbered('m', 6))
  await pull((await pull(0)).nextOffset)
  await sim.run(700_000, 10_000)
  expect([world.machine.queue(QUEUE).minOffset, world.machine.losses().size]).toEqual([0, 0])
})

test('a consumer that has had nothing to commit is owed its first messages', async () => {
  const { world, sim, pull } = await start()
  for (let minute = 0; minute < 11; minute++) {
    await pull(0)
    await sim.run(60_000, 10_000)
  }
  await sim.send('t', numbered('m', 6))
  await pull((await pull(0)).nextOffset)
  await sim.run(45_000, 1_000)
  expect([world.machine.queue(QUEUE).minOffset, world.machine.losses().size]).toEqual([0, 0])
})

/** The consumer has pulled all of a full quota, but the leader restarts before it has recorded that. */
async function startFull() {
  const { world, sim, pull } = await start(SMALL_QUOTA)
  let count = 0
  const trySend = (topic) =>
    world.sim.send(topic, [String(++count).padEnd(30_000, '.')]).then(
      () => 'accepted',
      ({ code }) => code,
    )
  await sim.finish(sim.admin.updateTopic({ name: 'fill', keepUnconsumed: true }))
  let end = 0
  while ((await trySend('t')) === 'accepted') end = (await pull(end)).nextOffset
  await world.restart(SMALL_QUOTA)
  await world.retain()
  const poll = async (offset, seconds) => {
    for (let second = 0; second < seconds; second++) {
      await pull(offset)
      await world.sim.run(1_000, 250)
    }
  }
  return { world, end, poll, trySend }
}

test.each([
  ['its topic', 't'],
  ['another topic', 'fill'],
])(
  'under a new leader, a consumer that polls behind all messages stops no sender of %s',
  async (_, topic) => {
    const { end, poll, trySend } = await startFull()
    expect([await trySend(topic), await trySend(topic)]).toContain('LIMIT_REACHED')
    await poll(end, 30)
    expect(await trySend(topic)).toBe('accepted')
  },
)

test('while another topic is refused, staying connected counts as reading on', async () => {
  const { world, end, poll, trySend } = await startFull()
  expect([await trySend('fill'), await trySend('fill')]).toContain('LIMIT_REACHED')
  const { sim } = world
  const subscription = { topic: 't', expressionType: 'TAG', expression: '*', version: 1 }
  await sim.finish(sim.broker.classic.register('billing', classicMember('one', false), [subscription]))
  await poll(end, 1)
  await sim.run(30_000, 250)
  expect(await trySend('fill')).toBe('accepted')
})

test.each([
  ['has passed no message', () => [[0, 30]]],
  ['is gone after a few seconds', (end) => [[end, 5]]],
  [
    'has gone back',
    (end) => [
      [end, 5],
      [1, 8],
    ],
  ],
])('while sends are refused, a consumer that %s is owed its messages', async (_, pollsOf) => {
  const { world, end, poll, trySend } = await startFull()
  expect(await trySend('t')).toBe('LIMIT_REACHED')
  for (const [offset, seconds] of pollsOf(end)) await poll(offset, seconds)
  await world.sim.run(30_000, 250)
  expect([await trySend('t'), world.machine.queue(QUEUE).released]).toEqual(['LIMIT_REACHED', 0])
})

test('while sends are accepted, polling behind a backlog releases nothing', async () => {
  const { world, sim, pull } = await start()
  await sim.send('t', numbered('m', 6))
  for (let minute = 0; minute < 12; minute++) {
    await pull(6)
    await sim.run(60_000, 10_000)
  }
  expect(world.machine.queue(QUEUE).released).toBe(0)
})

test('the pulls from a deleted topic release nothing of a new topic with its name', async () => {
  const { world, sim, pull } = await start()
  await sim.send('t', numbered('m', 6))
  for (let minute = 0; minute < 12; minute++) {
    await pull((await pull(minute === 0 ? 0 : 6)).nextOffset)
    await sim.run(60_000, 10_000)
  }
  expect(world.machine.queue(QUEUE).released).toBe(6)
  await world.propose({ type: 'deleteTopic', name: 't' })
  await sim.finish(sim.admin.createTopic('t', MESSAGE_TYPE_NORMAL, 1))
  await sim.finish(sim.admin.updateTopic({ name: 't', keepUnconsumed: true }))
  await sim.send('t', numbered('n', 6))
  await sim.run(60_000, 10_000)
  expect(world.machine.queue(world.machine.topic('t').queues[0])).toMatchObject({
    nextOffset: 6,
    released: 0,
  })
})
