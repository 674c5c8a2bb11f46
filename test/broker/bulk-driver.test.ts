import { beforeEach, expect, test } from 'vitest'
import { DEFERRED_DELETES_MAX } from '../../src/base/limits.ts'
import { Prng } from '../../src/base/prng.ts'
import { encodeCommand, MACHINE_ROWS_END, MACHINE_ROWS_START } from '../../src/broker/machine/index.ts'
import { TABLE_PAGE } from '../../src/broker/machine/tables.ts'
import { requestKey, SimBroker } from '../support/sim-broker.ts'
import { fillQueue, stateOf } from './machine/support/aged.ts'

let sim: SimBroker

/** Group `g` holds 64 messages of topic `t`, and a step removes 10. */
beforeEach(async () => {
  sim = await SimBroker.start()
  Object.assign(stateOf(sim.broker.machine), { bulkStepCostMax: 10 })
  await sim.finish(sim.admin.createTopic('t', 0, 1))
  await sim.send(
    't',
    Array.from({ length: 64 }, (_, n) => `m${n}`),
  )
  for (let i = 0; i < 2; i++) await sim.finish(sim.receive())
})

test('a deletion returns once it is complete, and changes that waited for it follow', async () => {
  const { machine } = sim.broker
  const before = machine.appliedIndex
  const [deleted] = await sim.finish(
    Promise.all([sim.admin.deleteTopic('t'), sim.admin.createTopic('t', 0, 2)]),
  )
  expect(deleted - before).toBeGreaterThan(5)
  expect([machine.topic('t')?.queues.length, machine.inFlightInAll]).toEqual([2, 0])
})

test('a reset in steps replies with the new offsets, and the messages are delivered again', async () => {
  const wish = {
    requestKey: requestKey(),
    group: 'g',
    topic: 't',
    to: 'offset',
    value: 60,
    queueId: undefined,
  }
  expect(await sim.finish(sim.broker.offsetReset.reset(wish))).toEqual([{ queueId: 0, offset: 60 }])
  expect((await sim.finish(sim.receive())).map(({ receipt }) => receipt.offset)).toEqual([60, 61, 62, 63])
})

test('an operation whose caller is gone is completed by the next leader', async () => {
  const { reply } = await sim.finish(
    sim.broker.ledger.propose(encodeCommand({ type: 'deleteGroup', name: 'g' })),
  )
  expect(reply.type).toBe('inProgress')
  await sim.finish(sim.broker.close())
  const { broker } = (sim = await SimBroker.start({ after: sim }))
  expect(broker.machine.group('g')).toBeDefined()
  await sim.run(2_000)
  expect([broker.machine.group('g'), broker.machine.bulkOperation]).toEqual([undefined, undefined])
})

test('an idle member deletes all pages of a large topic from its tables, across a crash', async () => {
  const pages = async (): Promise<number> => {
    let count = 0
    for await (const rows of sim.kv.scan(MACHINE_ROWS_START, MACHINE_ROWS_END)) {
      count += rows.filter(([key]) => key[1] === TABLE_PAGE).length
    }
    return count
  }
  await sim.finish(sim.admin.deleteTopic('t'))
  await sim.finish(sim.admin.createTopic('large', 0, 1))
  fillQueue(sim.broker.machine, 2, 2 * DEFERRED_DELETES_MAX + 5)
  await sim.finish(sim.admin.createTopic('other', 0, 1))
  await sim.run(12_000, 100)
  await sim.kv.sync()
  await sim.finish(sim.admin.deleteTopic('large'))
  sim.crash(new Prng(1))
  sim = await SimBroker.start({ after: sim })
  expect(await pages()).toBeGreaterThan(DEFERRED_DELETES_MAX)
  await sim.run(35_000, 250)
  expect(await pages()).toBe(0)
})
