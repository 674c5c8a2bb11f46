/** The rate of a tenant without a quota: alone, and beside a tenant that offers ten times its quota. */
import { runCli } from '../harness/clients/cli.ts'
import { Group } from '../harness/group.ts'
import { eventually } from '../harness/wait.ts'
import type { LoadResult } from './load-result.ts'
import { withOptions } from './options.ts'
import { median, printFigures, sum } from './report.ts'
import { type Measured, runLoad } from './run-load.ts'

const QUOTA = 1_000
const FLOOD_FACTOR = 10
const [STEADY, FLOOD] = ['steady%bench', 'flood%bench']
/** A new group takes a moment to reach the format level of quotas. */
const SET_MS_MAX = 30_000

interface Round {
  readonly alone: LoadResult
  readonly beside: LoadResult
  readonly flood: LoadResult
  readonly cpu: Readonly<Record<string, number>>
}

await withOptions({ seconds: 5, rounds: 3 }, async ({ seconds, warm, rounds, folder }) => {
  const group = await Group.start({ folder, config: { namespaces: { isolate: true } } })
  try {
    for (const topic of [STEADY, FLOOD]) await group.createTopic(topic)
    const set = ['quota', 'set', 'namespace', 'flood', '--messages', String(QUOTA)]
    await eventually(() => runCli([...set, '-e', group.endpoints.join(',')]), SET_MS_MAX)
    const plan = { addresses: group.endpoints, connections: 3, seconds, warmSeconds: warm }
    const results: Round[] = []
    for (let round = 0; round < rounds; round++) {
      const alone = await runLoad({ ...plan, topic: STEADY }, group.pids)
      const [beside, flood] = await Promise.all([
        runLoad({ ...plan, topic: STEADY }, group.pids),
        runLoad({ ...plan, topic: FLOOD, ratePerSecond: FLOOD_FACTOR * QUOTA }, []),
      ])
      const cpu = {
        'alone, members': membersCpu(alone),
        'alone, generator': generatorCpu(alone),
        'beside the flood, members': membersCpu(beside),
        "beside the flood, other tenant's generator": generatorCpu(beside),
        "beside the flood, flood's generator": generatorCpu(flood),
      }
      results.push({ alone: alone.load, beside: beside.load, flood: flood.load, cpu })
    }
    printFigures({
      'quota, messages/s': QUOTA,
      // The generator counts refusals over its warm-up too. Members delay them, so its window limits this figure.
      'flood refused, messages/s': median(results.map(({ flood }) => flood.busy / (warm + flood.seconds))),
      'flood accepted, messages/s': median(results.map(({ flood }) => flood.messagesPerSecond)),
      'other tenant alone, messages/s': median(results.map(({ alone }) => alone.messagesPerSecond)),
      'other tenant beside the flood, messages/s': median(
        results.map(({ beside }) => beside.messagesPerSecond),
      ),
      'beside / alone': median(
        results.map(({ alone, beside }) => beside.messagesPerSecond / alone.messagesPerSecond),
      ),
    })
    for (const name of Object.keys(results[0]?.cpu ?? {})) {
      printFigures({ [`CPU ${name}, % of a core`]: median(results.map(({ cpu }) => cpu[name] ?? 0)) })
    }
  } finally {
    await group.close()
  }
})

function membersCpu({ load, cpuMicrosPerMessage }: Measured): number {
  return percentOfCore(sum(cpuMicrosPerMessage), load)
}

function generatorCpu({ load }: Measured): number {
  return percentOfCore(load.cpuMicrosPerCall, load)
}

/** The CPU time is that of the whole process, divided by the accepted calls. */
function percentOfCore(microsPerCall: number, { calls, seconds }: LoadResult): number {
  return (100 * microsPerCall * calls) / (seconds * 1_000_000)
}
