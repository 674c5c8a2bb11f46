/** A ledger's share of all pages. The limit is reached by padding the total. */
import { expect, test } from 'vitest'
import { OWNER_HELD_PER_FREE } from '../../../../src/base/access/fair-share.ts'
import { logPosition, millis } from '../../../../src/base/brand.ts'
import { viewOf } from '../../../../src/base/bytes.ts'
import { LEDGER_PAGE_POINTERS, LEDGER_PAGES_MAX } from '../../../../src/base/limits.ts'
import { COMMAND_HEADER_BYTES } from '../../../../src/broker/machine/index.ts'
import { append } from '../../../../src/broker/machine/ledger/append.ts'
import { createLedger } from '../../../../src/broker/machine/ledger/catalog.ts'
import { LedgerState } from '../../../../src/broker/machine/ledger/state.ts'
import { OWNER_SHARES_LEVEL } from '../../../../src/broker/machine/levels.ts'
import { RowTracker } from '../../../../src/broker/machine/rows/rows.ts'
import { appendOf } from '../../../support/ledger-append.ts'
import { KEEP_ALL } from './support/harness.ts'

const NOW = millis(1)

function appendTo(state: LedgerState, ledgerId: number, count: number): string {
  const bytes = Buffer.concat(appendOf(ledgerId, Array<string>(count).fill('e')).chunks)
  return append(state, viewOf(bytes), COMMAND_HEADER_BYTES, bytes.length, logPosition(0), NOW).type
}

test.each([
  [OWNER_SHARES_LEVEL - 1, 'may take', 'appended'],
  [OWNER_SHARES_LEVEL, 'must leave', 'refused'],
])('at level %i a large ledger %s the last pages', (level, _verb, outcome) => {
  const state = new LedgerState(new RowTracker(), 256)
  state.level = level
  for (const name of ['large', 'small'])
    createLedger(state, { type: 'createLedger', name, retention: KEEP_ALL })
  for (let page = 0; page < 2 * OWNER_HELD_PER_FREE; page++) appendTo(state, 1, LEDGER_PAGE_POINTERS)
  state.accounting.count = LEDGER_PAGES_MAX - 2
  expect([appendTo(state, 1, 1), appendTo(state, 2, 1)]).toEqual([outcome, 'appended'])
})
