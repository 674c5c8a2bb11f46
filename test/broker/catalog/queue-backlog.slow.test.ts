import { expect, test } from 'vitest'
import {
  AGED_QUEUES_MAX,
  INSPECTED_CLAIMS_MAX,
  withBacklog,
} from '../../../src/broker/catalog/queue-backlog.ts'
import { SimBroker } from '../../support/simulated/sim-broker.ts'

test('figures beyond the limits of one call are left out, starting with the smallest lag', async () => {
  const sim = await SimBroker.start()
  await sim.finish(sim.admin.createTopic('t', 0, 1))
  await sim.send('t', ['a', 'b'])
  await sim.finish(sim.receive({ messagesMax: 1 }))
  const [queue] = sim.admin.describeGroup('g').queues
  if (queue === undefined) throw new Error('the group has no queue')
  const source = { view: sim.broker.machine, reader: sim.broker.reader, now: sim.broker.storeTime() }
  const small = { ...queue, lag: 1, inFlight: INSPECTED_CLAIMS_MAX + 1 }
  const [first, ...rest] = await sim.finish(
    withBacklog(source, 'g', [small, ...Array(AGED_QUEUES_MAX).fill(queue)]),
  )
  expect(first).toEqual(small)
  // The simulated messages are stored at time 1.
  expect(rest.at(-1)).toMatchObject({ retrying: 0, lagMs: source.now - 1 })
})
