import { expect, test } from 'vitest'
import * as ledgerTables from '../../../../src/broker/machine/ledger/tables.ts'
import { TABLE_MEMORY } from '../../../../src/broker/machine/rows/table-memory.ts'
import * as tables from '../../../../src/broker/machine/rows/tables.ts'
import { Harness } from '../support/harness.ts'

test('every table is paged, fixed in size or charged to the memory plan', () => {
  const names = Object.keys({ ...tables, ...ledgerTables }).filter((name) => name.startsWith('TABLE_'))
  expect(Object.keys(TABLE_MEMORY).sort()).toEqual(names.sort())
})

test('the catalog use of a topic is what its creation adds to the total', () => {
  const harness = new Harness()
  const { machine } = harness
  const before = machine.catalogBytes()
  harness.one({ type: 'createTopic', name: 't', messageType: 1, queueCount: 8 })
  expect(machine.catalogBytes({ topicId: 1 })).toBe(machine.catalogBytes() - before)
})
