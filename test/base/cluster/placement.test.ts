import * as fc from 'fast-check'
import { expect, test } from 'vitest'
import { utf8 } from '../../../src/base/bytes.ts'
import { hash64 } from '../../../src/base/encoding/hash64.ts'
import { ownerOf } from '../../../src/base/cluster/placement.ts'

const GROUPS = ['broker-a', 'broker-b', 'broker-c', 'broker-d']

test('the owners of keys never change, because format level 7 depends on them', () => {
  const owners = Array.from({ length: 32 }, (_, n) => ownerOf(`order-${n}`, GROUPS).at(-1))
  expect(owners.join('')).toMatchInlineSnapshot(`"adaadbccbcadcdaabbbdcdabcbabbbcc"`)
})

test('a key and its hash have the same owner, in any order of the groups', async () => {
  await fc.assert(
    fc.property(fc.string({ unit: 'grapheme' }), (key) => {
      expect(ownerOf(hash64(utf8(key)), GROUPS.toReversed())).toBe(ownerOf(key, GROUPS))
    }),
  )
})

test('an added group takes keys from the others, and no other key moves', async () => {
  await fc.assert(
    fc.property(fc.string(), fc.subarray(GROUPS, { minLength: 1 }), (key, groups) => {
      expect([ownerOf(key, groups), 'added']).toContain(ownerOf(key, [...groups, 'added']))
    }),
  )
})

test('sequential keys spread evenly', () => {
  const owners = Array.from({ length: 20_000 }, (_, n) => ownerOf(String(n), GROUPS))
  for (const group of GROUPS) {
    expect(Math.abs(owners.filter((owner) => owner === group).length - 5_000)).toBeLessThan(250)
  }
})
