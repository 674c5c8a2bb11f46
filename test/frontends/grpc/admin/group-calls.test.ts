import { expect, test } from 'vitest'
import { describeAccumulation } from '../../../../src/frontends/grpc/admin/group-calls.ts'
import { groupRequest, SimBroker } from '../../../support/simulated/sim-broker.ts'

test('what waits behind a message that is not acked belongs to the backlog of its group', async () => {
  const sim = await SimBroker.start()
  await sim.finish(sim.admin.createTopic('t', 0, 1))
  await sim.finish(sim.admin.createGroup({ ...groupRequest('g', 'earliest', 0, 9), fifo: true }))
  await sim.send('t', ['a', 'b', 'c', 'd'])
  expect(await sim.finish(sim.receive({ messagesMax: 1 }))).toHaveLength(1)
  expect(await sim.finish(sim.receive())).toEqual([])
  const { machine: view, reader } = sim.broker
  const { queues } = sim.admin.describeGroup('g')
  expect(queues).toMatchObject([{ cursor: 4, inFlight: 1 }])
  const { accumulation } = await sim.finish(describeAccumulation({ view, reader }, queues, []))
  expect(accumulation).toMatchObject({ inflightMessages: 1, readyMessages: 3, accumulation: 4 })
})
