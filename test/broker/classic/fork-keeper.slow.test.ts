import { expect, test } from 'vitest'
import { ForkKeeper } from '../../../src/broker/classic/fork-keeper.ts'
import { ManualClock, settle } from '../../support/simulated/manual-clock.ts'
import { SimBroker } from '../../support/simulated/sim-broker.ts'

test('the job has no timer once it has read that the log has no fork', async () => {
  const { broker, logger } = await SimBroker.start()
  const clock = new ManualClock()
  const keeper = new ForkKeeper({
    view: broker.machine,
    log: broker.log,
    baseIndex: () => 0,
    timeWithLeader: () => 0,
    readLocal: async () => [],
    clock,
    logger,
  })
  keeper.start()
  expect([keeper.mayHaveForks, clock.timers]).toEqual([true, 1])
  clock.advance(1_000)
  await settle()
  expect([keeper.mayHaveForks, clock.timers]).toEqual([false, 0])
})
