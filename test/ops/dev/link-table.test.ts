import { expect, test } from 'vitest'
import type { LinkFault } from '../../../src/ops/dev/control.ts'
import { LinkTable } from '../../../src/ops/dev/link-table.ts'
import { ManualClock } from '../../support/simulated/manual-clock.ts'

const CUT = { from: 1, to: 2, isCut: true }

function setUp() {
  const clock = new ManualClock()
  const given: LinkFault[][] = []
  const reported: string[] = []
  const table: LinkTable = new LinkTable({
    names: ['one', 'two', 'three'],
    clock,
    distribute: async () => void given.push(table.faults),
    report: (text) => reported.push(text),
  })
  return { table, clock, given, reported }
}

test('faults add up, and the timer of the last one heals them all', async () => {
  const { table, clock, given, reported } = setUp()
  await table.add([CUT], 1_000)
  clock.advance(900)
  await table.add([{ from: 1, to: 2, delayMs: 5 }], 1_000)
  clock.advance(999)
  expect(table.healsInMs).toBe(1)
  clock.advance(1)
  expect(given).toEqual([[CUT], [{ ...CUT, delayMs: 5 }], []])
  expect(reported.slice(-2)).toEqual(['fault: two hears nothing from one', 'all links are healed'])
})

test('a heal ends the timer', async () => {
  const { table, clock } = setUp()
  await table.add([CUT], 1_000)
  await table.heal()
  expect([clock.timers, table.healsInMs]).toEqual([0, undefined])
})

test.each([1, 4])('a request with a link from member 1 to member %i changes nothing', async (to) => {
  const { table } = setUp()
  await expect(table.add([CUT, { ...CUT, to }], undefined)).rejects.toThrow('there is no link')
  expect(table.faults).toEqual([])
})
