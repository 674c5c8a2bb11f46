import { expect, test } from 'vitest'
import type { Readiness } from '../../../../src/broker/consume/receive/watchers.ts'
import { ALL_MESSAGES } from '../../../../src/broker/filter/tag-filter.ts'
import { groupRequest, requestKey, SimBroker } from '../../../support/simulated/sim-broker.ts'

test('watchers claim nothing, are woken one after the other, and recognize an earlier attempt', async () => {
  const sim = await SimBroker.start()
  await sim.finish(sim.admin.createTopic('t', 1, 1))
  await sim.finish(sim.admin.createGroup(groupRequest('g', 'earliest', 0, 3)))
  await sim.finish(sim.broker.operations.contact('g', ['t'], 'client'))
  const { watchers } = sim.broker.receivers
  const watch = (waitMs: number, key = requestKey()): Promise<Readiness> =>
    watchers.watch({
      requestKey: key,
      clientId: 'client',
      group: 'g',
      topic: 't',
      filter: ALL_MESSAGES,
      messagesMax: 1,
      invisibleMs: 60_000,
      autoRenew: false,
      pollUntilMono: sim.broker.clientClock.mono() + waitMs,
      signal: new AbortController().signal,
    })
  expect(await watch(0)).toBe('idle')
  const both = Promise.all([watch(20_000), watch(20_000)])
  await sim.send('t', ['a'])
  expect(await sim.finish(both)).toEqual(['ready', 'ready'])
  const key = requestKey()
  const got = await sim.finish(sim.receive({ requestKey: key }))
  expect(got.map(({ attempt }) => attempt)).toEqual([1])
  expect([await watch(0, key), await watch(0)]).toEqual(['held', 'idle'])
  expect(watchers.count).toBe(0)
})
