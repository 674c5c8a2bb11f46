import { expect, test } from 'vitest'
import { Holdings, NO_OWNER, overShare, type Owner } from '../../../src/base/access/fair-share.ts'

/** How much of 1,700 each owner gets, if each in turn takes all it can. */
function taken(...owners: ((count: number) => Owner)[]): number[] {
  const holdings = new Holdings()
  let total = 0
  return owners.map((ownerAt) => {
    const before = total
    while (overShare({ capacity: 1_700, total }, ownerAt(total), holdings) === undefined)
      holdings.add(ownerAt(total++), 1)
    return total - before
  })
}

const fleet =
  (user: string) =>
  (count: number): Owner => ({ user, clientId: `c${count}` })

test('a client leaves room for its user, and a user for the next', () => {
  expect(taken(() => ({ user: 'a', clientId: 'greedy' }), fleet('a'), fleet('b'), fleet('c'))).toEqual([
    1_511, 89, 95, 5,
  ])
})

test('without access control, many clients get the whole limit', () => {
  expect([taken(fleet('')), taken(() => NO_OWNER)]).toEqual([[1_700], [1_700]])
})

test('an owner that has released everything takes no memory', () => {
  const holdings = new Holdings()
  for (const change of [2, -1, -1]) holdings.add({ user: 'a', clientId: 'c' }, change)
  expect([holdings.ownerCount, holdings.largest]).toEqual([0, NO_OWNER])
})
