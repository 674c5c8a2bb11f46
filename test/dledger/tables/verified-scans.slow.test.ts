/** Rows that are damaged under a running member are never used: it stops and reports `TablesDamaged`. */
import { beforeEach, describe, expect, test } from 'vitest'
import { type Millis, millis } from '../../../src/base/brand.ts'
import { BrokerError } from '../../../src/base/errors.ts'
import type { KvWrite } from '../../../src/base/ports.ts'
import { encodeCommand, readTimer, TIMER_ROWS_END, timerRowKey } from '../../../src/broker/machine/index.ts'
import { TABLE_PAGE, TABLE_TIMER, TABLE_TOPIC } from '../../../src/broker/machine/rows/tables.ts'
import { ALL_ROWS_END, ALL_ROWS_START, type Row } from '../../../src/dledger/snapshot/row-pages.ts'
import { TablesDamaged } from '../../../src/dledger/tables/tables-damaged.ts'
import { EntryReader } from '../../../src/broker/ledger/entry-reader.ts'
import {
  encodeAppend,
  encodeAppendBody,
  encodeLedgerCommand,
} from '../../../src/broker/machine/ledger/index.ts'
import { TABLE_LEDGER_PAGE } from '../../../src/broker/machine/ledger/tables.ts'
import { allRows, recover, startWithTopic } from '../../support/simulated/derived-data.ts'
import { bodyText, delayed, SimBroker } from '../../support/simulated/sim-broker.ts'

const HOUR_MS = 3_600_000

let sim: SimBroker
let failures: unknown[]

beforeEach(async () => {
  failures = []
  sim = await startWithTopic({ failed: (error) => failures.push(error) })
})

const flipLast = (bytes: Uint8Array): Uint8Array =>
  bytes.map((byte, at) => (at === bytes.byteLength - 1 ? byte ^ 0x40 : byte))

type Fault = (row: Row) => KvWrite[]
const FAULTS: [string, Fault][] = [
  ['a changed value', ([key, value]) => [{ key, value: flipLast(value) }]],
  [
    'a changed key',
    ([key, value]) => [
      { key, value: null },
      { key: flipLast(key), value },
    ],
  ],
  ['a missing row', ([key]) => [{ key, value: null }]],
]

async function rowOf(table: number, at = 0): Promise<Row> {
  await sim.run(1_500, 100)
  return (await allRows(sim.kv)).filter(([key]) => key[1] === table).at(at) ?? expect.unreachable()
}

async function sendNumbered(count: number, from = 0): Promise<void> {
  await sim.send(
    't',
    Array.from({ length: count }, (_, n) => `m${from + n}`),
  )
}

/** Five timers in each of three intervals of due time. */
async function sendTimers(): Promise<void> {
  const now = sim.broker.now()
  for (let n = 0; n < 15; n++) {
    await sim.finish(sim.broker.operations.send(delayed('t', `d${n}`, now + (1 + (n % 3)) * HOUR_MS)))
  }
}

function timerScan(dueMs: Millis = millis(0), id = 0): AsyncGenerator<readonly Row[]> {
  return sim.broker.log.scanRows(timerRowKey({ dueMs, id }), TIMER_ROWS_END)
}

async function collect(chunks: AsyncIterable<readonly Row[]>, into: Row[] = []): Promise<Row[]> {
  for await (const rows of chunks) into.push(...rows)
  return into
}

async function expectStopped(read: Promise<unknown>): Promise<void> {
  await expect(sim.finish(read)).rejects.toMatchObject({
    code: expect.stringMatching(/^(CLOSED|NOT_LEADER)$/),
  })
  expect(failures).toEqual([expect.any(TablesDamaged)])
  expect(sim.broker.log.leading).toBe(false)
}

describe.each(FAULTS)('%s', (_, fault) => {
  test('in a queue page skips no message: all are delivered after the rebuild', async () => {
    await sendNumbered(300)
    await sim.kv.batch(fault(await rowOf(TABLE_PAGE)))
    await expectStopped(sim.receive())
    await sim.finish(sim.broker.close())
    await recover(sim)
    sim = await SimBroker.start({ after: sim })
    const bodies: string[] = []
    for (let n = 0; n < 10; n++) bodies.push(...(await sim.finish(sim.receive())).map(bodyText))
    expect(bodies).toEqual(Array.from({ length: 300 }, (_, n) => `m${n}`))
  })

  test('in a ledger page gives no entry', async () => {
    const retention = { entriesMax: 10_000, bytesMax: 1 << 24, ageMsMax: 0, dropOldest: false }
    const { log } = sim.broker
    await sim.finish(log.propose(encodeLedgerCommand({ type: 'createLedger', name: 'l', retention })))
    const places = Array.from({ length: 300 }, (_, n) => [n, 1]).flat()
    const body = encodeAppendBody({ expectedLast: null, key: null }, places, [Buffer.alloc(300)], 300)
    await sim.finish(log.propose(encodeAppend(1, body)))
    await sim.kv.batch(fault(await rowOf(TABLE_LEDGER_PAGE)))
    await expectStopped(new EntryReader(sim.ledgers, log).entries(1, 1, 300, 1 << 20))
  })

  test.each([0, 7, -1])('in timer row %i ends a scan before it passes that due time', async (at) => {
    await sendTimers()
    const row = await rowOf(TABLE_TIMER, at)
    const intact = await collect(timerScan())
    await sim.kv.batch(fault(row))
    const seen: Row[] = []
    await expectStopped(collect(timerScan(), seen))
    for (const one of seen) {
      expect(intact).toContainEqual(one)
      expect(readTimer(...one)?.dueMs).toBeLessThanOrEqual(readTimer(...row)?.dueMs ?? 0)
    }
  })

  test('in any table fails a backup or a checkpoint, which scan a frozen state', async () => {
    await sim.kv.batch(fault(await rowOf(TABLE_TOPIC)))
    const state = await sim.finish(sim.broker.log.snapshots.freeze())
    await expectStopped(collect(state.rows.scan(ALL_ROWS_START, ALL_ROWS_END)))
  })

  test('that nobody reads is found by the scrub', async () => {
    await sim.run(70_000, 1_000)
    expect(failures).toEqual([])
    await sim.kv.batch(fault(await rowOf(TABLE_TOPIC)))
    await sim.run(600_000, 5_000)
    expect(failures).toEqual([expect.any(TablesDamaged)])
  })
})

test('an earlier version of a queue page is damage', async () => {
  await sendNumbered(100)
  const [key, value] = await rowOf(TABLE_PAGE)
  await sendNumbered(100, 100)
  await sim.run(1_500, 100)
  await sim.kv.batch([{ key, value }])
  await expectStopped(sim.receive())
})

test('corruption that the store itself reports is damage', async () => {
  await sendNumbered(300)
  await sim.run(1_500, 100)
  sim.kv.hook = (call) => {
    if (call === 'get') throw new BrokerError('DATA_DAMAGED', 'Corruption: bad block contents')
  }
  await expectStopped(sim.receive())
})

test('a timer row that is missing before the start of a scan is found when the scan leaves its interval', async () => {
  await sendTimers()
  const third = readTimer(...(await rowOf(TABLE_TIMER, 2))) ?? expect.unreachable()
  expect(await collect(timerScan(third.dueMs, third.id))).toHaveLength(13)
  await sim.kv.batch([{ key: (await rowOf(TABLE_TIMER))[0], value: null }])
  await expectStopped(collect(timerScan(third.dueMs, third.id)))
})

test('a timer that ends during a scan is left out and is no damage', async () => {
  await sendTimers()
  const timer = readTimer(...(await rowOf(TABLE_TIMER, 10))) ?? expect.unreachable()
  const scan = timerScan()
  const first = await scan.next()
  const request = new Uint8Array(16).fill(1)
  await sim.finish(sim.broker.log.propose(encodeCommand({ type: 'recall', request, timer })))
  expect(await collect(scan, first.done === true ? [] : [...first.value])).toHaveLength(14)
  expect(failures).toEqual([])
})

test('a row that changes while it is read is read again and is no damage', async () => {
  await sendNumbered(10)
  const [key, before] = await rowOf(TABLE_PAGE)
  await sendNumbered(10, 10)
  // The digest settles the page, so its checksum in memory is ahead of the store.
  sim.broker.machine.digests()
  const row = await sim.finish(sim.broker.log.readRow(key))
  expect(row?.byteLength).toBeGreaterThan(before.byteLength)
  expect(failures).toEqual([])
})
