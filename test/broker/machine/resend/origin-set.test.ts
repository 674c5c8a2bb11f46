/** The bounded set behind the records of resends and recalls. */
import { expect, test } from 'vitest'
import { Prng } from '../../../../src/base/prng.ts'
import { OriginSet } from '../../../../src/broker/machine/resend/origin-set.ts'
import { RowTracker } from '../../../../src/broker/machine/rows/rows.ts'
import { TABLE_RESENT } from '../../../../src/broker/machine/rows/tables.ts'

const CAPACITY = 4_096

test('a set that was loaded from its rows holds the newest origins, and forgets the same ones as the original', () => {
  const prng = new Prng(1)
  const origins = Array.from({ length: CAPACITY + 12 }, (_, n) => ({ position: prng.uint32() % 8, check: n }))
  const trackers = [new RowTracker(), new RowTracker()]
  const [set, loaded] = trackers.map((rows) => new OriginSet(rows, TABLE_RESENT, CAPACITY))
  for (const origin of origins.slice(0, 101)) set.add(origin)
  for (const { key, value } of trackers[0].take().toReversed()) loaded.restore(key, value)
  for (const origin of origins.slice(101)) for (const one of [set, loaded]) one.add(origin)
  expect(origins.filter((origin) => !loaded.has(origin))).toEqual(origins.slice(0, 8))
  expect(loaded.has({ ...origins[50], position: origins[50].position + 1 })).toBe(false)
  for (const rows of trackers) rows.settle()
  expect(trackers[1].digest.text()).toBe(trackers[0].digest.text())
})

test('a forgotten origin leaves the rows, so a restart does not bring it back', () => {
  const rows = new RowTracker()
  const [set, loaded] = [rows, new RowTracker()].map((one) => new OriginSet(one, TABLE_RESENT, CAPACITY))
  for (let position = 0; position < CAPACITY + 12; position++) set.add({ position, check: 0 })
  for (const { key, value } of rows.take()) if (value !== null) loaded.restore(key, value)
  expect(loaded.has({ position: 0, check: 0 })).toBe(false)
  expect([...loaded.all()]).toEqual([...set.all()])
})
