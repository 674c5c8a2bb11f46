/** Which messages of a saved topic a consumer group had not finished. */
import { expect, test } from 'vitest'
import { savedPointers } from '../../src/backup/saved-topic.ts'
import { TOPIC_TYPES } from '../../src/base/attributes/topic.ts'
import { QUEUE_PAGE_POINTERS } from '../../src/base/limits.ts'
import { delayed, groupRequest, SimBroker } from '../support/simulated/sim-broker.ts'

async function start(count: number) {
  const sim = await SimBroker.start()
  await sim.finish(sim.admin.createTopic('t', TOPIC_TYPES.MIXED, 1))
  await sim.finish(sim.admin.createGroup(groupRequest('g', 'earliest', 0, 0)))
  await sim.send(
    't',
    Array.from({ length: count }, (_, at) => `m${at}`),
  )
  const { machine } = sim.broker
  /** `changes` replace members of the machine's view. */
  const pointers = async (changes = {}, group?: object) => {
    const view = new Proxy(machine, {
      get: (_, name) =>
        changes[name] ?? (typeof machine[name] === 'function' ? machine[name].bind(machine) : machine[name]),
    })
    const found = []
    for await (const one of savedPointers({ view, kv: sim.kv }, machine.topic('t'), group)) found.push(one)
    return found
  }
  return { sim, machine, pointers }
}

test("a topic has the messages of all its pages in order, and then its own delayed ones but no other topic's", async () => {
  const { sim, pointers } = await start(QUEUE_PAGE_POINTERS)
  await sim.send('t', ['next page'])
  await sim.finish(sim.admin.createTopic('other', TOPIC_TYPES.DELAY, 1))
  for (const topic of ['other', 't'])
    await sim.finish(sim.broker.operations.send(delayed(topic, topic, sim.broker.now() + 600_000)))
  await sim.finish(sim.broker.close())
  const found = await pointers()
  const positions = found.map(({ pointer }) => pointer.position)
  expect(positions).toEqual([...new Set(positions)].sort((a, b) => a - b))
  expect(found.map(({ timerId }) => timerId !== undefined)).toEqual([
    ...Array(QUEUE_PAGE_POINTERS + 1).fill(false),
    true,
  ])
})

test('a message below the floor is damage, and one at the floor is not', async () => {
  const { pointers } = await start(1)
  const [{ pointer }] = await pointers()
  expect(await pointers({ floors: { position: pointer.position } })).toHaveLength(1)
  await expect(pointers({ floors: { position: pointer.position + 1 } })).rejects.toThrow(
    'lacks the message at offset 0',
  )
})

test.each([
  ['a classic group that pulls', { isPulled: () => true, classic: {} }, 5, [], 3],
  ['a classic group that pops', { classic: {} }, 0, [], 5],
  ['a gRPC group that stores offsets', {}, 0, [], 3],
  ['a gRPC group with claims', {}, 5, [0, 1, 2, 3, 4], 5],
  ['a gRPC group that has acknowledged', {}, 5, [], 0],
])('the stored offset 2 of 5 leaves %s its unfinished messages', async (_, group, cursor, held, count) => {
  const { pointers } = await start(5)
  const changes = { pullOffset: () => ({ offset: 2 }), consumer: () => ({ cursor }), heldOffsets: () => held }
  expect(await pointers(changes, { id: 1, isPulled: () => false, ...group })).toHaveLength(count)
})
