/** The random settings of a service-ring seed: the retention policy, disk and link speeds, and the faults. */
import type { NodeId } from '../../../src/base/brand.ts'
import type { RetentionConfig } from '../../../src/config/config.ts'
import { Prng } from '../../../src/base/prng.ts'
import { TURN_UNITS } from '../../../src/base/scheduler.ts'
import type { SiteFeature, SitePlan } from './sites/plan.ts'
import type { ClientFeature } from './client/plan.ts'
import type { DiagnosisFeature } from './diagnosis/diagnosis-plan.ts'
import type { DeliveryFeature, DeliveryPlan } from './delivery/plan.ts'
import type { NetworkFeature } from './network/plan.ts'

/** The conditions that have their own load, episode and checks, in `conditions`. */
export const ENVIRONMENT = ['smallDisks', 'memoryLimit', 'quotas', 'secondGroup', 'backups'] as const
export const CLIENT_CONDITIONS = ['restarts', 'policies', 'lateGroups'] as const
/** Only directed seeds have `followers`, `namespaces` and `explorers`. The clients of the others include the explorers. */
export const CONDITION_NAMES = [
  ...ENVIRONMENT,
  ...CLIENT_CONDITIONS,
  'explorers',
  'followers',
  'namespaces',
] as const

/** Every fault of the ring. `--without` removes any of them from a seed and leaves the other draws unchanged. */
export const SERVICE_FAULTS = [
  // Conditions that last for the whole run.
  'aged',
  'deadLetterFlood',
  // Episodes (episodes.ts).
  'crash',
  'powerCut',
  'partition',
  'breaks',
  'slowDisks',
  'clockStep',
  'clockStepOfAll',
  'tableCorruption',
  'tableLoss',
  'outage',
  'restore',
  'topicRecreation',
  'restartWhileParked',
  // More conditions. The position of a fault determines the seeds that have it.
  'agedQueues',
  'upgrade',
  'smallSteps',
  'classicGroups',
  // Each adds the clients of its protocol, and the episodes that are aimed at them.
  'mqtt',
  'amqp',
  ...ENVIRONMENT,
  'smallTurns',
  ...CLIENT_CONDITIONS,
] as const

export type ServiceFault =
  | (typeof SERVICE_FAULTS | typeof CONDITION_NAMES)[number]
  | SiteFeature
  | DeliveryFeature
  | NetworkFeature
  | ClientFeature
  | DiagnosisFeature

/** Small enough that a run fills dozens of segments, and large enough for one command of moved messages beside sends. */
export const LOG_SHAPE = { segmentBytes: 1 << 17, recordBytesMax: 130_000, writeBytesMax: 200_000 }

/** The default election timeout, 450 to 900 ms, in a third as many ticks. */
export const RAFT_TIMES = { tickMs: 75, heartbeatTicks: 2, electionTicksMin: 6, electionTicksMax: 12 }

/** Twice the default of two segments, because the clients write a segment in seconds and disks are measured once a second. */
export const DISK_RESERVE_BYTES = 4 * LOG_SHAPE.segmentBytes

/** The budget of counted work for one turn of the event loop. With `smallTurns`, small scans wait and resume as large ones do. */
export function turnUnitsOf({ faults }: ServiceSettings): number {
  return faults.has('smallTurns') ? 256 : TURN_UNITS
}

export const HOUR_MS = 3_600_000

/** The retention time of the seeds that have no size limit. */
export const RETENTION_MS = 60_000

export const BY_SIZE = { hours: 72, bytes: 8 * LOG_SHAPE.segmentBytes }

export interface ServiceSettings {
  readonly seed: number
  readonly nodeCount: number
  readonly faults: ReadonlySet<ServiceFault>
  /** No episode starts after this time. */
  readonly faultMs: number
  /** Either a size limit of a few segments or a time limit of one minute. */
  readonly retention: RetentionConfig
  /** With `aged`, the power of two that the counters are about to cross. */
  readonly boundary: number
  /** Upper bounds of one network hop and of one sync of a healthy disk. */
  readonly linkUs: number
  readonly syncUs: number
  readonly tailCacheBytesMax: number
  /** Until this time the group stays at `SERVED_LEVEL`. 0 without `upgrade`. */
  readonly upgradeMs: number
  /** A directed seed has only the load of its conditions. */
  readonly isDirected?: boolean
  /** Only in the site ring. */
  readonly sites?: SitePlan
  /** Only in the delivery ring. */
  readonly delivery?: DeliveryPlan
  /** Only in the network ring. */
  readonly hasNetworkFaults?: boolean
  /** Replaces that of `RAFT_TIMES` in members with a peer transport. */
  readonly heartbeatTicks?: number
  /** Only in the client ring. */
  readonly hasPublicClients?: boolean
  /** Only in the diagnosis ring. */
  readonly hasDiagnosis?: boolean
  readonly priorities?: ReadonlyMap<NodeId, number>
}

/** Under a retention of one minute, the messages that these faults target would expire during the fault. */
const NEED_SIZE_LIMIT: ReadonlySet<ServiceFault> = new Set([
  'deadLetterFlood',
  'clockStepOfAll',
  'restartWhileParked',
  'smallDisks',
])

const CHANCES: Partial<Record<ServiceFault, number>> = {
  aged: 0.6,
  agedQueues: 0.1,
  upgrade: 0.2,
  classicGroups: 0.2,
  ...Object.fromEntries(CONDITION_NAMES.map((name) => [name, 0.25])),
}

/** Each fault is drawn from its own random stream. Using this one would change the faults of the pinned seeds. */
const UNUSED_STREAM = 19

/** CI runs the first five seeds. Each of these conditions is in exactly one of them. */
const CI_SEEDS: readonly (readonly ServiceFault[])[] = [
  ['quotas', 'restarts'],
  ['smallDisks', 'smallSteps', 'policies'],
  ['secondGroup'],
  ['backups', 'lateGroups'],
  ['memoryLimit', 'smallTurns'],
]

/** The seeds of CI make up for the cost of their conditions with a shorter fault phase. */
const CI_SHORTER_MS = 60_000

/** The conditions of the directed seeds, in rotation. */
export const DIRECTED: readonly (readonly ServiceFault[])[] = [
  ['smallDisks'],
  ['smallDisks'],
  ['smallDisks'],
  ['smallDisks'],
  ['quotas', 'namespaces'],
  ['memoryLimit'],
  ['secondGroup'],
  ['backups', 'quotas'],
  ENVIRONMENT,
  ['restarts'],
  ['policies'],
  ['lateGroups'],
  ['explorers'],
  ['explorers', 'smallSteps', 'classicGroups'],
  ['followers'],
]

/** A short seed that runs the episode of each of its conditions once. After the first rotation, some groups upgrade meanwhile. */
export function drawDirectedSettings(seed: number, without: readonly string[] = []): ServiceSettings {
  const prng = new Prng(seed * 7541 + 43)
  const upgrade = seed > DIRECTED.length && prng.chance(0.3) ? (['upgrade'] as const) : []
  const drawn = [...(DIRECTED[(seed - 1) % DIRECTED.length] ?? []), ...upgrade]
  const faults = new Set(drawn.filter((fault) => !without.includes(fault)))
  const settings = drawServiceSettings(seed)
  return {
    ...settings,
    retention: { ...settings.retention, ...(drawn.includes('smallDisks') && BY_SIZE) },
    faults,
    faultMs: 0,
    upgradeMs: faults.has('upgrade') ? prng.below(40_000, 1) : 0,
    isDirected: true,
  }
}

/** Draws the settings of a seed. Faults in `without` are always disabled. */
export function drawServiceSettings(seed: number, without: readonly string[] = []): ServiceSettings {
  const prng = new Prng(seed * 7541 + 41)
  const isBySize = prng.chance(0.65)
  const faults = SERVICE_FAULTS.filter((fault, at) => {
    // Half of the seeds have them, and none of those that `conservation-mutants.ts` names.
    if (fault === 'mqtt' || fault === 'amqp') return seed % 8 >= 4 && !without.includes(fault)
    const isAssigned = CI_SEEDS.flat().includes(fault) ? CI_SEEDS[seed - 1]?.includes(fault) : undefined
    const stream = at + 1 < UNUSED_STREAM ? at + 1 : at + 2
    const isDrawn = isAssigned ?? new Prng(seed * 7541 + stream * 104_729).chance(CHANCES[fault] ?? 0.4)
    return isDrawn && !without.includes(fault) && (isBySize || !NEED_SIZE_LIMIT.has(fault))
  })
  const { segmentBytes } = LOG_SHAPE
  const awayBytes = prng.pick([0, 0, 2 * segmentBytes])
  return {
    seed,
    nodeCount: 3,
    faults: new Set(faults),
    faultMs: prng.below(260_000, 180_000) - (seed <= CI_SEEDS.length ? CI_SHORTER_MS : 0),
    retention: isBySize
      ? { ...BY_SIZE, awayBytes }
      : { hours: RETENTION_MS / HOUR_MS, bytes: undefined, awayBytes },
    boundary: prng.pick([2 ** 31, 2 ** 32]),
    linkUs: prng.pick([300, 3000]),
    syncUs: prng.pick([200, 3000, 15_000]),
    tailCacheBytesMax: prng.pick([10_000, 1_000_000]),
    upgradeMs: faults.includes('upgrade') ? prng.below(60_000, 1) : 0,
  }
}
