import * as fc from 'fast-check'
import { expect, test } from 'vitest'
import { LevelTree } from '../../../../src/broker/machine/mqtt/level-tree.ts'

/** MQTT 5.0, section 4.7, as a regular expression. */
function matches(filter: string, name: string): boolean {
  if (/^[+#]/.test(filter) && name.startsWith('$')) return false
  const pattern = filter
    .replaceAll('$', '\\$')
    .replaceAll('+', '[^/]*')
    .replace('/#', '(/.*)?')
    .replace('#', '.*')
  return new RegExp(`^${pattern}$`).test(name)
}

const levels = (...words: string[]): fc.Arbitrary<string[]> =>
  fc.array(fc.constantFrom('a', 'b', '', '$a', ...words), { minLength: 1, maxLength: 4 })
const names = levels().map((all) => all.join('/'))
const filters = fc
  .tuple(levels('+', '+'), fc.boolean())
  .map(([all, isOpen]) => (isOpen ? [...all.slice(1), '#'] : all).join('/'))

/** A tree that had more texts, which were deleted again. */
function treeOf(texts: readonly string[], keptCount: number): { tree: LevelTree<string>; kept: string[] } {
  const tree = new LevelTree<string>()
  for (const text of texts) tree.add(text, text)
  for (const text of texts.slice(keptCount)) tree.delete(text)
  const kept = texts.slice(0, keptCount)
  const paths = kept.flatMap((text) => text.split('/').map((_, at, all) => all.slice(0, at + 1).join('/')))
  expect([tree.size, tree.nodeCount]).toEqual([kept.length, new Set(paths).size])
  expect(texts.filter((text) => tree.get(text) === text)).toEqual(kept)
  return { tree, kept }
}

const many = (texts: fc.Arbitrary<string>): fc.Arbitrary<string[]> =>
  fc.uniqueArray(texts, { minLength: 20, maxLength: 60 })

test('a tree of filters finds each one that matches a name, once', async () => {
  await fc.assert(
    fc.property(many(filters), fc.nat(50), many(names), (texts, keptCount, asked) => {
      const { tree, kept } = treeOf(texts, keptCount)
      expect(asked.map((name) => tree.filtersOf(name).sort())).toEqual(
        asked.map((name) => kept.filter((filter) => matches(filter, name)).sort()),
      )
    }),
  )
})

test('a tree of names finds each one that a filter matches, once', async () => {
  await fc.assert(
    fc.property(many(names), fc.nat(50), many(filters), (texts, keptCount, asked) => {
      const { tree, kept } = treeOf(texts, keptCount)
      expect(
        asked.map((filter) => [...tree.search(filter)].filter((name) => name !== undefined).sort()),
      ).toEqual(asked.map((filter) => kept.filter((name) => matches(filter, name)).sort()))
    }),
  )
})
