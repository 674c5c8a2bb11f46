/**
 * The coverage targets of a campaign: seeds, simulated hours, client operations, injected faults and rare states.
 * A campaign that misses a target reports it and fails, even if every seed passes.
 */
import { MARKS } from '../shared/marks.ts'

export type Ring = 'core' | 'node'

/** The totals of a campaign in one ring. */
export interface RingSums {
  readonly seeds: number
  readonly simulatedMs: number
  /** The minutes with at least one fault, summed over the seeds with enough client operations. */
  readonly countedMs: number
  /** Counts of injected faults and of rare states reached, by name. */
  readonly counts: Readonly<Record<string, number>>
}

export interface Sums {
  readonly rings: Readonly<Record<Ring, RingSums>>
  /** The number of seeds that ran twice to check determinism. */
  readonly twice: number
}

/** A seed's time counts only if its clients receive at least this many replies per second. */
export const OPERATIONS_PER_SECOND_MIN = 20

const SEEDS_MIN = 1000
const HOURS_MIN = 150
/** The minimum share of seeds and hours in the node ring, which runs the production log code. */
const NODE_PART_MIN = 1 / 3
const FAULTS_MIN = 20_000
const FAULTS_EACH_MIN = 100
const TWICE_PART_MIN = 0.02
const HOUR_MS = 3_600_000

/** The tally names of each ring's faults. */
const FAULTS: Readonly<Record<Ring, readonly string[]>> = {
  core: [
    'message lost',
    'message doubled',
    'message late',
    'message overtaken',
    'partition',
    'one-way partition',
    'loss of power',
    'crash at write',
    'slow disk',
    'stalled disk',
    'damaged tail',
    'clock that runs fast or slow',
    'slow machine',
    'false report of a member exit',
    'report of an unreachable peer',
  ],
  node: [
    'message lost',
    'message doubled',
    'message late',
    'message overtaken',
    'connection broken',
    'partition',
    'one-way partition',
    'loss of power',
    'loss of power of all',
    'killed process',
    'stopped process',
    'false report of a member exit',
    'crash at write',
    'crash at sync',
    'crash at truncate',
    'crash at rename',
    'crash at remove',
    'crash at syncFolder',
    'open fails',
    'read fails',
    'write fails',
    'sync fails',
    'truncate fails',
    'syncFolder fails',
    'slow disk',
    'stalled disk',
    'full disk',
    'rot',
    'slow tables',
    'clock that runs fast or slow',
    'jump of the wall clock',
  ],
}

/** Every rare state that must be reached. */
const REACHED: Readonly<Record<Ring, readonly string[]>> = {
  core: [
    ...MARKS,
    'broker, delivered',
    'broker, inOrder',
    'broker, inOrderOfAdded',
    'broker, lite',
    'broker, fired',
    'broker, committed',
    'broker, renewed',
    'broker, resets',
    'broker, redriven',
  ],
  node: [
    'conflict repaired',
    'damaged log replaced by a snapshot',
    'doubt about the log ended',
    'leadership left',
    'log removed',
    'log repaired',
    'member stopped by a full disk',
    'member stopped by its disk',
    'members changed',
    'members refused',
    'members unknown',
    'meta slot repaired',
    'read',
    'read of a follower',
    'read refused',
    'segment closed early',
    'state taken',
    'tables behind the log at a start',
    'torn roll of a segment',
    'torn tail of the log cut',
  ],
}

/** The targets that a campaign has missed. */
export function missedTargets({ rings, twice }: Sums): readonly string[] {
  const both = [rings.core, rings.node]
  const seeds = both.reduce((sum, ring) => sum + ring.seeds, 0)
  const countedMs = both.reduce((sum, ring) => sum + ring.countedMs, 0)
  const missed: string[] = []
  const need = (what: string, is: number, least: number): void => {
    if (is < least) missed.push(`${what}: ${round(is)} of at least ${round(least)}`)
  }
  need('seeds', seeds, SEEDS_MIN)
  need('simulated hours that count', countedMs / HOUR_MS, HOURS_MIN)
  need('node-ring seeds', rings.node.seeds, Math.floor(seeds * NODE_PART_MIN))
  need('node-ring hours', rings.node.countedMs / HOUR_MS, (countedMs / HOUR_MS) * NODE_PART_MIN)
  need('seeds that ran twice', twice, Math.floor(seeds * TWICE_PART_MIN))
  need('faults', faultCount(rings), FAULTS_MIN)
  for (const ring of ['core', 'node'] as const) {
    const { counts } = rings[ring]
    for (const name of FAULTS[ring]) {
      need(`${ring}, ${name}`, counts[`fault: ${name}`] ?? 0, FAULTS_EACH_MIN)
    }
    for (const name of REACHED[ring]) need(`${ring}, reached ${name}`, counts[`reached: ${name}`] ?? 0, 1)
  }
  return missed
}

/** The total number of injected faults. */
export function faultCount(rings: Sums['rings']): number {
  const counts = Object.values(rings).flatMap((ring) => Object.entries(ring.counts))
  return counts.reduce((sum, [name, count]) => (name.startsWith('fault: ') ? sum + count : sum), 0)
}

function round(value: number): number {
  return Math.round(value * 10) / 10
}
