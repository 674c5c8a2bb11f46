import { afterEach, expect, test } from 'vitest'
import { GROUP_LAGS_MAX, groupLags } from '../../../src/health/metrics/group-lag-families.ts'
import { measureLags } from '../../../src/health/metrics/lag-families.ts'
import { SimBroker } from '../../support/simulated/sim-broker.ts'
import { countingScheduler } from '../../support/simulated/scheduler.ts'

let sim: SimBroker

afterEach(() => sim.broker.close())

test('the groups that are furthest behind are told with what their consumers hold, and no more than a hundred', async () => {
  sim = await SimBroker.start()
  await sim.finish(sim.admin.createTopic('t', 1, 1))
  await sim.send('t', ['a', 'b', 'c'])
  const names = Array.from({ length: GROUP_LAGS_MAX }, (_, n) => `idle-${n}`)
  await sim.finish(Promise.all(names.map((name) => sim.broker.operations.contact(name, [], 'client'))))
  await sim.finish(sim.receive({ group: 'busy', messagesMax: 2 }))
  await sim.send('t', ['d'])
  const lags = groupLags(
    sim.broker.machine.groups(),
    await measureLags(sim.broker.machine, countingScheduler()),
  )
  expect(lags).toHaveLength(GROUP_LAGS_MAX)
  expect(lags[0]).toEqual({ group: 'busy', lag: 4, inFlight: 2 })
})

test('a group is reported however many queues it reads', async () => {
  sim = await SimBroker.start()
  const topics = Array.from({ length: 320 }, (_, n) => `t${n}`)
  await sim.finish(Promise.all(topics.map((topic) => sim.admin.createTopic(topic, 1, 64))))
  for (const topic of topics) await sim.finish(sim.broker.operations.contact('wide', [topic], 'client'))
  await sim.send('t319', ['a'])
  const { machine } = sim.broker
  expect(groupLags(machine.groups(), await measureLags(machine, countingScheduler()))).toEqual([
    { group: 'wide', lag: 1, inFlight: 0 },
  ])
})
