import { expect, test } from 'vitest'
import { GROUPS_MAX } from '../../../src/base/limits.ts'
import { localCopy } from '../../../src/broker/consume/offsets/cluster-start.ts'
import { SimBroker } from '../../support/simulated/sim-broker.ts'

const HOUR_MS = 3_600_000

async function withGroups(count: number): Promise<SimBroker> {
  const sim = await SimBroker.start({ tickMs: 1_000 })
  await sim.run(1_000)
  await sim.finish(
    Promise.all(Array.from({ length: count }, (_, n) => sim.broker.names.contact(`g${n}`, null))),
  )
  return sim
}

test('an abandoned group is reclaimed after a day, and a consumer that returns creates it again', async () => {
  const sim = await withGroups(1)
  await sim.run(23 * HOUR_MS, HOUR_MS / 2)
  expect(sim.broker.machine.group('g0')).toBeDefined()
  await sim.run(2 * HOUR_MS, HOUR_MS / 2)
  await sim.run(2_000)
  expect(sim.broker.machine.group('g0')).toBeUndefined()
  expect((await sim.finish(sim.broker.names.contact('g0', null))).name).toBe('g0')
})

test('a crowded catalog is relieved within seconds, oldest group first and only as far as needed', async () => {
  const sim = await withGroups(0.72 * GROUPS_MAX)
  await sim.run(3_000)
  const { machine } = sim.broker
  expect(machine.counts.groups / GROUPS_MAX).toBeLessThan(0.7)
  expect(machine.counts.groups / GROUPS_MAX).toBeGreaterThan(0.69)
  expect([machine.group('g0'), machine.group('g7000')?.name]).toEqual([undefined, 'g7000'])
})

test("another broker group takes a consumer group's copy for automatic only if the original is", async () => {
  const [first, second] = [await withGroups(2), await withGroups(0)]
  await first.finish(first.admin.updateGroup({ ...first.admin.describeGroup('g1').summary, name: 'g1' }))
  const peers = {
    isJoined: true,
    copiesOf: async (name) => {
      const copy = localCopy(first.broker.machine, name, '', first.broker.now())
      return { copies: copy === undefined ? [] : [copy], isComplete: true }
    },
  }
  second.host.groupPeers = () => peers
  expect((await second.finish(second.broker.names.contact('g0', null))).automatic).toBeDefined()
  expect((await second.finish(second.broker.names.contact('g1', null))).automatic).toBeUndefined()
})
