/** Concurrent uploads, damaged rows, leases and limits in the ledger machine. */
import { crc32 } from 'node:zlib'
import { expect, test } from 'vitest'
import { LEDGER_LEASE_MS_MAX, LEDGER_LEASE_MS_MIN } from '../../../../src/base/limits.ts'
import { bypassesQuota } from '../../../../src/broker/ledger/snapshot-quota.ts'
import { encodeCommand } from '../../../../src/broker/machine/index.ts'
import { TABLE_LEDGER } from '../../../../src/broker/machine/ledger/tables.ts'
import { NEWEST_LEVEL } from '../../../../src/broker/machine/levels.ts'
import { LedgerHarness, loadAny } from './support/harness.ts'

const CHUNK = {
  type: 'saveSnapshot',
  ledgerId: 1,
  appendedAtMs: 7,
  offset: 0,
  token: 0,
  data: Buffer.from('abc'),
} as const
const CAMPAIGN = {
  type: 'campaign',
  name: 'l',
  candidateId: 'a',
  label: '',
  leaseMs: LEDGER_LEASE_MS_MAX,
  token: 0,
} as const
const begin = (index: number) => ({ ...CHUNK, index, uploadId: `u${index}`, checksum: undefined })
const save = (index: number) => ({ ...begin(index), checksum: crc32('abc') })

function start(retention = {}): LedgerHarness {
  const harness = new LedgerHarness()
  harness.applyAny([encodeCommand({ type: 'activate', level: NEWEST_LEVEL })])
  harness.append(harness.create('l', retention), Array(20).fill('e'))
  return harness
}

test('only the largest upload may exceed the quota, and none while a replaced snapshot is held', () => {
  const harness = start()
  const bypasses = (chunk) => bypassesQuota(harness.ledgers, harness.ledgers.ledger('l'), chunk)
  harness.one(begin(1))
  expect([{ ...begin(1), offset: 3 }, begin(2)].map(bypasses)).toEqual([true, false])
  harness.one(save(2))
  expect(bypasses(begin(4))).toBe(true)
  harness.one({ type: 'holdSnapshot', name: 'l', index: 0 })
  harness.one(save(3))
  expect(bypasses(begin(4))).toBe(false)
})

test('a completed snapshot ends the older uploads and keeps the newer ones', () => {
  const harness = start()
  for (const command of [begin(1), begin(3), save(2)]) harness.one(command)
  expect(harness.ledgers.ledger('l')?.uploads.map(({ index }) => index)).toEqual([3])
})

test.each([
  ['ledger', 1],
  ['chunks', 2],
])('a snapshot without the row of its %s is reported as damage', (_, id) => {
  const harness = start()
  harness.one(save(1))
  harness.drain()
  const rows = [...harness.table.values()].filter(({ key }) => key[1] !== TABLE_LEDGER || key.at(-1) !== id)
  expect(loadAny(rows).problems.join()).toContain('a snapshot lacks its ledger or its chunks')
})

test('an update that deletes entries marks the ledger as changed for its readers', () => {
  const harness = start({ dropOldest: true })
  harness.ledgers.takeChanged()
  harness.one({
    type: 'updateLedger',
    name: 'l',
    limits: { entriesMax: 1 },
    firstIndexMax: 20,
    dryRun: false,
  })
  expect(harness.ledgers.ledger('l')?.firstIndex).toBe(20)
  expect([...harness.ledgers.takeChanged()]).toEqual([1])
})

test('a candidate that wins when a closed election opens is still the writer after a restart', () => {
  const harness = start()
  harness.one({ type: 'deposeWriters', clusterId: 'c', wallMs: harness.nowMs })
  harness.one(CAMPAIGN, LEDGER_LEASE_MS_MAX - 1)
  harness.drain()
  expect(harness.ledgers.writers.tokenOf('l')).toBe(0)
  harness.one({ type: 'expireLedgers' }, 1)
  harness.restart()
  expect(harness.ledgers.writers.tokenOf('l')).toBeGreaterThan(0)
})

test('a renewal extends a lease and never shortens it', () => {
  const harness = start()
  harness.one({ ...CAMPAIGN, leaseMs: LEDGER_LEASE_MS_MIN })
  const token = harness.ledgers.writers.tokenOf('l')
  for (const leaseMs of [LEDGER_LEASE_MS_MAX, LEDGER_LEASE_MS_MIN])
    harness.one({ ...CAMPAIGN, token, leaseMs })
  expect(harness.append(1, ['a'], { token }, LEDGER_LEASE_MS_MAX - 1)).toMatchObject({ firstIndex: 21 })
  expect(harness.append(1, ['b'], { token }, 1)).toMatchObject({ code: 'WRITER_FENCED' })
})
