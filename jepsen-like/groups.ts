/** One run on several broker groups: an unordered and a FIFO workload, under outages and changes of the cluster. */
import { sleep } from '../bench/children.ts'
import { messageOf } from '../src/base/errors.ts'
import { Prng } from '../src/base/prng.ts'
import { checkAvailability } from './checkers/availability.ts'
import { checkFailover, checkLanesContinue } from './checkers/failover.ts'
import { changesIn, checkKnown } from './checkers/known.ts'
import { GROUP_FAULTS, type GroupFault, type GroupScene } from './groups/faults.ts'
import { scheduleOf } from './groups/schedule.ts'
import { Topology } from './groups/topology.ts'
import { acknowledgedIn, type History, type Phase } from './history.ts'
import { commandLineOfGroups } from './options.ts'
import { placeOf, type RunPlace } from './place.ts'
import { withTales } from './report/tale.ts'
import type { RunReport } from './report/text.ts'
import { conclude, machineOf, notBegun, startWorkloads } from './run-parts.ts'
import { Stalls } from './stalls.ts'
import { type Judgement, worstVerdict } from './verdict.ts'

const BETWEEN_FAULTS_MS = 3_000
const DETECTION_MS = 7_000
const FAILED_SHARE_MAX = 0.05
const BACK_MS_MAX = 10_000
/** Higher than with one group, because unordered sends are not retried here. */
const UNKNOWN_SHARE_MAX = 0.05

const place = placeOf(process.argv.slice(2))
conclude(await run(place).catch(notBegun), place)

async function run(at: RunPlace): Promise<RunReport> {
  const { options, folder } = at
  const topology = await Topology.start(at)
  let isPaused = false
  const groups = { areFifoConsumersPaused: () => isPaused }
  const running = await startWorkloads(at, { addresses: topology.clientAddresses, groups })
  const stalls = new Stalls()
  const asked = GROUP_FAULTS.filter(({ name }) => options.faults.includes(name))
  const possible = asked.filter(({ needsHosts }) => !needsHosts || at.members !== undefined)
  const histories = running.map(({ history }) => history)
  const cluster = await inject(at, possible, histories, {
    topology,
    pauseConsumers: (paused) => (isPaused = paused),
  })
  await Promise.all(running.map((one) => one.run.stopSending()))
  // A cluster that did not recover delivers nothing, which must not be reported as loss.
  if (cluster.verdict === true) await Promise.all(running.map((one) => one.run.drain()))
  await Promise.all(running.map((one) => one.run.end()))
  await topology.close()
  const [machine, stillness] = [machineOf(stalls, options), stalls.words()]
  const events = histories.map((history) => history.events)
  const eventsOf = (workload: string) => events[running.findIndex(({ name }) => name === workload)] ?? []
  const history = eventsOf('queue')
  const pauseMsMax = new Map(possible.map(({ name }) => [name, DETECTION_MS]))
  const availability = checkAvailability(history, {
    pauseMsMax,
    backMsMax: BACK_MS_MAX,
    stalls: stalls.all,
    machine,
  })
  const known = checkKnown(events.map(changesIn), UNKNOWN_SHARE_MAX)
  const judgements: Judgement[] = [
    cluster,
    ...running.flatMap(({ name, run: one }) =>
      one.judge(eventsOf(name), machine.stoodStill).map((judgement) => withTales(judgement, eventsOf(name))),
    ),
    checkLanesContinue(eventsOf('fifo'), machine),
    checkFailover(history, { detectionMs: DETECTION_MS, failedShareMax: FAILED_SHARE_MAX, machine }),
    availability,
    known,
    { judge: 'machine', verdict: true, stories: [stillness] },
  ]
  return {
    verdict: worstVerdict(judgements.map(({ verdict }) => verdict)),
    judgements,
    availability,
    history,
    operations: events.reduce((sum, one) => sum + acknowledgedIn(one), 0),
    known,
    leftOut: asked
      .filter((fault) => !possible.includes(fault))
      .map(({ name }) => `left out, because there are no network namespaces: ${name}`),
    again: commandLineOfGroups(options),
    folder,
  }
}

/** Runs the faults one at a time. The verdict is false if a change fails, a member exits or a group does not recover. */
async function inject(
  { options }: RunPlace,
  faults: readonly GroupFault[],
  histories: readonly History[],
  parts: Omit<GroupScene, 'victim'>,
): Promise<Judgement> {
  const { topology } = parts
  const prng = new Prng(options.seed)
  const startMs = performance.now()
  const hasTime = (): boolean => !options.once && performance.now() - startMs < options.seconds * 1_000
  let step = 'the start'
  try {
    await sleep(BETWEEN_FAULTS_MS)
    for (const { name, type, strike, repair } of scheduleOf(faults, prng.split(), hasTime)) {
      const scene = { ...parts, victim: prng.pick([...topology.groups.keys()]) }
      const about = type === 'change' ? 'the cluster' : scene.victim
      const record = (phase: Phase): void => {
        for (const history of histories) history.nemesis(name, phase, about)
      }
      step = name
      console.log(`${Math.round((performance.now() - startMs) / 1_000)} s: ${name} (${about})`)
      record('begin')
      await strike(scene)
      record('end')
      await repair?.(scene)
      await topology.healthy()
      record('healed')
      await sleep(BETWEEN_FAULTS_MS)
    }
    await topology.healthy()
    return { judge: 'cluster', verdict: true, stories: [] }
  } catch (error) {
    return { judge: 'cluster', verdict: false, stories: [`${step} failed: ${messageOf(error)}`] }
  }
}
