/** Runs single seeds of any kind, and shrinks a failing seed to fewer faults. */
import { BrokerWorkload } from '../workloads/broker/broker-workload.ts'
import { HashWorkload } from '../workloads/hash-workload.ts'
import { SnapshotWorkload } from '../workloads/ledger/ledger-snapshot-workload.ts'
import { LedgerWorkload } from '../workloads/ledger/ledger-workload.ts'
import { withClientLoad, stretch } from './long-run.ts'
import { runNodeSeed, type NodeVerdict } from '../node/node-seed.ts'
import { drawNodeSettings, NODE_FAULTS, type NodeFault, type NodeSettings } from '../node/node-settings.ts'
import { runSeed, type Verdict } from '../core/run-seed.ts'
import { drawClientSettings } from '../service/client/plan.ts'
import { drawDiagnosisSettings } from '../service/diagnosis/diagnosis-plan.ts'
import { drawDeliverySettings } from '../service/delivery/plan.ts'
import { drawNetworkSettings } from '../service/network/plan.ts'
import { runServiceSeed, type ServiceVerdict } from '../service/seed.ts'
import { drawDirectedSettings, drawServiceSettings } from '../service/settings.ts'
import { drawSiteSettings } from '../service/sites/plan.ts'
import { drawSettings, FAULTS, type Fault, type Settings } from '../core/settings.ts'

/**
 * `log`, `broker`, `ledger`: the core ring with that state machine. `node`: the log service. `service`: brokers.
 * `directed`: the short seeds of the service ring. `sites`: its seeds with a second site.
 * `year`, `keeping`, `subscriptions`: the profiles of the delivery ring.
 * `network`: its seeds with links that half work. `client`: its seeds with the public TypeScript client.
 * `diagnosis`: its seeds that judge `group why` and the lag.
 */
export type Kind = 'log' | 'broker' | 'ledger' | 'node' | ServiceKind
type ServiceKind = keyof typeof SERVICE_SETTINGS
export type AnyVerdict = Verdict | NodeVerdict | ServiceVerdict

export interface Smallest {
  readonly verdict: AnyVerdict
  /** The faults that are not needed for the failure. */
  readonly without: readonly string[]
}

const SERVICE_SETTINGS = {
  service: drawServiceSettings,
  directed: drawDirectedSettings,
  sites: drawSiteSettings,
  year: drawDeliverySettings.bind(undefined, 'year'),
  keeping: drawDeliverySettings.bind(undefined, 'keeping'),
  subscriptions: drawDeliverySettings.bind(undefined, 'subscriptions'),
  network: drawNetworkSettings,
  client: drawClientSettings,
  diagnosis: drawDiagnosisSettings,
}

/** Whether the seeds of this kind run whole brokers. */
export function isServiceKind(kind: string): kind is ServiceKind {
  return Object.hasOwn(SERVICE_SETTINGS, kind)
}

/** One seed in this many runs twice to check determinism. Coprime to the rotation of kinds, so each kind is checked. */
const TWICE_EVERY = 49

/** The mean length of a long run's fault phase. */
const LONG_UNITS: Readonly<Record<Exclude<Kind, ServiceKind>, number>> = {
  log: 68_000,
  broker: 12_000,
  ledger: 12_000,
  node: 62_000,
}

/** Runs one seed at test length. `without` disables faults by name; `keepLines` keeps that many final trace lines. */
export async function runOne(
  kind: Kind,
  seed: number,
  without: readonly string[] = [],
  keepLines = 0,
): Promise<AnyVerdict> {
  return run(kind, seed, without, keepLines, (settings) => settings)
}

/** Like `runOne`, with a longer fault phase and more load, for campaigns. A service seed has only one length. */
export async function runLong(
  kind: Kind,
  seed: number,
  without: readonly string[] = [],
  keepLines = 0,
): Promise<AnyVerdict> {
  if (isServiceKind(kind)) return runOne(kind, seed, without, keepLines)
  return run(kind, seed, without, keepLines, (settings) => stretch(settings, LONG_UNITS[kind]))
}

async function run(
  kind: Kind,
  seed: number,
  without: readonly string[],
  keepLines: number,
  change: <S extends Settings | NodeSettings>(settings: S) => S,
): Promise<AnyVerdict> {
  if (isServiceKind(kind)) return runServiceSeed(SERVICE_SETTINGS[kind](seed, without), keepLines)
  if (kind === 'node') {
    return runNodeSeed(change(drawNodeSettings(seed, without.filter(isNodeFault))), keepLines)
  }
  const settings = change(drawSettings(seed, without.filter(isFault)))
  if (kind === 'log') return runSeed(settings, new HashWorkload(), keepLines)
  const loaded = withClientLoad(settings)
  if (kind === 'ledger' && seed % 3 === 0) return runSeed(loaded, new SnapshotWorkload(loaded), keepLines)
  const workload = kind === 'ledger' ? new LedgerWorkload(loaded) : new BrokerWorkload(loaded)
  return runSeed(loaded, workload, keepLines)
}

/** The kinds for each value of `--machine`. */
const MACHINES: Readonly<Record<string, readonly Kind[]>> = {
  log: ['log'],
  broker: ['broker'],
  ledger: ['ledger'],
  both: ['log', 'broker'],
}

/** The kinds for each value of `--profile`. In `all`, each profile gets about the same CPU time. */
const PROFILES: Readonly<Record<string, readonly Kind[]>> = {
  keeping: ['keeping'],
  subscriptions: ['subscriptions'],
  year: ['year'],
  all: Array.from({ length: 20 }, (_, at) =>
    at === 10 ? 'year' : at % 5 === 3 ? 'subscriptions' : 'keeping',
  ),
}

/** The options that select the seeds of a kind. */
export function optionsOf(kind: Kind): string {
  if (Object.hasOwn(PROFILES, kind)) return `--ring delivery --profile ${kind}`
  return Object.hasOwn(MACHINES, kind) ? `--ring core --machine ${kind}` : `--ring ${kind}`
}

/** The rotation of kinds. With both rings, every third seed is `node`; in long runs every sixth is `broker`. */
export function kindsOf(ring: string, machine: string, length: Length, profile = 'all'): readonly Kind[] {
  const profiles = PROFILES[profile]
  if (profiles === undefined) throw new Error(`no such profile: ${profile}`)
  if (ring === 'delivery') return profiles
  if (!['core', 'node', 'both'].includes(ring) && (!isServiceKind(ring) || Object.hasOwn(PROFILES, ring)))
    throw new Error(`no such ring: ${ring}`)
  const core = MACHINES[machine]
  if (core === undefined) throw new Error(`no such machine: ${machine}`)
  if (ring === 'core') return core
  if (ring === 'node' || isServiceKind(ring)) return [ring]
  if (length === 'short') return [...core, 'node']
  const [log = 'log', other = log] = core
  return [log, 'node', other, log, 'node', log]
}

export function kindOf(kinds: readonly Kind[], seed: number): Kind {
  return kinds[seed % kinds.length] ?? 'log'
}

export function runsTwice(seed: number): boolean {
  return seed % TWICE_EVERY === 1
}

/** `short` for tests, `long` for campaigns. */
export type Length = 'short' | 'long'

export const RUNS: Readonly<Record<Length, typeof runOne>> = { short: runOne, long: runLong }

/** Runs a seed, and runs some seeds again to check that the trace hash is the same. */
export async function runChecked(kind: Kind, seed: number, length: Length): Promise<AnyVerdict> {
  const once = await RUNS[length](kind, seed)
  if (!runsTwice(seed) || once.failure !== null) return once
  const { hash } = await RUNS[length](kind, seed)
  return hash === once.hash
    ? once
    : { ...once, failure: `the same seed gave the traces ${once.hash} and ${hash}` }
}

/** Disables each kind of fault in turn if the seed still fails without it. Returns the smallest run with its trace. */
export async function shrink(kind: Kind, seed: number, length: Length, keepLines: number): Promise<Smallest> {
  const runAgain = RUNS[length]
  let without: readonly string[] = []
  for (const fault of (await runAgain(kind, seed)).settings.faults) {
    const fewer = [...without, fault]
    if ((await runAgain(kind, seed, fewer)).failure !== null) without = fewer
  }
  return { verdict: await runAgain(kind, seed, without, keepLines), without }
}

function isFault(word: string): word is Fault {
  return FAULTS.some((fault) => fault === word)
}

function isNodeFault(word: string): word is NodeFault {
  return NODE_FAULTS.some((fault) => fault === word)
}
