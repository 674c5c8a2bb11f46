/**
 * One run, in the clients' namespace: starts the group, runs workloads and faults, restores the group from a backup,
 * drains, checks the histories and writes the report. The exit code is the verdict.
 */
import { existsSync } from 'node:fs'
import { join } from 'node:path'
import { GroupTimeout } from '../harness/group.ts'
import { sleep } from '../harness/wait.ts'
import { Prng } from '../src/base/prng.ts'
import { LOG_BASE_PATH } from '../src/dledger/log/log-base.ts'
import { type Availability, checkAvailability } from './checkers/availability.ts'
import { checkDigests } from './checkers/digests.ts'
import { checkInjected } from './checkers/injected.ts'
import { changesIn, checkKnown } from './checkers/known.ts'
import { restoreFromBackup } from './cluster/backup-restore.ts'
import { beforeFinalRestore, finalRestore, noFinalRestore } from './final-restore.ts'
import { judgeFollowerDeliveries } from './follower-deliveries.ts'
import { acknowledgedIn, type History, type HistoryEvent } from './history.ts'
import { FAULTS } from './nemesis/faults.ts'
import { unservedBy } from './name-server.ts'
import { checkLeftOut, leftOut, notInjected } from './nemesis/left-out.ts'
import { Nemesis } from './nemesis/nemesis.ts'
import type { FaultContext } from './nemesis/fault-context.ts'
import { eachOnce, kindOf, schedule } from './nemesis/schedule.ts'
import { commandLine, hasAllFaults } from './options.ts'
import { enterRun, type RunPlace } from './place.ts'
import { withTimelines } from './report/timeline.ts'
import type { RunReport } from './report/text.ts'
import { CI_SHARE_MAX, conclude, machineOf, notBegun, rereadAll, startWorkloads } from './run-parts.ts'
import { judgeSecurity } from './security.ts'
import { SITE_FAULTS } from './sites/faults.ts'
import { interleaved, LAYOUTS } from './sites/layout.ts'
import { Testbed } from './testbed.ts'
import { Stalls } from './stalls.ts'
import { readDigests } from './status.ts'
import { type Judgement, type Machine, mayBeBusy, verdictOfSlow, worstVerdict } from './verdict.ts'
import { LEDGER_WORKLOAD } from './workloads/ledger.ts'
import { PURGE } from './workloads/purge.ts'
import { QUEUE } from './workloads/queue.ts'

const KNOWN_FAULTS = [...FAULTS, ...SITE_FAULTS]
const BACK_MS_MAX = 10_000
/** The maximum share of operations with an unknown outcome, each of which weakens the checks. */
const UNKNOWN_SHARE_MAX = 0.01
/** Members register with a name server every 30 seconds. */
const NAMES_MS_MAX = 40_000
/** Clients keep writing for this long after the last fault, to verify recovery. */
const AFTER_LAST_MS = 1_000

const place = enterRun(process.argv.slice(2))
const { options, folder } = place
conclude(await run(place).catch(notBegun), place)

async function run(at: RunPlace): Promise<RunReport> {
  const testbed = await Testbed.set(at)
  const { context } = testbed
  const possible = KNOWN_FAULTS.filter((fault) => testbed.allows(fault))
  const kinds = options.faults.flatMap((name) => kindOf(name, possible) ?? [])
  const classic = context.nameServer && { nameServer: context.nameServer.address, folder }
  const members = interleaved(context.cluster, LAYOUTS[options.sites])
  const running = await startWorkloads(at, {
    addresses: members.map(({ endpoint }) => endpoint),
    log: testbed.log,
    classic,
    streams: { members: () => members, seed: options.seed, folder },
  })
  const histories = running.map(({ history }) => history)
  // Make the initial setup durable, so that a power cut loses only later writes.
  context.disks?.sync()
  const prng = new Prng(options.seed)
  const nemesis = new Nemesis(context, possible, running, prng.split())
  const stalls = new Stalls()
  const runMs = options.seconds * 1_000
  const quiet = sleep(runMs)
  const midway = (): Promise<unknown> => Promise.all(running.map(async (one) => one.run.midway?.()))
  if (options.once) {
    await nemesis.run(eachOnce(prng.split(), kinds), Number.POSITIVE_INFINITY, midway)
    await sleep(AFTER_LAST_MS)
  } else {
    const limitMs = options.ci ? Number.POSITIVE_INFINITY : runMs
    await nemesis.run(schedule(prng.split(), kinds, runMs), limitMs, midway)
  }
  if (!nemesis.gaveUp) await quiet
  const judgements: Judgement[] = nemesis.gaveUp
    ? []
    : [await settledJudgement(context, () => machineOf(stalls, options))]
  if (mustFollowersDeliver() && judgements[0]?.verdict === true)
    judgements.push(await judgeFollowerDeliveries(context.cluster.endpoints))
  await Promise.all(running.map((one) => one.run.stopSending()))
  const isWhole = judgements[0]?.verdict === true && context.ended().length === 0 && options.nodes === ''
  const canRestore = isWhole && options.sites !== 2
  // A restore gives all members the same state, and would hide that they had diverged.
  const digestsBefore = canRestore ? checkDigests(await readDigests(context.cluster.endpoints)) : undefined
  const restored = canRestore
    ? await restoreFinally(context, histories, () => machineOf(stalls, options))
    : noFinalRestore(whyNoRestore())
  if (digestsBefore !== undefined) judgements.push({ ...digestsBefore, judge: 'digests before the restore' })
  judgements.push(restored)
  // A group that did not recover delivers nothing, which must not be reported as loss.
  const serves = !nemesis.gaveUp && restored.verdict === true
  if (serves) await Promise.all(running.map((one) => one.run.drain()))
  if (serves && isWhole) {
    // A compaction deletes segments too, but no message.
    const hasDeleted =
      !options.workloads.includes(PURGE.name) &&
      context.cluster.members.some(({ dataFolder }) => existsSync(join(dataFolder, LOG_BASE_PATH)))
    judgements.push(
      ...(await rereadAll(running, hasDeleted ? 'retention has deleted the start of the log' : undefined)),
    )
  }
  for (const { run: one } of running) await one.end()
  // Background work such as retention can end a member after the last fault.
  const ended = context.ended().map(({ id }) => `member ${id}`)
  if (ended.length > 0 && serves) {
    const details = [`${ended.join(', ')} ended by itself\n${context.cluster.tails()}`]
    judgements[0] = { judge: 'group', verdict: false, details }
  }
  const isUp = serves && ended.length === 0
  const [machine, stallSummary] = [machineOf(stalls, options), stalls.words()]
  // Load only one history into memory at a time.
  const counts = running.map(({ run: one, history }) => {
    const { events } = history
    const found = one.judge(events, mayBeBusy(machine))
    judgements.push(...found.map((judgement) => withTimelines(judgement, events)))
    return { ...changesIn(events), operations: acknowledgedIn(events) }
  })
  judgements.push(checkInjected(nemesis.injected, machine))
  if (isUp) judgements.push(checkDigests(await readDigests(context.cluster.endpoints)))
  if (isUp) judgements.push(...(await judgeNames(context, machine)))
  if (isUp && options.secure) judgements.push(await judgeSecurity(context.cluster.endpoints))
  const known = checkKnown(counts, options.ci ? CI_SHARE_MAX : UNKNOWN_SHARE_MAX)
  judgements.push(known)
  const first = histories[0]?.events ?? []
  const availability = availabilityOf(beforeFinalRestore(first), stalls, machine)
  const missing = [
    ...leftOut(options.faults, KNOWN_FAULTS, (fault) => testbed.allows(fault)),
    ...notInjected(
      kinds.map(({ name }) => name),
      availability.windows,
    ),
  ]
  judgements.push(
    checkLeftOut(missing, !hasAllFaults(options)),
    availability,
    { judge: 'machine', verdict: true, details: [stallSummary] },
    ...testbed.judge(),
  )
  await testbed.close()
  return {
    verdict: worstVerdict(judgements.map((one) => one.verdict)),
    judgements,
    availability,
    history: first,
    operations: counts.reduce((sum, one) => sum + one.operations, 0),
    known,
    again: commandLine(options),
    folder,
  }
}

/** The consumers of `queue` use every member. Another build or an existing group may be of an older version. */
function mustFollowersDeliver(): boolean {
  const { workloads, build, nodes, upgradeFrom } = options
  return workloads.includes(QUEUE.name) && build === '' && nodes === '' && upgradeFrom === ''
}

function whyNoRestore(): string {
  if (options.sites === 2) return 'the group has standbys'
  return options.nodes === '' ? 'the group did not recover' : 'the members run on other hosts'
}

function restoreFinally(
  context: FaultContext,
  histories: readonly History[],
  machine: () => Machine,
): Promise<Judgement> {
  const restore = async (): Promise<string> => {
    const about = await restoreFromBackup(context.cluster, 'restored-finally')
    await context.cluster.startAll()
    return about
  }
  return finalRestore({ clusters: [context.cluster], restore, histories, machine })
}

function availabilityOf(history: readonly HistoryEvent[], stalls: Stalls, machine: Machine): Availability {
  const pauseMsMax = new Map(
    KNOWN_FAULTS.flatMap(({ name, pauseMsMax: ms }) => (ms === undefined ? [] : [[name, ms] as const])),
  )
  return checkAvailability(history, { pauseMsMax, backMsMax: BACK_MS_MAX, stalls: stalls.all, machine })
}

/** At the end the name server must report the group, whether or not it was killed. */
async function judgeNames(context: FaultContext, machine: Machine): Promise<readonly Judgement[]> {
  const { nameServer, cluster } = context
  if (nameServer === undefined) return []
  const memberIds = cluster.members.map(({ id }) => id)
  const hasTopics = options.workloads.some((name) => name !== LEDGER_WORKLOAD.name)
  const leaderId = (await context.leader()).id
  const why = await unservedBy(nameServer.address, leaderId, memberIds, NAMES_MS_MAX, hasTopics)
  const judge = 'name server'
  if (why === '') return [{ judge, verdict: true, details: [] }]
  return [{ judge, verdict: verdictOfSlow('outage', machine), details: [why] }]
}

/** At the end the group must be healthy, and all members must have every committed entry. */
async function settledJudgement(context: FaultContext, machine: () => Machine): Promise<Judgement> {
  try {
    await context.settled()
    await context.level()
    return { judge: 'group', verdict: true, details: [] }
  } catch (error) {
    const verdict = error instanceof GroupTimeout && verdictOfSlow('outage', machine())
    return { judge: 'group', verdict, details: [(error as Error).message] }
  }
}
