/** A broker whose disk is nearly at its end: what is left belongs to retention. */
import { expect, test } from 'vitest'
import { CONFIG_DEFAULTS } from '../../../../src/config/config.ts'
import { MESSAGE_TYPE_DELAY, MESSAGE_TYPE_TRANSACTION } from '../../../../src/broker/machine/index.ts'
import {
  delayed,
  groupRequest,
  half,
  LONG_TICKS,
  requestKey,
  SimBroker,
} from '../../../support/simulated/sim-broker.ts'

const SEGMENT_BYTES = 1 << 17
const RESERVE_BYTES = 1 << 23
const HOUR_MS = 3_600_000

test('a disk with an eighth of its reserve takes what retention needs and nothing else, and so gets room again', async () => {
  let asked = 0
  const relay = { check: () => Promise.resolve(++asked > 0) }
  const sim = await SimBroker.start({
    ...LONG_TICKS,
    segmentBytes: SEGMENT_BYTES,
    diskReserveBytes: RESERVE_BYTES,
    retention: { hours: 1, bytes: undefined, awayBytes: 0 },
    transactions: { ...CONFIG_DEFAULTS.transactions, checksMax: 1 },
    relay,
  })
  const { admin, broker } = sim
  const { machine, operations } = broker
  for (const [name, type] of [
    ['t', 0],
    ['gone', MESSAGE_TYPE_DELAY],
    ['later', MESSAGE_TYPE_DELAY],
    ['half', MESSAGE_TYPE_TRANSACTION],
  ] as const) {
    await sim.finish(admin.createTopic(name, type, 1))
  }
  await sim.finish(admin.createGroup(groupRequest('g', 'earliest', 0, 2)))
  // All that retention has to care for before the floor may rise: a transaction that nobody ended and one that is still
  // asked for, delayed messages with and without a topic, a message in flight.
  const start = broker.now()
  await sim.finish(operations.send(half('half', 'parked')))
  await sim.run(2 * CONFIG_DEFAULTS.transactions.checkIntervalMs, 1_000)
  expect(machine.transactionCounts).toMatchObject({ open: 1, parked: 1 })
  await sim.finish(operations.send(half('half', 'open')))
  await sim.finish(operations.send(delayed('gone', 'a', start + 9 * HOUR_MS)))
  await sim.finish(operations.send(delayed('later', 'b', start + HOUR_MS)))
  await sim.finish(operations.send(delayed('later', 'c', start + 9 * HOUR_MS)))
  await sim.finish(admin.deleteTopic('gone'))
  const body = '.'.repeat(100)
  for (let n = 0; n < 60; n++) {
    await sim.send(
      't',
      Array.from({ length: 20 }, (_, at) => `${n}.${at}${body}`),
    )
  }
  const [held] = await sim.finish(sim.receive({ messagesMax: 1, invisibleMs: 9 * HOUR_MS }))
  // While a lease exists, the leader records the time regularly, but not on a full disk.
  await sim.finish(broker.leases.renew(['lease'], { ttlMs: 9 * HOUR_MS, slackMs: 0 }))

  sim.disk.capacityBytes = sim.disk.usedBytes + RESERVE_BYTES / 8 - 1
  await sim.run(3_000, 1_000)
  const refused = {
    code: 'DISK_FULL',
    message: expect.stringContaining('the remaining space is reserved for retention'),
  }
  await expect(sim.finish(sim.receive())).rejects.toMatchObject(refused)
  const receipts = [held?.receipt]
  const ack = (): Promise<readonly boolean[]> =>
    sim.finish(operations.ack({ requestKey: requestKey(), clientId: 'client', receipts }))
  await expect(ack()).rejects.toMatchObject(refused)
  const facts = () => ({ asked, usedBytes: sim.disk.usedBytes, warnings: sim.logger.phrases.length })
  const before = facts()
  await sim.run(HOUR_MS / 2, 1_000)
  expect(facts()).toEqual(before)

  for (let passed = 0; passed < HOUR_MS && broker.groupSpace.isReserveExhausted; passed += 10_000) {
    await sim.run(10_000, 1_000)
  }
  expect(machine.floor).toBeGreaterThanOrEqual(SEGMENT_BYTES)
  expect(await ack()).toEqual([true])
  await sim.run(2_000, 1_000)
  expect(machine.timers.count).toBe(1)
})
