/** Runs single seeds of any kind, and makes a failing one as small as it gets: fewer faults, the same failure. */
import { BrokerWorkload } from './broker-workload.ts'
import { HashWorkload } from './hash-workload.ts'
import { LedgerWorkload } from './ledger-workload.ts'
import { hurry, stretch } from './long-run.ts'
import { runNodeSeed, type NodeVerdict } from './node-seed.ts'
import { drawNodeSettings, NODE_FAULTS, type NodeFault, type NodeSettings } from './node-settings.ts'
import { runSeed, type Verdict } from './run-seed.ts'
import { runServiceSeed, type ServiceVerdict } from './service/seed.ts'
import { drawServiceSettings } from './service/settings.ts'
import { drawSettings, FAULTS, type Fault, type Settings } from './settings.ts'

/** `log`, `broker` and `ledger`: the core ring with a machine on top. `node`: the log service. `service`: whole brokers. */
export type Kind = 'log' | 'broker' | 'ledger' | 'node' | 'service'
export type AnyVerdict = Verdict | NodeVerdict | ServiceVerdict

export interface Smallest {
  readonly verdict: AnyVerdict
  /** The faults that are not needed for the failure. */
  readonly without: readonly string[]
}

/** One seed in so many runs twice: it must tell the same story. Prime to the turns of the kinds, so that all have some. */
const TWICE_EVERY = 49

/** How long the faults of a long run last on average. */
const LONG_UNITS: Readonly<Record<Exclude<Kind, 'service'>, number>> = {
  log: 68_000,
  broker: 12_000,
  ledger: 12_000,
  node: 62_000,
}

/**
 * Runs one seed, as short as a test wants it. `without` takes faults out by name, `keepLines` asks for the last lines
 * of its story.
 */
export async function runOne(
  kind: Kind,
  seed: number,
  without: readonly string[] = [],
  keepLines = 0,
): Promise<AnyVerdict> {
  return run(kind, seed, without, keepLines, (settings) => settings)
}

/** As `runOne`, with the same faults for longer and more to do: what campaigns run. A service seed has one length. */
export async function runLong(
  kind: Kind,
  seed: number,
  without: readonly string[] = [],
  keepLines = 0,
): Promise<AnyVerdict> {
  if (kind === 'service') return runOne(kind, seed, without, keepLines)
  return run(kind, seed, without, keepLines, (settings) => stretch(settings, LONG_UNITS[kind]))
}

async function run(
  kind: Kind,
  seed: number,
  without: readonly string[],
  keepLines: number,
  change: <S extends Settings | NodeSettings>(settings: S) => S,
): Promise<AnyVerdict> {
  if (kind === 'service') return runServiceSeed(drawServiceSettings(seed, without), keepLines)
  if (kind === 'node') {
    return runNodeSeed(change(drawNodeSettings(seed, without.filter(isNodeFault))), keepLines)
  }
  const settings = change(drawSettings(seed, without.filter(isFault)))
  if (kind === 'log') return runSeed(settings, new HashWorkload(), keepLines)
  const hurried = hurry(settings)
  const workload = kind === 'ledger' ? new LedgerWorkload(hurried) : new BrokerWorkload(hurried)
  return runSeed(hurried, workload, keepLines)
}

/** What runs on top of the core, by the name that a person gives it. */
const MACHINES: Readonly<Record<string, readonly Kind[]>> = {
  log: ['log'],
  broker: ['broker'],
  ledger: ['ledger'],
  both: ['log', 'broker'],
}

/** Which kinds take turns. Of both rings every third seed is one of whole members; of long ones every sixth is one of the broker. */
export function kindsOf(ring: string, machine: string, length: Length): readonly Kind[] {
  if (!['core', 'node', 'service', 'both'].includes(ring)) throw new Error(`no such ring: ${ring}`)
  const core = MACHINES[machine]
  if (core === undefined) throw new Error(`no such machine: ${machine}`)
  if (ring === 'core') return core
  if (ring === 'node' || ring === 'service') return [ring]
  if (length === 'short') return [...core, 'node']
  const [log = 'log', other = log] = core
  return [log, 'node', other, log, 'node', log]
}

/** Whose turn a seed is. */
export function kindOf(kinds: readonly Kind[], seed: number): Kind {
  return kinds[seed % kinds.length] ?? 'log'
}

/** Is this one of the seeds that run twice? */
export function runsTwice(seed: number): boolean {
  return seed % TWICE_EVERY === 1
}

/** How long seeds run: as in tests, or as a campaign wants them. */
export type Length = 'short' | 'long'

export const RUNS: Readonly<Record<Length, typeof runOne>> = { short: runOne, long: runLong }

/** Runs a seed, and now and then once more: the same seed must be the same story. */
export async function runChecked(kind: Kind, seed: number, length: Length): Promise<AnyVerdict> {
  const once = await RUNS[length](kind, seed)
  if (!runsTwice(seed) || once.failure !== null) return once
  const { hash } = await RUNS[length](kind, seed)
  return hash === once.hash
    ? once
    : { ...once, failure: `the same seed gave the stories ${once.hash} and ${hash}` }
}

/** Leaves out one kind of fault after the other, as long as the seed still fails, and tells the story. */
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
