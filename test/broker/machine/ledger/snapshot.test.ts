/** The limits and the rows of snapshots. The simulator checks their promises (`test/sim/workloads/ledger/ledger-snapshot-oracle.ts`). */
import { readFileSync } from 'node:fs'
import { crc32 } from 'node:zlib'
import { expect, test } from 'vitest'
import {
  LEDGER_SNAPSHOT_HOLD_MS_MAX,
  LEDGER_SNAPSHOTS_MAX,
  LEDGER_UPLOADS_MAX,
} from '../../../../src/base/limits.ts'
import { encodeCommand } from '../../../../src/broker/machine/index.ts'
import { LEDGER_SNAPSHOTS_LEVEL } from '../../../../src/broker/machine/levels.ts'
import { LedgerHarness, loadAny } from './support/harness.ts'

const FIXTURE = new URL('../../../formats/ledger-snapshots-1.json', import.meta.url)
const CHUNK = {
  type: 'saveSnapshot',
  ledgerId: 1,
  appendedAtMs: 7,
  offset: 0,
  token: 0,
  data: Buffer.from('abc'),
} as const
const begin = (index: number) => ({ ...CHUNK, index, uploadId: `u${index}`, checksum: undefined })
const save = (index: number) => ({ ...begin(index), checksum: crc32('abc') })
const hold = (index = 0) => ({ type: 'holdSnapshot', name: 'l', index }) as const
const resize = (bytesMax: number) =>
  ({ type: 'updateLedger', name: 'l', limits: { bytesMax }, firstIndexMax: 0, dryRun: false }) as const

function start(retention = {}): LedgerHarness {
  const harness = new LedgerHarness()
  harness.applyAny([encodeCommand({ type: 'activate', level: LEDGER_SNAPSHOTS_LEVEL })])
  harness.append(harness.create('l', retention), Array(20).fill('e'))
  return harness
}

/** A sealed page, a held snapshot, the newest snapshot and an upload. */
function withEveryRow(): LedgerHarness {
  const harness = start()
  for (const command of [resize(1_000), save(1), hold(), save(2), begin(3)]) harness.one(command)
  harness.restart()
  return harness
}

test('an evicted page does not grow again under a larger limit', () => {
  const harness = start({ bytesMax: 160 })
  harness.one(resize(1 << 30))
  harness.drain()
  expect(harness.append(1, ['f'])).toMatchObject({ firstIndex: 21 })
  harness.restart()
  expect(harness.texts('l').slice(-2)).toEqual(['e', 'f'])
})

test('a creation can be repeated after updates, with the first retention or the current one', () => {
  const harness = start({ bytesMax: 160 })
  const { retention } = harness.ledgers.ledger('l')
  for (const bytesMax of [200, 300]) {
    harness.one(resize(bytesMax))
    harness.restart()
  }
  const create = (bytesMax: number): string =>
    harness.one({ type: 'createLedger', name: 'l', retention: { ...retention, bytesMax } }).type
  expect([300, 200, 160].map(create)).toEqual(['created', 'refused', 'created'])
  expect(harness.ledgers.ledger('l')?.retention.bytesMax).toBe(300)
})

test('a reader holds a replaced snapshot for a bounded time', () => {
  const harness = withEveryRow()
  const trim = { type: 'trimLedger', name: 'l', firstIndex: 3 } as const
  for (let ms = 20_000; ms < LEDGER_SNAPSHOT_HOLD_MS_MAX; ms += 20_000) {
    harness.one(hold(1), 20_000)
    expect(harness.one(trim)).toMatchObject({ firstIndex: 2 })
  }
  expect(harness.one(hold(1), 20_000)).toMatchObject({ code: 'SNAPSHOT_NOT_FOUND' })
  expect(harness.one(trim)).toMatchObject({ firstIndex: 3 })
})

test('uploads and held snapshots are bounded, until their leases end', () => {
  const harness = start()
  for (let n = 1; n <= LEDGER_UPLOADS_MAX; n++) harness.one(begin(n))
  expect(harness.one(begin(9))).toMatchObject({ code: 'LIMIT_REACHED' })
  harness.one({ type: 'expireLedgers' }, 60_000)
  for (let n = 1; n <= LEDGER_SNAPSHOTS_MAX; n++)
    for (const command of [save(n), hold()]) harness.one(command)
  expect(harness.one(save(20))).toMatchObject({ code: 'LIMIT_REACHED' })
  expect(harness.one(save(20), 30_000)).toMatchObject({ type: 'done' })
})

test('old entries that a snapshot needs do not keep the sweeper busy', () => {
  const harness = start({ ageMsMax: 1_000 })
  harness.one(save(5))
  harness.one({ type: 'expireLedgers' }, 2_000)
  expect(harness.ledgers.ledger('l')?.firstIndex).toBe(6)
  expect(harness.ledgers.isExpiryDue(harness.machine.now)).toBe(false)
})

test('deleting a ledger deletes its snapshots and uploads', () => {
  const harness = withEveryRow()
  expect(harness.ledgers.counts).toMatchObject({ ledgers: 1, ledgerPages: 4 })
  harness.one({ type: 'deleteLedger', name: 'l' })
  harness.restart()
  expect([harness.ledgers.retainedBytes, harness.ledgers.neededFrom()]).toEqual([0, undefined])
})

test('the rows of version 1 load, and are still written', () => {
  const hex = (bytes: Uint8Array | null): string => Buffer.from(bytes ?? []).toString('hex')
  const written = [...withEveryRow().table.values()].map(({ key, value }) => [hex(key), hex(value)])
  const rows: [string, string][] = JSON.parse(readFileSync(FIXTURE, 'utf8'))
  expect(written).toEqual(rows)
  const { ledgers, problems } = loadAny(
    rows.map(([key, value]) => ({ key: Buffer.from(key, 'hex'), value: Buffer.from(value, 'hex') })),
  )
  expect(problems).toEqual([])
  expect(ledgers.ledger('l')).toMatchObject({
    sealedEnd: 21,
    snapshots: [{ index: 1 }, { index: 2, checksum: crc32('abc') }],
    uploads: [{ index: 3 }],
  })
})

test('a discard also deletes a replaced snapshot that a reader holds', () => {
  const harness = withEveryRow()
  const { index, savedAtMs } = harness.ledgers.ledger('l').snapshot
  harness.one({ type: 'discardSnapshot', name: 'l', index, savedAtMs, token: 0, allowLoss: false })
  harness.restart()
  expect(harness.one(hold())).toMatchObject({ type: 'done' })
  expect(harness.one(hold(1))).toMatchObject({ code: 'SNAPSHOT_NOT_FOUND' })
})
