/** `retention.bytes` on a running broker: the whole directory, the live data, and the pace of senders. */
import { expect, test, vi } from 'vitest'
import { encodeLedgerCommand } from '../../../src/broker/api/ledger.ts'
import { SettingsOperations } from '../../../src/broker/settings/settings-operations.ts'
import { directorySize, sizeLimitWarnings } from '../../../src/health/status/member/directory-size.ts'
import { appendOf } from '../../support/ledger-append.ts'
import {
  delayed,
  LONG_TICKS,
  message,
  requestKey,
  type SimBroker,
} from '../../support/simulated/sim-broker.ts'
import { AmqpWorld, sendOf } from '../../broker/support/amqp-world.ts'
import { MqttWorld, publishOf } from '../../broker/support/mqtt-world.ts'
import { numbered, RetentionWorld, SEGMENT_BYTES } from '../../broker/support/retention-world.ts'

const RETENTION = { hours: 72, bytes: undefined, awayBytes: 0 }
const OPTIONS = { ...LONG_TICKS, retention: RETENTION }
const DAY_MS = 86_400_000
let serial = 0
/** A body that fills one of `parts` parts of a segment. Equal bodies would be dropped as repeats. */
const large = (parts = 4): string => String(++serial).padEnd(SEGMENT_BYTES / parts - 200)

const limitOf = (segments: number) =>
  [{ scope: 'group', name: '', key: 'retention.bytes', value: segments * SEGMENT_BYTES }] as const

async function setLimit(sim: SimBroker, segments: number): Promise<void> {
  await sim.finish(new SettingsOperations(sim.broker).change(requestKey(), limitOf(segments), true))
}

function logSegments({ broker }: SimBroker): number {
  return broker.directory.parts.logBytes / broker.log.retained.span.segmentBytes
}

async function write(sim: SimBroker, topic: string, segments: number): Promise<void> {
  for (let count = 0; count < 4 * segments; count++) await sim.send(topic, [large()])
}

async function setIndex(sim: SimBroker, segments: number): Promise<void> {
  await sim.disk.open('index/run', { create: true })
  sim.disk.edit('index/run', () => new Uint8Array(segments * SEGMENT_BYTES))
  await sim.broker.directory.measure()
}

async function keep(sim: SimBroker, name = 't'): Promise<void> {
  await sim.finish(sim.admin.updateTopic({ name, keepUnconsumed: true }))
}

test('a lower limit is shared with the index as its preview says, and waits for the index to shrink', async () => {
  const { sim } = await RetentionWorld.start(OPTIONS)
  await write(sim, 'fill', 24)
  await setIndex(sim, 8)
  const preview = await sim.finish(new SettingsOperations(sim.broker).preview(limitOf(16)))
  await setLimit(sim, 16)
  await sim.run(120_000, 2_000)
  expect(Math.ceil(logSegments(sim))).toBe(12)
  expect(preview).toMatchObject({ deletedBytes: sim.broker.machine.floor })
  // An index that does not shrink displaces more of the log in the end.
  await setIndex(sim, 6)
  await sim.run(1_300_000, 10_000)
  expect(logSegments(sim)).toBeGreaterThan(8)
  expect(sim.disk.usedBytes).toBeLessThanOrEqual(16 * SEGMENT_BYTES)
  expect(sizeLimitWarnings(sim.broker)).toEqual([])
  expect(directorySize(sim.broker)).toMatchObject({
    indexBytes: 6 * SEGMENT_BYTES,
    limitBytes: 16 * SEGMENT_BYTES,
  })
  await sim.broker.directory.measure()
  const { limitBytes: _, ...parts } = directorySize(sim.broker)
  expect(Object.values(parts).reduce((sum, bytes) => sum + bytes) / sim.disk.usedBytes).toBeCloseTo(1, 2)
  expect(parts.checkpointBytes).toBeGreaterThan(0)
})

test('the log keeps half of the limit beside a larger index, and the member warns', async () => {
  const { sim } = await RetentionWorld.start(OPTIONS)
  await setIndex(sim, 20)
  await write(sim, 'fill', 8)
  await setLimit(sim, 8)
  await sim.run(30_000, 1_000)
  expect(Math.ceil(logSegments(sim))).toBe(4)
  expect(sizeLimitWarnings(sim.broker)).toEqual([expect.stringContaining('stays above retention.bytes')])
})

test('the log does not take the space of an index that is being rebuilt', async () => {
  const { sim } = await RetentionWorld.start(OPTIONS)
  await write(sim, 'fill', 6)
  await setIndex(sim, 2)
  Object.assign(sim.host, { isIndexRebuilding: () => true })
  await setIndex(sim, 0)
  expect(sim.broker.directory.logShare).toBeCloseTo(0.75, 1)
  Object.assign(sim.host, { isIndexRebuilding: () => false })
  await setIndex(sim, 0)
  expect(sim.broker.directory.logShare).toBeGreaterThan(0.95)
})

test.each(['kept', 'delayed'])(
  'a limit of three fifths frees a full disk that is half %s messages',
  async (kind) => {
    const world = await RetentionWorld.start({ ...OPTIONS, diskReserveBytes: 4 * SEGMENT_BYTES })
    const { sim } = world
    sim.disk.capacityBytes = 36 * SEGMENT_BYTES
    await keep(sim)
    await sim.run(2_000, 1_000)
    const dueMs = sim.broker.now() + DAY_MS
    for (let count = 0; count < 64; count++)
      await world.send([kind === 'kept' ? message('t', large()) : delayed('t', large(), dueMs)])
    await expect(write(sim, 'fill', 20)).rejects.toMatchObject({ code: 'DISK_FULL' })
    await setLimit(sim, 21)
    await sim.run(40_000, 250)
    // Copies fill only three quarters of such small segments.
    expect(logSegments(sim)).toBeLessThan(26)
    await write(sim, 'fill', 1)
    expect(kind === 'kept' ? (await world.consume()).length : world.machine.timers.count).toBe(64)
  },
)

test('retention returns to its usual interval with the round that reaches the limit', async () => {
  const { sim, machine } = await RetentionWorld.start(OPTIONS)
  await keep(sim)
  await write(sim, 'fill', 4)
  await write(sim, 't', 2)
  await setLimit(sim, 4)
  while (machine.floor === 0) await sim.run(250, 250)
  const rounds = vi.spyOn(sim.broker.retention, 'deleteExpired')
  await sim.run(8_000, 250)
  expect([logSegments(sim) <= 4, rounds.mock.calls.length]).toEqual([true, 0])
  await sim.run(4_000, 250)
  expect(rounds).toHaveBeenCalledOnce()
})

const SMALL_DATA: Record<string, (world: RetentionWorld) => Promise<void>> = {
  'messages in many queues': async ({ sim }) => {
    await sim.finish(sim.admin.createTopic('wide', 1, 32))
    await keep(sim, 'wide')
    for (let round = 0; round < 9; round++) await sim.send('wide', numbered(`${round}.`, 500))
  },
  timers: async (world) => {
    const dueMs = world.sim.broker.now() + DAY_MS
    for (let round = 0; round < 10; round++)
      await world.send(numbered(`${round}.`, 500).map((body) => delayed('t', body, dueMs)))
  },
  'ledger entries': async ({ sim }) => {
    const { log } = sim.broker
    const retention = { entriesMax: 100_000, bytesMax: 1 << 24, ageMsMax: 0, dropOldest: false }
    await sim.finish(log.propose(encodeLedgerCommand({ type: 'createLedger', name: 'l', retention })))
    const entries = numbered('e', 500)
    for (let round = 0; round < 24; round++) await sim.finish(log.propose(appendOf(1, entries)))
  },
}

test.each(Object.entries(SMALL_DATA))(
  'under a limit far below its small %s, an idle group frees the rest and stops copying',
  async (_, store) => {
    const world = await RetentionWorld.start(OPTIONS)
    const { sim, machine } = world
    await store(world)
    await write(sim, 'fill', 24)
    const { end } = sim.broker.log.retained.span
    await setLimit(sim, 1)
    await sim.run(40_000, 250)
    const { floor } = machine
    await sim.run(25_000, 1_000)
    expect(machine.floor).toBe(floor)
    expect(logSegments(sim)).toBeLessThan(end / SEGMENT_BYTES - 12)
    expect(machine.faults()).toEqual([])
  },
)

/** The following tests use larger segments, because a command of copies can leave half of a small one unused. */
const SCALE = 4

/** Sends a 32nd of a segment every 250 ms, or when the last send was answered. Returns the longest wait and the largest log. */
async function sendFor(sim: SimBroker, ms: number): Promise<{ waitMs: number; segments: number }> {
  const most = { waitMs: 0, segments: 0 }
  for (const endMono = sim.clock.mono() + ms; sim.clock.mono() < endMono;) {
    const startMono = sim.clock.mono()
    await sim.finish(sim.broker.operations.send(message('fill', large(8))), 250)
    most.waitMs = Math.max(most.waitMs, sim.clock.mono() - startMono)
    most.segments = Math.max(most.segments, logSegments(sim))
  }
  return most
}

/** Half of a limit of 24 segments is kept. Reading a message to move it takes `readMs`. */
async function startMoving(readMs: number): Promise<SimBroker> {
  const { sim } = await RetentionWorld.start({
    ...OPTIONS,
    segmentBytes: SCALE * SEGMENT_BYTES,
    logLimits: { recordBytesMax: 400_000, writeBytesMax: 800_000 },
  })
  await keep(sim)
  for (let count = 0; count < 12 * 16; count++) await sim.send('t', [large(16 / SCALE)])
  await write(sim, 'fill', 12 * SCALE)
  await setLimit(sim, 24 * SCALE)
  const { reader } = sim.broker
  const read = reader.message.bind(reader)
  reader.message = async (pointer) => {
    if (readMs > 0) await new Promise<void>((resolve) => sim.clock.timer(readMs, resolve))
    return read(pointer)
  }
  return sim
}

test('senders wait while moving falls behind them, at most a second, and not once it has caught up', async () => {
  const sim = await startMoving(500)
  const { waitMs, segments } = await sendFor(sim, 70_000)
  expect(sizeLimitWarnings(sim.broker)).toEqual([expect.stringContaining('sends are slowed')])
  expect(waitMs).toBe(1_250)
  // Without pacing the sender alone adds 9 segments.
  expect(segments).toBeLessThan(24 + 9)
  await sim.run(300_000, 500)
  expect([sim.broker.pacer.isPacing, logSegments(sim) <= 24]).toEqual([false, true])
})

test('a late floor slows senders long before the log nears its bound', async () => {
  const sim = await startMoving(500)
  while (!sim.broker.pacer.isPacing) await sendFor(sim, 1_000)
  // The excess alone starts delays at three quarters of 9 segments.
  expect(logSegments(sim)).toBeLessThan(24 + 6)
})

test('senders do not wait while moving keeps up', async () => {
  expect((await sendFor(await startMoving(0), 50_000)).waitMs).toBe(250)
})

/** The log when the limit was set, a third of the limit and a segment, one step's copies, and the unused ends of segments. */
const BOUND_SEGMENTS = 25 + 9 + 1 + 1

/** Offers two segments a second without waiting for answers. Returns the largest log and the outcomes. */
async function flood(sim: SimBroker, ms: number): Promise<{ segments: number; outcomes: Set<string> }> {
  const seen = { segments: 0, outcomes: new Set<string>() }
  for (let passedMs = 0; passedMs < ms; passedMs += 250) {
    for (let count = 0; count < 8; count++)
      void outcomeOf(sim.broker.operations.send(message('fill', large(16 / SCALE)))).then((one) =>
        seen.outcomes.add(one),
      )
    await sim.run(250, 250)
    seen.segments = Math.max(seen.segments, logSegments(sim))
  }
  return seen
}

function outcomeOf(sending: Promise<unknown>): Promise<string> {
  return sending.then(
    () => 'stored',
    ({ code, outcome }) => `${code} ${outcome}`,
  )
}

test('pipelined senders cannot take the log past its bound, and are accepted again when moving has caught up', async () => {
  const sim = await startMoving(250)
  const { segments, outcomes } = await flood(sim, 30_000)
  expect(Math.floor(segments)).toBeLessThanOrEqual(BOUND_SEGMENTS)
  expect(outcomes).toEqual(new Set(['stored', 'BUSY none']))
  await sim.run(90_000, 250)
  await write(sim, 'fill', 1)
  expect(sizeLimitWarnings(sim.broker)).toEqual([])
})

test('at the bound, every protocol is refused and consumers go on, until the limit is raised', async () => {
  const sim = await startMoving(0)
  const { classic, operations, retention } = sim.broker
  vi.spyOn(retention, 'deleteExpired').mockResolvedValue()
  await flood(sim, 7_000)
  const [amqp, mqtt] = [AmqpWorld.on(sim), MqttWorld.on(sim, 2)]
  await amqp.setAutoCreate(true)
  const trySenders = async (): Promise<string[]> => [
    await sim.finish(outcomeOf(operations.send(message('fill', large())))),
    await sim.finish(outcomeOf(classic.send({ ...message('fill', large()), queueId: 0 }))),
    ...(await amqp.outcomes(sendOf(await amqp.open(), 'm'))),
    ...(await mqtt.submit(publishOf(await mqtt.connect('c'), 'a', 'm'))),
  ]
  expect(await trySenders()).toEqual([
    'BUSY none',
    'BUSY none',
    expect.stringMatching(/^limit: .*retention.bytes/),
    'diskFull',
  ])
  expect(sizeLimitWarnings(sim.broker)).toEqual([expect.stringContaining('sends are refused')])
  expect(await sim.finish(sim.receive({ messagesMax: 2 }))).toHaveLength(2)
  await setLimit(sim, 48 * SCALE)
  await sim.run(1_000, 250)
  expect(await trySenders()).toEqual(['stored', 'stored', 'done', 'done'])
})

test('a lower limit refuses no sender while the log shrinks to it', async () => {
  const sim = await startMoving(500)
  await setLimit(sim, 64 * SCALE)
  await sim.run(1_000, 250)
  await write(sim, 'fill', 16 * SCALE)
  await setLimit(sim, 24 * SCALE)
  expect((await sendFor(sim, 5_000)).segments).toBeGreaterThan(BOUND_SEGMENTS)
})

test('a limit below the size of a segment slows no sender while there is no segment to delete', async () => {
  const retention = { ...RETENTION, bytes: SEGMENT_BYTES / 16 }
  const { sim } = await RetentionWorld.start({ ...OPTIONS, retention })
  await keep(sim)
  await sim.send('t', [large(64)])
  await sim.run(12_000, 1_000)
  for (let count = 0; count < 15; count++) await sim.send('fill', [large(16)])
  expect([sim.broker.retention.limit.progress.dueFloor, sim.broker.pacer.isPacing]).toEqual([0, false])
})
