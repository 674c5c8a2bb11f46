/** The random settings of a node-ring seed: log sizes, disk and link speeds, clients and faults. */
import { Prng } from '../../../src/base/prng.ts'
import { INDEX_LIMITS, type IndexLimits } from '../../../src/dledger/log/log-index.ts'
import type { Settings } from '../core/settings.ts'

/** The faults of the node ring. Each can be disabled for a seed. */
export const NODE_FAULTS = [
  // Links. The link contract allows `breaks`, `delay` and partitions; the last three go beyond it.
  'breaks',
  'delay',
  'partition',
  'oneWay',
  'loss',
  'duplicates',
  'reorder',
  // Processes and power.
  'crash',
  'crashAtWrite',
  'powerCut',
  'kill',
  'stop',
  'gone',
  // Disks.
  'slowDisk',
  'stuckDisk',
  'diskError',
  'fullDisk',
  'rot',
  // Clocks.
  'drift',
  'wallJump',
  'slowTables',
  // The log floor rises past the logs of absent members.
  'retention',
  // Membership and leadership.
  'members',
  'transfer',
] as const

export type NodeFault = (typeof NODE_FAULTS)[number]

/** Sizes in bytes, times in microseconds unless their names say otherwise. */
export interface NodeSettings
  extends Omit<
    Settings,
    'faults' | 'gatherUnits' | 'priorities' | 'lateChance' | 'behindEntries' | 'tableEntriesMax' | 'tickUnits'
  > {
  readonly faults: ReadonlySet<NodeFault>
  readonly tickMs: number
  readonly segmentBytes: number
  readonly recordBytesMax: number
  readonly writeBytesMax: number
  /** One in this many proposals closes the newest segment early. */
  readonly proposalsPerClose: number
  readonly tailCacheBytesMax: number
  readonly indexLimits: IndexLimits
  /** The maximum one-way latency without faults. */
  readonly linkUs: number
  /** The maximum sync time of a healthy disk. */
  readonly syncUs: number
  /** The rate limit of snapshot transfer. */
  readonly stateBytesPerSecond: number
  /** Clients wake together, at multiples of this. */
  readonly roundMs: number
}

/** Generates the settings of a seed. Faults in `without` are always disabled. */
export function drawNodeSettings(seed: number, without: readonly NodeFault[] = []): NodeSettings {
  const prng = new Prng(seed * 6151 + 29)
  const faults = NODE_FAULTS.filter((_, at) => new Prng(seed * 6151 + at * 104_729).chance(0.35))
  const electionTicksMin = prng.below(16, 6)
  const segmentBytes = prng.pick([8192, 16_384, 65_536])
  const enabled = new Set(faults.filter((fault) => !without.includes(fault)))
  // The guarantees do not cover both together: the only intact copy may be on a member that the old voters do not ask.
  if (enabled.has('rot')) enabled.delete('members')
  return {
    seed,
    spareCount: enabled.has('members') ? new Prng(seed * 6151 + 5).below(3, 1) : 0,
    nodeCount: prng.chance(0.8) ? 3 : prng.chance(0.5) ? 5 : 4,
    faultUnits: prng.below(70_000, 20_000),
    faults: enabled,
    clientCount: prng.below(31, 15),
    pauseUnits: prng.pick([20, 35, 50]),
    steady: null,
    electionTicksMin,
    electionTicksMax: electionTicksMin + prng.below(electionTicksMin + 2, 3),
    heartbeatTicks: prng.pick([1, 2, 3, 3, 4]),
    inflightCountMax: prng.pick([1, 2, 4, 64]),
    inflightBytesMax: prng.pick([500, 4000, 1_000_000]),
    appendEntriesMax: prng.pick([1, 3, 10, 512]),
    appendBytesMax: prng.pick([500, 4000, 100_000]),
    emptyPeerEntriesMax: new Prng(seed * 6151 + 32).pick([20, 200, 1e9, 1e9]),
    tickMs: prng.pick([50, 100, 100, 150]),
    segmentBytes,
    recordBytesMax: 8192,
    writeBytesMax: prng.pick([10_000, 20_000, 100_000]),
    proposalsPerClose: seed % 8 === 3 ? new Prng(seed * 6151 + 33).pick([10, 50, 200]) : Infinity,
    tailCacheBytesMax: prng.pick([500, 4000, 1_000_000]),
    // A separate generator leaves the seed's other settings unchanged.
    indexLimits: new Prng(seed * 7919 + 17).pick([
      INDEX_LIMITS,
      { pageRecords: 16, tailBytesMax: 4096, cacheBytesMax: 4096 },
      { pageRecords: 4, tailBytesMax: 0, cacheBytesMax: 0 },
    ]),
    linkUs: prng.pick([300, 3000, 20_000]),
    syncUs: prng.pick([200, 3000, 15_000]),
    stateBytesPerSecond: new Prng(seed * 6151 + 31).pick([20_000, 200_000, 1 << 30]),
    roundMs: prng.chance(0.1) ? 50 : prng.pick([200, 400]),
  }
}
