/**
 * `npm run jepsen -- broken`: runs each deliberately broken build, and reports which bugs were detected and how. The
 * same run on the correct build is the control, which must pass.
 */
import { rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { projectFolder } from '../../harness/processes.ts'
import { buildBroken } from '../builds/build.ts'
import { editsAnyOf } from '../builds/sources.ts'
import { type Ended, notStarted, runOne, runConcurrently } from '../many/child-run.ts'
import type { RunOptions } from '../options.ts'
import { reasonOf, resultText } from '../outcome.ts'
import { page, table } from '../report/page.ts'
import type { Summary } from '../report/summary.ts'
import { BROKEN, type Broken } from './list.ts'

const CONCURRENCY = 2
/** Short, because the bug is present from the start and the run continues until all its faults have been injected. */
const SECONDS_MIN = 8

/** One line of the table. */
export interface Caught {
  readonly name: string
  readonly bug: string
  /** The violation that exposes the bug, or why there is none. */
  readonly words: string
  readonly isCaught: boolean
  readonly seconds: number
  readonly page: string
}

/** Returns the exit code: 0 when all were caught. */
export async function breakAll(folder: string, options: RunOptions): Promise<number> {
  const chosen = chosenOf(options.only).filter(({ mutants }) => editsAnyOf(mutants, options.files))
  const lines = await runConcurrently(chosen, CONCURRENCY, async (broken) => {
    const caught = await breakOne(folder, broken, options)
    console.log(`${lineOf(caught)}\n`)
    return caught
  })
  const text = tableOf(lines)
  writeFileSync(join(folder, 'summary.txt'), text)
  const caught = lines.filter((line) => line.isCaught).length
  const unmatched = options.only.split(',').filter((part) => chosenOf(part).length === 0)
  const failures = [
    ...unmatched.map((name) => ({ name, reason: 'not run, because no broken build has this name' })),
    ...lines.filter(({ isCaught }) => !isCaught).map(({ name, words }) => ({ name, reason: words })),
    ...notStarted(chosen, lines),
  ]
  const hasPassed = failures.length === 0
  const rows = lines.map(({ name, bug, words, isCaught, page: link }) => {
    return { verdict: isCaught, name, link, words: [bug, words] }
  })
  writeFileSync(join(folder, 'report.html'), page(hasPassed, table(rows)))
  console.log(`${text}\n${resultText(caught, failures)}`)
  return hasPassed ? 0 : 1
}

/** The builds whose names contain one of the comma-separated strings, or all builds for an empty string. */
export function chosenOf(only: string): readonly Broken[] {
  const parts = only.split(',')
  return BROKEN.filter(({ name }) => parts.some((part) => name.includes(part)))
}

async function breakOne(folder: string, broken: Broken, options: RunOptions): Promise<Caught> {
  const build = join(folder, `build-${broken.name}`)
  buildBroken(projectFolder(), build, broken.mutants)
  const args = argsOf(broken, options)
  const ended = await runOne(folder, { name: broken.name, args: [...args, '--build', build] })
  rmSync(build, { recursive: true, force: true })
  const caught = judge(broken, ended)
  if (!caught.isCaught) return caught
  // The control runs beside another run, so its pauses are not judged.
  const reason = reasonOf(await controlOf(folder, broken, [...args, '--ci']))
  return reason === ''
    ? caught
    : { ...caught, isCaught: false, words: `the sound build does not pass: ${reason}` }
}

/** The arguments of the run that exposes the bug. */
export function argsOf(
  { workload, nemesis, startNear }: Broken,
  { seed, rate }: Pick<RunOptions, 'seed' | 'rate'>,
): readonly string[] {
  const run = workload === undefined ? ['groups', '--members', '1'] : ['--workload', workload]
  const what = [...run, '--nemesis', nemesis, '--once', '--time', String(SECONDS_MIN)]
  const aged = startNear === undefined ? [] : ['--start-near', startNear]
  return [...what, ...aged, '--seed', String(seed), '--rate', String(rate)]
}

const controls = new Map<string, Promise<Ended>>()

/** The same run on the correct build. Broken builds with the same arguments share one control run. */
function controlOf(folder: string, { name }: Broken, args: readonly string[]): Promise<Ended> {
  const key = args.join(' ')
  const control = controls.get(key) ?? runOne(folder, { name: `sound-${name}`, args })
  controls.set(key, control)
  return control
}

/** The first line of the violation that this bug must cause, if the run reported it. */
function shownBy({ shows }: Broken, { judgements }: Summary): string | undefined {
  const details = judgements.filter(({ verdict }) => verdict === false).flatMap((one) => one.stories)
  return details.find((detail) => shows.test(detail))?.split('\n')[0]
}

/** A bug is caught if the verdict is false and the violations include the expected one. */
function judge(broken: Broken, { summary, folder, seconds, page: own }: Ended): Caught {
  const facts = { name: broken.name, bug: broken.bug, seconds, page: own }
  if (summary === undefined) return { ...facts, isCaught: false, words: `no verdict: see ${folder}` }
  const found = shownBy(broken, summary)
  if (found !== undefined) return { ...facts, isCaught: true, words: found }
  const details = summary.judgements.filter(({ verdict }) => verdict !== true).flatMap((one) => one.stories)
  const others = details.length > 0 ? `other violations: ${details.join('; ')}` : 'no violation'
  return { ...facts, isCaught: false, words: `verdict ${String(summary.verdict)}, ${others}` }
}

function tableOf(lines: readonly Caught[]): string {
  const caught = lines.filter((line) => line.isCaught).length
  return `${caught} of ${lines.length} broken builds were found out\n\n${lines.map(lineOf).join('\n')}\n`
}

function lineOf({ name, bug, words, isCaught, seconds }: Caught): string {
  const short = words.length > 300 ? `${words.slice(0, 300)} ...` : words
  return `${isCaught ? 'caught' : 'MISSED'}  ${name}: ${bug} (${seconds} s)\n        ${short}`
}
