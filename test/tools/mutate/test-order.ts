/** Which test files can reach a source file, and in which order they are tried. */
import { dirname, join } from 'node:path/posix'

const VALUE_IMPORT = /^(?:import|export) (?!type )[^']*?from '(\.[^']*)'|\bimport\('(\.[^']*)'\)/gm

export class TestOrder {
  readonly #tests: readonly string[]
  readonly #importers = new Map<string, string[]>()

  constructor(tests: readonly string[], textOf: (file: string) => string) {
    this.#tests = tests
    const files = new Set(tests)
    for (const file of files) {
      for (const [, eager, lazy] of textOf(file).matchAll(VALUE_IMPORT)) {
        const target = join(dirname(file), eager ?? lazy ?? '')
        this.#importers.set(target, [...(this.#importers.get(target) ?? []), file])
        files.add(target)
      }
    }
  }

  /**
   * The file's own test comes first, then the tests of the nearest directories, then those with the fewest imports between.
   * A test that imports the file itself, or lies in a directory of the same name, is as near as those beside its own test.
   */
  testsOf(source: string): string[] {
    const distances = new Map([[source, 0]])
    for (const [file, distance] of distances) {
      for (const importer of this.#importers.get(file) ?? [])
        if (!distances.has(importer)) distances.set(importer, distance + 1)
    }
    const mirror = source.replace(/^src\/(.*)\.ts$/, 'test/$1').split('/')
    const nearness = (test: string): number => {
      const names = test.replace(/(\.\w+)?\.test\.ts$/, '').split('/')
      const shared = [...names, ''].findIndex((name, at) => name !== mirror[at])
      const isRelated = distances.get(test) === 1 || names.at(-2) === mirror.at(-2)
      return isRelated ? Math.max(shared, mirror.length - 1) : shared
    }
    const distanceOf = (test: string): number => distances.get(test) ?? Number.POSITIVE_INFINITY
    return this.#tests
      .filter((test) => distances.has(test))
      .sort((a, b) => nearness(b) - nearness(a) || distanceOf(a) - distanceOf(b) || a.localeCompare(b))
  }
}
