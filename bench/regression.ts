/**
 * One group of this build against one of an earlier commit, in turns, with 1 KiB messages: rate, CPU time, median
 * latency and peak resident memory under each load. Each load gets new groups, so that it inherits no memory.
 */
import { join } from 'node:path'
import type { Group } from '../harness/group.ts'
import { projectFolder } from '../harness/processes.ts'
import { baselineOf, startBuild } from './builds.ts'
import { benchProgram } from './children.ts'
import { profileMembers, profilerArguments } from './cpu-profile.ts'
import { type BenchOptions, selectRows, withOptions } from './options.ts'
import { PeakMemory } from './peak-memory.ts'
import { median, printTable, short, sum } from './report.ts'
import { interleave, ratiosOf, spreadOf } from './rounds.ts'
import { runFlow } from './run-flow.ts'
import { type LoadPlan, type Measured, runGenerator, runLoad } from './run-load.ts'

const TOPIC = 'bench'
const PACED_PER_SECOND = 1_500
const FIELDS = {
  perSecond: 'messages/s',
  cpuMicros: 'CPU µs per message',
  leaderCpuMicros: 'of which the leader',
  p50Ms: 'median latency, ms',
  peakMegabytes: 'peak RSS of a member, MB',
} as const

type Field = keyof typeof FIELDS
type Run = Readonly<Record<Field | 'failed', number>>

/** What a generator measured. `cpuMicros` is per message and member, the leader first. */
interface Sample {
  readonly perSecond: number
  readonly cpuMicros: readonly number[]
  readonly p50Ms: number
  readonly failed: number
}

type Generator = (
  address: string,
  pids: number[],
  options: BenchOptions,
  begin?: () => void,
) => Promise<Sample>

interface Load {
  readonly title: string
  readonly generate: Generator
  /** The client port also serves the Remoting protocol. */
  readonly isClassic?: boolean
}

const LOADS: Readonly<Record<string, Load>> = {
  send: { title: 'single sends, 256 in flight', generate: sends({ batch: 1 }) },
  sync: { title: 'single sends, 1 in flight', generate: sends({ connections: 1, inflight: 1 }) },
  batch: { title: 'batches of 16', generate: sends({ batch: 16 }) },
  classic: { title: 'classic single sends, 256 in flight', generate: classicSends, isClassic: true },
  flow: { title: 'send, receive and acknowledge', generate: flow(0) },
  paced: {
    title: `send, receive and acknowledge at ${PACED_PER_SECOND}/s`,
    generate: flow(PACED_PER_SECOND),
  },
}

await withOptions({ seconds: 3, rounds: 7 }, async (options) => {
  const loads = selectRows(
    Object.entries(LOADS).map(([name, load]) => ({ name, ...load })),
    options.rows,
  )
  const baseline = baselineOf(options)
  for (const load of loads) {
    const folder = join(options.folder, load.name)
    const groups = [
      await start(baseline, join(folder, 'baseline'), load, options),
      await start(projectFolder(), join(folder, 'current'), load, options),
    ] as const
    const [before = [], now = []] = await interleave(groups, options.rounds, (group) =>
      measure(group, load.generate, options),
    )
    report(load, before, now)
    if (options.profile !== '') {
      const [, current] = groups
      await profileMembers(current, join(folder, 'current'), join(options.profile, load.name), (begin) =>
        measure(current, load.generate, options, begin),
      )
    }
    await Promise.all(groups.map((group) => group.close()))
  }
})

async function start(
  root: string,
  folder: string,
  { isClassic }: Load,
  { profile }: BenchOptions,
): Promise<Group> {
  const nodeOptions = (id: number): string[] => (profile === '' ? [] : profilerArguments(folder, id))
  const group = await startBuild(root, { folder, nodeOptions }, isClassic)
  await group.createTopic(TOPIC)
  return group
}

async function measure(
  group: Group,
  generate: Generator,
  options: BenchOptions,
  begin?: () => void,
): Promise<Run> {
  const leader = await group.healthy()
  const leaderPid = leader.pid
  const pids = [leaderPid, ...group.pids.filter((pid) => pid !== leaderPid)]
  const memory = new PeakMemory(() => pids)
  const sample = await generate(leader.endpoint, pids, options, begin)
  return {
    ...sample,
    cpuMicros: sum(sample.cpuMicros),
    leaderCpuMicros: sample.cpuMicros[0] ?? 0,
    peakMegabytes: memory.stop(),
  }
}

function sends(shape: Partial<LoadPlan>): Generator {
  return async (address, pids, { seconds, warm }, begin) => {
    const plan = { addresses: [address], topic: TOPIC, seconds, warmSeconds: warm, ...shape }
    return sampleOf(await runLoad(plan, pids, begin))
  }
}

async function classicSends(
  ...[address, pids, { seconds, warm }, begin]: Parameters<Generator>
): Promise<Sample> {
  const args = [benchProgram('classic-load'), address, TOPIC, String(warm), String(seconds)]
  return sampleOf(await runGenerator(args, 1, pids, begin))
}

function sampleOf({ load, cpuMicrosPerMessage: cpuMicros }: Measured): Sample {
  return { perSecond: load.messagesPerSecond, cpuMicros, p50Ms: load.latencyMs.p50, failed: load.failed }
}

/** The latency is end to end. A rate of 0 is full speed. */
function flow(rate: number): Generator {
  return async (address, pids, { seconds, warm }, begin) => {
    const run = await runFlow({ address, topic: TOPIC, seconds, warm, rate }, pids, begin)
    const { ackedPerSecond: perSecond, latencyMs, failed } = run.flow
    return { perSecond, cpuMicros: run.cpuMicrosPerMessage, p50Ms: latencyMs.p50, failed }
  }
}

function report({ title }: Load, before: readonly Run[], now: readonly Run[]): void {
  const valuesOf = (runs: readonly Run[], field: keyof Run): number[] => runs.map((run) => run[field])
  const ratios = (field: Field): number[] => ratiosOf(valuesOf(now, field), valuesOf(before, field))
  const failed = [before, now].map((runs) => sum(valuesOf(runs, 'failed')))
  printTable(
    [title, 'baseline', 'current', 'ratio'],
    [
      ...(Object.keys(FIELDS) as Field[]).map((field) => [
        FIELDS[field],
        ...[before, now].map((runs) => short(median(valuesOf(runs, field)))),
        spreadOf(ratios(field)),
      ]),
      ['failed calls', ...failed.map(String), ''],
    ],
  )
}
