import { expect, test } from 'vitest'
import { millis, queueOffset } from '../../src/base/brand.ts'
import { encodeCommand } from '../../src/broker/machine/index.ts'
import { MessageMover } from '../../src/broker/message-mover.ts'
import { MessageReader } from '../../src/broker/message-reader.ts'
import { groupWish, message, SimBroker } from '../support/sim-broker.ts'

const MESSAGE_BYTES = message('t', 'a').bytes

/** A group has three messages in flight in queue 1, and three in queue 2. All are of one size. */
async function start(): Promise<SimBroker> {
  const sim = await SimBroker.start()
  await sim.finish(sim.admin.createGroup(groupWish('g', 'earliest', 0, 2)))
  for (const topic of ['t', 'u']) {
    await sim.finish(sim.admin.createTopic(topic, 0, 1))
    await sim.send(topic, ['a', 'b', 'c'])
    await sim.finish(sim.receive({ topic }))
  }
  return sim
}

/** Trims a queue to its end and moves with bytes for `room` messages. Gives the queue of each that was moved. */
async function move(sim: SimBroker, trimmed: number, room: number, countMax?: number): Promise<number[]> {
  const { machine, ledger } = sim.broker
  const queues = [{ queue: trimmed, minOffset: queueOffset(3) }]
  await sim.finish(ledger.propose(encodeCommand({ type: 'trim', queues })))
  const target = ledger.kept.span.end
  const mover = new MessageMover(machine, ledger, new MessageReader(machine, ledger), room * MESSAGE_BYTES)
  await sim.finish(mover.moveStranded(target, millis(0), countMax))
  return [...machine.stranded()]
    .filter(({ queue, offset }) => (machine.movedPointer(queue, offset)?.position ?? 0) >= target)
    .map(({ queue }) => queue)
}

test.each([3, 100])(
  'what was moved before is moved again behind messages without room, %i at most',
  async (countMax) => {
    const sim = await start()
    expect(await move(sim, 2, 3, countMax)).toEqual([2, 2, 2])
    expect(await move(sim, 1, 3, countMax)).toEqual([2, 2, 2])
  },
)

test('what is moved again takes its room once', async () => {
  const sim = await start()
  await move(sim, 1, 5)
  expect(await move(sim, 2, 5)).toEqual([1, 1, 1, 2, 2])
})

test('no more messages are moved than memory is to hold, though bytes are to spare', async () => {
  const sim = await start()
  await move(sim, 2, 100, 4)
  expect(await move(sim, 1, 100, 4)).toEqual([1, 1, 1, 2])
})
