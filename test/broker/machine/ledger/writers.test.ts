import { readFileSync } from 'node:fs'
import { expect, test } from 'vitest'
import { millis } from '../../../../src/base/brand.ts'
import { LEDGER_CANDIDATES_MAX, LEDGER_LEASE_MS_MAX } from '../../../../src/base/limits.ts'
import { encodeCommand, levelOf } from '../../../../src/broker/machine/index.ts'
import type { Campaign } from '../../../../src/broker/machine/ledger/commands.ts'
import { TABLE_LEDGER_WRITER } from '../../../../src/broker/machine/ledger/tables.ts'
import { FIRST_LEVEL, LEDGER_WRITERS_LEVEL } from '../../../../src/broker/machine/levels.ts'
import { appendOf } from '../../../support/ledger-append.ts'
import { LedgerHarness } from './support/harness.ts'

const FENCED = { code: 'WRITER_FENCED' }
const hex = (bytes: Uint8Array): string => Buffer.from(bytes).toString('hex')

function campaign(candidateId: string, more: Partial<Campaign> = {}): Campaign {
  return { type: 'campaign', name: 'l', candidateId, label: 'host', leaseMs: 2_000, token: 0, ...more }
}

class Case extends LedgerHarness {
  constructor(level = LEDGER_WRITERS_LEVEL) {
    super()
    this.applyAny([encodeCommand({ type: 'activate', level })])
    this.create('l')
  }

  /** The writer's token after a campaign. */
  join(candidateId: string, more: Partial<Campaign> = {}, laterMs = 0): number {
    expect(this.one(campaign(candidateId, more), laterMs).type).toBe('done')
    return this.ledgers.writers.tokenOf('l')
  }
}

test('only the token of the current writer appends and trims, but a repeat gets its first answer', () => {
  const one = new Case()
  const token = one.join('a')
  one.join('b', { leaseMs: 3_000 })
  expect(one.append(1, ['none'])).toMatchObject(FENCED)
  expect(one.append(1, ['higher'], { token: token + 1 })).toMatchObject(FENCED)
  one.append(1, ['a'], { token, key: 'k' }, 1_999)
  one.restart()
  expect(one.append(1, ['late'], { token }, 1)).toMatchObject(FENCED)
  expect(one.one({ type: 'trimLedger', name: 'l', firstIndex: 2, token })).toMatchObject(FENCED)
  expect(one.append(1, ['a'], { token, key: 'k' })).toMatchObject({ firstIndex: 1, repeated: true })
  one.append(1, ['b'], { token: one.join('b') })
  one.append(1, ['free'], {}, 2_000)
  expect(one.texts('l')).toEqual(['a', 'b', 'free'])
})

test('a renewal needs both the id and the token, and joins no queue', () => {
  const one = new Case()
  const token = one.join('a')
  expect(one.one(campaign('b', { token }))).toMatchObject(FENCED)
  expect(one.join('a', { token }, 1_999)).toBe(token)
  expect(one.one(campaign('a', { token }), 2_000)).toMatchObject(FENCED)
  expect(one.ledgers.writers.of('l')).toBeUndefined()
})

test('a recreated ledger elects no writer while the old writer relies on its lease', () => {
  const one = new Case()
  const token = one.join('a')
  one.one({ type: 'deleteLedger', name: 'l' })
  one.restart()
  expect(one.append(one.create('l'), ['late'], { token })).toMatchObject(FENCED)
  expect(one.join('b', {}, 1_999)).toBe(0)
  expect(one.join('b', {}, 1)).toBeGreaterThan(token)
})

test('tokens exceed those of a lost branch, even if log time continues from the backup', () => {
  const [lost, restored] = [new Case(), new Case()]
  const forgotten = lost.join('a', {}, 3_600_000)
  const depose = { type: 'deposeWriters', clusterId: 'c', wallMs: lost.nowMs } as const
  restored.one(depose)
  restored.restart()
  expect(restored.join('b', {}, LEDGER_LEASE_MS_MAX - 1)).toBe(0)
  restored.one(depose)
  expect(restored.join('b', {}, 1)).toBeGreaterThan(forgotten)
})

test('a member that restarted gives out the same tokens when several leases end together', () => {
  const [running, restarted] = [new Case(), new Case()]
  for (const one of [running, restarted]) {
    one.create('k')
    for (const name of ['l', 'k'])
      for (const leaseMs of [2_000, 9_000]) one.join(`${leaseMs}`, { name, leaseMs })
  }
  restarted.drain()
  const rows = [...restarted.table].reverse()
  restarted.table.clear()
  for (const [key, row] of rows) restarted.table.set(key, row)
  restarted.restart()
  for (const one of [running, restarted]) one.one({ type: 'expireLedgers' }, 2_000)
  expect(restarted.digest).toBe(running.digest)
})

test('tokens stay safe integers when the clocks are centuries ahead', () => {
  const one = new Case()
  one.nowMs = millis(Date.UTC(2400, 0))
  const token = one.join('a')
  expect(one.join('b', {}, 2_000) - token).toBe(1)
  one.restart()
})

test('a full queue refuses a new candidate, and renews the others', () => {
  const one = new Case()
  for (let at = 0; at < LEDGER_CANDIDATES_MAX; at++) one.join(`${at}`, { label: 'x'.repeat(256) })
  expect(one.one(campaign('new'))).toMatchObject({ code: 'LIMIT_REACHED' })
  one.join('7')
  one.restart()
})

test.each([
  [{ candidateId: '' }, /candidate id/],
  [{ candidateId: 'é'.repeat(33) }, /candidate id/],
  [{ label: 'x'.repeat(257) }, /label/],
  [{ leaseMs: 1_999 }, /lease/],
  [{ leaseMs: 60_001 }, /lease/],
])('a campaign beyond limit %# is refused', (more, cause) => {
  const reply = new Case().one(campaign('a', more))
  expect(reply).toMatchObject({ code: 'BAD_REQUEST', message: expect.stringMatching(cause) })
})

test('only an append with a token needs the level, and below it not even a repeat is answered', () => {
  expect([0, 1].map((token) => levelOf(appendOf(1, ['a'], { token })))).toEqual([
    FIRST_LEVEL,
    LEDGER_WRITERS_LEVEL,
  ])
  const one = new Case(LEDGER_WRITERS_LEVEL - 1)
  one.append(1, ['a'], { key: 'k' })
  expect(one.append(1, ['a'], { key: 'k', token: 1 })).toMatchObject({ code: 'BAD_REQUEST' })
})

test('the rows of elections and an append with a token keep their bytes', () => {
  const one = new Case()
  one.one({ type: 'deposeWriters', clusterId: 'c', wallMs: one.nowMs })
  const token = one.join('a', {}, LEDGER_LEASE_MS_MAX)
  one.join('b')
  one.restart()
  const rows = [...one.table.values()].filter(({ key }) => key[1] === TABLE_LEDGER_WRITER)
  const written = {
    append: hex(Buffer.concat(appendOf(1, ['a'], { token }).chunks)),
    rows: rows.map(({ key, value }) => [hex(key), hex(value)]),
  }
  const fixture = new URL('../../../formats/ledger-writers-1.json', import.meta.url)
  expect(written).toEqual(JSON.parse(readFileSync(fixture, 'utf8')))
})
