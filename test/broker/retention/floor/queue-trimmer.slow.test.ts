import { expect, test } from 'vitest'
import { millis, queueOffset } from '../../../../src/base/brand.ts'
import { QueueTrimmer } from '../../../../src/broker/retention/floor/queue-trimmer.ts'
import { message, SimBroker } from '../../../support/simulated/sim-broker.ts'

async function filled(queueCount: number, count: number): Promise<readonly [SimBroker, QueueTrimmer]> {
  const sim = await SimBroker.start()
  await sim.finish(sim.admin.createTopic('t', 0, queueCount))
  const sends = Array.from({ length: count }, (_, n) => message('t', `m${n}`))
  await sim.finish(Promise.all(sends.map((send) => sim.broker.operations.send(send))))
  const { machine: view, log, reader, retention } = sim.broker
  const { kept, overdue } = retention
  return [sim, new QueueTrimmer({ view, log, reader, logger: sim.logger, kept, overdue })]
}

test('a queue is trimmed to its first message after the floor, in whichever page that is', async () => {
  const [sim, trimmer] = await filled(1, 600)
  for (const minOffset of [1, 127, 128, 129, 256, 513, 599]) {
    const { position } = (await sim.broker.reader.pointer(1, queueOffset(minOffset))) ?? expect.unreachable()
    const queues = await sim.finish(trimmer.plan({ position, stampMs: millis(0) }))
    expect(queues).toEqual([{ queue: 1, minOffset, retentionMs: 0, owedFrom: 600 }])
  }
})

test('the pages of many queues are dropped in one entry', async () => {
  const [sim, trimmer] = await filled(10, 1_300)
  const { machine } = sim.broker
  const queues = [...machine.queues()]
  await sim.finish(trimmer.trim({ position: sim.broker.log.retained.span.end, stampMs: millis(0) }))
  const before = machine.appliedIndex
  await sim.finish(trimmer.dropPages())
  expect(queues.map(({ firstPage }) => firstPage)).toEqual(queues.map(() => 1))
  expect(machine.appliedIndex - before).toBe(1)
})
