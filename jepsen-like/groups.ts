/**
 * One run on several broker groups: unordered, FIFO, forwarded and classic messages, under outages, restores and
 * changes of the cluster.
 */
import { sleep } from '../harness/wait.ts'
import { messageOf } from '../src/base/errors.ts'
import { Prng } from '../src/base/prng.ts'
import { checkAvailability } from './checkers/availability.ts'
import { checkDigests } from './checkers/digests.ts'
import { checkFailover, checkLanesContinue } from './checkers/failover.ts'
import { changesIn, checkKnown } from './checkers/known.ts'
import { beforeFinalRestore, finalRestore, noFinalRestore } from './final-restore.ts'
import { GROUP_FAULTS, type GroupFault, type GroupFaultContext } from './groups/faults.ts'
import { scheduleOf } from './groups/schedule.ts'
import { Topology } from './groups/topology.ts'
import { acknowledgedIn, type Phase } from './history.ts'
import { checkLeftOut, notInjected } from './nemesis/left-out.ts'
import { commandLineOfGroups } from './options.ts'
import { enterRun, type RunPlace } from './place.ts'
import { withTimelines } from './report/timeline.ts'
import type { RunReport } from './report/text.ts'
import {
  CI_SHARE_MAX,
  conclude,
  machineOf,
  notBegun,
  rereadAll,
  type Running,
  startWorkloads,
} from './run-parts.ts'
import { Stalls } from './stalls.ts'
import { readDigests } from './status.ts'
import { type Judgement, mayBeBusy, worstVerdict } from './verdict.ts'
import type { GroupsSetting } from './workloads/workload.ts'

const BETWEEN_FAULTS_MS = 3_000
const DETECTION_MS = 7_000
const FAILED_SHARE_MAX = 0.05
const BACK_MS_MAX = 10_000
/** Higher than with one group, because unordered sends are not retried here. */
const UNKNOWN_SHARE_MAX = 0.05

const place = enterRun(process.argv.slice(2))
conclude(await run(place).catch(notBegun), place)

async function run(at: RunPlace): Promise<RunReport> {
  const { options, folder } = at
  const topology = await Topology.start(at)
  let isPaused = false
  const recoveryListeners: (() => void)[] = []
  const groups: GroupsSetting = {
    areFifoConsumersPaused: () => isPaused,
    onRecovery: (listener) => recoveryListeners.push(listener),
  }
  const classic = { nameServer: topology.nameServerAddress, folder }
  const running = await startWorkloads(at, { addresses: topology.clientAddresses, groups, classic })
  const stalls = new Stalls()
  const asked = GROUP_FAULTS.filter(({ name }) => options.faults.includes(name))
  const possible = asked.filter(({ needsHosts }) => !needsHosts || at.members !== undefined)
  const histories = running.map(({ history }) => history)
  const cluster = await inject(at, possible, running, {
    topology,
    pauseConsumers: (paused) => (isPaused = paused),
    recoveryListeners,
  })
  await Promise.all(running.map((one) => one.run.stopSending()))
  const ending: Judgement[] = []
  // A restore gives all members the same state, and would hide that they had diverged.
  if (cluster.verdict === true) ending.push(...(await judgeDigests(topology, 'digests before the restore')))
  const restored =
    cluster.verdict === true
      ? await finalRestore({
          clusters: [...topology.groups.values()],
          restore: () => topology.restoreAll(),
          histories,
          machine: () => machineOf(stalls, options),
        })
      : noFinalRestore('the cluster did not recover')
  ending.push(restored)
  // A cluster that did not recover delivers nothing, which must not be reported as loss.
  if (cluster.verdict === true && restored.verdict === true) {
    await Promise.all(running.map((one) => one.run.drain()))
    const isDrained = options.faults.includes('drain-group')
    ending.push(
      ...(await rereadAll(running, isDrained ? 'a group was removed with its messages' : undefined)),
    )
    ending.push(...(await judgeDigests(topology, 'digests')))
  }
  await Promise.all(running.map((one) => one.run.end()))
  await topology.close()
  const [machine, stallSummary] = [machineOf(stalls, options), stalls.words()]
  const events = histories.map((history) => history.events)
  const eventsOf = (workload: string) => events[running.findIndex(({ name }) => name === workload)] ?? []
  const history = eventsOf('queue')
  const total = possible.filter(({ type }) => type === 'cluster').map(({ name }) => name)
  const pauseMsMax = new Map(
    possible.flatMap(({ name }) => (total.includes(name) ? [] : [[name, DETECTION_MS]])),
  )
  const availability = checkAvailability(beforeFinalRestore(history), {
    pauseMsMax,
    backMsMax: BACK_MS_MAX,
    stalls: stalls.all,
    machine,
  })
  const known = checkKnown(events.map(changesIn), options.ci ? CI_SHARE_MAX : UNKNOWN_SHARE_MAX)
  const missing = [
    ...asked
      .filter((fault) => !possible.includes(fault))
      .map(({ name }) => `left out, because there are no network namespaces: ${name}`),
    ...notInjected(
      possible.map(({ name }) => name),
      availability.windows,
    ),
  ]
  const judgements: Judgement[] = [
    cluster,
    ...ending,
    ...running.flatMap(({ name, run: one }) =>
      one
        .judge(eventsOf(name), mayBeBusy(machine))
        .map((judgement) => withTimelines(judgement, eventsOf(name))),
    ),
    checkLanesContinue(eventsOf('fifo'), machine),
    checkFailover(beforeFinalRestore(history), {
      total,
      detectionMs: DETECTION_MS,
      failedShareMax: options.ci ? CI_SHARE_MAX : FAILED_SHARE_MAX,
      machine,
    }),
    checkLeftOut(missing, true),
    availability,
    known,
    { judge: 'machine', verdict: true, details: [stallSummary] },
  ]
  return {
    verdict: worstVerdict(judgements.map(({ verdict }) => verdict)),
    judgements,
    availability,
    history,
    operations: events.reduce((sum, one) => sum + acknowledgedIn(one), 0),
    known,
    again: commandLineOfGroups(options),
    folder,
  }
}

/** Compares the digests within each group that has more than one member. */
function judgeDigests({ groups }: Topology, judge: string): Promise<Judgement[]> {
  const replicated = [...groups].filter(([, group]) => group.members.length > 1)
  return Promise.all(
    replicated.map(async ([name, group]) => ({
      ...checkDigests(await readDigests(group.endpoints, name)),
      judge: `${judge} (${name})`,
    })),
  )
}

/** Runs the faults one at a time. Fails if a change fails, a member exits or a group does not recover. */
async function inject(
  { options }: RunPlace,
  faults: readonly GroupFault[],
  running: readonly Running[],
  parts: Omit<GroupFaultContext, 'victim'> & { readonly recoveryListeners: readonly (() => void)[] },
): Promise<Judgement> {
  const { topology, recoveryListeners } = parts
  const prng = new Prng(options.seed)
  const startMs = performance.now()
  const hasTime = (): boolean => !options.once && performance.now() - startMs < options.seconds * 1_000
  let step = 'the start'
  try {
    await sleep(BETWEEN_FAULTS_MS)
    for (const { name, type, inject, repair } of scheduleOf(faults, prng.split(), hasTime)) {
      const context = { ...parts, victim: prng.pick([...topology.groups.keys()]) }
      const about = type === 'change' || type === 'cluster' ? 'the cluster' : context.victim
      const record = (phase: Phase): void => {
        for (const { history } of running) history.nemesis(name, phase, about)
      }
      step = name
      console.log(`${Math.round((performance.now() - startMs) / 1_000)} s: ${name} (${about})`)
      record('begin')
      await inject(context)
      record('end')
      await repair?.(context)
      await topology.healthy()
      record('healed')
      for (const listener of recoveryListeners) listener()
      await Promise.all([sleep(BETWEEN_FAULTS_MS), running[0]?.nextWrite()])
    }
    await topology.healthy()
    return { judge: 'cluster', verdict: true, details: [] }
  } catch (error) {
    return { judge: 'cluster', verdict: false, details: [`${step} failed: ${messageOf(error)}`] }
  }
}
