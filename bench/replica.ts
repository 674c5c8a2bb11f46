/** Key-value writes and the handover of an election, on three members beside three members of etcd. */
import { randomBytes, randomInt, randomUUID } from 'node:crypto'
import { join } from 'node:path'
import { sleep } from '../harness/wait.ts'
import { cpuMicros } from './cpu.ts'
import { type Figures, writeFigures } from './figures.ts'
import { type BenchOptions, selectRows, withOptions } from './options.ts'
import { startDledger } from './replica/dledger.ts'
import { startEtcd } from './replica/etcd.ts'
import { CLIENTS, LEASE_MS, type Put, type System, times, type WriteRow } from './replica/system.ts'
import { median, printTable, short, sum } from './report.ts'
import { interleave, ratiosOf, spreadOf } from './rounds.ts'

const VALUE_BYTES = 256
const KEYS_PER_CLIENT = 16
const RESIGNATIONS_PER_ROUND = 10
const DEATHS_PER_ROUND = 2
/** The time that the successor gets to join the queue. */
const JOIN_MS = 200
/** etcd looks for expired leases at this interval. */
const EXPIRY_SCAN_MS = 500

interface WriteRun {
  readonly perSecond: number
  readonly p99Ms: number
  /** CPU time per write. */
  readonly memberMicros: number
  readonly clientMicros: number
}

await withOptions({ seconds: 3, rounds: 3, warm: 1 }, async (options) => {
  const comparisons = selectRows(
    [
      { name: 'writes', run: compareWrites },
      { name: 'handover', run: compareHandovers },
    ],
    options.rows,
  )
  const etcd = await startEtcd(join(options.folder, 'etcd'))
  const systems = [etcd, await startDledger(join(options.folder, 'dledger'))]
  for (const { run } of comparisons)
    writeFigures(options.out, 'replica', { peer: etcd.name, ...(await run(systems, options)) })
  await Promise.all(systems.map((system) => system.close()))
})

/** The first system's rows are the references of the ratios. */
async function compareWrites(systems: readonly System[], options: BenchOptions): Promise<Figures> {
  const subjects = systems.flatMap((system) => system.rows.map((row) => ({ system, row })))
  const runs = await interleave(subjects, options.rounds, ({ system, row }) => write(system, row, options))
  const valuesOf = (n: number, field: keyof WriteRun): number[] => (runs[n] ?? []).map((run) => run[field])
  const batched = subjects.findIndex(({ row }) => row.isBatched)
  const figures: Figures = {}
  const table = subjects.map(({ system, row }, n) => {
    const rates = valuesOf(n, 'perSecond')
    figures[`${system.key}${row.key}PerSecond`] = median(rates)
    return [
      `${system.name}, ${row.name}${row.isBatched ? ', batched' : ''}`,
      spreadOf(rates),
      spreadOf(ratiosOf(rates, valuesOf(0, 'perSecond'))),
      row.isBatched ? spreadOf(ratiosOf(rates, valuesOf(batched, 'perSecond'))) : '',
      ...(['p99Ms', 'memberMicros', 'clientMicros'] as const).map((field) =>
        short(median(valuesOf(n, field))),
      ),
    ]
  })
  printTable(
    [`${CLIENTS} clients`, 'writes/s', 'of Put', 'of Txn', 'p99 ms', 'members, CPU us', 'clients, CPU us'],
    table,
  )
  return figures
}

/** A failed write ends the benchmark. */
async function write({ pids }: System, row: WriteRow, { warm, seconds }: BenchOptions): Promise<WriteRun> {
  const connections = await row.open()
  const puts = connections.flatMap((connection) => connection.puts)
  const clients = times(CLIENTS / puts.length, () => puts).flat()
  await load(clients, warm)
  const [startMs, membersBefore, clientBefore] = [
    performance.now(),
    sum(pids.map(cpuMicros)),
    process.cpuUsage(),
  ]
  const latenciesMs = await load(clients, seconds)
  const { user, system } = process.cpuUsage(clientBefore)
  const count = latenciesMs.length
  const run = {
    perSecond: (1_000 * count) / (performance.now() - startMs),
    memberMicros: (sum(pids.map(cpuMicros)) - membersBefore) / count,
    clientMicros: (user + system) / count,
    p99Ms: latenciesMs.sort((a, b) => a - b)[Math.floor(0.99 * count)] ?? Number.NaN,
  }
  await Promise.all(connections.map((connection) => connection.close()))
  return run
}

/** Keeps one write of each client in flight, and returns the latency of each write. */
async function load(clients: readonly Put[], seconds: number): Promise<number[]> {
  const latenciesMs: number[] = []
  const endMs = performance.now() + 1_000 * seconds
  await Promise.all(
    clients.map(async (put, client) => {
      const value = randomBytes(VALUE_BYTES / 2).toString('hex')
      for (let n = 0; performance.now() < endMs; n++) {
        const sentMs = performance.now()
        await put(`key-${client}-${n % KEYS_PER_CLIENT}`, value)
        latenciesMs.push(performance.now() - sentMs)
      }
    }),
  )
  return latenciesMs
}

async function compareHandovers(systems: readonly System[], { rounds }: BenchOptions): Promise<Figures> {
  const runs = await interleave(systems, rounds, async (system) => {
    const resignations: number[] = []
    const deaths: number[] = []
    while (resignations.length < RESIGNATIONS_PER_ROUND)
      resignations.push(await handoverMs(system, 'resigns'))
    while (deaths.length < DEATHS_PER_ROUND) deaths.push(await handoverMs(system, 'dies'))
    return { resignations, deaths }
  })
  const figures: Figures = {}
  const table = systems.map(({ key, name }, n) => {
    const resignations = (runs[n] ?? []).flatMap((run) => run.resignations)
    const deaths = (runs[n] ?? []).flatMap((run) => run.deaths)
    figures[`${key}ResignationMs`] = median(resignations)
    figures[`${key}DeathMs`] = median(deaths)
    return [name, spreadOf(resignations), spreadOf(deaths)]
  })
  printTable(['handover, ms', 'after a resignation', `after a death, lease of ${LEASE_MS} ms`], table)
  return figures
}

/** The time from the holder's last request, a resignation or a renewal, until its successor knows that it has won. */
async function handoverMs(system: System, end: 'resigns' | 'dies'): Promise<number> {
  const [holder, successor] = await system.election(randomUUID())
  await holder.campaign()
  const leave = async (): Promise<number> => {
    // Without a random pause, each death would follow the previous expiry, at the same phase of the scan.
    await sleep(JOIN_MS + (end === 'dies' ? randomInt(EXPIRY_SCAN_MS) : 0))
    const sentMs = performance.now()
    await (end === 'dies' ? holder.renew().then(() => holder.close()) : holder.resign())
    return sentMs
  }
  const [wonMs, leftMs] = await Promise.all([successor.campaign().then(() => performance.now()), leave()])
  if (wonMs < leftMs) throw new Error(`${system.name} elected the successor before the holder left`)
  await successor.resign()
  holder.close()
  successor.close()
  return wonMs - leftMs
}
