import { expect, test } from 'vitest'
import { type CountRecord, type Counts, differences } from '../../../bench/counts/record.ts'

const COUNTS: Counts = { calls: 100, nodeCalls: 100, heapBytes: 100, bufferBytes: 100, systemCalls: 100 }

function run(changes: Partial<Counts> = {}, runtime = 'a'): CountRecord {
  return { runtime, rows: { send: { ...COUNTS, ...changes } } }
}

test('a count may differ from the record by 5% and no more', () => {
  for (const calls of [95, 105]) expect(differences(run(), run({ calls }))).toEqual([])
  expect(differences(run(), run({ calls: 106 }))).toEqual(['send: calls rose from 100 to 106'])
  expect(differences(run(), run({ nodeCalls: 94 }))).toEqual(['send: nodeCalls fell from 100 to 94'])
  expect(differences(run(), run({ calls: Number.NaN }))).toHaveLength(1)
})

test('on another runtime only the calls are checked', () => {
  const other = run({ calls: 200, nodeCalls: 200, heapBytes: 200 }, 'b')
  expect(differences(run(), other)).toEqual(['send: calls rose from 100 to 200'])
})

test('the record and the run must have the same rows', () => {
  const other = { runtime: 'a', rows: { receive: COUNTS } }
  expect(differences(run(), other)).toEqual(['send: not measured', 'receive: not in the record'])
})
