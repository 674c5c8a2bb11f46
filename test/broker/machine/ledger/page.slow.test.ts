import { expect, test } from 'vitest'
import { ledgerIndex, millis } from '../../../../src/base/brand.ts'
import { LEDGER_PAGE_POINTERS } from '../../../../src/base/limits.ts'
import { LedgerPage } from '../../../../src/broker/machine/ledger/page.ts'
import { neededBytes } from '../../../support/needed-bytes.ts'

test('a page that was handed out to the table keeps less than four bytes of memory for an entry', () => {
  const before = neededBytes()
  const pages = Array.from({ length: 4_000 }, () => {
    const page = new LedgerPage(1, ledgerIndex(1), 0)
    for (let n = 0; n < LEDGER_PAGE_POINTERS; n++) page.add(n, 1, millis(0))
    page.release()
    return page
  })
  expect((neededBytes() - before) / pages.length / LEDGER_PAGE_POINTERS).toBeLessThan(4)
})
