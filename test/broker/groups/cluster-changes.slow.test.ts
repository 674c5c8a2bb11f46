import { afterEach, expect, test } from 'vitest'
import { utf8 } from '../../../src/base/bytes.ts'
import { hash64 } from '../../../src/base/encoding/hash64.ts'
import { drainProgress } from '../../../src/broker/groups/drain-progress.ts'
import { encodeCommand } from '../../../src/broker/machine/index.ts'
import { message, SimBroker, type SimBrokerOptions, typed } from '../../support/simulated/sim-broker.ts'
import { keyOf, knownGroup, placement } from '../machine/support/cluster.ts'

const FENCED = { code: 'WRONG_BROKER_GROUP', outcome: 'none' }
let sim: SimBroker

async function start(messageType: number, options: SimBrokerOptions = {}): Promise<void> {
  sim = await SimBroker.start(options)
  const command = encodeCommand({ type: 'createTopic', name: 't', messageType, queueCount: 1 })
  await sim.finish(sim.broker.log.propose(command))
}

afterEach(() => sim.finish(sim.broker.close()))

test('listeners hear of changes of the directory, and invalid input never reaches the log', async () => {
  await start(1)
  const { brokerGroups, clusterChanges } = sim.broker
  const seen: string[] = []
  brokerGroups.onChange(() => seen.push([...brokerGroups.groups.keys()].join()))
  await sim.finish(clusterChanges.setGroup(knownGroup('b'), 'b'))
  await sim.finish(clusterChanges.setGroup(knownGroup('a'), 'b'))
  await sim.send('t', ['unrelated'])
  await sim.finish(clusterChanges.forgetGroup('a'))
  expect(seen).toEqual(['b', 'a,b', 'b'])
  await expect(clusterChanges.forgetGroup('x'.repeat(70_000))).rejects.toMatchObject({ code: 'BAD_REQUEST' })
})

test('a send that passes the check of the leader while a drain is being committed is still refused', async () => {
  await start(1)
  const { clusterChanges, operations, log, machine } = sim.broker
  await sim.finish(clusterChanges.setGroup(knownGroup('a'), 'a'))
  const drained = clusterChanges.updateGroup(knownGroup('a'), { state: 'draining' })
  await expect(sim.finish(operations.send(message('t', 'overtaken')))).rejects.toMatchObject(FENCED)
  await drained
  expect(drainProgress(machine)).toMatchObject({ isEmpty: true })
  // Once the drain is applied, retries cost no log space.
  const index = machine.appliedIndex
  await expect(operations.send(message('t', 'retried'))).rejects.toMatchObject(FENCED)
  expect([log.leading, machine.appliedIndex]).toEqual([true, index])
})

test('a send opens no lite topic that another group owns', async () => {
  await start(5)
  const { clusterChanges, operations, machine, placementProgress } = sim.broker
  await sim.finish(clusterChanges.setGroup(knownGroup('a'), 'a'))
  await sim.finish(clusterChanges.setPlacement('t', 0, placement(1, 'ab')))
  const send = (name: string): Promise<unknown> => {
    const request = typed('t', name, { messageType: 5, hash: hash64(utf8(name)) })
    return sim.finish(operations.send({ ...request, liteTopics: new Set([name]) }))
  }
  await send(keyOf('a', 'ab'))
  await expect(send(keyOf('b', 'ab'))).rejects.toMatchObject(FENCED)
  expect(Array.from(machine.liteTopics(1), ({ name }) => name)).toEqual([keyOf('a', 'ab')])
  expect(await sim.finish(placementProgress.read('t'))).toEqual({
    placement: placement(1, 'ab'),
    blockers: [],
    readers: [],
    retained: 0,
  })
  expect(await sim.finish(placementProgress.read('missing'))).toBeUndefined()
})
