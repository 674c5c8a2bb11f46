/**
 * What stock Java clients see when the leader is transferred, restarted or killed. Clients refresh their routes every
 * 30 s, so the result depends on when a fault falls in that period. Each fault begins shortly after a refresh, which is
 * close to the worst case.
 */
import { join } from 'node:path'
import { parseArgs } from 'node:util'
import { registeredBrokers } from '../../harness/clients/classic-calls.ts'
import { SMALL_JVM, startJava } from '../../harness/java.ts'
import { killHard } from '../../harness/processes.ts'
import { sleep, eventually } from '../../harness/wait.ts'
import { startApache } from './apache.ts'
import { startDledger } from './dledger.ts'
import { chosen, COMMON_OPTIONS, withJava } from './options.ts'
import { type Subject, terminate } from './subject.ts'
import { type Client, CLIENTS, Tally } from './tally.ts'
import { writeFigures } from '../support/figures.ts'
import { positive } from '../support/options.ts'
import { printTable, short } from '../support/report.ts'

const SUBJECTS = ['default', 'alias', 'stable', 'controller'] as const
const FAULTS = ['transfer', 'restart', 'kill'] as const
const REFRESH_MS = 30_000
const AFTER_REFRESH_MS = 2_000
/** A fault is injected only after this long without a failed send. */
const STEADY_MS = 5_000
/** Sends go on this much longer than the fault and one refresh period. */
const MARGIN_MS = 10_000
const DRAIN_MS_MAX = 90_000
const POLL_MS = 250
const ROUTE_POLL_MS = 100

type Fault = (typeof FAULTS)[number]

const { values } = parseArgs({
  options: {
    ...COMMON_OPTIONS,
    subjects: { type: 'string', default: SUBJECTS.join(',') },
    faults: { type: 'string', default: FAULTS.join(',') },
    rate: { type: 'string', default: '50' },
    out: { type: 'string', default: '' },
  },
})
const subjects = chosen('subjects', values.subjects, SUBJECTS)
const faults = chosen('faults', values.faults, FAULTS)
const rate = Math.ceil(positive('rate', values.rate))

await withJava(values, ['Probe'], async (classPath, root) => {
  const run = async (name: (typeof SUBJECTS)[number]): Promise<string[][]> => {
    const own: string[][] = []
    for (const fault of faults) {
      const folder = join(root, `${name}-${fault}`)
      const subject = await (name === 'controller'
        ? startApache(name, { classPath, folder, jvm: SMALL_JVM })
        : startDledger(name, folder))
      own.push(await measure(name, subject, fault, classPath, folder))
      await subject.close()
    }
    return own
  }
  // A run mostly waits, so the subjects run at the same time.
  const rows = await Promise.all(subjects.map(run))
  console.log(`${rate} plain and ${rate} selector sends a second; pauses are the longest, in seconds`)
  const pauses = CLIENTS.map((client) => `${client} pause`)
  printTable(
    ['subject', 'fault', 'plain failed', 'selector failed', ...pauses, 'missing', 'new route'],
    rows.flat(),
  )
})

/** Starts the clients on a new group, injects the fault, and returns a table row. Writes figures such as `default.kill.plainFailed`. */
async function measure(
  name: string,
  subject: Subject,
  fault: Fault,
  classPath: string,
  folder: string,
): Promise<string[]> {
  const topic = 'failover'
  await subject.createTopic(topic)
  const tally = new Tally()
  let startedMs = 0
  const args = [...SMALL_JVM, 'Probe', subject.nameServer, topic, String(rate)]
  const probe = startJava(classPath, join(folder, 'clients'), args, (line) => {
    if (line === 'started') startedMs = performance.now()
    else tally.add(line, performance.now())
  })
  await eventually(async () => {
    if (CLIENTS.some((client) => tally.succeeded(client) < 2 * rate)) {
      throw new Error(`${subject.name}: the clients made no progress: see ${folder}. ${tally.firstError}`)
    }
  })
  const node = await subject.leader()
  await eventually(async () => {
    const phaseMs = (performance.now() - startedMs - AFTER_REFRESH_MS + STEADY_MS) % REFRESH_MS
    await sleep(REFRESH_MS - phaseMs)
    tally.reset(performance.now())
    await sleep(STEADY_MS)
    if (tally.firstError === '') return
    throw new Error(
      `${subject.name}: sends fail without a fault; is the machine overloaded? ${tally.firstError}`,
    )
  })
  const oldLeader = (await registeredBrokers(subject.nameServer)).get(0)
  tally.reset(performance.now())
  const [routeMs] = await Promise.all([
    timeNewRoute(subject, oldLeader),
    inject(subject, fault, node),
    sleep(REFRESH_MS),
  ])
  await sleep(MARGIN_MS)
  const missing = await drain(tally)
  const pauseSeconds = (client: Client): number => tally.pauseMsMax(client, performance.now()) / 1000
  const pauses = CLIENTS.map((client) => short(pauseSeconds(client)))
  const failed = [tally.failed('plain'), tally.failed('selector')].map(String)
  writeFigures(values.out, 'classic-failover', {
    [`${name}.${fault}.plainFailed`]: tally.failed('plain'),
    [`${name}.${fault}.plainPauseSeconds`]: pauseSeconds('plain'),
    [`${name}.${fault}.concurrentPauseSeconds`]: pauseSeconds('concurrent'),
    [`${name}.${fault}.missing`]: missing,
    [`${name}.${fault}.routeSeconds`]: Number.isNaN(routeMs) ? 'none' : routeMs / 1000,
  })
  await killHard(probe)
  const row = [subject.name, fault, ...failed, ...pauses, String(missing), short(routeMs / 1000)]
  console.log(`${row.join(' | ')}\n  ${tally.firstError.slice(0, 200) || 'no error'}`)
  return row
}

/** The time until the name server lists another leader. NaN if it lists none within a refresh period, as with a stable address. */
async function timeNewRoute({ nameServer }: Subject, oldLeader: string | undefined): Promise<number> {
  const start = performance.now()
  while (performance.now() - start < REFRESH_MS) {
    const leader = (await registeredBrokers(nameServer)).get(0)
    if (leader !== undefined && leader !== oldLeader) return performance.now() - start
    await sleep(ROUTE_POLL_MS)
  }
  return Number.NaN
}

async function inject(subject: Subject, fault: Fault, node: number): Promise<void> {
  const child = subject.processes()[node]
  if (child === undefined) throw new Error(`${subject.name} has no node ${node}`)
  if (fault === 'transfer') return subject.transferLeadership()
  if (fault === 'kill') return killHard(child)
  await terminate(child)
  subject.restart(node)
}

/** Waits until both consumers have what was acknowledged so far. Returns how many messages they still lack. */
async function drain(tally: Tally): Promise<number> {
  const acknowledged = tally.acknowledged()
  const end = performance.now() + DRAIN_MS_MAX
  while (tally.missing(acknowledged) > 0 && performance.now() < end) await sleep(POLL_MS)
  return tally.missing(acknowledged)
}
