/**
 * SendMessage on each value of `transport`: two groups of three members take turns under the same load. The ratio
 * decides which transport is the default (docs/decisions/0012).
 */
import { TRANSPORTS, type TransportName } from '../src/config/config.ts'
import { type Cluster, loopbackPlaces, startMembers } from './cluster.ts'
import { type BenchOptions, withOptions } from './options.ts'
import { median, printTable, short, sum } from './report.ts'
import { type Measured, runLoad } from './run-load.ts'

const TOPIC = 'bench'
const RATIO_MIN = 1.5

interface Subject {
  readonly transport: TransportName
  readonly cluster: Cluster
  readonly runs: Measured[]
}

await withOptions({ seconds: 4, rounds: 3 }, async (options) => {
  const subjects: Subject[] = []
  try {
    for (const transport of TRANSPORTS) {
      const cluster = await startMembers(await loopbackPlaces(3), `${options.folder}/${transport}`, {
        config: { transport },
      })
      subjects.push({ transport, cluster, runs: [] })
      await cluster.createTopic(TOPIC)
    }
    console.log('warm-up')
    for (const subject of subjects) await measure(subject, { ...options, seconds: options.warm })
    for (let round = 1; round <= options.rounds; round += 1) {
      console.log(`round ${round} of ${options.rounds}`)
      // The order alternates, so that a machine that slows down favours neither transport.
      for (const subject of round % 2 === 1 ? subjects : subjects.toReversed()) {
        subject.runs.push(await measure(subject, options))
      }
    }
  } finally {
    await Promise.all(subjects.map(({ cluster }) => cluster.close()))
  }
  report(subjects)
})

async function measure({ transport, cluster }: Subject, options: BenchOptions): Promise<Measured> {
  const leader = await cluster.healthy()
  const addresses = options.through === 'all' ? cluster.addresses() : [leader.clientAddress]
  const plan = {
    addresses,
    topic: TOPIC,
    seconds: options.seconds,
    warmSeconds: options.warm,
    batch: 1,
    ratePerSecond: 0,
  }
  const run = await runLoad(plan, [leader.process.pid ?? 0])
  const { messagesPerSecond, failed, lastError } = run.load
  console.log(
    `  ${transport}: ${messagesPerSecond} messages/s${failed > 0 ? `, ${failed} FAILED: ${lastError}` : ''}`,
  )
  return run
}

function report(subjects: readonly Subject[]): void {
  printTable(
    ['three members, 1 KiB', 'messages/s', 'p50 ms', 'p99 ms', 'leader CPU µs per message', 'failed'],
    subjects.map(({ transport, runs }) => [
      transport,
      short(rateOf(runs)),
      short(median(runs.map(({ load }) => load.latencyMs.p50))),
      short(median(runs.map(({ load }) => load.latencyMs.p99))),
      short(median(runs.map((run) => run.cpuMicrosPerMessage[0] ?? 0))),
      String(sum(runs.map(({ load }) => load.failed))),
    ]),
  )
  const rate = (name: TransportName): number =>
    rateOf(subjects.find(({ transport }) => transport === name)?.runs ?? [])
  const ratio = short(rate('builtin') / rate('grpc-js'))
  console.log(`builtin / grpc-js: ${ratio} (builtin stays the default while this is at least ${RATIO_MIN})`)
}

function rateOf(runs: readonly Measured[]): number {
  return median(runs.map(({ load }) => load.messagesPerSecond))
}
