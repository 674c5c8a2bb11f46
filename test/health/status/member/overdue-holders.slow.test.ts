import { expect, test } from 'vitest'
import { HOUR_MS } from '../../../../src/base/units.ts'
import { retentionStatus } from '../../../../src/health/status/member/describe-member.ts'
import { overdueWarnings } from '../../../../src/health/status/member/overdue-holders.ts'
import { visibleStatus } from '../../../../src/health/status/member/status-visibility.ts'
import { judgeGroup } from '../../../../src/health/status/verdict/status-verdict.ts'
import { RetentionWorld, SEGMENT_BYTES } from '../../../broker/support/retention-world.ts'
import { half, LONG_TICKS, message } from '../../../support/simulated/sim-broker.ts'
import { up } from '../../../cli/made-up.ts'

const RETENTION_MS = 120_000
const RESERVE_BYTES = 2 * SEGMENT_BYTES

/** Group `g` has finished one message of `t`, and is owed `count` of an eighth of a segment. */
async function start(count: number, retention = {}, more = {}) {
  const world = await RetentionWorld.start({
    ...LONG_TICKS,
    countsOnlyLog: true,
    diskReserveBytes: RESERVE_BYTES,
    retention: { hours: RETENTION_MS / HOUR_MS, awayBytes: 0, ...retention },
    ...more,
  })
  const { sim } = world
  await sim.send('t', ['first'])
  await world.consume()
  for (let at = 0; at < count; at++) await sim.send('t', [`${at}`.padEnd(SEGMENT_BYTES / 8 - 500)])
  const pass = (ms: number) => sim.run(ms, 5_000)
  const verdict = () =>
    judgeGroup({
      group: 'broker-0',
      members: [up(1, { retention: retentionStatus(sim.broker) }), up(2), up(3)],
    })
  const leave = (spareBytes: number) => {
    sim.disk.capacityBytes = sim.disk.usedBytes + 2 * RESERVE_BYTES + spareBytes
    return pass(20_000)
  }
  return { world, sim, pass, verdict, leave }
}

test('a holder is named while the group is healthy, and warned of before it yields', async () => {
  const { world, sim, pass, verdict, leave } = await start(24)
  expect(retentionStatus(sim.broker).overdue).toBeUndefined()
  await pass(RETENTION_MS + 30_000)
  const { overdue } = retentionStatus(sim.broker)
  expect(overdue).toMatchObject({
    holderCount: 1,
    holders: [{ kind: 'subscription', name: 'g', topic: 't', messages: 24, isAbsent: true }],
  })
  expect(overdue.bytes / SEGMENT_BYTES).toBeCloseTo(3, 0)
  expect(overdue.holders[0].idleMs).toBeGreaterThan(RETENTION_MS)
  expect([verdict().verdict, overdueWarnings(sim.broker)]).toEqual(['healthy', []])

  await leave(SEGMENT_BYTES)
  expect(overdueWarnings(sim.broker)).toEqual([
    { code: 'overdue-space', text: expect.stringMatching(/until space is short; absent holders .* lose/) },
  ])
  expect(await world.consume()).toHaveLength(24)
  await pass(20_000)
  expect([retentionStatus(sim.broker).overdue, overdueWarnings(sim.broker)]).toEqual([undefined, []])
})

test('absent holders are warned of before they exceed their part of the size limit', async () => {
  const { sim, pass } = await start(28, { bytes: 8 * SEGMENT_BYTES })
  await pass(RETENTION_MS + 30_000)
  expect(overdueWarnings(sim.broker)).toMatchObject([
    { text: expect.stringMatching(/^retention.bytes leaves/) },
  ])
  expect(sim.admin.describeGroup('g').losses.undelivered).toBe(0)
})

test('a slow holder is warned of before a short disk refuses its topic, and the finding then says why', async () => {
  const { world, sim, pass, verdict, leave } = await start(24)
  const send = () => sim.finish(sim.broker.operations.send(message('t', 'more', '', sim.broker.now())))
  await pass(RETENTION_MS + 30_000)
  await world.ack(await sim.finish(sim.receive({ messagesMax: 1 })))
  await leave(SEGMENT_BYTES)
  expect(overdueWarnings(sim.broker)).toMatchObject([
    { text: expect.stringMatching(/space is short; sends to .* are then refused/) },
  ])
  expect(verdict().findings).toEqual([])
  await leave(-SEGMENT_BYTES / 2)
  await expect(send()).rejects.toMatchObject({ code: 'LIMIT_REACHED' })
  expect(verdict().findings).toMatchObject([
    {
      code: 'kept-quota-exceeded',
      text: expect.stringMatching(
        /"t" are refused: slow readers .* overdue messages, and a disk is short.*"g"/,
      ),
      advice: expect.stringContaining('add disk space'),
    },
  ])
})

test('parked transactions are named while they are overdue, and counted when they are rolled back', async () => {
  const { world, sim, pass } = await start(
    0,
    { hoursMax: (2 * RETENTION_MS) / HOUR_MS },
    {
      relay: { check: async () => true },
      transactions: { checkAfterMs: 1, checkIntervalMs: 100, checksMax: 1 },
    },
  )
  await world.send([half('t', 'open')])
  await pass(RETENTION_MS + 30_000)
  expect(retentionStatus(sim.broker).overdue?.holders).toMatchObject([
    { kind: 'transactions', topic: 't', messages: 1 },
  ])
  await pass(RETENTION_MS)
  const { overdue, rolledBackTransactions } = retentionStatus(sim.broker)
  expect([overdue, rolledBackTransactions]).toEqual([undefined, 1])
})

test('a reader sees the size of every holder, but only the names that it may list', () => {
  const sizes = { messages: 1, bytes: 1, isAbsent: true }
  const holders = ['subscription', 'deadLetters', 'forward', 'mqttSession'].map((kind) => ({
    kind,
    name: 'n',
    topic: 't',
    ...sizes,
  }))
  const retention = {
    losses: null,
    groups: [],
    quotaRefusals: [],
    overdue: { bytes: 1, holderCount: 4, holders },
  }
  const seen = (rights: object) =>
    visibleStatus(up(1, { retention }).status, {
      seesEveryTopic: false,
      seesTopic: () => false,
      seesGroup: () => false,
      ...rights,
    }).retention.overdue.holders.map(({ name = '-', topic = '-', bytes }) => name + topic + bytes)
  expect(seen({})).toEqual(['--1', '--1', '--1', '--1'])
  expect(seen({ seesGroup: () => true })).toEqual(['n-1', 'n-1', '--1', '--1'])
  expect(seen({ seesTopic: () => true })).toEqual(['-t1', '-t1', 'nt1', '-t1'])
  expect(seen({ seesClients: true })).toEqual(['--1', '--1', '--1', 'n-1'])
})
