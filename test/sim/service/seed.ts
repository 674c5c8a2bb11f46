/** Runs one seed of the service ring: load and faults, then a drain, then the checks. */
import { assert } from '../../../src/base/assert.ts'
import { messageOf } from '../../../src/base/errors.ts'
import type { NodeVerdict } from '../node-seed.ts'
import { Trace } from '../trace.ts'
import { Clients } from './clients.ts'
import { Cluster } from './cluster.ts'
import { runEpisodes } from './episodes.ts'
import { initialFrames, initialPosition } from './initial-state.ts'
import { HOUR_MS, LOG_SHAPE, type ServiceSettings } from './settings.ts'

/** No run lasts this long unless the simulator itself hangs. */
const RUN_LIMIT_MS = 1_800_000
const CONVERGE_LIMIT_MS = 60_000

/** What a seed did. `committed` and `terms` count from the start of the run. */
export interface ServiceVerdict extends Omit<NodeVerdict, 'settings'> {
  readonly settings: ServiceSettings
}

/** Runs a seed to its verdict. Never rejects: whatever is thrown is the failure. */
export async function runServiceSeed(settings: ServiceSettings, keepLines = 0): Promise<ServiceVerdict> {
  const trace = new Trace(keepLines)
  const cluster = new Cluster(settings, trace)
  const progress = { committed: 0, terms: 0, isDone: false }
  let failure: string | null = null
  const unhandled = (error: unknown): void => cluster.scheduler.fail(error)
  process.on('unhandledRejection', unhandled)
  try {
    cluster.spawn(run(cluster, progress))
    while (!progress.isDone) {
      assert(cluster.nowMs < RUN_LIMIT_MS, 'a run ends')
      await cluster.scheduler.runTo(cluster.scheduler.now + 1_000_000)
    }
  } catch (error) {
    failure = error instanceof Error ? (error.stack ?? error.message) : messageOf(error)
  } finally {
    process.off('unhandledRejection', unhandled)
  }
  const { nowMs, tally, answered } = cluster
  const { committed, terms } = progress
  const counts = { events: trace.count, committed, terms, answered, simulatedMs: nowMs }
  return {
    settings,
    failure,
    hash: trace.hash,
    ...counts,
    faultyMs: tally.faultyMs(nowMs),
    tally: tally.all,
    story: trace.lines,
  }
}

async function run(
  cluster: Cluster,
  progress: { committed: number; terms: number; isDone: boolean },
): Promise<void> {
  const { settings, tally } = cluster
  if (settings.faults.has('aged')) tally.add(`fault: counters near 2^${Math.log2(settings.boundary)}`)
  if (settings.faults.has('deadLetterFlood')) tally.add('fault: flood of dead letters')
  await cluster.restore(initialFrames(settings))
  for (const member of cluster.members) member.start()
  await cluster.until('a new group elects a leader', CONVERGE_LIMIT_MS, () => cluster.leaders.length > 0)
  const first = newestOf(cluster)
  const clients = new Clients(cluster)
  clients.start()
  await runEpisodes(cluster, clients)
  await clients.drain()
  checkMessages(cluster, clients)
  await checkMembers(cluster, clients)
  checkRetention(cluster, clients)
  const last = newestOf(cluster)
  Object.assign(progress, {
    committed: last.index - first.index,
    terms: last.term - first.term + 1,
    isDone: true,
  })
}

function newestOf({ members }: Cluster): { readonly index: number; readonly term: number } {
  const statuses = members.filter(({ isUp }) => isUp).map(({ server }) => server.status)
  return {
    index: Math.max(...statuses.map(({ commitIndex }) => commitIndex)),
    term: Math.max(...statuses.map(({ term }) => term)),
  }
}

function checkMessages({ tally }: Cluster, clients: Clients): void {
  const { verdict, lost, ...counts } = clients.judge()
  const stories = lost.slice(0, 3).map(({ story }) => story)
  assert(lost.length === 0, 'acknowledged messages are conserved', { lost: lost.length, stories })
  assert(verdict === true, 'the run shows enough to judge conservation', counts)
  tally.add('reached: message delivered', counts.delivered)
  tally.add('reached: message dead-lettered', counts.deadLettered)
  tally.add('reached: message expired', counts.expired)
}

/** All members reach the same state, and each serves the ledger. */
async function checkMembers(cluster: Cluster, clients: Clients): Promise<void> {
  const machines = (): Set<string | undefined> =>
    new Set(cluster.members.map(({ service }) => JSON.stringify(service?.broker.machine.digests().applied)))
  const isEqual = (): boolean => cluster.members.every(({ isUp }) => isUp) && machines().size === 1
  await cluster.until('all members reach the same digest', CONVERGE_LIMIT_MS, isEqual)
  for (const { id, service } of cluster.members) {
    if (service === null) continue
    const faults = service.broker.machine.faults()
    assert(faults.length === 0, 'the machine’s own rules hold', { id, faults })
    await clients.ledger.verify(service)
  }
}

/** Retention has kept working: the files hold no more than the policy and the messages that it must keep account for. */
function checkRetention({ settings, nowMs }: Cluster, { inspector }: Clients): void {
  const { hours, bytes, awayBytes } = settings.retention
  const { start, end } = inspector.inspect()
  const expiredEnd = bytes === undefined ? inspector.segmentAt(nowMs - 2 * hours * HOUR_MS) : end - 2 * bytes
  const least = Math.max(initialPosition(settings), expiredEnd - awayBytes - LOG_SHAPE.segmentBytes)
  assert(start >= least, 'retention deletes expired segments', { start, end, least })
}
