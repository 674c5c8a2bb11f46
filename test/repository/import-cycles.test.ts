/** The harness, the chaos tests and the benchmarks have no import cycles, type imports included. tidy.test.ts checks `src`. */
import { expect, test } from 'vitest'
import { cycles, type Graph, importsOf, resolveFrom } from '../support/source/import-graph.ts'
import { filesBelow, textOf } from '../support/tree.ts'

test('no files of harness, jepsen-like and bench form an import cycle', () => {
  const files = filesBelow(['harness', 'jepsen-like', 'bench']).filter((path) => path.endsWith('.ts'))
  const graph: Graph = new Map(files.map((file) => [file, new Set(relativeImportsOf(file))]))
  expect(files).toEqual(expect.arrayContaining(['jepsen-like/options.ts', 'bench/support/children.ts']))
  expect(cycles(graph)).toEqual([])
})

test('the harness imports only src and the libraries that src imports', () => {
  const sources = filesBelow(['src']).filter((path) => path.endsWith('.ts'))
  const libraries = new Set(sources.flatMap((file) => importsOf(textOf(file))))
  const isAllowed = (file: string, name: string): boolean =>
    name.startsWith('.')
      ? /^(?:harness|src)\//.test(resolveFrom(file, name))
      : name.startsWith('node:') || libraries.has(name)
  const faults = filesBelow(['harness']).flatMap((file) =>
    importsOf(textOf(file))
      .filter((name) => !isAllowed(file, name))
      .map((name) => `${file} imports ${name}`),
  )
  expect(faults).toEqual([])
})

function relativeImportsOf(file: string): string[] {
  return importsOf(textOf(file))
    .filter((name) => name.startsWith('.'))
    .map((name) => resolveFrom(file, name))
}
