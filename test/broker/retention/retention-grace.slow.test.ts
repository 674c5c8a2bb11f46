import { describe, expect, test } from 'vitest'
import { Prng } from '../../../src/base/prng.ts'
import {
  encodeAppend,
  encodeAppendBody,
  encodeLedgerCommand,
} from '../../../src/broker/machine/ledger/index.ts'
import { SettingsOperations } from '../../../src/broker/settings/settings-operations.ts'
import {
  groupRequest,
  LONG_TICKS,
  message,
  requestKey,
  SimBroker,
  type SimBrokerOptions,
} from '../../support/simulated/sim-broker.ts'
import { LiteWorld } from '../support/lite-world.ts'

const MINUTE_MS = 60_000
const HOUR_MS = 60 * MINUTE_MS
const GRACE_MS = 6 * MINUTE_MS
const SEGMENT_BYTES = 1 << 17
const SEGMENT_MESSAGES = 750
const RETENTION = { hours: 1, bytes: undefined, awayBytes: 0, graceHours: GRACE_MS / HOUR_MS }
const OPTIONS: SimBrokerOptions = { ...LONG_TICKS, segmentBytes: SEGMENT_BYTES, retention: RETENTION }

let sent = 0

async function send(sim: SimBroker, topic: string, count: number): Promise<void> {
  for (let at = 0; at < count; at += 50) {
    const some = Array.from({ length: Math.min(50, count - at) }, () => {
      return message(topic, String(++sent).padEnd(100, '.'), '', sim.broker.now())
    })
    await sim.finish(Promise.all(some.map((one) => sim.broker.operations.send(one))))
  }
}

/** Topic `t` holds an unconsumed backlog of more than two segments. */
async function start(options = OPTIONS): Promise<SimBroker> {
  const sim = await SimBroker.start(options)
  await sim.finish(sim.admin.createTopic('t', 0, 1))
  await sim.finish(sim.admin.createGroup(groupRequest('g', 'earliest', 0, 2)))
  await send(sim, 't', 2.5 * SEGMENT_MESSAGES)
  return sim
}

async function outage(sim: SimBroker, ms: number, options = OPTIONS): Promise<SimBroker> {
  sim.crash(new Prng(1))
  sim.clock.advance(ms)
  return SimBroker.start({ ...options, after: sim })
}

function removed(sim: SimBroker, topic = 't'): number {
  return sim.admin.describeTopic(topic).queues[0]?.minOffset ?? Number.NaN
}

/** The first message of the topic stays for `ms`, give or take a round of retention. */
async function expectKeptFor(sim: SimBroker, ms: number, topic = 't'): Promise<void> {
  await sim.run(ms - 15_000, 5_000)
  expect(removed(sim, topic)).toBe(0)
  await sim.run(45_000, 5_000)
  expect(removed(sim, topic)).toBeGreaterThan(0)
  expect(sim.broker.grace.remainingMs).toBe(0)
}

describe('after an outage longer than the retention time', () => {
  test('the backlog stays for the grace period, which is logged and reported', async () => {
    const sim = await outage(await start(), 100 * HOUR_MS)
    expect(sim.broker.grace.remainingMs).toBe(GRACE_MS)
    await expectKeptFor(sim, GRACE_MS)
    const logged = sim.logger.events.filter(({ remainingMs }) => remainingMs !== undefined)
    expect(logged).toMatchObject([{ remainingMs: GRACE_MS }])
  })

  test('a restart neither ends the grace period nor begins it again', async () => {
    const first = await outage(await start(), 100 * HOUR_MS)
    await first.run(GRACE_MS / 2, 1_000)
    await expectKeptFor(await outage(first, 2_000), GRACE_MS / 2)
  })

  test('a second outage does not use the grace period up', async () => {
    const first = await outage(await start(), 100 * HOUR_MS)
    await first.run(2_000, 500)
    await expectKeptFor(await outage(first, GRACE_MS / 2), GRACE_MS)
  })

  test('frequent elections do not prolong the grace period of an idle group', async () => {
    let sim = await outage(await start(), 100 * HOUR_MS)
    for (let led = 0; led < GRACE_MS + MINUTE_MS && removed(sim) === 0; led += 30_000) {
      sim = await outage(sim, 3_000)
      await sim.run(30_000, 1_000)
    }
    expect(removed(sim)).toBeGreaterThan(0)
  })

  test('a shorter configured period takes effect at once', async () => {
    const first = await outage(await start(), 100 * HOUR_MS)
    await first.run(5_000, 500)
    const sim = await outage(first, 0, { ...OPTIONS, retention: { ...RETENTION, graceHours: 0 } })
    await sim.run(15_000, 1_000)
    expect(removed(sim)).toBeGreaterThan(0)
  })

  test.each([
    [72, 24],
    [2, 2],
  ])('a retention time of %i h has a default grace period of %i h', async (hours, graceHours) => {
    const options = { retention: { hours, bytes: undefined, awayBytes: 0 } }
    const sim = await outage(await SimBroker.start(options), 100 * HOUR_MS, options)
    expect(sim.broker.grace.remainingMs).toBe(graceHours * HOUR_MS)
  })

  test('the retention size still limits the log', async () => {
    const options = { ...OPTIONS, retention: { ...RETENTION, bytes: 4 * SEGMENT_BYTES } }
    const sim = await outage(await start(options), 100 * HOUR_MS, options)
    await send(sim, 't', 2 * SEGMENT_MESSAGES)
    await sim.run(15_000, 1_000)
    expect(sim.broker.grace.remainingMs).toBeGreaterThan(0)
    expect(sim.broker.machine.floor).toBe(SEGMENT_BYTES)
  })

  test('dead letters stay for the grace period although the floor passes them for size', async () => {
    const options = { ...OPTIONS, retention: { ...RETENTION, bytes: 4 * SEGMENT_BYTES } }
    const first = await start(options)
    await first.finish(first.admin.createTopic('%DLQ%g', 0, 1))
    await send(first, '%DLQ%g', 3)
    const sim = await outage(first, 100 * HOUR_MS, options)
    await send(sim, 't', 5 * SEGMENT_MESSAGES)
    await sim.run(15_000, 1_000)
    expect(sim.broker.machine.floor).toBeGreaterThanOrEqual(3 * SEGMENT_BYTES)
    expect(removed(sim, '%DLQ%g')).toBe(0)
  })

  test('a ledger keeps its old entries, also when the first entry of the new leader appends to it', async () => {
    const append = (sim: SimBroker) => {
      const body = encodeAppendBody({ expectedLast: null, key: null }, [0, 1], [Buffer.from('x')], 1)
      return sim.finish(sim.broker.log.propose(encodeAppend(1, body)))
    }
    const first = await start()
    const retention = { entriesMax: 10, bytesMax: 1_000, ageMsMax: MINUTE_MS, dropOldest: false }
    const create = encodeLedgerCommand({ type: 'createLedger', name: 'l', retention })
    await first.finish(first.broker.log.propose(create))
    await append(first)
    const sim = await outage(first, 100 * HOUR_MS)
    await append(sim)
    const { ledgers: view } = sim
    await sim.run(GRACE_MS - 15_000, 5_000)
    expect(view.ledger('l')?.firstIndex).toBe(1)
    await sim.run(30_000, 1_000)
    expect(view.ledger('l')?.firstIndex).toBe(3)
  })

  test('a new age limit of a ledger needs consent for what it deletes after the grace period', async () => {
    const first = await start()
    const retention = { entriesMax: 10, bytesMax: 1_000, ageMsMax: 0, dropOldest: false }
    const body = encodeAppendBody({ expectedLast: null, key: null }, [0, 1], [Buffer.from('x')], 1)
    const create = encodeLedgerCommand({ type: 'createLedger', name: 'l', retention })
    for (const command of [create, encodeAppend(1, body)])
      await first.finish(first.broker.log.propose(command))
    const sim = await outage(first, 100 * HOUR_MS)
    const update = async (limits: object, firstIndexMax: number): Promise<unknown> => {
      const command = encodeLedgerCommand({
        type: 'updateLedger',
        name: 'l',
        limits,
        firstIndexMax,
        dryRun: false,
      })
      return (await sim.finish(sim.broker.log.propose(command))).reply.reply
    }
    expect(await update({ ageMsMax: HOUR_MS }, 0)).toMatchObject({ code: 'CONDITION_FAILED' })
    expect(await update({ ageMsMax: HOUR_MS }, 2)).toMatchObject({ deletedEntries: 1 })
    expect(await update({ entriesMax: 20 }, 0)).toMatchObject({ deletedEntries: 0, firstIndex: 1 })
  })

  test('an idle lite topic stays for the grace period', async () => {
    const world = await LiteWorld.start(OPTIONS)
    await world.sync('client', ['chat'])
    await world.sync('client', ['chat'], { action: 'remove' })
    const sim = await outage(world.sim, 10_000 * HOUR_MS)
    await sim.run(GRACE_MS - 15_000, 5_000)
    expect(sim.admin.describeTopic('parent').liteTopicCount).toBe(1)
    await sim.run(2 * MINUTE_MS, 5_000)
    expect(sim.admin.describeTopic('parent').liteTopicCount).toBe(0)
  })

  test('data written at format level 4 gets a recorded grace period', async () => {
    const old = await start({ ...OPTIONS, oldLevel: 4 })
    const first = await outage(old, 100 * HOUR_MS)
    await first.run(15_000, 1_000)
    await expectKeptFor(await outage(first, 0), GRACE_MS - 15_000)
  })
})

test('a shorter outage earns its own length, which protects a topic with a short retention', async () => {
  const first = await start()
  await first.finish(
    first.admin.updateTopic({ name: 't', queueCount: 0, permission: 0, retentionMs: MINUTE_MS }),
  )
  await expectKeptFor(await outage(first, 3 * MINUTE_MS), 3 * MINUTE_MS)
})

test('an ordinary election starts no grace period', async () => {
  const sim = await outage(await start(), 3_000)
  expect(sim.broker.grace.remainingMs).toBe(0)
})

test('a forward step of all clocks is treated as an outage', async () => {
  const sim = await start()
  sim.clock.wallOffsetMs = 100 * HOUR_MS
  await expectKeptFor(sim, GRACE_MS)
})

test('when the clocks are corrected within the grace period, nothing is deleted and the period still ends', async () => {
  const sim = await start()
  sim.clock.wallOffsetMs = 100 * HOUR_MS
  await sim.run(MINUTE_MS, 1_000)
  sim.clock.wallOffsetMs = 0
  await sim.run(GRACE_MS, 5_000)
  expect([removed(sim), sim.broker.grace.remainingMs]).toEqual([0, 0])
  expect(sim.broker.machine.faults()).toEqual([])
})

test('a grace period that is lowered online ends although the log is never idle', async () => {
  const sim = await outage(await start(), 100 * HOUR_MS)
  await sim.run(5_000, 500)
  const changes = [{ scope: 'group', name: '', key: 'retention.graceHours', value: 0 }]
  await sim.finish(new SettingsOperations(sim.broker).change(requestKey(), changes, true))
  for (let sends = 0; sends < 40; sends++) {
    await send(sim, 't', 1)
    await sim.run(500, 500)
  }
  expect(removed(sim)).toBeGreaterThan(0)
})
