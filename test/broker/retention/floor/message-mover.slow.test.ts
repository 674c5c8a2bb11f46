import { expect, test } from 'vitest'
import { millis, queueOffset } from '../../../../src/base/brand.ts'
import { MessageMover } from '../../../../src/broker/retention/floor/message-mover.ts'
import { QueueTrimmer } from '../../../../src/broker/retention/floor/queue-trimmer.ts'
import { groupRequest, message, SimBroker } from '../../../support/simulated/sim-broker.ts'

const MESSAGE_BYTES = message('t', 'a').bytes
const BODIES = ['a', 'b', 'c', 'd', 'e', 'f']

/** Group g has six messages in flight in queue 1, and group h six in queue 2. All are of one size. */
async function start(): Promise<SimBroker> {
  const sim = await SimBroker.start()
  for (const [group, topic] of [
    ['g', 't'],
    ['h', 'u'],
  ] as const) {
    await sim.finish(sim.admin.createGroup(groupRequest(group, 'earliest', 0, 2)))
    await sim.finish(sim.admin.createTopic(topic, 0, 1))
    await sim.send(topic, BODIES)
    await sim.finish(sim.receive({ group, topic }))
  }
  return sim
}

/** Trims queue 1 and 2 to the given minimums and moves with bytes for `room` messages. Returns how many of each moved. */
async function move(sim: SimBroker, minimums: number[], room: number, count = 100): Promise<number[]> {
  const { machine, log, reader } = sim.broker
  const trimmer = new QueueTrimmer(machine, log, reader, sim.logger, sim.broker.retention.kept)
  await sim.finish(
    trimmer.trimTo(minimums.map((min, at) => ({ queue: at + 1, minOffset: queueOffset(min) }))),
  )
  const floor = log.retained.span.end
  const mover = new MessageMover(machine, log, reader, floor, [])
  await sim.finish(mover.moveNeeded(millis(0), { bytes: room * MESSAGE_BYTES, count }, trimmer))
  return [1, 2].map((queue) => {
    const positions = BODIES.map(
      (_, offset) => machine.movedPointer(queue, queueOffset(offset))?.position ?? 0,
    )
    return positions.filter((position) => position >= floor).length
  })
}

test('a group gets the budget that other groups do not need', async () => {
  expect(await move(await start(), [6, 1], 6)).toEqual([5, 1])
})

test('a group gets its share although another group took the whole budget earlier', async () => {
  const sim = await start()
  expect(await move(sim, [6, 0], 6)).toEqual([6, 0])
  expect(await move(sim, [6, 6], 6)).toEqual([3, 3])
})

test('the limit on the number of moved messages is shared in the same way', async () => {
  expect(await move(await start(), [6, 2], 100, 5)).toEqual([3, 2])
})

test('a message that two groups need is charged once', async () => {
  const sim = await start()
  await sim.finish(sim.receive({ group: 'h', topic: 't' }))
  expect(await move(sim, [6, 0], 6)).toEqual([6, 0])
  expect(sim.broker.machine.movedBytes).toBe(6 * MESSAGE_BYTES)
})
