/** Sends and deliveries of 1 KiB, in turns with the floor (`floor/leader.ts`), and optionally with NATS and an earlier build. */
import { join } from 'node:path'
import type { Group } from '../harness/group.ts'
import { serverPorts } from '../harness/ports.ts'
import { killHard, projectFolder } from '../harness/processes.ts'
import { baselineOf, startBuild } from './builds.ts'
import { benchProgram, startReady } from './children.ts'
import { startNats } from './compare/nats.ts'
import { BATCH, type Round } from './compare/results.ts'
import { measure, sendGrpc, startDledger, type System } from './compare/system.ts'
import { writeFigures } from './figures.ts'
import { grpcContender, routeTo } from './job/dledger.ts'
import { type Contender, Driver } from './job/driver.ts'
import { natsContender } from './job/nats.ts'
import { column, runRounds } from './job/rounds.ts'
import { JOBS } from './job/turn.ts'
import { type BenchOptions, selectRows, withOptions } from './options.ts'
import { median, printTable, short, sum } from './report.ts'
import { interleave, ratiosOf, spreadOf } from './rounds.ts'

/** Batches come last, because the tables are still compacted after them. */
const SEND_ROWS = [
  { name: 'single', title: 'single sends, 256 in flight', batch: 1, isSynchronous: false },
  { name: 'sync', title: 'one synchronous producer', batch: 1, isSynchronous: true },
  { name: 'batch', title: `batches of ${BATCH}`, batch: BATCH, isSynchronous: false },
]
const JOB_ROWS = (['flow', 'fan-out', 'backlog'] as const).map((name) => ({ name, job: JOBS[name] }))
const GENERATOR_WARM_SECONDS = 0.5

/** The directory of each build, by name. */
type Roots = Record<string, string>

await withOptions({ seconds: 2, rounds: 3, warm: 10 }, async (options) => {
  const rows = selectRows([...SEND_ROWS, ...JOB_ROWS], options.rows)
  const roots: Roots = { dledger: projectFolder() }
  if (options.baseline !== '' || options.commit !== '') roots['baseline'] = baselineOf(options)
  const sends = rows.filter((row) => 'batch' in row)
  const jobs = rows.filter((row) => 'job' in row)
  if (sends.length > 0) await compareSends(sends, roots, options)
  if (jobs.length > 0) await compareJobs(jobs, roots, options)
})

async function compareSends(rows: typeof SEND_ROWS, roots: Roots, options: BenchOptions): Promise<void> {
  const { folder, seconds } = options
  const builds: System[] = []
  for (const [name, root] of Object.entries(roots))
    builds.push(await startDledger(name, root, join(folder, name)))
  const systems: System[] = [...builds, await startFloor(folder, 'store')]
  if (options.nats !== '') systems.push(await startNats(options.nats, join(folder, 'nats')))
  for (const { title, batch, isSynchronous } of rows) {
    // The other systems have little or nothing to compile, so the discarded round warms them up.
    for (const build of builds) await build.send(batch, { warm: 0, seconds: options.warm, isSynchronous })
    const timing = { warm: GENERATOR_WARM_SECONDS, seconds, isSynchronous }
    report(
      title,
      systems,
      await interleave(systems, options.rounds, (system) => measure(system, batch, timing)),
    )
  }
  await Promise.all(systems.map((system) => system.close()))
}

async function compareJobs(rows: typeof JOB_ROWS, roots: Roots, options: BenchOptions): Promise<void> {
  const folder = join(options.folder, 'job')
  const groups: Group[] = []
  const contenders: Contender[] = []
  for (const [name, root] of Object.entries(roots)) {
    const group = await startBuild(root, { folder: join(folder, name) })
    groups.push(group)
    contenders.push(grpcContender(name, group))
  }
  for (const build of contenders) await build.run({ ...JOBS.flow, seconds: options.warm })
  if (options.nats !== '') contenders.push(await natsContender(options.nats, join(folder, 'nats')))
  const floor = await startFloor(folder, 'deliver')
  const driver = Driver.ofNode(floor.name, 'grpc-driver')
  contenders.push({
    name: floor.name,
    run: (job) => driver.run(job, routeTo(floor.address, 'job', job), floor.nodes().flat()),
    close: () => driver.close(),
  })
  for (const { name, job } of rows) {
    const runs = await runRounds(name, { ...job, seconds: options.seconds }, contenders, options.rounds)
    const ratios = ratiosOf(column(runs[0], 'perSecond'), column(runs.at(-1), 'perSecond'))
    writeFigures(options.out, 'job-floor', { [`${name}.ratio`]: median(ratios) })
  }
  await Promise.all([...contenders, ...groups, floor].map((part) => part.close()))
}

async function startFloor(
  folder: string,
  mode: 'store' | 'deliver',
): Promise<System & { readonly address: string }> {
  const [peerPort = '', port = ''] = (await serverPorts(2)).map(String)
  const children = [
    await startReady([benchProgram('floor/leader'), join(folder, 'floor-1'), peerPort, port, mode]),
  ]
  for (const file of ['floor-2', 'floor-3'])
    children.push(await startReady([benchProgram('floor/follower'), join(folder, file), peerPort]))
  const pids = children.map(({ pid }) => pid ?? 0)
  const address = `127.0.0.1:${port}`
  return {
    name: 'floor',
    address,
    setup: '3 nodes, fsync',
    nodes: () => pids.map((pid) => [pid]),
    send: (batch, timing) => sendGrpc(address, batch, timing, pids),
    close: async () => void (await Promise.all(children.map(killHard))),
  }
}

function report(title: string, systems: readonly System[], runs: readonly Round[][]): void {
  const valuesOf = (system: number, field: keyof Round): number[] =>
    (runs[system] ?? []).map((run) => run[field])
  const fields = ['perSecond', 'serverCpuMicros', 'driverCpuMicros', 'p50Ms', 'megabytes'] as const
  printTable(
    [title, 'messages/s', 'CPU µs', 'generator µs', 'p50 ms', 'peak MB', 'failed', "dledger's relative rate"],
    systems.map(({ name }, n) => [
      name,
      ...fields.map((field) => short(median(valuesOf(n, field)))),
      String(sum(valuesOf(n, 'failed'))),
      n === 0 ? '' : spreadOf(ratiosOf(valuesOf(0, 'perSecond'), valuesOf(n, 'perSecond'))),
    ]),
  )
}
