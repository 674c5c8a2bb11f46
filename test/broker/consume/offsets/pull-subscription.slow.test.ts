import { expect, test } from 'vitest'
import { NEVER_ABORTED } from '../../../../src/base/signal.ts'
import { ALL_MESSAGES } from '../../../../src/broker/filter/tag-filter.ts'
import { groupRequest, SimBroker } from '../../../support/simulated/sim-broker.ts'

test('a pull subscribes a group without members only if it names its client', async () => {
  const sim = await SimBroker.start()
  await sim.finish(sim.admin.createTopic('t', 0, 1))
  await sim.finish(sim.admin.createGroup(groupRequest('g', 'earliest', 0, 9)))
  const { queueReads, machine } = sim.broker
  const request = {
    group: 'g',
    topic: 't',
    queueId: 0,
    offset: 0,
    filter: ALL_MESSAGES,
    messagesMax: 32,
    pollUntilMono: sim.clock.mono(),
    signal: NEVER_ABORTED,
  }
  await sim.finish(queueReads.pull(request))
  expect(machine.subscriptions.count).toBe(0)
  await sim.finish(queueReads.pull({ ...request, clientId: 'client' }))
  expect(machine.subscriptions.count).toBe(1)
})
