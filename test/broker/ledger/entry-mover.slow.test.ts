import { expect, test } from 'vitest'
import { Prng } from '../../../src/base/prng.ts'
import { BLOCK_BYTES } from '../../../src/base/limits.ts'
import { EntryMover } from '../../../src/broker/ledger/entry-mover.ts'
import { EntryReader, type ReadableLog } from '../../../src/broker/ledger/entry-reader.ts'
import {
  encodeAppend,
  encodeAppendBody,
  encodeLedgerCommand,
} from '../../../src/broker/machine/ledger/index.ts'
import { LONG_TICKS, SimBroker } from '../../support/simulated/sim-broker.ts'

const SEGMENT_BYTES = 1 << 17
/** Messages of a segment, more or less. */
const SEGMENT_MESSAGES = 600
const HOUR_MS = 3_600_000
const BY_SIZE = { hours: 1_000, bytes: 4 * SEGMENT_BYTES, awayBytes: 0 }
const BY_TIME = { hours: 1, bytes: undefined, awayBytes: 0 }
const KEPT = { entriesMax: 10_000, bytesMax: 1 << 18, ageMsMax: 0, dropOldest: false }

async function start(retention: typeof BY_SIZE | typeof BY_TIME): Promise<SimBroker> {
  const ticks = retention === BY_SIZE ? {} : LONG_TICKS
  const sim = await SimBroker.start({ ...ticks, segmentBytes: SEGMENT_BYTES, retention })
  await sim.finish(sim.admin.createTopic('t', 0, 1))
  const create = encodeLedgerCommand({ type: 'createLedger', name: 'l', retention: KEPT })
  await sim.finish(sim.broker.log.propose(create))
  return sim
}

async function append(sim: SimBroker, texts: readonly string[]): Promise<void> {
  const places: number[] = []
  let at = 0
  for (const text of texts) {
    places.push(at, text.length)
    at += text.length
  }
  const body = encodeAppendBody({ expectedLast: null, key: null }, places, [Buffer.from(texts.join(''))], at)
  await sim.finish(sim.broker.log.propose(encodeAppend(1, body)))
}

let messages = 0

/** Fills the log with messages of topics. They differ, because a duplicate would not enter the log. */
async function send(sim: SimBroker, segments: number): Promise<void> {
  for (let sent = 0; sent < segments * SEGMENT_MESSAGES; sent += 20) {
    await sim.send(
      't',
      Array.from({ length: 20 }, () => String(messages++).padEnd(103, 'm')),
    )
  }
}

async function texts(sim: SimBroker, log: ReadableLog = sim.broker.log, from = 1): Promise<string[]> {
  const reader = new EntryReader(sim.ledgers, log)
  const found: string[] = []
  const last = (sim.ledgers.ledger('l')?.nextIndex ?? 1) - 1
  while (from + found.length <= last) {
    const entries = await sim.finish(reader.entries(1, from + found.length, last, 1 << 20))
    found.push(...entries.map(({ body }) => Buffer.from(body).toString()))
  }
  return found
}

function numbered(count: number, from = 0): string[] {
  return Array.from({ length: count }, (_, n) => `entry ${from + n}`.padEnd(100, '.'))
}

test('a log with old entries of a ledger stays within the retention size, and the entries are there', async () => {
  const sim = await start(BY_SIZE)
  for (let at = 0; at < 1_800; at += 100) await append(sim, numbered(100, at))
  for (let round = 0; round < 4; round++) {
    await send(sim, 3)
    await sim.run(30_000, 500)
    const { end } = sim.broker.log.retained.span
    expect(end - sim.broker.machine.floor).toBeLessThanOrEqual(BY_SIZE.bytes)
  }
  expect(sim.broker.log.retained.span.start).toBe(sim.broker.machine.floor)
  expect(await texts(sim)).toEqual(numbered(1_800))
  expect(sim.broker.machine.faults()).toEqual([])
})

test('the log ends with a block after each large append, and the zeros for that are in no entry', async () => {
  const sim = await start(BY_TIME)
  for (const from of [0, 400]) {
    await append(sim, numbered(400, from))
    expect(sim.broker.log.retained.span.end % BLOCK_BYTES).toBe(0)
  }
  expect(await texts(sim)).toEqual(numbered(800))
})

test('an idle group writes its ledgers again once in a retention time, not in each round', async () => {
  const sim = await start(BY_TIME)
  await append(sim, numbered(100))
  await send(sim, 3)
  await sim.run(1.1 * HOUR_MS, 20_000)
  const { end } = sim.broker.log.retained.span
  expect(sim.broker.machine.floor).toBeGreaterThanOrEqual(SEGMENT_BYTES)
  await sim.run(0.8 * HOUR_MS, 20_000)
  expect(sim.broker.log.retained.span.end - end).toBeLessThan(5_000)
  expect(await texts(sim)).toEqual(numbered(100))
})

test('a reader whose entries are moved up and deleted under it finds them at their new place', async () => {
  const sim = await start(BY_SIZE)
  await append(sim, numbered(300))
  await send(sim, 2)
  const { log } = sim.broker
  let reads = 0
  // As with a log of which nothing is in memory.
  const uncached: ReadableLog = {
    bytes: {
      cached: () => undefined,
      read: async (position, size) => {
        if (reads++ === 150) {
          await send(sim, 4)
          await sim.run(20_000, 500)
          expect(log.retained.span.start).toBeGreaterThan(position)
        }
        if (position < log.retained.span.start) throw sim.log.start.gone(`position ${position}`)
        return log.bytes.read(position, size)
      },
    },
    cachedRow: (key) => log.cachedRow(key),
    readRow: (key) => log.readRow(key),
  }
  expect(await texts(sim, uncached)).toEqual(numbered(300))
  expect(reads).toBeGreaterThan(300)
})

test('after power cuts while segments go a ledger holds everything that it acknowledged', async () => {
  for (let seed = 1; seed <= 4; seed++) {
    const prng = new Prng(seed)
    let sim = await start(BY_SIZE)
    let sent = 0
    for (let round = 0; round < 4; round++) {
      for (let i = 0; i < 3; i++) {
        await append(sim, numbered(50, sent))
        sent += 50
        await send(sim, 1)
      }
      await sim.run(prng.below(25_000), 500)
      sim.crash(prng)
      sim = await SimBroker.start({ segmentBytes: SEGMENT_BYTES, retention: BY_SIZE, after: sim })
    }
    await sim.run(30_000, 500)
    expect(sim.broker.machine.floor).toBeGreaterThan(2 * SEGMENT_BYTES)
    expect(sim.broker.machine.faults()).toEqual([])
    expect(await texts(sim)).toEqual(numbered(sent))
  }
})

test('a move that is not committed leaves the cached pages of the ledger unchanged', async () => {
  const sim = await start(BY_TIME)
  await append(sim, numbered(600))
  await sim.run(5_000, 500)
  // LevelDB returns a `Buffer`, whose `slice` does not copy.
  const get = sim.kv.get.bind(sim.kv)
  sim.kv.get = async (key) => {
    const row = await get(key)
    return row && Buffer.from(row)
  }
  const { log } = sim.broker
  log.propose = () => Promise.reject(new Error('leadership was lost'))
  const mover = new EntryMover({ view: sim.ledgers, log, clock: sim.clock })
  await expect(sim.finish(mover.moveAbove(log.retained.span.end))).rejects.toThrow('leadership was lost')
  const [first] = await sim.finish(new EntryReader(sim.ledgers, log).entries(1, 1, 1, 1))
  expect(first && Buffer.from(first.body).toString()).toBe(numbered(1)[0])
})
