/** The chaos tests and the benchmarks have no import cycles, type imports included. tidy.test.ts checks `src`. */
import { expect, test } from 'vitest'
import { cycles, type Graph, importsOf, resolveFrom } from './support/import-graph.ts'
import { filesBelow, textOf } from './support/tree.ts'

test('no files of jepsen-like and bench form an import cycle', () => {
  const files = filesBelow(['jepsen-like', 'bench']).filter((path) => path.endsWith('.ts'))
  const graph: Graph = new Map(files.map((file) => [file, new Set(relativeImportsOf(file))]))
  expect(files).toEqual(expect.arrayContaining(['jepsen-like/options.ts', 'bench/children.ts']))
  expect(cycles(graph)).toEqual([])
})

function relativeImportsOf(file: string): string[] {
  return importsOf(textOf(file))
    .filter((name) => name.startsWith('.'))
    .map((name) => resolveFrom(file, name))
}
