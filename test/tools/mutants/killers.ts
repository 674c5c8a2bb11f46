/** `killers.json` records the test that last killed each mutant, which runs first. */
import { existsSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'

/** `FILE > TEST`, or only `FILE`, by bug. */
export type Killers = Readonly<Record<string, string>>

const FILE = join('test', 'tools', 'mutants', 'killers.json')

/** What was noted; nothing before the first time. `root` is the folder of the project. */
export function readKillers(root: string): Killers {
  const path = join(root, FILE)
  return existsSync(path) ? (JSON.parse(readFileSync(path, 'utf8')) as Killers) : {}
}

/** Notes what was found, beside what was noted before. Only `known` bugs stay. */
export function noteKillers(root: string, found: Killers, known: ReadonlySet<string>): void {
  const all = Object.entries({ ...readKillers(root), ...found }).filter(([bug]) => known.has(bug))
  all.sort(([one], [other]) => (one < other ? -1 : 1))
  writeFileSync(join(root, FILE), `${JSON.stringify(Object.fromEntries(all), null, 2)}\n`)
}
