import { expect, test } from 'vitest'
import { selectByName } from '../../../src/base/text/name-selector.ts'

const ITEMS = Array.from({ length: 10_000 }, (_, n) => ({ name: `Topic-${n}` }))

test('the shards are disjoint, complete and of similar size', () => {
  const shards = Array.from({ length: 16 }, (_, shard) =>
    selectByName(ITEMS, { contains: '', shard, shardCount: 16 }),
  )
  expect(shards.flat()).toHaveLength(ITEMS.length)
  expect(new Set(shards.flat()).size).toBe(ITEMS.length)
  expect(Math.max(...shards.map((shard) => shard.length))).toBeLessThan(750)
})

test('a search ignores case, and a count of 0 is one shard', () => {
  expect(selectByName(ITEMS, { contains: 'tOPIC-9999', shard: 0, shardCount: 0 })).toEqual([
    { name: 'Topic-9999' },
  ])
})

test('a shard beyond the count is refused', () => {
  expect(() => selectByName(ITEMS, { contains: '', shard: 4, shardCount: 4 })).toThrow('from 0 to 3')
})
