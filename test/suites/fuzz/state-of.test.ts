import { expect, test } from 'vitest'
import { groupRequest, requestKey, SimBroker } from '../../support/simulated/sim-broker.ts'
import { stateOf } from './state-of.ts'

test('the state shows the topics of a group, deadlines, attempts and cursors, and not that time passes', async () => {
  const sim = await SimBroker.start()
  await sim.finish(sim.admin.createTopic('t', 0, 1))
  await sim.finish(sim.admin.createGroup(groupRequest('g', 'earliest', 0, 5)))
  const shows = async (work: () => Promise<unknown>): Promise<boolean> => {
    const before = stateOf(sim)
    await sim.finish(work())
    return stateOf(sim) !== before
  }
  expect(await shows(() => sim.receive())).toBe(true)
  await sim.send('t', ['a'])
  const reset = {
    requestKey: requestKey(),
    group: 'g',
    topic: 't',
    to: 'latest',
    value: 0,
    queueId: undefined,
  }
  expect(await shows(() => sim.broker.offsetReset.reset(reset))).toBe(true)
  await sim.send('t', ['b'])
  const [got] = await sim.finish(sim.receive())
  if (got === undefined) throw new Error('it was sent')
  const change = {
    requestKey: requestKey(),
    clientId: 'client',
    receipt: got.receipt,
    invisibleMs: 500,
    suspend: false,
  }
  expect(await shows(() => sim.broker.operations.changeInvisible(change))).toBe(true)
  expect(await shows(() => sim.run(1_000))).toBe(false)
  expect(await shows(() => sim.receive())).toBe(true)
})
