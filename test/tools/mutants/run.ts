/** `npm run mutants`: runs tests against each mutant, and exits with 1 unless every selected mutant is killed. */
import { existsSync } from 'node:fs'
import { availableParallelism } from 'node:os'
import { join } from 'node:path'
import { parseArgs } from 'node:util'
import { editsAnyOf } from '../../../jepsen-like/builds/sources.ts'
import { MUTANTS } from './all-mutants.ts'
import { compileFaults } from './compile.ts'
import { noteKillers, readKillers } from './killers.ts'
import { editsOf, type Mutant } from './mutant.ts'
import { Tester } from './tester.ts'
import { formatSelection, selectionsOf } from './tests-of.ts'
import { type Outcome, trial } from './trial.ts'
import type { Verdict } from './verdict.ts'

const HELP = `npm run mutants -- [options]

  --only TEXT    only the mutants with this text in "FILE: BUG"; can be repeated
  --shard I/N    only part I of N of the selected mutants (1/1)
  --files A,B    of that part, only the mutants in these files, such as src/raft/log.ts; there may be none
  --simulator    only the mutants that the simulator's seeds must kill
  --note         records each killing test in test/tools/mutants/killers.json, so that later runs need only that test
  --workers W    how many mutants at a time (one per processor)
  --seconds S    starts no mutant after this time; the remaining mutants fail`

interface Options {
  readonly root: string
  readonly note: boolean
  readonly workers: number
  readonly seconds: number
}

/** Returns the exit code. `root` is the project's directory. */
export async function main(root: string, args: readonly string[]): Promise<number> {
  const { values } = parseArgs({
    args: [...args],
    options: {
      only: { type: 'string', multiple: true, default: [''] },
      shard: { type: 'string', default: '1/1' },
      files: { type: 'string', default: '' },
      simulator: { type: 'boolean', default: false },
      note: { type: 'boolean', default: false },
      workers: { type: 'string', default: String(availableParallelism()) },
      seconds: { type: 'string', default: 'Infinity' },
      help: { type: 'boolean', default: false },
    },
  })
  if (values.help) {
    console.log(HELP)
    return 0
  }
  const missing = values.files.split(',').find((file) => !existsSync(join(root, file)))
  const selected =
    missing === undefined
      ? selectMutants(values.only, values.simulator, values.shard)
      : `no such file: ${missing}`
  if (typeof selected === 'string') {
    console.log(`FAIL mutants: ${selected}\n0 passed, 1 failed`)
    return 1
  }
  const mutants = selected.filter((mutant) => editsAnyOf(editsOf(mutant), values.files))
  const killed = await runAll(mutants, {
    ...values,
    root,
    workers: Number(values.workers),
    seconds: Number(values.seconds),
  })
  console.log(`${killed} passed, ${mutants.length - killed} failed`)
  return killed === mutants.length ? 0 : 1
}

/** At least one mutant, or what is wrong with the options. A shard holds neighbors, because they share their killers. */
export function selectMutants(only: readonly string[], simulator: boolean, shard: string): Mutant[] | string {
  const eligible = MUTANTS.filter(({ simulated }) => !simulator || simulated !== null)
  const unmatched = only.find((text) => !eligible.some((mutant) => nameOf(mutant).includes(text)))
  if (unmatched !== undefined) return `no mutant matches --only ${unmatched}`
  const [, part, parts] = /^(\d+)\/(\d+)$/.exec(shard) ?? []
  const selected = eligible
    .filter((mutant) => only.some((text) => nameOf(mutant).includes(text)))
    .filter((_, at, all) => Math.ceil(((at + 1) * Number(parts)) / all.length) === Number(part))
  return selected.length > 0 ? selected : `no mutant is in --shard ${shard}`
}

/** Returns the number of killed mutants. */
async function runAll(mutants: readonly Mutant[], options: Options): Promise<number> {
  const { root } = options
  const faults = compileFaults(root, mutants)
  const noted = readKillers(root)
  const baselines = new Map<string, Promise<Verdict>>()
  const judge = async (tester: Tester, mutant: Mutant): Promise<Outcome> => {
    if (faults.has(mutant)) return { type: 'survived', reason: `does not compile: ${faults.get(mutant)}` }
    return trial(
      selectionsOf(mutant, noted),
      (selection) => tester.run({ edit: mutant, selection }),
      (selection) => {
        const baseline = baselines.get(formatSelection(selection)) ?? tester.run({ edit: null, selection })
        baselines.set(formatSelection(selection), baseline)
        return baseline
      },
    )
  }
  const waiting = [...mutants]
  const end = performance.now() + options.seconds * 1000
  let killed = 0
  const work = async (): Promise<void> => {
    const tester = new Tester(root)
    while (performance.now() < end) {
      const mutant = waiting.shift()
      if (mutant === undefined) break
      const start = performance.now()
      const outcome = await judge(tester, mutant)
      console.log(`${lineOf(mutant, outcome)} (${((performance.now() - start) / 1000).toFixed(1)} s)`)
      if (outcome.type !== 'killed') continue
      killed++
      if (options.note)
        noteKillers(
          root,
          { [mutant.bug]: formatSelection(outcome.killer) },
          new Set(MUTANTS.map(({ bug }) => bug)),
        )
    }
    tester.close()
  }
  await Promise.all(Array.from({ length: options.workers }, work))
  for (const mutant of waiting) console.log(lineOf(mutant, { type: 'survived', reason: 'not run' }))
  return killed
}

function lineOf(mutant: Mutant, outcome: Outcome): string {
  if (outcome.type === 'survived') return `FAIL ${nameOf(mutant)}: ${outcome.reason}`
  const example = mutant.pitfall === null ? '' : ` (pitfall ${mutant.pitfall})`
  return `${nameOf(mutant)}${example}\n    killed by ${formatSelection(outcome.killer)} [${outcome.error}]`
}

function nameOf({ file, bug }: Mutant): string {
  return `${file}: ${bug}`
}
