import { expect, test } from 'vitest'
import { buildsOn, firstRecord, newestOf, withFile } from '../../../src/ops/record/deployment-record.ts'

const groupsWith = (ids: Record<string, string>) =>
  Object.fromEntries(Object.entries(ids).map(([name, clusterId]) => [name, { clusterId, state: 'founded' }]))
const BASE = { ...firstRecord('l', 'one', 'a: 1'), groups: groupsWith({ g0: 'old' }) }

test('two sites that gave out the same revision number do not build on each other', () => {
  const [east, west] = [withFile(BASE, 'east', 'a: 2'), withFile(BASE, 'west', 'a: 3')]
  expect([east.revision, west.revision]).toEqual([2, 2])
  expect([buildsOn(east, BASE), buildsOn(BASE, east), buildsOn(east, west)]).toEqual([true, false, false])
})

test('the newest record is that with the highest revision, then serial, then time', () => {
  const older = [
    { revision: 1, serial: 9 },
    { revision: 2, serial: 3, writtenAtMs: 9 },
    { revision: 2, serial: 4, writtenAtMs: 1 },
  ]
  const newest = { ...BASE, revision: 2, serial: 4, writtenAtMs: 2, file: 'newest' }
  expect(newestOf([newest, ...older.map((one) => ({ ...BASE, ...one }))])).toEqual({ ...newest, serial: 9 })
  expect(newestOf([])).toBeUndefined()
})

test('a restore and a founding that only the older record has are not forgotten', () => {
  const restored = { ...BASE, groups: groupsWith({ g0: 'new', g1: 'second' }), replacedClusterIds: ['old'] }
  const edited = { ...withFile(BASE, 'two', 'a: 2'), groups: groupsWith({ g0: 'old.r1-0123abcd' }) }
  expect(newestOf([restored, edited])).toEqual({
    ...edited,
    groups: restored.groups,
    replacedClusterIds: ['old'],
  })
})

test('the history has a limit', () => {
  const record = Array.from({ length: 150 }).reduce(
    (last, _, at) => withFile(last, `r${at}`, `a: x${at}`),
    BASE,
  )
  expect([record.revision, record.history.length, record.history.at(-1)]).toEqual([151, 100, 'r149'])
})
