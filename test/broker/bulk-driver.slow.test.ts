import { beforeEach, expect, test } from 'vitest'
import { logPosition, millis, queueOffset } from '../../src/base/brand.ts'
import { BrokerError } from '../../src/base/errors.ts'
import { BULK_STEP_COST_MAX, DEFERRED_DELETES_MAX } from '../../src/base/limits.ts'
import { Prng } from '../../src/base/prng.ts'
import { inBatches, proposeUntilFinished, releaseClientInSteps } from '../../src/broker/bulk-driver.ts'
import type { Reply } from '../../src/broker/machine/commands.ts'
import {
  type EncodedCommand,
  encodeCommand,
  encodeEntry,
  MACHINE_ROWS_END,
  MACHINE_ROWS_START,
} from '../../src/broker/machine/index.ts'
import { NEWEST_LEVEL } from '../../src/broker/machine/levels.ts'
import { TABLE_PAGE } from '../../src/broker/machine/rows/tables.ts'
import { requestKey, SimBroker } from '../support/simulated/sim-broker.ts'
import { fillQueue, stateOf } from './machine/support/aged.ts'
import { clientHash } from './machine/support/messages.ts'
import { Scene } from './machine/support/scene.ts'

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
  const request = {
    requestKey: requestKey(),
    group: 'g',
    topic: 't',
    to: 'offset',
    value: 60,
    queueId: undefined,
  }
  expect(await sim.finish(sim.broker.offsetReset.reset(request))).toEqual([{ queueId: 0, offset: 60 }])
  expect((await sim.finish(sim.receive())).map(({ receipt }) => receipt.offset)).toEqual([60, 61, 62, 63])
})

test('an operation whose caller is gone is completed by the next leader', async () => {
  const { reply } = await sim.finish(
    sim.broker.log.propose(encodeCommand({ type: 'deleteGroup', name: 'g' })),
  )
  expect(reply.type).toBe('inProgress')
  await sim.finish(sim.broker.close())
  expect(sim.broker.machine.group('g')).toBeDefined()
  const { broker } = (sim = await SimBroker.start({ after: sim }))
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

/** A log that applies each command at once, and counts the rows that each one writes. */
function logOf(scene: Scene) {
  const rowCounts: number[] = []
  scene.one({ type: 'activate', level: NEWEST_LEVEL })
  scene.drain()
  const propose = (command: EncodedCommand) => {
    const [reply] = scene.applyData(Buffer.concat(encodeEntry(millis(scene.nowMs), [command]).chunks))
    rowCounts.push(scene.drain().length)
    return Promise.resolve({ index: scene.machine.appliedIndex, reply: reply as Reply })
  }
  return { propose, rowCounts }
}

test('the claims of a client that holds many are released in steps, and their attempts count', async () => {
  const scene = new Scene()
  scene.send(BULK_STEP_COST_MAX + 10)
  scene.claim()
  const log = logOf(scene)
  await releaseClientInSteps(
    { view: scene.machine, log },
    { type: 'releaseClient', client: clientHash(1), groupId: null },
  )
  expect(log.rowCounts).toEqual([BULK_STEP_COST_MAX + 1, 11])
  const visible = scene.machine.visibleClaims(1, 1, scene.machine.now, Number.POSITIVE_INFINITY)
  expect(visible.filter(({ attempt }) => attempt === 1)).toHaveLength(BULK_STEP_COST_MAX + 10)
})

test('a floor is proposed until it has passed', async () => {
  const scene = new Scene({ queues: 3, bulkStepCostMax: 10 })
  scene.send(30)
  scene.claim({ parts: [1, 2, 3].map((queue) => ({ queue })) })
  scene.one({ type: 'trim', queues: [1, 2, 3].map((queue) => ({ queue, minOffset: queueOffset(10) })) })
  const log = logOf(scene)
  const position = logPosition(1_000_000)
  await proposeUntilFinished(log, { type: 'floor', rising: position, position })
  expect([log.rowCounts.length, scene.machine.floor, scene.machine.inFlightInAll]).toEqual([3, position, 0])
})

test.each([
  ['refused', 'none'],
  ['done', 'unknown'],
])('a call whose only command was %s fails with the outcome %s', async (type, outcome) => {
  const call = inBatches({ propose: async () => ({ reply: { type } }) }, async (batches) => {
    await batches.propose(encodeCommand({ type: 'deleteTopic', name: 't' }))
    throw new BrokerError('BUSY', 'the next batch is refused')
  })
  await expect(call).rejects.toMatchObject({ code: 'BUSY', outcome })
})
