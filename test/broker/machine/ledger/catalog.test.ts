import { expect, test } from 'vitest'
import { ledgerIndex, millis } from '../../../../src/base/brand.ts'
import { BULK_STEP_COST_MAX } from '../../../../src/base/limits.ts'
import { encodeCommand } from '../../../../src/broker/machine/codec/command-encode.ts'
import { BULK_LEVEL, COUNTER_LIMITS_LEVEL } from '../../../../src/broker/machine/levels.ts'
import { RowTracker } from '../../../../src/broker/machine/rows/rows.ts'
import { createLedger } from '../../../../src/broker/machine/ledger/catalog.ts'
import type { Ledger } from '../../../../src/broker/machine/ledger/ledger.ts'
import { LedgerState } from '../../../../src/broker/machine/ledger/state.ts'
import { KEEP_ALL, LedgerHarness } from './support/harness.ts'

test.each([
  [BULK_LEVEL - 1, 0],
  [BULK_LEVEL, 2],
])('at level %d one expiry leaves %d large ledgers to the next', (level, left) => {
  const harness = new LedgerHarness()
  harness.applyAny([encodeCommand({ type: 'activate', level })])
  const pages = BULK_STEP_COST_MAX / 4
  for (let n = 0; n < 6; n++) {
    const ledger = harness.ledgers.ledgerById(harness.create(`l${n}`, { bytesMax: 16, ageMsMax: 1_000 }))
    // In a ledger of 16 bytes, every byte is a page.
    for (let page = 0; page < pages; page++) (ledger as Ledger).append(1, 1, millis(harness.nowMs))
  }
  const holding = (): number => [...harness.ledgers.ledgers()].filter(({ entries }) => entries > 0).length
  harness.one({ type: 'expireLedgers' }, 1_000)
  expect(holding()).toBe(left)
  harness.one({ type: 'expireLedgers' })
  expect(holding()).toBe(0)
})

test.each([2 ** 31, 2 ** 32])('indexes and byte counts of a ledger cross %d', (boundary) => {
  const harness = new LedgerHarness()
  const id = harness.create('old')
  const start = ledgerIndex(boundary - 2)
  Object.assign(harness.ledgers.ledgerById(id) ?? {}, {
    firstIndex: start,
    nextIndex: start,
    bytesEnd: start,
  })
  const texts = ['a', 'b', 'c', 'd']
  for (const [at, text] of texts.entries()) {
    const expected = { type: 'appended', firstIndex: start + at }
    expect(harness.append(id, [text], { key: text })).toMatchObject(expected)
    harness.restart()
    expect(harness.append(id, [text], { key: text })).toMatchObject(expected)
  }
  harness.one({ type: 'trimLedger', name: 'old', firstIndex: ledgerIndex(boundary) })
  expect(harness.texts('old')).toEqual(['c', 'd'])
})

test('ledger ids are refused before they wrap', () => {
  const state = new LedgerState(new RowTracker(), 256)
  state.level = COUNTER_LIMITS_LEVEL
  state.meta.nextId = 2 ** 32 - 2
  const create = (name: string) => createLedger(state, { type: 'createLedger', name, retention: KEEP_ALL })
  expect(create('last')).toMatchObject({ ledgerId: 2 ** 32 - 2 })
  expect(create('over')).toMatchObject({ code: 'LIMIT_REACHED' })
})
