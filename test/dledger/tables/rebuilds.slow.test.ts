import { expect, test } from 'vitest'
import { TablesDamaged } from '../../../src/dledger/tables/tables-damaged.ts'
import { Rebuilds } from '../../../src/dledger/tables/rebuilds.ts'

/** What each of six findings, this far apart, ends the process with. */
function exitCodes(apartMs: number): (string | undefined)[] {
  const rebuilds = new Rebuilds()
  return Array.from({ length: 6 }, (_, n) => {
    const fatal = rebuilds.found(new TablesDamaged('a row is missing'), n * apartMs)
    rebuilds.opened(n * apartMs + 1_000)
    return fatal?.code
  })
}

test('damage that returns soon after each of five rebuilds ends the process', () => {
  expect(exitCodes(60_000)).toEqual([...Array.from({ length: 5 }), 'DATA_DAMAGED'])
})

test('damage at long intervals is repaired every time', () => {
  expect(exitCodes(3_600_000)).toEqual(Array.from({ length: 6 }))
})
