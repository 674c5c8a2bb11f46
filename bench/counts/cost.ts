/**
 * The CPU time per message of this build and of an earlier one. Both get each step of a workload at the same moment, so a
 * change in the host's speed affects them alike.
 */
import { join } from 'node:path'
import type { Group } from '../../harness/group.ts'
import { projectFolder } from '../../harness/processes.ts'
import { sleep } from '../../harness/wait.ts'
import { baselineOf, startBuild } from '../support/builds.ts'
import { type Client, type Workload, WORKLOADS } from './workloads.ts'
import { cpuMicros } from '../meters/cpu.ts'
import { selectRows, withOptions } from '../support/options.ts'
import { printTable, short, sum } from '../support/report.ts'
import { interleave, ratiosOf, spreadOf } from '../support/rounds.ts'

const DEFAULT_ROWS = ['grpc-single', 'classic-single', 'grpc-batch', 'grpc-sync']
/** Evenly spaced messages would each get a log entry, whose cost would hide that of the message. */
const BURSTS = { messages: 128, everyMs: 32 }
const SINGLES = { messages: 1, everyMs: 6 }

interface Row {
  readonly name: string
  readonly pace: typeof BURSTS
  /** One for each build. The leader's process id comes first. */
  readonly sides: readonly { readonly client: Client; readonly pids: readonly number[] }[]
}

/** Microseconds per message, for each build. */
type Run = readonly { readonly group: number; readonly leader: number }[]

await withOptions({ seconds: 2, rounds: 6, warm: 10 }, async (options) => {
  const workloads = selectRows(WORKLOADS, options.rows ?? DEFAULT_ROWS)
  const uses = (protocol: string): boolean => workloads.some(({ name }) => name.startsWith(protocol))
  const shared = { mqtt: uses('mqtt'), amqp: uses('jms'), longElections: true }
  const groups: Group[] = []
  for (const [name, root] of Object.entries({ baseline: baselineOf(options), current: projectFolder() }))
    groups.push(await startBuild(root, { ...shared, folder: join(options.folder, name) }, uses('classic')))
  const rows: Row[] = []
  for (const workload of workloads) rows.push(await openRow(workload, groups))
  const warmEnd = performance.now() + 1000 * options.warm * rows.length
  while (performance.now() < warmEnd) for (const row of rows) await drive(row, 1000 / row.pace.everyMs, 0)
  report(rows, await interleave(rows, options.rounds, (row) => measure(row, options.seconds)))
  for (const { client } of rows.flatMap(({ sides }) => sides)) client.close()
  await Promise.all(groups.map((group) => group.close()))
})

async function openRow({ name, messagesPerStep, open }: Workload, groups: readonly Group[]): Promise<Row> {
  const pace = messagesPerStep === 1 ? SINGLES : BURSTS
  const sides = groups.map(async (group) => {
    await group.createTopic(name)
    const leader = await group.healthy()
    const pids = [leader, ...group.others(leader)].map(({ pid }) => pid)
    return { client: await open(leader, name, pace.messages), pids }
  })
  return { name, pace, sides: await Promise.all(sides) }
}

/** A step waits for the previous one of both builds, so both do the same work even if the host cannot keep the pace. */
async function drive({ sides }: Row, steps: number, everyMs: number): Promise<void> {
  const start = performance.now()
  for (let step = 1; step <= steps; step++) {
    await Promise.all((step % 2 === 0 ? sides : sides.toReversed()).map(({ client }) => client.step()))
    const pauseMs = start + step * everyMs - performance.now()
    if (pauseMs > 0) await sleep(pauseMs)
  }
}

async function measure(row: Row, seconds: number): Promise<Run> {
  const { messages, everyMs } = row.pace
  const steps = Math.ceil((1000 * seconds) / everyMs)
  const starts = row.sides.map(({ pids }) => pids.map((pid) => ({ pid, micros: cpuMicros(pid) })))
  await drive(row, steps, everyMs)
  return starts.map((members) => {
    const spent = members.map(({ pid, micros }) => (cpuMicros(pid) - micros) / steps / messages)
    return { group: sum(spent), leader: spent[0] ?? 0 }
  })
}

function report(rows: readonly Row[], runs: readonly Run[][]): void {
  const valuesOf = (row: number, build: number, part: keyof Run[number]): number[] =>
    (runs[row] ?? []).map((run) => run[build]?.[part] ?? Number.NaN)
  for (const part of ['group', 'leader'] as const) {
    printTable(
      [
        `CPU µs per message, ${part}`,
        'baseline',
        'current',
        'ratio',
        'by round',
        `current to ${rows[0]?.name}`,
      ],
      rows.map(({ name }, row) => {
        const [before, now] = [valuesOf(row, 0, part), valuesOf(row, 1, part)]
        return [
          name,
          ...[sum(before) / before.length, sum(now) / now.length, sum(now) / sum(before)].map(short),
          spreadOf(ratiosOf(now, before)),
          short(sum(now) / sum(valuesOf(0, 1, part))),
        ]
      }),
    )
  }
}
