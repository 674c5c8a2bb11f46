import { expect, test } from 'vitest'
import { RELAYED_POSITION, serveRelay } from '../../../../src/frontends/mqtt/groups/relay-call.ts'
import { SimBroker } from '../../../support/simulated/sim-broker.ts'
import { testCalls } from '../../../support/simulated/test-calls.ts'

test('a home group says that it has taken nothing', async () => {
  const sim = await SimBroker.start()
  const calls = testCalls({ clock: sim.clock })
  serveRelay(calls, sim.broker)
  expect(await sim.finish(calls.toLeader(RELAYED_POSITION, 'b'))).toBeUndefined()
})
