/**
 * `npm run sim`: runs simulator seeds, prints one line for each, and exits with 1 if any fails. It shrinks a failing
 * seed and prints the end of its trace.
 */
import { availableParallelism } from 'node:os'
import { parseArgs } from 'node:util'
import { missedTargets } from './coverage-targets.ts'
import {
  kindOf,
  kindsOf,
  optionsOf,
  RUNS,
  runsTwice,
  shrink,
  type AnyVerdict,
  type Kind,
  type Length,
} from './campaign.ts'
import { runOperator } from '../operator/run.ts'
import { runJobs, type Job } from './pool.ts'
import { type SeedBudget, SeedRange } from './seed-range.ts'
import { Summary } from './summary.ts'

const TRACE_LINES = 40
const HELP = `npm run sim -- [options]

  --seeds N        how many seeds (200)
  --seconds S      starts seeds for this time, or until one fails; --seeds is then the minimum, however long it takes
  --first F        the first seed (1)
  --aims           runs until the targets of test/sim/runner/coverage-targets.ts are met; fails if its seeds and its time end first
  --short          seeds last as long as in tests: a tenth of the time, and less to do
  --ring R         core: consensus and machine, node: the log service with its files, both: these two (both),
                   service: whole brokers with retention, clients and the conservation check,
                   directed: short seeds of whole brokers, each aimed at a condition such as full disks,
                   sites: whole brokers at two sites, with switches, failovers and returns,
                   delivery: which messages each reader is owed, through retention, commands and faults,
                   network: whole brokers whose links drop large packets, lose many, trickle or stall,
                   client: the public TypeScript client on whole brokers, with bursts, pauses, lost replies and closes,
                   diagnosis: group why, the lag and the list of clients, with consumers of every protocol,
                   operator: deploy, restore, pull, failover and return on simulated hosts; it has its own --help
  --machine M      on top of the core: log, broker, ledger or both: the first two in turn (both)
  --profile P      of the delivery ring: keeping: one or two broker groups with late, filtered and abandoned readers,
                   subscriptions: three broker groups with outages, restores, extensions, drains and changing filters,
                   year: one broker group through a year of commands and settings, all: these three (all)
  --workers W      how many processes (one per processor); 1 uses one core
  --seed X         replays one seed and prints the end of its trace
  --without a,b    leaves out faults, for --seed
  --story N        how many lines of it (40)`

/** Returns the exit code. */
export async function main(args: readonly string[]): Promise<number> {
  if (/--ring[ =]operator\b/.test(args.join(' '))) return runOperator(args)
  const { values } = parseArgs({
    args: [...args],
    options: {
      ring: { type: 'string', default: 'both' },
      seeds: { type: 'string' },
      seconds: { type: 'string' },
      first: { type: 'string', default: '1' },
      seed: { type: 'string' },
      machine: { type: 'string', default: 'both' },
      profile: { type: 'string', default: 'all' },
      without: { type: 'string', default: '' },
      story: { type: 'string', default: String(TRACE_LINES) },
      aims: { type: 'boolean', default: false },
      workers: { type: 'string', default: String(availableParallelism()) },
      short: { type: 'boolean', default: false },
      help: { type: 'boolean', default: false },
    },
  })
  if (values.help) {
    console.log(HELP)
    return 0
  }
  for (const name of ['seeds', 'seconds', 'first', 'seed', 'story', 'workers'] as const) {
    if (!/^\d+$/.test(values[name] ?? '0')) throw new Error(`--${name} takes a whole number`)
  }
  if (values.profile !== 'all' && values.ring !== 'delivery')
    throw new Error('--profile needs --ring delivery')
  if (values.machine !== 'both' && !['core', 'both'].includes(values.ring))
    throw new Error('--machine needs the core ring')
  if (values.without !== '' && values.seed === undefined) throw new Error('--without needs --seed')
  const length = values.short ? 'short' : 'long'
  const kinds = kindsOf(values.ring, values.machine, length, values.profile)
  if (values.seed !== undefined) {
    return replay(kinds, Number(values.seed), length, values.without.split(','), Number(values.story))
  }
  const seconds = Number(values.seconds ?? 0)
  const untimedCount = values.aims ? Number.POSITIVE_INFINITY : 200
  const count = Number(values.seeds ?? (values.seconds === undefined ? untimedCount : 0))
  const { aims, workers } = values
  return campaign(kinds, {
    length,
    first: Number(values.first),
    count,
    seconds,
    aims,
    workers: Number(workers),
  })
}

interface Campaign extends SeedBudget {
  readonly length: Length
  /** The run needs all coverage targets, and no further seeds once it has met them. */
  readonly aims: boolean
  readonly workers: number
}

async function campaign(
  kinds: readonly Kind[],
  { length, first, count, seconds, aims, workers }: Campaign,
): Promise<number> {
  const range = new SeedRange({ first, count, seconds })
  const summary = new Summary()
  const failed: Job[] = []
  const next = (): Job | null => {
    if (aims && !range.hasTime && missedTargets(summary).length === 0) return null
    const seed = range.take()
    return seed === undefined ? null : { kind: kindOf(kinds, seed), seed, length }
  }
  const crashes = await runJobs(workers, next, (job, verdict) => {
    range.finish(job.seed, verdict.failure === null)
    summary.add(job.kind, verdict, runsTwice(job.seed))
    console.log(line(job.kind, verdict))
    if (verdict.failure === null) return
    console.log(`FAIL seed ${job.seed} ${job.kind}: ${verdict.failure}`)
    failed.push(job)
  })
  for (const job of failed.slice(0, 3)) await reportFailure(job)
  for (const text of summary.lines) console.log(text)
  const shortfalls = [...crashes, ...(aims ? missedTargets(summary) : [])]
  const seedsMin = aims ? 1 : Math.max(count, 1)
  if (summary.seeds < seedsMin) shortfalls.push(`seeds not run: ${seedsMin - summary.seeds} of ${seedsMin}`)
  for (const text of shortfalls) console.log(`FAIL ${text}`)
  console.log(`${summary.seeds - failed.length} passed, ${failed.length + shortfalls.length} failed`)
  return failed.length + shortfalls.length === 0 ? 0 : 1
}

async function replay(
  kinds: readonly Kind[],
  seed: number,
  length: Length,
  without: readonly string[],
  lines: number,
): Promise<number> {
  let failed = false
  for (const kind of new Set(kinds)) {
    const verdict = await RUNS[length](kind, seed, without, lines)
    for (const text of verdict.traceLines.slice(-lines)) console.log(text)
    console.log(line(kind, verdict))
    if (verdict.failure !== null) console.log(verdict.failure)
    failed ||= verdict.failure !== null
  }
  return failed ? 1 : 0
}

/** Prints the end of the shrunk run's trace, and the command that reproduces it. */
async function reportFailure({ kind, seed, length }: Job): Promise<void> {
  const { verdict, without } = await shrink(kind, seed, length, TRACE_LINES)
  for (const text of verdict.traceLines.slice(-TRACE_LINES)) console.log(`    ${text}`)
  console.log(`  ${verdict.failure ?? 'the smaller run holds'}`)
  const needless = without.length === 0 ? '' : ` --without ${without.join(',')}`
  const short = length === 'short' ? ' --short' : ''
  console.log(`  npm run sim -- ${optionsOf(kind)} --seed ${seed}${short}${needless}`)
}

function line(kind: Kind, verdict: AnyVerdict): string {
  const { settings, failure, hash, committed, terms, events, answered, simulatedMs } = verdict
  const pace = (answered / (simulatedMs / 1000)).toFixed(1)
  const faults = [...settings.faults].join(' ') || 'no faults'
  const how = failure === null ? 'holds' : 'FAILS'
  return `seed ${settings.seed} ${kind} ${how} ${hash} nodes ${settings.nodeCount}, ${(simulatedMs / 1000).toFixed(0)} s, ${pace} operations a second, committed ${committed}, term ${terms}, events ${events}: ${faults}`
}
