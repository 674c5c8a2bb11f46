import { expect, test } from 'vitest'
import { withCensus } from '../../../src/dledger/tables/verified-scans.ts'

const key = (number: number) => Uint8Array.of(number)
const CENSUS = [
  { start: key(0), end: key(10), count: 3 },
  { start: key(10), end: key(20), count: 1 },
]

async function scanned(stored: number[], start: number, end: number) {
  const snapshot = {
    async *scan(from: Uint8Array, to: Uint8Array) {
      yield stored.filter((one) => one >= from[0] && one < to[0]).map((one) => [key(one), key(0)])
    },
  }
  const keys = []
  for await (const rows of withCensus(snapshot, key(start), key(end), CENSUS.values()))
    keys.push(...rows.map(([one]) => one[0]))
  return keys
}

test('a scan that ends before the table does not take the later rows for missing', async () => {
  expect(await scanned([1, 4, 8, 15], 2, 6)).toEqual([4])
  expect(await scanned([1, 4, 8, 15], 0, 10)).toEqual([1, 4, 8])
})

test('a scan that ends inside a range still notices a missing row', async () => {
  await expect(scanned([1, 8, 15], 2, 6)).rejects.toThrow('has 2 rows instead of 3')
})
