import { afterEach, beforeEach, expect, test } from 'vitest'
import { createPlacedTopic } from '../../src/admin/placed-topic.ts'
import type { LogIndex } from '../../src/base/brand.ts'
import { MESSAGE_TYPE_FIFO } from '../../src/broker/machine/index.ts'
import { knownGroup } from '../broker/machine/support/cluster.ts'
import { SimBroker } from '../support/simulated/sim-broker.ts'

const PLACEMENT = { epoch: 1, brokerGroups: ['a', 'b'], nextBrokerGroups: [] }
let sim: SimBroker

beforeEach(async () => {
  sim = await SimBroker.start({})
  await sim.finish(sim.broker.clusterChanges.setGroup(knownGroup('a'), 'a'))
})
afterEach(() => sim.finish(sim.broker.close()))

function create(queueCount: number, then: () => void = () => {}): Promise<LogIndex> {
  return createPlacedTopic(sim.broker, 't', PLACEMENT, async () => {
    const index = await sim.admin.createTopic('t', MESSAGE_TYPE_FIFO, queueCount)
    then()
    return index
  })
}

test('an entry that is proposed as soon as the topic exists follows the placement', async () => {
  const { clusterChanges, machine } = sim.broker
  let next: Promise<unknown> | undefined
  const propose = (): void => {
    next = clusterChanges.setPlacement('t', 1, { epoch: 2, groups: ['a'], next: undefined })
  }
  await sim.finish(create(1, propose))
  await sim.finish(Promise.resolve(next))
  expect(machine.topic('t')?.placement?.epoch).toBe(2)
})

test('an existing topic is placed only by a request with its settings', async () => {
  await sim.finish(sim.admin.createTopic('t', MESSAGE_TYPE_FIFO, 1))
  await expect(sim.finish(create(2))).rejects.toMatchObject({ code: 'TOPIC_EXISTS' })
  expect(sim.broker.machine.topic('t')?.placement).toBeUndefined()
  await sim.finish(create(1))
  expect(sim.broker.machine.topic('t')?.placement?.groups).toEqual(['a', 'b'])
})

test('an invalid topic is reported as such, and not as a failed placement', async () => {
  await expect(sim.finish(create(1_000_000))).rejects.toMatchObject({ code: 'BAD_REQUEST' })
})
