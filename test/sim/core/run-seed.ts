/**
 * Runs one seed of the core ring: injects faults, heals them, and requires the group to converge, serve a new proposal
 * and pass the final checks. Some seeds first heal only a majority, which must serve on its own.
 */
import { assert } from '../../../src/base/assert.ts'
import { messageOf } from '../../../src/base/errors.ts'
import { Prng } from '../../../src/base/prng.ts'
import type { StateMachine } from '../../../src/base/state-machine.ts'
import { describeStatus, isJoint } from '../../../src/raft/index.ts'
import type { Member } from './member.ts'
import { operate } from './operator.ts'
import type { Settings } from './settings.ts'
import { Trace } from '../shared/trace.ts'
import { scheduleFaults } from './faults.ts'
import type { Workload } from '../workloads/workload.ts'
import { UNIT_MS, World } from './world.ts'

/** The time for an append, its disk write and its reply, without faults. */
const ROUND_TRIP_UNITS = 20

export interface Verdict {
  readonly settings: Settings
  /** `null` if the seed passed. */
  readonly failure: string | null
  readonly hash: string
  readonly events: number
  readonly committed: number
  readonly terms: number
  /** The number of client calls that got a reply. */
  readonly answered: number
  readonly simulatedMs: number
  /** The total length of the minutes with at least one fault. */
  readonly faultyMs: number
  /** Counts of injected faults and of rare states reached. */
  readonly tally: Readonly<Record<string, number>>
  /** The last lines of the trace, if requested. */
  readonly traceLines: readonly string[]
}

/** Never throws: any thrown error becomes the verdict's `failure`. */
export function runSeed<Reply, Machine extends StateMachine<Reply>>(
  settings: Settings,
  workload: Workload<Reply, Machine>,
  keepLines = 0,
): Verdict {
  const trace = new Trace(keepLines)
  let world: World<Reply, Machine> | null = null
  let failure: string | null = null
  try {
    world = new World(settings, workload, trace)
    runWorld(world, workload)
  } catch (error) {
    failure = error instanceof Error ? (error.stack ?? error.message) : messageOf(error)
  }
  const terms =
    world === null ? 0 : Math.max(0, ...upMembers(world).map((member) => member.node.raft.status().term))
  return {
    settings,
    failure,
    hash: trace.hash,
    events: trace.count,
    committed: world?.checker.committedCount ?? 0,
    terms,
    answered: world?.answered ?? 0,
    simulatedMs: (world?.now ?? 0) * UNIT_MS,
    faultyMs: world?.tally.faultyMs(world.now * UNIT_MS) ?? 0,
    tally: { ...world?.tally.all, ...world?.marks.all, ...reached(workload.counts) },
    traceLines: trace.lines,
  }
}

function runWorld<Reply, Machine extends StateMachine<Reply>>(
  world: World<Reply, Machine>,
  workload: Workload<Reply, Machine>,
): void {
  const { settings } = world
  const prng = new Prng(settings.seed + 1)
  scheduleFaults(world, prng, settings.faultUnits)
  operate(world, prng.split(), settings.faultUnits)
  world.runTo(settings.faultUnits)
  world.endFaults()
  const timeoutUnits = settings.electionTicksMax * settings.tickUnits * 12 + 1500
  const spared = needless(world)
  // A group with damaged tails may need all of its members to start.
  const mayLack = spared.length > 0 && !settings.faults.has('damagedTail')
  const minority = mayLack && prng.chance(0.3) ? prng.pick(spared) : null
  if (minority?.node.isUp === true) world.crash(minority)
  for (const member of world.members.values()) if (member !== minority) world.restart(member)
  converge(world, timeoutUnits)
  if (minority !== null) {
    world.restart(minority)
    converge(world, timeoutUnits)
  }
  world.checker.checkAll()
  world.compareAll()
  const [furthest] = [...upMembers(world)].sort((a, b) => b.appliedIndex - a.appliedIndex)
  assert(furthest !== undefined, 'a member is up')
  workload.finish(furthest.machine)
}

/** Converts a workload's counts to tally names. */
function reached(counts: Readonly<Record<string, number>>): Readonly<Record<string, number>> {
  return Object.fromEntries(
    Object.entries(counts).map(([name, count]) => [`reached: broker, ${name}`, count]),
  )
}

/** The members whose individual absence leaves a quorum in every configuration stored on any disk. */
function needless<Reply, Machine extends StateMachine<Reply>>(
  world: World<Reply, Machine>,
): readonly Member<Reply, Machine>[] {
  const founders = [...world.members.keys()].slice(0, world.settings.nodeCount)
  const sets = [...world.members.values()].flatMap(({ node }) =>
    node.disk
      .configurations()
      .flatMap(({ configuration: { voters, votersOutgoing } }) => [voters, votersOutgoing]),
  )
  const few = [founders, ...sets].filter((set) => set.length < 3).flat()
  return [...world.members.values()].filter(({ id }) => !few.includes(id))
}

/** The running members of the newest committed configuration. */
function present<Reply, Machine extends StateMachine<Reply>>(
  world: World<Reply, Machine>,
): readonly Member<Reply, Machine>[] {
  const { configuration } = world.checker
  if (configuration === null) return upMembers(world).filter(({ id }) => id <= world.settings.nodeCount)
  return upMembers(world).filter(
    ({ id }) => configuration.voters.includes(id) || configuration.learners.includes(id),
  )
}

/** Waits until all running members follow one leader and apply new proposals. */
function converge<Reply, Machine extends StateMachine<Reply>>(
  world: World<Reply, Machine>,
  timeoutUnits: number,
): void {
  const start = world.now
  const before = world.checker.committedCount
  // With windows of one entry a member catches up one round trip at a time.
  const furthest = Math.max(0, ...upMembers(world).map(({ appliedIndex }) => appliedIndex))
  const behind = Math.max(0, ...present(world).map(({ appliedIndex }) => furthest - appliedIndex))
  let target = 0
  while (world.now - start < timeoutUnits + behind * ROUND_TRIP_UNITS) {
    world.runTo(world.now + 50)
    const leaders = upMembers(world).filter((member) => member.leads)
    const served = world.checker.committedCount
    const isSettled = leaders.every(({ node }) => !isJoint(node.raft.status().configuration.configuration))
    if (leaders.length === 1 && isSettled && served > before + 1 && target === 0) target = served
    if (target > 0 && present(world).every((member) => member.appliedIndex >= target)) return
  }
  const states = upMembers(world).map((member) => {
    return `${member.id} ${describeStatus(member.node.raft.status())}, applied ${member.appliedIndex}`
  })
  assert(false, 'a healed group converges and serves', { states: states.join(', '), before })
}

function upMembers<Reply, Machine extends StateMachine<Reply>>(
  world: World<Reply, Machine>,
): readonly Member<Reply, Machine>[] {
  return [...world.members.values()].filter((member) => member.node.isUp)
}
