import { expect, test } from 'vitest'
import * as ledgerTables from '../../../../src/broker/machine/ledger/tables.ts'
import { TABLE_MEMORY } from '../../../../src/broker/machine/rows/table-memory.ts'
import * as tables from '../../../../src/broker/machine/rows/tables.ts'

test('every table is paged, fixed in size or charged to the memory plan', () => {
  const names = Object.keys({ ...tables, ...ledgerTables }).filter((name) => name.startsWith('TABLE_'))
  expect(Object.keys(TABLE_MEMORY).sort()).toEqual(names.sort())
})
