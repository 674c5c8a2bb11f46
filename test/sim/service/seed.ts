/** Runs one seed of the service ring: load and faults, then a drain, then the checks. */
import { assert } from '../../../src/base/assert.ts'
import { onDefect } from '../../../src/base/health/defects.ts'
import { messageOf } from '../../../src/base/errors.ts'
import { NEWEST_LEVEL, SERVED_LEVEL } from '../../../src/broker/machine/levels.ts'
import type { NodeVerdict } from '../node/node-seed.ts'
import { seedCrypto } from '../shared/seeded-crypto.ts'
import { simulateTimeouts } from '../shared/simulated-timeouts.ts'
import { Trace } from '../shared/trace.ts'
import { auditMember, runAudits } from './checks/audit.ts'
import { GROUPS } from './clients/catalog.ts'
import { ClientRun } from './client/client-run.ts'
import { Clients } from './clients/clients.ts'
import { Cluster } from './member/cluster.ts'
import type { Condition } from './conditions/condition.ts'
import { conditionsOf } from './conditions/conditions.ts'
import { DiagnosisRun } from './diagnosis/diagnosis-run.ts'
import { restoreAll, runEpisodes } from './episodes.ts'
import { initialFrames, initialPosition } from './member/initial-state.ts'
import { runDelivery } from './delivery/delivery.ts'
import { NetworkRun } from './network/network.ts'
import { HOUR_MS, LOG_SHAPE, type ServiceSettings } from './settings.ts'
import { Sites } from './sites/sites.ts'
import { statusOf } from './checks/status.ts'

/** No run lasts this long unless the simulator itself hangs. */
const RUN_LIMIT_MS = 1_800_000
const CONVERGE_LIMIT_MS = 60_000
const STATUS_POLL_MS = 1000
/** Without clients, the log may grow by at most `entriesMax` entries in `ms`. */
const IDLE = { ms: 10_000, entriesMax: 100 }

/** The result of a seed. `committed` and `terms` count from the start of the run. */
export interface ServiceVerdict extends Omit<NodeVerdict, 'settings'> {
  readonly settings: ServiceSettings
}

/** Runs a seed, or a `script` in its place. Never rejects: any error becomes the verdict's `failure`. */
export async function runServiceSeed(
  settings: ServiceSettings,
  keepLines = 0,
  script?: (cluster: Cluster) => Promise<void>,
): Promise<ServiceVerdict> {
  using _crypto = seedCrypto(settings.seed + 77)
  const trace = new Trace(keepLines)
  const cluster = new Cluster(settings, trace)
  using _timeouts = simulateTimeouts(cluster.clock)
  const progress = { committed: 0, terms: 0, isDone: false }
  let failure: string | null = null
  const unhandled = (error: unknown): void => cluster.scheduler.fail(error)
  process.on('unhandledRejection', unhandled)
  const stopWatchingDefects = onDefect(unhandled)
  try {
    cluster.spawn(script?.(cluster).then(() => void (progress.isDone = true)) ?? run(cluster, progress))
    while (!progress.isDone) {
      assert(cluster.nowMs < RUN_LIMIT_MS, 'a run ends')
      await cluster.scheduler.runTo(cluster.scheduler.now + 1_000_000)
    }
  } catch (error) {
    failure = error instanceof Error ? (error.stack ?? error.message) : messageOf(error)
    if (!hasOwnRun(settings)) {
      const { verdict, reasons } = statusOf(cluster)
      failure += `\n  status at that time: ${[verdict, ...reasons].join('; ')}`
    }
  } finally {
    process.off('unhandledRejection', unhandled)
    stopWatchingDefects()
    for (const cleanup of cluster.cleanups) cleanup()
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
    traceLines: trace.lines,
  }
}

async function run(
  cluster: Cluster,
  progress: { committed: number; terms: number; isDone: boolean },
): Promise<void> {
  const { settings, tally } = cluster
  if (hasOwnRun(settings)) {
    if (settings.hasNetworkFaults === true) await new NetworkRun(cluster).run()
    if (settings.hasPublicClients === true) await new ClientRun(cluster).run()
    if (settings.hasDiagnosis === true) await new DiagnosisRun(cluster).run()
    if (settings.sites !== undefined) await new Sites(cluster, settings.sites).run()
    if (settings.delivery !== undefined) await runDelivery(cluster, settings.delivery)
    const { index, term } = newestOf(cluster)
    return void Object.assign(progress, { committed: index, terms: term, isDone: true })
  }
  if (settings.faults.has('aged')) tally.add(`fault: counters near 2^${Math.log2(settings.boundary)}`)
  if (settings.faults.has('deadLetterFlood')) tally.add('fault: flood of dead letters')
  if (settings.upgradeMs > 0) {
    cluster.levelMax = SERVED_LEVEL
    cluster.scheduler.at(settings.upgradeMs * 1000, () => void (cluster.levelMax = NEWEST_LEVEL))
  }
  const conditions = conditionsOf(cluster)
  await cluster.restore(initialFrames(settings))
  for (const member of cluster.members) member.start()
  await cluster.until('a new group elects a leader', CONVERGE_LIMIT_MS, () => cluster.leaders.length > 0)
  const first = newestOf(cluster)
  cluster.spawn(cluster.probe.run())
  cluster.spawn(runAudits(cluster))
  await (settings.isDirected === true ? runDirected : runWithClients)(cluster, conditions)
  for (const condition of conditions) await condition.whenQuiet?.()
  const last = newestOf(cluster)
  Object.assign(progress, {
    committed: last.index - first.index,
    terms: last.term - first.term + 1,
    isDone: true,
  })
}

function hasOwnRun({
  sites,
  delivery,
  hasNetworkFaults,
  hasPublicClients,
  hasDiagnosis,
}: ServiceSettings): boolean {
  return [sites, delivery, hasNetworkFaults, hasPublicClients, hasDiagnosis].some(Boolean)
}

async function runDirected(cluster: Cluster, conditions: readonly Condition[]): Promise<void> {
  for (const condition of conditions) await condition.start()
  for (const condition of conditions) {
    await cluster.probe.expect('accepted', 'the group is available between faults')
    await condition.episode()
  }
  await drainConditions(cluster, conditions)
  await checkMembers(cluster)
  await checkIdle(cluster)
}

async function drainConditions(cluster: Cluster, conditions: readonly Condition[]): Promise<void> {
  cluster.probe.stop()
  for (const condition of conditions) await condition.drain?.()
}

async function runWithClients(cluster: Cluster, conditions: readonly Condition[]): Promise<void> {
  const clients = new Clients(cluster)
  clients.start()
  await runEpisodes(cluster, clients, conditions)
  await drainConditions(cluster, conditions)
  await clients.drain()
  checkMessages(cluster, clients)
  clients.traces.check()
  await checkMembers(cluster, clients)
  checkRetention(cluster, clients)
  await checkIdle(cluster)
  await restoreAll(cluster, clients)
  await Promise.all([clients.mqtt?.check(), clients.amqp?.check()])
  await checkMembers(cluster, clients)
}

function newestOf({ members }: Cluster): { readonly index: number; readonly term: number } {
  const statuses = members.filter(({ isUp }) => isUp).map(({ server }) => server.status)
  return {
    index: Math.max(...statuses.map(({ commitIndex }) => commitIndex)),
    term: Math.max(...statuses.map(({ term }) => term)),
  }
}

function checkMessages(cluster: Cluster, clients: Clients): void {
  const { tally } = cluster
  const { verdict, lost, expiredByGroup, ...counts } = clients.judge()
  const descriptions = lost.slice(0, 3).map(({ description }) => description)
  assert(lost.length === 0, 'acknowledged messages are conserved', { lost: lost.length, descriptions })
  assert(verdict === true, 'the conservation check is conclusive', counts)
  tally.add('reached: message delivered', counts.delivered)
  tally.add('reached: message dead-lettered', counts.deadLettered)
  tally.add('reached: message expired', counts.expired)
  checkLossCounters(cluster, expiredByGroup)
}

/** All members reach the same state, and each serves all its messages and the ledger. */
async function checkMembers(cluster: Cluster, clients?: Clients): Promise<void> {
  const machines = (): Set<string | undefined> =>
    new Set(cluster.members.map(({ service }) => JSON.stringify(service?.broker.machine.digests().applied)))
  const isEqual = (): boolean => cluster.members.every(({ isUp }) => isUp) && machines().size === 1
  await cluster.until('all members reach the same digest', CONVERGE_LIMIT_MS, isEqual)
  for (const member of cluster.members) {
    await auditMember(cluster, member, Number.POSITIVE_INFINITY)
    if (member.service !== null) await clients?.ledger.verify(member.service)
  }
}

/** Every expired message is counted. The counters may be higher: they include unacknowledged sends and filtered messages. */
function checkLossCounters({ leaders }: Cluster, expiredByGroup: ReadonlyMap<string, number>): void {
  const admin = leaders[0]?.service?.admin
  assert(admin !== undefined, 'a member leads after the drain')
  for (const [name, expired] of expiredByGroup) {
    // The broker does not know how far a broadcasting consumer has read.
    if (GROUPS.some((plan) => plan.name === name && plan.protocol === 'broadcasting')) continue
    const groups = GROUPS.filter((plan) => plan.name === name || plan.deadLettersOf === name).map(
      (plan) => plan.name,
    )
    const counted = groups
      .map((group) => admin.describeGroup(group).losses)
      .reduce((sum, one) => sum + one.undelivered + one.unacknowledged + one.deadLetters, 0)
    assert(expired <= counted, 'the broker counts every message that expired', { groups, expired, counted })
  }
}

/** A group without faults and load becomes healthy, and no job keeps proposing. */
async function checkIdle(cluster: Cluster): Promise<void> {
  const before = newestOf(cluster).index
  await cluster.sleep(IDLE.ms)
  const entries = newestOf(cluster).index - before
  assert(entries <= IDLE.entriesMax, 'the log of an idle group stops growing', { entries })
  await cluster.until(
    'a group without faults is healthy',
    CONVERGE_LIMIT_MS,
    () => statusOf(cluster).verdict === 'healthy',
    STATUS_POLL_MS,
  )
}

/** Checks that retention has deleted expired segments, allowing for the messages that it must retain. */
function checkRetention({ settings, nowMs }: Cluster, { inspector }: Clients): void {
  const { hours, bytes, awayBytes } = settings.retention
  const { start, end } = inspector.inspect()
  const expiredEnd = bytes === undefined ? inspector.segmentAt(nowMs - 2 * hours * HOUR_MS) : end - 2 * bytes
  const least = Math.max(initialPosition(settings), expiredEnd - awayBytes - LOG_SHAPE.segmentBytes)
  assert(start >= least, 'retention deletes expired segments', { start, end, least })
}
