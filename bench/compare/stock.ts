/** Stock clients on dledger and on one peer, in turns. `--out` gets the figures after each row. */
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { parseArgs } from 'node:util'
import { apacheJars } from '../../harness/java.ts'
import { cpuMicros, statusBytes } from '../meters/cpu.ts'
import { profileMembers } from '../meters/cpu-profile.ts'
import { type Figures, writeFigures } from '../support/figures.ts'
import type { Driver } from '../job/driver.ts'
import { type Job, JOBS } from '../job/turn.ts'
import { positive, selectRows } from '../support/options.ts'
import { median, printTable, short, sum } from '../support/report.ts'
import { interleave, ratiosOf, spreadOf } from '../support/rounds.ts'
import { CLIENTS, downloadClient, type StockClient, startDriver } from '../stock/clients.ts'
import { enterNamespace, startDelay } from '../stock/round-trip.ts'
import { type Servers, startBrokers, startMembers } from '../stock/servers.ts'

const TOPICS = 4
const PACED_RATE = 200
/** Compilers need spare CPU time, so one part of the warm-up is paced. */
const WARM_RATES = [0, PACED_RATE, 0, 0]
/** Lower than for load generators, because each turn ends by consuming its lag. */
const LAG_MAX = 4096
/** The README is generated from the run `stock`, and the capacity advice from `stock-capacity`. */
const RUNS = {
  'sync-flush': 'stock',
  controller: 'stock-controller',
  none: 'stock-alone',
} as const
const RATE_FIELDS = ['perSecond', 'p50Ms', 'p99Ms']
const COST_FIELDS = ['serverCpuMicros', 'leaderCpuMicros', 'driverCpuMicros', 'megabytes']

type Round = Readonly<Record<string, number>>

/** A producer and a consumer group with their own topics. */
interface Application {
  readonly name: string
  /** `delayPid` is that of the delay line, if there is one. */
  run(job: Job, delayPid?: number): Promise<Round>
}

const { values } = parseArgs({
  options: {
    stock: { type: 'boolean' },
    clients: { type: 'string' },
    rows: { type: 'string' },
    apache: { type: 'string' },
    'consumer-threads': { type: 'string' },
    'round-trips': { type: 'string' },
    node: { type: 'string', default: process.execPath },
    jars: { type: 'string', default: '' },
    'push-jars': { type: 'string', default: '' },
    seconds: { type: 'string', default: '3' },
    rounds: { type: 'string', default: '3' },
    warm: { type: 'string', default: '30' },
    'apache-warm': { type: 'string', default: '60' },
    profile: { type: 'string' },
    folder: { type: 'string' },
    out: { type: 'string', default: '' },
  },
})
const threadsText = values['consumer-threads']
const threads = threadsText === undefined ? undefined : Math.ceil(positive('consumer-threads', threadsText))
const apache = values.apache ?? (threads === undefined ? 'sync-flush' : 'none')
if (apache !== 'sync-flush' && apache !== 'controller' && apache !== 'none')
  throw new Error(`--apache takes sync-flush, controller or none, not ${apache}`)
if (apache !== 'none' && threads !== undefined)
  throw new Error('a run has one peer: give --apache or --consumer-threads')
const roundTrips = values['round-trips']?.split(',').map((text) => positive('round-trips', text)) ?? []
const clients = selectRows(CLIENTS, values.clients?.split(','), 'clients')
if (values.profile !== undefined && clients.length > 1)
  throw new Error('--profile needs --clients with one name')
const rows = selectRows([{ name: 'flow' }, { name: 'latency' }], values.rows?.split(',')).map(
  ({ name }) => name,
)
const flow = { ...JOBS.flow, seconds: positive('seconds', values.seconds) }
const rounds = positive('rounds', values.rounds)
const warm = positive('warm', values.warm)
const peerWarm = apache === 'none' ? warm : positive('apache-warm', values['apache-warm'])
const runName = threads === undefined ? RUNS[apache] : 'stock-capacity'
if (roundTrips.length > 0) {
  await enterNamespace(async () => {
    for (const client of clients) await downloadClient(client, values['push-jars'])
    if (apache !== 'none') await apacheJars(values.jars)
  })
}
const folder = mkdtempSync(join(values.folder ?? tmpdir(), 'dledger-bench-'))

const build = { node: values.node, isProfiled: values.profile !== undefined }
const ours = await startMembers(build, join(folder, 'dledger'))
const systems: Servers[] = [ours]
if (apache !== 'none') systems.push(await startBrokers(apache, values.jars, join(folder, 'apache')))
for (const client of clients) await compare(client)
if (threads !== undefined) writeFigures(values.out, runName, { consumerThreads: threads })
await Promise.all(systems.map((system) => system.close()))
if (values.folder === undefined) rmSync(folder, { recursive: true, force: true })

async function compare(client: StockClient): Promise<void> {
  const driver = await startDriver(client, values['push-jars'], join(folder, client.name))
  // Only Go's push consumer holds a thread until its acknowledgement is answered.
  const applications =
    threads !== undefined && client.language === 'go'
      ? [await applicationOn(ours, client, driver, threads), await applicationOn(ours, client, driver)]
      : await Promise.all(systems.map((system) => applicationOn(system, client, driver)))
  await warmUp(client, applications)
  const measure = async (row: string, job: Job, delayPid?: number): Promise<void> => {
    const runs = await interleave(applications, rounds, (application) => application.run(job, delayPid))
    const costs = delayPid === undefined ? COST_FIELDS : [...COST_FIELDS, 'delayCpuMicros']
    report(row, applications, [...RATE_FIELDS, ...costs], runs)
  }
  const measureRows = async (prefix: string, delayPid?: number): Promise<void> => {
    if (rows.includes('flow')) await measure(prefix, flow, delayPid)
    if (rows.includes('latency')) await measure(`${prefix}.latency`, { ...flow, rate: PACED_RATE }, delayPid)
  }
  await measureRows(client.name)
  for (const roundTripMs of roundTrips) {
    const delay = await startDelay(roundTripMs, folder)
    const prefix = `${client.name}.${roundTripMs}ms`
    console.log(`round trip of ${roundTripMs} ms: measured ${short(delay.measuredMs)} ms`)
    await measureRows(prefix, delay.pid)
    writeFigures(values.out, runName, { [`${prefix}.roundTripMs`]: delay.measuredMs })
    await delay.close()
  }
  if (values.profile !== undefined) {
    const job = { ...flow, rate: rows.includes('flow') ? 0 : PACED_RATE, seconds: rounds * flow.seconds }
    await profileMembers(ours.group, ours.group.folder, join(values.profile, client.name), async (begin) => {
      begin()
      await applications[0]?.run(job)
    })
  }
  await driver.close()
}

async function warmUp(client: StockClient, applications: readonly Application[]): Promise<void> {
  console.log(`warming up ${client.name}`)
  // Go compiles nothing at run time, so one part suffices if another client has warmed up the servers' protocol.
  const isFirst = clients.find(({ protocol }) => protocol === client.protocol) === client
  for (const rate of client.language === 'go' && !isFirst ? [0] : WARM_RATES) {
    for (const [n, application] of applications.entries())
      await application.run({
        ...flow,
        rate,
        warm: 0,
        seconds: (n === 0 ? warm : peerWarm) / WARM_RATES.length,
      })
  }
}

async function applicationOn(
  system: Servers,
  client: StockClient,
  driver: Driver,
  consumerThreads?: number,
): Promise<Application> {
  const [name, group] =
    consumerThreads === undefined
      ? [system.name, client.name]
      : [`${consumerThreads} consumer threads`, `${client.name}-threads`]
  const topics = Array.from({ length: TOPICS }, (_, n) => `${group}-${n}`)
  const sendTo = await system.prepare(client.protocol, topics)
  const route = {
    system: name,
    sendTo,
    topics,
    group,
    lagMax: LAG_MAX,
    consumerThreads,
    ...system.credentials,
  }
  return {
    name,
    async run(job, delayPid) {
      const leader = await system.leaderPid()
      const marks: { readonly leader: number; readonly delay: number }[] = []
      const { lastError: _, ...round } = await driver.run(job, route, system.pids(), () =>
        marks.push({ leader: cpuMicros(leader), delay: delayPid === undefined ? 0 : cpuMicros(delayPid) }),
      )
      const spent = (part: 'leader' | 'delay'): number =>
        ((marks[1]?.[part] ?? 0) - (marks[0]?.[part] ?? 0)) / round.deliveries
      return {
        ...round,
        leaderCpuMicros: spent('leader'),
        delayCpuMicros: spent('delay'),
        megabytes: megabytesOf(system),
      }
    },
  }
}

/** Of all server processes. Mapped files are left out, because Apache maps its whole log. */
function megabytesOf(system: Servers): number {
  return sum(system.pids().map((pid) => statusBytes(pid, 'RssAnon'))) / 1e6
}

/** Writes figures such as `go-grpc.perSecond`, `go-grpc.perSecondOfPeer`, and `go-grpc.perSecondRatio` for the first relative to the second. */
function report(
  row: string,
  [first, peer]: readonly { readonly name: string }[],
  fields: readonly string[],
  runs: readonly Round[][],
): void {
  const failed = sum(runs.flat().map((round) => round['failed'] ?? 0))
  const figures: Figures = { [`${row}.node`]: ours.nodeVersion, [`${row}.failed`]: failed }
  if (peer !== undefined) figures[`${row}.peer`] = peer.name
  const lines = fields.map((field) => {
    const [own = [], other] = runs.map((run) => run.map((round) => round[field] ?? Number.NaN))
    figures[`${row}.${field}`] = median(own)
    if (other === undefined) return [field, spreadOf(own)]
    const ratios = ratiosOf(own, other)
    figures[`${row}.${field}OfPeer`] = median(other)
    figures[`${row}.${field}Ratio`] = median(ratios)
    return [field, short(median(own)), short(median(other)), spreadOf(ratios)]
  })
  printTable([row, first?.name ?? '', ...(peer === undefined ? [] : [peer.name, 'ratio'])], lines)
  if (failed > 0) console.log(`${failed} sends FAILED`)
  writeFigures(values.out, runName, figures)
}
