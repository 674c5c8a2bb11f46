/**
 * The random settings of a core-ring seed: group size, limits, workload and faults. Most faults are disabled in most
 * seeds, because mixing all of them hides bugs that a single one would expose.
 */
import { nodeId, type NodeId } from '../../../src/base/brand.ts'
import { Prng } from '../../../src/base/prng.ts'
import type { PaceSettings } from '../workloads/client-pace.ts'

/** The faults of the core ring. Each can be disabled for a seed, to find the smallest set that still fails. */
export const FAULTS = [
  'loss',
  'duplicates',
  'reorder',
  'delay',
  'partition',
  'oneWay',
  'crash',
  'crashAtWrite',
  'slowDisk',
  'stuckDisk',
  'skew',
  'unreachable',
  'slowApply',
  'gone',
  'damagedTail',
  'members',
  'transfer',
  'preferred',
  'forget',
  'linkVerdicts',
] as const

/** Tests and mutants name seeds up to this one, and a further fault would change what those seeds reach. */
const PINNED_SEED_MAX = 200

export type Fault = (typeof FAULTS)[number]

export interface Settings extends PaceSettings {
  readonly seed: number
  /** The number of initial members. */
  readonly nodeCount: number
  /** The number of members that may join later. */
  readonly spareCount: number
  /** The length of the fault phase. */
  readonly faultUnits: number
  readonly faults: ReadonlySet<Fault>
  /** Time units per tick. All other times are in these units too. */
  readonly tickUnits: number
  /** Leader election priorities. */
  readonly priorities: ReadonlyMap<NodeId, number>
  readonly electionTicksMin: number
  readonly electionTicksMax: number
  readonly heartbeatTicks: number
  readonly inflightCountMax: number
  readonly inflightBytesMax: number
  readonly appendEntriesMax: number
  readonly appendBytesMax: number
  readonly emptyPeerEntriesMax: number
  /** Inputs that arrive within this time are batched into one step. */
  readonly gatherUnits: number
  /** The probability that the `delay` fault delays a message, and with it all later ones that do not overtake. */
  readonly lateChance: number
  /** A member with a larger apply backlog delays its candidacy. */
  readonly behindEntries: number
  /** The number of entries per batch of rows. A crash keeps only whole batches. */
  readonly tableEntriesMax: number
}

/** Generates the settings of a seed. Faults in `without` are always disabled. */
export function drawSettings(seed: number, without: readonly Fault[] = []): Settings {
  const prng = new Prng(seed * 7919 + 17)
  // One generator per fault, so that adding a fault does not change the other settings of existing seeds.
  const faults = FAULTS.filter((_, at) => new Prng(seed * 7919 + at * 104_729).chance(0.35))
  const electionTicksMin = prng.below(16, 6)
  const enabled = new Set(faults.filter((fault) => !without.includes(fault)))
  // The guarantees do not cover both together: the only intact copy may be on a member that the old voters do not ask.
  if (enabled.has('damagedTail')) enabled.delete('members')
  if (seed <= PINNED_SEED_MAX) enabled.delete('linkVerdicts')
  return {
    seed,
    spareCount: enabled.has('members') ? new Prng(seed * 7919 + 5).below(5, 1) : 0,
    nodeCount: prng.chance(0.6) ? 3 : prng.chance(0.9) ? 5 : 1,
    faultUnits: prng.below(8000, 2500),
    faults: enabled,
    tickUnits: 10,
    priorities: enabled.has('preferred') ? drawPriorities(new Prng(seed * 7919 + 6)) : new Map(),
    clientCount: prng.below(7, 1),
    pauseUnits: prng.pick([5, 15, 40, 120]),
    steady: null,
    electionTicksMin,
    electionTicksMax: electionTicksMin + prng.below(electionTicksMin + 2, 3),
    heartbeatTicks: prng.below(4, 1),
    inflightCountMax: prng.pick([1, 2, 4, 64]),
    inflightBytesMax: prng.pick([200, 1000, 1_000_000]),
    appendEntriesMax: prng.pick([1, 3, 10, 512]),
    appendBytesMax: prng.pick([100, 600, 100_000]),
    emptyPeerEntriesMax: new Prng(seed * 7919 + 8).pick([10, 50, 1e9, 1e9]),
    gatherUnits: prng.pick([0, 0, 2, 8]),
    lateChance: 0.2,
    behindEntries: enabled.has('slowApply') ? new Prng(seed * 7919 + 7).pick([3, 20, 1000]) : 1000,
    tableEntriesMax: 1,
  }
}

function drawPriorities(prng: Prng): ReadonlyMap<NodeId, number> {
  return new Map([1, 2, 3, 4, 5].map((id) => [nodeId(id), prng.below(3)]))
}
