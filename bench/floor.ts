/** Sends of 1 KiB at full speed, in turns with the floor (`floor/leader.ts`), and optionally with NATS and an earlier build. */
import { join } from 'node:path'
import { serverPorts } from '../harness/ports.ts'
import { killHard, projectFolder } from '../harness/processes.ts'
import { baselineOf } from './builds.ts'
import { benchProgram, startReady } from './children.ts'
import { startNats } from './compare/nats.ts'
import { BATCH, type Round } from './compare/results.ts'
import { measure, sendGrpc, startDledger, type System } from './compare/system.ts'
import { selectRows, withOptions } from './options.ts'
import { median, printTable, short, sum } from './report.ts'
import { interleave, ratiosOf, spreadOf } from './rounds.ts'

/** Batches come last, because the tables are still compacted after them. */
const ROWS = [
  { name: 'single', title: 'single sends, 256 in flight', batch: 1, isSynchronous: false },
  { name: 'sync', title: 'one synchronous producer', batch: 1, isSynchronous: true },
  { name: 'batch', title: `batches of ${BATCH}`, batch: BATCH, isSynchronous: false },
]
const GENERATOR_WARM_SECONDS = 0.5

await withOptions({ seconds: 2, rounds: 3, warm: 10 }, async (options) => {
  const { folder, seconds } = options
  const rows = selectRows(ROWS, options.rows)
  const builds = [await startDledger('dledger', projectFolder(), join(folder, 'current'))]
  if (options.baseline !== '' || options.commit !== '')
    builds.push(await startDledger('baseline', baselineOf(options), join(folder, 'baseline')))
  const systems = [...builds, await startFloor(folder)]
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
})

async function startFloor(folder: string): Promise<System> {
  const [peerPort = '', port = ''] = (await serverPorts(2)).map(String)
  const children = [await startReady([benchProgram('floor/leader'), join(folder, 'floor-1'), peerPort, port])]
  for (const file of ['floor-2', 'floor-3'])
    children.push(await startReady([benchProgram('floor/follower'), join(folder, file), peerPort]))
  const pids = children.map(({ pid }) => pid ?? 0)
  return {
    name: 'floor',
    setup: '3 nodes, fsync',
    nodes: () => pids.map((pid) => [pid]),
    send: (batch, timing) => sendGrpc(`127.0.0.1:${port}`, batch, timing, pids),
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
