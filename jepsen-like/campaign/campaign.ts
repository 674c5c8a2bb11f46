/**
 * `npm run jepsen -- campaign`: many short runs, two at a time, that cover every fault and workload, with one overall
 * verdict. The campaign fails if a run's verdict is false or, except with `--ci`, if a coverage target is missed.
 */
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { projectFolder } from '../../harness/processes.ts'
import { Prng } from '../../src/base/prng.ts'
import { buildCommit, withOlder } from '../builds/build.ts'
import { noNamespaces } from '../cluster/namespaces.ts'
import { type Ended, lastLinesOf, runOne, runConcurrently } from '../many/child-run.ts'
import type { Fault } from '../nemesis/fault.ts'
import { FAULTS } from '../nemesis/faults.ts'
import { leftOut } from '../nemesis/left-out.ts'
import type { RunOptions } from '../options.ts'
import { escaped, page, table } from '../report/page.ts'
import type { Verdict } from '../verdict.ts'
import { isStream } from '../workloads/all.ts'
import { type CoverageTarget, coverageTargetsOf } from './coverage-targets.ts'
import { distribute, sampleOf, secureOf, type Scenario } from './plan.ts'

const CONCURRENCY = 2
const NOT_STARTED = 2
const SECONDS_MIN = 12
/** No run starts after this time, so that the campaign also finishes in time on a slow machine. */
const LAST_START_MS = 10 * 60_000

/** Returns the exit code. */
export async function campaign(folder: string, requested: RunOptions): Promise<number> {
  const started = performance.now()
  const options = withOneBuild(folder, withOlder(requested, projectFolder()))
  const isPossible = possibleFor(options)
  const kinds = FAULTS.filter((fault) => options.faults.includes(fault.name) && isPossible(fault))
  const minutes = (): number => (performance.now() - started) / 60_000
  const scenarios = sampleOf(distribute(new Prng(options.seed), kinds, options.runs), options.sample)
  const secure = secureOf(scenarios, options.secure)
  // A sample has time to run alone. Beside another run on two cores, a member can take longer to start than a run allows.
  const concurrency = options.sample < options.runs ? 1 : CONCURRENCY
  const runs = await runConcurrently(scenarios, concurrency, async (scenario) => {
    if (performance.now() - started > LAST_START_MS) return undefined
    const args = argsOf(scenario, { ...options, secure: secure.has(scenario) })
    const name = `${secure.has(scenario) ? 'secure' : 'seed'}-${scenario.seed}`
    const ended = await runOne(folder, { name, args })
    console.log(lineOf(ended))
    return ended
  })
  const ended = runs.filter((run) => run !== undefined)
  const summaries = ended.flatMap(({ summary }) => summary ?? [])
  const leaderKinds = kinds.filter(({ target }) => target === 'leader').map(({ name }) => name)
  const targets =
    options.sample < options.runs ? [] : coverageTargetsOf(summaries, options.runs, leaderKinds, minutes())
  const text = textOf(ended, targets, leftOut(options.faults, FAULTS, isPossible))
  writeFileSync(join(folder, 'summary.txt'), text)
  const failed = ended.filter((run) => verdictOf(run) === false).length
  // Missed targets on a shared machine reflect the machine's speed, not the broker's.
  const missed = options.ci ? 0 : targets.filter(({ isMet }) => !isMet).length
  const hasPassed = failed + missed === 0 && ended.length > 0
  const rows = ended.map((run) => ({
    verdict: verdictOf(run),
    name: run.plan.name,
    link: run.page,
    words: findingsOf(run),
  }))
  const shown = `<pre>${escaped(text)}</pre>${table(rows)}`
  writeFileSync(join(folder, 'report.html'), page(hasPassed, shown))
  console.log(
    `\n${text}\nall runs: ${join(folder, 'report.html')}\n${ended.length - failed} passed, ${failed + missed} failed`,
  )
  return hasPassed ? 0 : 1
}

/** Builds the older version once for all runs. */
function withOneBuild(folder: string, options: RunOptions): RunOptions {
  if (options.upgradeFrom === '') return options
  const older = join(folder, 'older')
  buildCommit(projectFolder(), older, options.upgradeFrom)
  return { ...options, upgradeFrom: older }
}

/** Returns a predicate for the faults that this host supports. */
function possibleFor({ upgradeFrom }: RunOptions): (fault: Fault) => boolean {
  const isAlone = noNamespaces() !== ''
  return ({ needs }) => {
    if (needs === 'older build') return upgradeFrom !== ''
    return !isAlone || needs === 'nothing' || needs === 'own members'
  }
}

function argsOf(
  { seed, faults, workloads, startNear }: Scenario,
  { rate, ci, upgradeFrom, secure }: RunOptions,
): string[] {
  const possible = workloads.filter((name) => !secure || !isStream(name))
  const what = ['--nemesis', faults.join(','), '--workload', possible.join(','), '--once']
  const how = ['--time', String(SECONDS_MIN), '--seed', String(seed), '--rate', String(rate)]
  const older = faults.includes('rolling-upgrade') ? ['--upgrade-from', upgradeFrom] : []
  const aged = startNear === '' ? [] : ['--start-near', startNear]
  return [...what, ...how, ...older, ...aged, ...(secure ? ['--secure'] : []), ...(ci ? ['--ci'] : [])]
}

/** A run without a summary counts as false, or as unknown if its group never started. */
function verdictOf({ summary, code }: Ended): Verdict {
  return summary?.verdict ?? (code === NOT_STARTED ? 'unknown' : false)
}

function lineOf(run: Ended): string {
  const head = `${String(verdictOf(run)).padEnd(8)}${run.plan.name.padEnd(14)} ${String(run.seconds).padStart(4)} s`
  return `${head}  ${findingsOf(run).join('\n          ')}`
}

/** The run's faults, and the findings of every checker that did not pass. */
function findingsOf({ summary, folder }: Ended): string[] {
  if (summary === undefined) return [`ended without a verdict: see ${folder}`, ...lastLinesOf(folder)]
  const details = summary.judgements
    .filter(({ verdict }) => verdict !== true)
    .flatMap(({ judge, verdict, stories: lines }) =>
      lines.map((detail) => `${judge} ${String(verdict)}: ${detail}`),
    )
  const facts = `${summary.operations} operations, ${summary.faults.map(({ name }) => name).join(', ')}`
  return [facts, ...details, ...(details.length > 0 ? [`again: ${summary.again}`] : [])]
}

function textOf(
  runs: readonly Ended[],
  targets: readonly CoverageTarget[],
  missing: readonly string[],
): string {
  const countOf = (verdict: Verdict): number => runs.filter((run) => verdictOf(run) === verdict).length
  const lines = [`${countOf(true)} runs true, ${countOf('unknown')} unknown, ${countOf(false)} false`, '']
  for (const { what, value, bound, isMet } of targets) {
    lines.push(`${isMet ? 'reached' : 'MISSED '}  ${what}: ${Math.round(value * 100) / 100} of ${bound}`)
  }
  if (missing.length > 0) lines.push('', ...missing)
  const pauses = new Map<string, number>()
  for (const { name, ms } of runs.flatMap(({ summary }) => summary?.pauses ?? [])) {
    pauses.set(name, Math.max(ms, pauses.get(name) ?? 0))
  }
  lines.push('', 'longest pause of writes by kind of fault, when it was alone')
  for (const [name, ms] of pauses) lines.push(`  ${name.padEnd(22)}${String(ms).padStart(8)} ms`)
  return `${lines.join('\n')}\n`
}
