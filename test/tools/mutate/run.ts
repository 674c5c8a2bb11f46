/** `npm run mutate`: draws a sample of mechanical mutants, runs the tests that cover each, and lists the survivors. */
import { existsSync, readFileSync } from 'node:fs'
import { relative, resolve } from 'node:path'
import { parseArgs } from 'node:util'
import { createVitest } from 'vitest/node'
import { describe, type Mutant, mutantsOf } from './mutants.ts'
import { instrumented } from './probes.ts'
import { compilingMutants, sampleOf } from './sample.ts'
import { scopeOf } from './scope.ts'
import { TestOrder } from './test-order.ts'
import { Tester } from './tester.ts'
import { type Outcome, Trials } from './trials.ts'

const HELP = `npm run mutate -- [--since COMMIT] [PATH...] [options]

  --since COMMIT  mutates the lines of src that differ from COMMIT; with PATHs, only those below them
  --count N       the size of the sample (40)
  --seed TEXT     selects the sample (1)
  --only ID,ID    these mutants of an earlier run instead of a sample
  --tests PATH    only the test files below PATH, which may include fuzzers and simulator runs; can be repeated
  --files N       tries only the N nearest test files for a mutant (40)
  --seconds S     starts no further test file for a mutant after its tests have run this long (10)
  --list          prints the sample and runs no test
  --verbose       also prints each killed mutant with its killer, and the slowest test files

Exits with 0 if every mutant is killed, 1 if one is not, and 2 after an error.`

const OPTIONS = {
  since: { type: 'string' },
  count: { type: 'string', default: '40' },
  seed: { type: 'string', default: '1' },
  only: { type: 'string' },
  tests: { type: 'string', multiple: true },
  files: { type: 'string', default: '40' },
  seconds: { type: 'string', default: '10' },
  list: { type: 'boolean', default: false },
  verbose: { type: 'boolean', default: false },
  help: { type: 'boolean', default: false },
} as const

type Options = ReturnType<typeof parseArgs<{ options: typeof OPTIONS }>>['values']
type Texts = ReadonlyMap<string, string>

/** The projects of vitest.config.ts whose tests load the sources into their own process, where the mutants are. */
const DEFAULT_PROJECTS = ['unit', 'slow', 'isolated', 'linux']
const NAMED_PROJECTS = [...DEFAULT_PROJECTS, 'fuzz']

/** Returns the exit code. The working directory is the project's. */
export async function main(args: readonly string[]): Promise<number> {
  try {
    const { values, positionals } = parseArgs({ args: [...args], options: OPTIONS, allowPositionals: true })
    if (values.help || (positionals.length === 0 && (values.since ?? values.only) === undefined)) {
      console.log(HELP)
      return values.help ? 0 : 2
    }
    for (const name of ['count', 'files', 'seconds'] as const)
      if (!/^[1-9]\d*$/.test(values[name])) throw new Error(`--${name} needs a positive whole number`)
    const { texts, sample } = draw(positionals, values)
    if (!values.list) return await judgeAll(texts, sample, values)
    for (const mutant of sample) console.log(nameOf(texts, mutant))
    return 0
  } catch (error) {
    console.error(`mutate: ${(error as Error).message}`)
    return 2
  }
}

function draw(paths: readonly string[], options: Options): { texts: Texts; sample: Mutant[] } {
  const scope = scopeOf('.', paths, options.since)
  const texts = new Map([...scope.keys()].map((file) => [file, readFileSync(file, 'utf8')]))
  const all = [...texts]
    .flatMap(([file, text]) => mutantsOf(file, text))
    .filter(({ file, line }) => scope.get(file)?.has(line) ?? true)
  if (all.length === 0) throw new Error('the selected lines have no mutant')
  if (options.only !== undefined) {
    const ids = options.only.split(',')
    const unknown = ids.filter((id) => !all.some((mutant) => mutant.id === id))
    if (unknown.length > 0)
      throw new Error(`no mutant has the id ${unknown.join(', ')}; has its line changed?`)
    return { texts, sample: all.filter(({ id }) => ids.includes(id)) }
  }
  const compiling = (drawn: readonly Mutant[]): Mutant[] => compilingMutants(resolve(), texts, drawn)
  const sample = sampleOf(all, options.seed, Number(options.count), compiling)
  console.log(
    `Seed ${options.seed} draws ${sample.length} of the ${all.length} mutants in ${texts.size} files.`,
  )
  return { texts, sample }
}

async function judgeAll(texts: Texts, sample: readonly Mutant[], options: Options): Promise<number> {
  // The command line of vitest sets these variables, but `createVitest` does not.
  Object.assign(process.env, { VITEST: 'true', NODE_ENV: 'test' })
  const { files, isolated } = await testFiles(options.tests)
  const order = new TestOrder(files, (file) => (existsSync(file) ? readFileSync(file, 'utf8') : ''))
  const sources = [...texts].flatMap(([file, text]) => {
    const own = sample.filter((mutant) => mutant.file === file)
    return [[resolve(file), instrumented(text, own)] as const]
  })
  const tester = await Tester.start(new Map(sources))
  const trials = new Trials(tester, isolated)
  const limits = { filesMax: Number(options.files), msMax: Number(options.seconds) * 1000 }
  const outcomes = new Map<Mutant, Outcome>()
  const start = performance.now()
  // The report is also printed after an interruption.
  process.on('exit', () => {
    tester.close()
    const slowest = [...trials.baselineMs].sort(([, a], [, b]) => b - a).slice(0, options.verbose ? 10 : 0)
    for (const [file, ms] of slowest) console.log(`Slow: ${file} (${(ms / 1000).toFixed(1)} s)`)
    for (const [file, error] of trials.unusable)
      console.log(`Not used, fails without a mutant: ${file} [${error}]`)
    console.log(summaryOf(outcomes, sample.length, performance.now() - start))
  })
  for (const signal of ['SIGINT', 'SIGTERM'])
    process.prependListener(signal as NodeJS.Signals, () => process.exit(130))

  for (const mutant of sample) {
    const outcome = await trials.judge(mutant.id, order.testsOf(mutant.file), limits)
    outcomes.set(mutant, outcome)
    if (outcome.type === 'killed' && !options.verbose) continue
    console.log(
      `[${outcomes.size}/${sample.length}] ${outcome.type}: ${nameOf(texts, mutant)}\n    ${outcome.reason}`,
    )
  }
  return [...outcomes.values()].every(({ type }) => type === 'killed') ? 0 : 1
}

async function testFiles(
  paths: readonly string[] | undefined,
): Promise<{ files: string[]; isolated: Set<string> }> {
  const project = paths === undefined ? DEFAULT_PROJECTS : NAMED_PROJECTS
  const vitest = await createVitest('test', { watch: false, project })
  const found = await vitest.globTestSpecifications(paths?.map((path) => resolve(path)))
  const pathOf = ({ moduleId }: { moduleId: string }): string => relative('.', moduleId)
  const isolated = new Set(found.filter((one) => one.project.config.isolate).map(pathOf))
  await vitest.close()
  const where = `the projects ${project.join(', ')}${paths === undefined ? '' : ` below ${paths.join(', ')}`}`
  if (found.length === 0) throw new Error(`no test file is in ${where}`)
  console.log(`Considering the ${found.length} test files of ${where}. Tests with real processes do not run.`)
  return { files: found.map(pathOf), isolated }
}

function summaryOf(outcomes: ReadonlyMap<Mutant, Outcome>, drawn: number, ms: number): string {
  const count = (type: Outcome['type']): number =>
    [...outcomes.values()].filter((one) => one.type === type).length
  const alive = [...outcomes].filter(([, { type }]) => type !== 'killed').map(([{ id }]) => id)
  const judged = Math.max(outcomes.size, 1)
  return [
    ...(alive.length > 0 ? [`To try the survivors again: npm run mutate -- --only ${alive.join(',')}`] : []),
    ...(outcomes.size < drawn ? [`Interrupted after ${outcomes.size} of ${drawn} mutants.`] : []),
    `Score ${Math.floor((100 * count('killed')) / judged)}%: ${count('killed')} killed, ${count('survived')} survived, ` +
      `${count('not covered')} not covered (${(ms / judged / 1000).toFixed(1)} s a mutant)`,
  ].join('\n')
}

function nameOf(texts: Texts, mutant: Mutant): string {
  return `${mutant.id} ${mutant.file}:${mutant.line} ${describe(texts.get(mutant.file) ?? '', mutant)}`
}
