/** A queue lock belongs to the user who presented the client id. */
import { expect, test } from 'vitest'
import { SimBroker } from '../../support/simulated/sim-broker.ts'

async function start() {
  const sim = await SimBroker.start()
  await sim.finish(sim.admin.createTopic('t', 0, 1))
  await sim.run(2_000)
  const request = (user: string | undefined, clientId: string) => ({
    group: 'g',
    clientId,
    user,
    queues: [{ topic: 't', queueId: 0 }],
  })
  return {
    lock: async (user?: string, clientId = 'host@1') =>
      (await sim.finish(sim.broker.classic.lock(request(user, clientId)))).length === 1,
    unlock: (user: string, clientId = 'host@1') =>
      sim.finish(sim.broker.classic.unlock(request(user, clientId))),
  }
}

test('another user can neither share nor release it under the same id, or under its stored form', async () => {
  const { lock, unlock } = await start()
  expect(await lock('ann')).toBe(true)
  for (const clientId of ['host@1', 'ann/host@1']) {
    await unlock('eve', clientId)
    expect(await lock('eve', clientId)).toBe(false)
  }
  expect(await lock('ann')).toBe(true)
  await unlock('ann')
  expect(await lock('eve')).toBe(true)
})

test('a lock that was taken without a user is renewed without a pause', async () => {
  const { lock } = await start()
  expect([await lock(), await lock('ann'), await lock('eve')]).toEqual([true, true, false])
})
