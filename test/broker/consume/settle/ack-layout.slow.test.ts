import { expect, test, vi } from 'vitest'
import { encodeCommand } from '../../../../src/broker/machine/codec/command-encode.ts'
import { groupRequest, requestKey, SimBroker } from '../../../support/simulated/sim-broker.ts'

test.each([
  [['a'], false],
  [['a', 'b'], true],
])('only several receipts are written as ranges: %j', async (bodies, inRanges) => {
  const sim = await SimBroker.start()
  await sim.finish(sim.admin.createTopic('t', 1, 1))
  await sim.finish(sim.admin.createGroup(groupRequest('g', 'earliest', 0, 9)))
  await sim.send('t', bodies)
  const receipts = (await sim.finish(sim.receive())).map(({ receipt }) => receipt)
  const propose = vi.spyOn(sim.broker.log, 'propose')
  const request = requestKey()
  await sim.finish(sim.broker.operations.ack({ requestKey: request, clientId: 'client', receipts }))
  expect(propose.mock.calls).toEqual([[encodeCommand({ type: 'ack', request, receipts, inRanges })]])
})
