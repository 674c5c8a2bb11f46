/** Distributes all faults and workloads over the runs of a campaign, from a seed. Pure. */
import type { Prng } from '../../src/base/prng.ts'
import type { Target } from '../nemesis/fault.ts'
import { HALF_WORKING_FAULTS } from '../nemesis/half-working-faults.ts'
import { STORAGE_FAULTS } from '../nemesis/storage-faults.ts'

/** How often each fault is scheduled, by its target. */
const TIMES: Readonly<Record<Target, number>> = { leader: 3, majority: 2, all: 2, follower: 1, none: 1 }
/** Overrides for faults that need more coverage, and for mild or slow ones. */
const OWN_TIMES = new Map([
  ['power-cut-all', 6],
  ['restart-leader', 2],
  ['slow-leader', 2],
  ['flaky-leader', 2],
  ['bridge-leader', 2],
  ['remove-leader', 2],
  ['replace-leader', 2],
])
const RUNS_PER_STORAGE_RUN = 8
const HALF_WORKING_PER_RUN = 6
const RUNS_PER_SECURE_RUN = 4
/** What the runs also have, in turn, unless they are secure or start with an older build. */
const STREAM_WORKLOADS = [['mqtt'], ['jms'], []]
/** The workload and the `--start-near` of the runs with storage faults, in turn. */
const STORAGE_SETTINGS = [
  ['conservation', '2^31'],
  ['over-budget', '2^32'],
  ['conservation', '2^32'],
] as const
/** Each run has one of these in addition to `FIRST_WORKLOAD`, on which write pauses are measured. */
const WORKLOADS = [
  'fifo',
  'delay',
  'transactions',
  'offsets',
  'dedupe',
  'ledger',
  'topics',
  'shop',
  'official',
  'official-fifo',
  'official-delay',
  'official-transactions',
  'forward',
]
const FIRST_WORKLOAD = 'queue'

export interface Scenario {
  readonly seed: number
  /** Each is injected once. */
  readonly faults: readonly string[]
  readonly workloads: readonly string[]
  /** As `--start-near`; empty for a group whose counters start at zero. */
  readonly startNear: string
}

interface FaultKind {
  readonly name: string
  readonly target: Target
}

/**
 * Distributes the faults evenly over `count` runs. Storage faults go to the first runs, which use aged groups under
 * retention pressure: these take longest, and only they have deleted the start of the log. Half-working links are
 * held for long, so they follow in further runs, which a sample leaves out.
 */
export function distribute(prng: Prng, kinds: readonly FaultKind[], count: number): readonly Scenario[] {
  const storage = kinds
    .filter(isStorage)
    .flatMap(({ name, target }) => copies(name, target === 'leader' ? 2 : 1))
  const others = kinds
    .filter((kind) => !isStorage(kind) && !isHalfWorking(kind))
    .flatMap(({ name, target }) => copies(name, OWN_TIMES.get(name) ?? TIMES[target]))
  const storageRuns = Math.min(storage.length, Math.floor(count / RUNS_PER_STORAGE_RUN))
  const aged = partition(prng, storage, storageRuns).map((faults, n) => {
    const [workload, startNear] = STORAGE_SETTINGS[n % STORAGE_SETTINGS.length] ?? STORAGE_SETTINGS[0]
    return { seed: seedOf(prng), faults, workloads: [FIRST_WORKLOAD, workload], startNear }
  })
  const groups = partition(prng, storageRuns === 0 ? [...others, ...storage] : others, count - storageRuns)
  const first = prng.below(WORKLOADS.length)
  const young = groups.map((faults, n) => ({
    seed: seedOf(prng),
    faults,
    workloads: [
      FIRST_WORKLOAD,
      WORKLOADS[(first + n) % WORKLOADS.length] ?? '',
      ...(faults.includes('rolling-upgrade') ? [] : (STREAM_WORKLOADS[n % STREAM_WORKLOADS.length] ?? [])),
    ],
    startNear: '',
  }))
  const links = kinds
    .filter(isHalfWorking)
    .flatMap(({ name, target }) => copies(name, target === 'leader' ? 2 : 1))
  const further = partition(prng, links, Math.ceil(links.length / HALF_WORKING_PER_RUN)).map((faults) => ({
    seed: seedOf(prng),
    faults,
    workloads: [FIRST_WORKLOAD],
    startNear: '',
  }))
  return [...aged, ...young, ...further]
}

/** `count` evenly spaced scenarios of a plan, or all of them. The first is included: it has the storage faults. */
export function sampleOf(plan: readonly Scenario[], count: number): readonly Scenario[] {
  const short = plan.filter(({ faults }) => !faults.some((name) => isHalfWorking({ name })))
  return count >= short.length ? plan : short.filter((_, place) => (place * count) % short.length < count)
}

/**
 * The scenarios that run with `--secure`: all, or every fourth from the second. The choice is not random, so a seed's
 * faults stay the same. Rolling upgrades are excluded, because the older build may predate the security settings.
 */
export function secureOf(scenarios: readonly Scenario[], all: boolean): ReadonlySet<Scenario> {
  const possible = scenarios.filter(({ faults }) => !faults.includes('rolling-upgrade'))
  return new Set(possible.filter((_, n) => all || n % RUNS_PER_SECURE_RUN === 1))
}

function partition(prng: Prng, names: readonly string[], count: number): string[][] {
  if (count === 0) return []
  const remaining = [...names]
  const groups = Array.from({ length: count }, (): string[] => [])
  for (let n = 0; remaining.length > 0; n++) {
    groups[n % count]?.push(...remaining.splice(prng.below(remaining.length), 1))
  }
  return groups
}

function isStorage({ name }: FaultKind): boolean {
  return STORAGE_FAULTS.some((fault) => fault.name === name)
}

function isHalfWorking({ name }: Pick<FaultKind, 'name'>): boolean {
  return HALF_WORKING_FAULTS.some((fault) => fault.name === name)
}

function copies(name: string, count: number): string[] {
  return Array.from({ length: count }, () => name)
}

function seedOf(prng: Prng): number {
  return 1 + prng.below(1_000_000)
}
