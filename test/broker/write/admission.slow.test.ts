import { afterEach, describe, expect, test, vi } from 'vitest'
import { nodeId } from '../../../src/base/brand.ts'
import { GIB, MIB } from '../../../src/base/units.ts'
import { TOPIC_TYPE_MIXED } from '../../../src/broker/machine/index.ts'
import { WRITE_CHECKS, type WriteCheck, type WriteSource } from '../../../src/broker/write/write-checks.ts'
import { GroupMemory } from '../../../src/member/memory/group-memory.ts'
import { ManualClock, QuietLogger } from '../../support/simulated/manual-clock.ts'
import { delayed, message, SimBroker } from '../../support/simulated/sim-broker.ts'
import { textOf } from '../../support/tree.ts'
import { REFERENCE_PATH, withCurrentTables } from './reference.ts'
import { TOPIC, WRITERS } from './writers.ts'

const RESERVE_BYTES = 64 * MIB
const EXCESS_BYTES_MAX = 100 * MIB
const SOURCES = Object.keys(WRITE_CHECKS) as WriteSource[]

let sim: SimBroker
let memory: GroupMemory
let isExhausted: boolean

afterEach(() => void vi.restoreAllMocks())

async function start(): Promise<void> {
  isExhausted = false
  memory = new GroupMemory({
    ownId: nodeId(1),
    own: () => ({ limitBytes: GIB / 2, isExhausted }),
    peers: () => [],
    ask: () => Promise.reject(new Error('there is no other member')),
    setInFlightCapacity: () => undefined,
    clock: new ManualClock(),
    logger: new QuietLogger(),
  })
  sim = await SimBroker.start({ memory, diskReserveBytes: RESERVE_BYTES })
  sim.disk.capacityBytes = GIB
  await sim.run(2_000, 100)
  await sim.finish(sim.admin.createTopic(TOPIC, TOPIC_TYPE_MIXED, 1))
}

/** Makes the pacer see a log that has this share of the largest excess. */
async function exceedLimit(share: number): Promise<void> {
  const { limit } = sim.broker.retention
  const progress = { ...limit.progress, allowedBytes: 0, excessBytesMax: EXCESS_BYTES_MAX }
  vi.spyOn(limit, 'progress', 'get').mockReturnValue(progress)
  const logBytes = vi.spyOn(limit, 'logBytes', 'get').mockReturnValue(0)
  await sim.run(1_000, 100)
  logBytes.mockReturnValue(share * EXCESS_BYTES_MAX)
}

/** Charges a topic with this share of the quota, and prevents the measurement that would correct it. */
async function charge(topic: string, share: number): Promise<void> {
  const { room, machine } = sim.broker
  await sim.finish(room.kept.measure())
  vi.spyOn(room.kept, 'measure').mockResolvedValue()
  expect(room.account.overruns.size).toBe(0)
  room.kept.add(machine.topic(topic)?.id ?? 0, share * room.quotaBytes)
}

/** Each brings one guard into the state in which it refuses or delays. */
const SHORTAGES: Readonly<Record<WriteCheck, () => unknown>> = {
  diskSpace() {
    sim.disk.capacityBytes = RESERVE_BYTES
    return sim.finish(sim.broker.diskGuard.currentSpace())
  },
  logBound: () => exceedLimit(1),
  memory: () => (isExhausted = true),
  keptBytes: () => charge(TOPIC, 0.99),
  dueTime: () => vi.spyOn(sim.broker.time, 'dueTime').mockImplementation(() => sim.broker.now() - 3_600_000),
  async pendingBytes() {
    await sim.finish(sim.admin.createTopic('other', TOPIC_TYPE_MIXED, 1))
    await charge('other', 1)
  },
  pacing: () => exceedLimit(0.99),
}

/** The outcome for a source to which the check applies. The second alternative is the refusal of MQTT. */
const OUTCOMES: Readonly<Record<WriteCheck, RegExp>> = {
  diskSpace: /the leader's disk has|diskFull/,
  logBound: /too far above retention.bytes|diskFull/,
  memory: /near its memory limit|memoryExhausted/,
  keptBytes: /topic t keeps|retentionLimit/,
  dueTime: /would be delivered early/,
  pendingBytes: /more than half of the retention size|retentionLimit/,
  pacing: /^slowed$/,
}

async function outcomeOf(source: WriteSource, ...checks: WriteCheck[]): Promise<string> {
  await start()
  const write = await WRITERS[source](sim)
  for (const check of checks) await SHORTAGES[check]()
  const startedMono = sim.clock.mono()
  const outcome = write(checks.includes('dueTime') || checks.includes('pendingBytes')).then(
    () => (sim.clock.mono() - startedMono > 900 ? 'slowed' : 'stored'),
    (error: Error) => error.message,
  )
  return sim.finish(outcome, 50)
}

describe.each(SOURCES)('the caller of %s', (source) => {
  test.each(Object.keys(SHORTAGES) as WriteCheck[])('follows the table for %s', async (check) => {
    const cell = WRITE_CHECKS[source][check]
    const isExempt = cell !== 'applies' && cell.type === 'exempt'
    expect(await outcomeOf(source, check)).toMatch(isExempt ? /^stored$/ : OUTCOMES[check])
  })

  test('names its own source', async () => {
    await start()
    const write = await WRITERS[source](sim)
    const methods = [
      'admit',
      'admitEntries',
      'shortage',
      'tryKeep',
      'admitDelayed',
      'tryHold',
      'pace',
    ] as const
    const spies = methods.map((method) => vi.spyOn(sim.broker.admission, method))
    await sim.finish(write(true))
    expect(new Set(spies.flatMap(({ mock }) => mock.calls.map(([named]) => named)))).toEqual(
      new Set([source]),
    )
  })
})

test.each([
  ['send', ['memory', 'logBound', 'diskSpace'], 'diskSpace'],
  ['amqpSend', ['memory', 'logBound'], 'logBound'],
  ['ledgerAppend', ['memory', 'logBound'], 'memory'],
  ['restore', ['diskSpace', 'logBound'], 'logBound'],
] as const)('%s with the shortages %j reports %s', async (source, checks, first) => {
  expect(await outcomeOf(source, ...checks)).toMatch(OUTCOMES[first])
})

test('a full disk refuses a send before its topic is looked up', async () => {
  await start()
  await SHORTAGES.diskSpace()
  const request = { ...message('unknown', 'm'), queueId: 0 }
  for (const path of [sim.broker.operations, sim.broker.classic])
    await expect(sim.finish(path.send(request))).rejects.toMatchObject({ code: 'DISK_FULL', outcome: 'none' })
})

test('a repeat gets the result of its original while memory is exhausted', async () => {
  await start()
  await sim.send(TOPIC, ['m'])
  isExhausted = true
  expect(await sim.finish(sim.broker.operations.send(message(TOPIC, 'm')))).toMatchObject([
    { repeated: true },
  ])
})

test('an ordinary write is proposed before `admit` returns, and a delayed one after the check of the clocks', async () => {
  await start()
  const { admission, machine } = sim.broker
  const proposed = Promise.resolve()
  const propose = vi.fn(() => proposed)
  expect(admission.admit('send', machine.topic(TOPIC), message(TOPIC, 'm'), propose)).toBe(proposed)
  const admitted = admission.admit('send', machine.topic(TOPIC), delayed(TOPIC, 'm', 1), propose)
  expect(propose).toHaveBeenCalledTimes(1)
  await admitted
  expect(propose).toHaveBeenCalledTimes(2)
})

test('`admitEntries` checks the share only for a source to which the table applies it', async () => {
  await start()
  await SHORTAGES.pendingBytes()
  const ledger = { bytes: 0, entries: 0, snapshots: [], uploads: [] }
  const admit = (source: WriteSource): Promise<string> =>
    sim.broker.admission.admitEntries(source, ledger, 1, async () => 'stored')
  await expect(admit('ledgerAppend')).rejects.toThrow(OUTCOMES.pendingBytes)
  expect(await admit('forward')).toBe('stored')
})

test('`admitDelayed` checks the due time only for a source to which the table applies it', async () => {
  await start()
  await SHORTAGES.dueTime()
  const { messages, bytes } = delayed(TOPIC, 'm', sim.broker.now() - 1_000)
  const admit = (source: WriteSource): Promise<void> =>
    sim.broker.admission.admitDelayed(source, [], messages, { timers: 1, bytes })
  await expect(admit('amqpSend')).rejects.toThrow(OUTCOMES.dueTime)
  await expect(admit('sendBack')).resolves.toBeUndefined()
})

test('the manual has the current table', () => {
  const page = textOf(REFERENCE_PATH)
  expect(withCurrentTables(page), 'run: npm run generate').toBe(page)
})
