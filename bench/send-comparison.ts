/** Compares the send rates of groups that differ in their configuration. The groups take turns under the same load. */
import type { Group } from '../harness/group.ts'
import type { ClientSecurity } from '../src/rpc/client-security.ts'
import type { BenchOptions } from './options.ts'
import { median, printTable, short, sum } from './report.ts'
import { type Measured, runLoad } from './run-load.ts'

/** The topic that each subject must have. */
export const TOPIC = 'bench'

/** A running group and its results. */
export interface Subject {
  readonly name: string
  readonly cluster: Group
  /** How the load generator connects. Default: as the environment says. */
  readonly security?: ClientSecurity
  readonly runs: Measured[]
}

/** Warms the subjects up, then adds one run to each in every round. */
export async function measureInTurns(subjects: readonly Subject[], options: BenchOptions): Promise<void> {
  console.log('warm-up')
  for (const subject of subjects) await measure(subject, { ...options, seconds: options.warm })
  for (let round = 1; round <= options.rounds; round += 1) {
    console.log(`round ${round} of ${options.rounds}`)
    // The order alternates, so that a machine that slows down favours no subject.
    for (const subject of round % 2 === 1 ? subjects : subjects.toReversed()) {
      subject.runs.push(await measure(subject, options))
    }
  }
}

/** Prints the medians of each subject. */
export function printComparison(subjects: readonly Subject[]): void {
  printTable(
    ['three members, 1 KiB', 'messages/s', 'p50 ms', 'p99 ms', 'leader CPU µs per message', 'failed'],
    subjects.map(({ name, runs }) => [
      name,
      short(rateOf(subjects, name)),
      short(median(runs.map(({ load }) => load.latencyMs.p50))),
      short(median(runs.map(({ load }) => load.latencyMs.p99))),
      short(median(runs.map((run) => run.cpuMicrosPerMessage[0] ?? 0))),
      String(sum(runs.map(({ load }) => load.failed))),
    ]),
  )
}

/** The median rate of the named subject, in messages a second. */
export function rateOf(subjects: readonly Subject[], name: string): number {
  const runs = subjects.find((subject) => subject.name === name)?.runs ?? []
  return median(runs.map(({ load }) => load.messagesPerSecond))
}

async function measure({ name, cluster, security }: Subject, options: BenchOptions): Promise<Measured> {
  const leader = await cluster.healthy()
  const addresses = options.through === 'all' ? cluster.endpoints : [leader.endpoint]
  const plan = {
    addresses,
    topic: TOPIC,
    seconds: options.seconds,
    warmSeconds: options.warm,
    batch: 1,
    ratePerSecond: 0,
    security,
  }
  const run = await runLoad(plan, [leader.pid])
  const { messagesPerSecond, failed, lastError } = run.load
  console.log(
    `  ${name}: ${messagesPerSecond} messages/s${failed > 0 ? `, ${failed} FAILED: ${lastError}` : ''}`,
  )
  return run
}
