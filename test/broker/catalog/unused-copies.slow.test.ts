import { expect, test } from 'vitest'
import { confineTopic, withdrawCopy } from '../../../src/broker/catalog/unused-copies.ts'
import type { Withdrawal } from '../../../src/broker/consume/offsets/cluster-start.ts'
import { encodeCommand } from '../../../src/broker/machine/index.ts'
import { SimBroker } from '../../support/simulated/sim-broker.ts'
import { knownGroup } from '../machine/support/cluster.ts'

async function withTopic(): Promise<SimBroker> {
  const sim = await SimBroker.start()
  await sim.finish(sim.admin.createTopic('q', 1, 1))
  return sim
}

test.each([false, true])('the other copies are deleted only if all are unused (used: %s)', async (isUsed) => {
  const [home, b, c] = [await withTopic(), await withTopic(), await withTopic()]
  const { machine: view, log } = home.broker
  await home.finish(
    log.propose(encodeCommand({ type: 'setBrokerGroup', group: knownGroup('a'), isOwn: true })),
  )
  if (isUsed) await c.send('q', ['m'])
  const withdraw = (group: string, request: Withdrawal): Promise<boolean> => {
    const sim = group === 'b' ? b : c
    return sim.finish(withdrawCopy(sim.broker.machine, sim.broker.log, request))
  }
  const topic = view.topic('q') ?? expect.fail('the topic exists')
  expect(await confineTopic({ view, log }, { withdraw }, topic, ['b', 'c'])).toBe(!isUsed)
  expect([b, c].map(({ broker }) => broker.machine.topic('q') !== undefined)).toEqual([isUsed, isUsed])
})
