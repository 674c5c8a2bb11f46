/**
 * `npm run jepsen -- campaign`: many short runs that cover every fault and workload. The campaign passes if the host
 * supports every requested fault, every planned run is true and, except with `--ci`, every coverage target is met.
 */
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { projectFolder } from '../../harness/processes.ts'
import { Prng } from '../../src/base/prng.ts'
import { withOlder } from '../builds/build.ts'
import { noNamespaces } from '../cluster/namespaces.ts'
import { type Ended, lastLinesOf, notStarted, runOne, runConcurrently } from '../many/child-run.ts'
import type { Fault } from '../nemesis/fault.ts'
import { CAMPAIGN_FAULTS, FAULTS } from '../nemesis/faults.ts'
import { LEFT_OUT_JUDGE, leftOut } from '../nemesis/left-out.ts'
import { hasAllFaults, type RunOptions } from '../options.ts'
import { reasonOf, resultText, UNKNOWN_CODE } from '../outcome.ts'
import { escaped, page, table } from '../report/page.ts'
import type { Verdict } from '../verdict.ts'
import { isStream } from '../workloads/all.ts'
import { type CoverageTarget, coverageTargetsOf } from './coverage-targets.ts'
import { distribute, sampleOf, secureOf, type Scenario } from './plan.ts'

/** Without `--ci` pauses are judged, so each run has the machine to itself. */
const CI_CONCURRENCY = 2
const SECONDS_MIN = 12

/** Returns the exit code. */
export async function campaign(folder: string, requested: RunOptions, execute = runOne): Promise<number> {
  const options = withOlder(requested, projectFolder())
  const isSupported = possibleFor(options)
  const isPossible = (fault: Fault): boolean => CAMPAIGN_FAULTS.includes(fault) && isSupported(fault)
  const required = hasAllFaults(options) ? CAMPAIGN_FAULTS : FAULTS
  const kinds = FAULTS.filter((fault) => options.faults.includes(fault.name) && isPossible(fault))
  const scenarios = sampleOf(distribute(new Prng(options.seed), kinds, options.runs), options.sample)
  const secure = secureOf(scenarios, options.secure)
  const plans = scenarios.map((scenario) => ({
    name: `${secure.has(scenario) ? 'secure' : 'seed'}-${scenario.seed}`,
    args: argsOf(scenario, { ...options, secure: secure.has(scenario) }),
  }))
  const ended = await runConcurrently(plans, options.ci ? CI_CONCURRENCY : 1, async (plan) => {
    const run = await execute(folder, plan)
    console.log(lineOf(run))
    return run
  })
  const summaries = ended.flatMap(({ summary }) => summary ?? [])
  const leaderKinds = kinds.filter(({ target }) => target === 'leader').map(({ name }) => name)
  const targets = options.sample < options.runs ? [] : coverageTargetsOf(summaries, plans.length, leaderKinds)
  const failed = ended
    .map((run) => ({ name: run.plan.name, reason: reasonOf(run) }))
    .filter(({ reason }) => reason !== '')
  // Missed targets on a shared machine reflect the machine's speed, not the broker's.
  const missed = options.ci ? [] : targets.filter(({ isMet }) => !isMet)
  const failures = [
    ...leftOut(options.faults, required, isPossible).map((reason) => ({ name: LEFT_OUT_JUDGE, reason })),
    ...missed.map(({ what, value, bound }) => ({
      name: what,
      reason: `${value}, but the target is ${bound}`,
    })),
    ...failed,
    ...notStarted(plans, ended),
  ]
  const text = `${textOf(ended, targets)}\n${resultText(ended.length - failed.length, failures)}`
  writeFileSync(join(folder, 'summary.txt'), `${text}\n`)
  const hasPassed = failures.length === 0 && ended.length > 0
  const rows = ended.map((run) => ({
    verdict: verdictOf(run),
    name: run.plan.name,
    link: run.page,
    words: findingsOf(run),
  }))
  const shown = `<pre>${escaped(text)}</pre>${table(rows)}`
  writeFileSync(join(folder, 'report.html'), page(hasPassed, shown))
  console.log(`\nall runs: ${join(folder, 'report.html')}\n${text}`)
  return hasPassed ? 0 : 1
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
  { rate, ci, upgradeFrom, secure, build }: RunOptions,
): string[] {
  const possible = workloads.filter((name) => !secure || !isStream(name))
  const what = ['--nemesis', faults.join(','), '--workload', possible.join(','), '--once']
  const how = [
    '--time',
    String(SECONDS_MIN),
    '--seed',
    String(seed),
    '--rate',
    String(rate),
    '--build',
    build,
  ]
  const older = faults.includes('rolling-upgrade') ? ['--upgrade-from', upgradeFrom] : []
  const aged = startNear === '' ? [] : ['--start-near', startNear]
  return [...what, ...how, ...older, ...aged, ...(secure ? ['--secure'] : []), ...(ci ? ['--ci'] : [])]
}

/** A run without a summary counts as false, or as unknown if its group never started. */
function verdictOf({ summary, code }: Ended): Verdict {
  return summary?.verdict ?? (code === UNKNOWN_CODE ? 'unknown' : false)
}

function lineOf(run: Ended): string {
  const head = `${String(verdictOf(run)).padEnd(8)}${run.plan.name.padEnd(14)} ${String(run.seconds).padStart(4)} s`
  const repeated = run.whyRepeated === '' ? [] : [`repeated after ${run.whyRepeated}`]
  return `${head}  ${[...findingsOf(run), ...repeated].join('\n          ')}`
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

function textOf(runs: readonly Ended[], targets: readonly CoverageTarget[]): string {
  const countOf = (verdict: Verdict): number => runs.filter((run) => verdictOf(run) === verdict).length
  const lines = [`${countOf(true)} runs true, ${countOf('unknown')} unknown, ${countOf(false)} false`, '']
  for (const { what, value, bound, isMet } of targets) {
    lines.push(`${isMet ? 'reached' : 'MISSED '}  ${what}: ${Math.round(value * 100) / 100} of ${bound}`)
  }
  const pauses = new Map<string, number>()
  for (const { name, ms } of runs.flatMap(({ summary }) => summary?.pauses ?? [])) {
    pauses.set(name, Math.max(ms, pauses.get(name) ?? 0))
  }
  lines.push('', 'longest pause of writes by kind of fault, when it was alone')
  for (const [name, ms] of pauses) lines.push(`  ${name.padEnd(22)}${String(ms).padStart(8)} ms`)
  return `${lines.join('\n')}\n`
}
