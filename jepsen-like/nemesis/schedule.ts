/** The fault schedule, generated from the seed before the run so that a run can be reproduced. Pure. */
import type { Prng } from '../../src/base/prng.ts'

/** How fast faults follow each other, in milliseconds. */
interface Pace {
  readonly first: number
  readonly holdMin: number
  readonly holdMax: number
  readonly restMin: number
  readonly restMax: number
}

const STEADY: Pace = { first: 3_000, holdMin: 2_000, holdMax: 5_000, restMin: 2_500, restMax: 4_500 }
const QUICK: Pace = { first: 1_500, holdMin: 1_200, holdMax: 2_600, restMin: 700, restMax: 1_500 }
const TWO_AT_A_TIME = 0.3
/** The final part of the run, which has no faults. */
const LAST_MS = 3_000

/** One kind of fault to choose from. Two kinds with the same `group` are never active together. */
export interface Kind {
  readonly name: string
  readonly group: string
  /** Runs once, before all other kinds, because the run continues with another build afterwards. */
  readonly comesFirst?: boolean
}

/** The group of faults that must not overlap with any other. */
export const EVERYTHING = 'everything'
/** Joins the names of faults that always run together. */
const TOGETHER = '+'

/** Resolves the name of one kind, or of several joined with `+`. Returns `undefined` if any of them is unknown. */
export function kindOf(name: string, kinds: readonly Kind[]): Kind | undefined {
  const parts = partsOf(name).map((part) => kinds.find((kind) => kind.name === part))
  if (parts.includes(undefined)) return undefined
  if (parts.length === 1) return parts[0]
  return { name, group: EVERYTHING, comesFirst: parts.some((part) => part?.comesFirst === true) }
}

/** Splits the name of a kind into the names of its faults. */
export function partsOf(name: string): string[] {
  return name.split(TOGETHER)
}

/** Faults that are active together. `at` is in milliseconds since the start of the run. */
export interface FaultStep {
  readonly at: number
  readonly holdMs: number
  readonly names: readonly string[]
}

/** Every kind occurs once before any is repeated, as far as the run's duration allows. */
export function schedule(prng: Prng, kinds: readonly Kind[], runMs: number): FaultStep[] {
  const steps: FaultStep[] = []
  const others = kinds.filter(({ comesFirst }) => comesFirst !== true)
  let remaining = firstOf(kinds)
  let at = STEADY.first
  for (;;) {
    const holdMs = prng.below(STEADY.holdMax, STEADY.holdMin)
    if (remaining.length < 2) remaining = [...remaining, ...shuffled(prng, others)]
    if (at + holdMs + LAST_MS > runMs || remaining.length === 0) return steps
    steps.push({ at, holdMs, names: draw(prng, remaining) })
    at += holdMs + prng.below(STEADY.restMax, STEADY.restMin)
  }
}

/**
 * Schedules each kind as often as it is listed (`comesFirst` kinds only once), in quick succession and without a time
 * limit.
 */
export function eachOnce(prng: Prng, kinds: readonly Kind[]): FaultStep[] {
  const steps: FaultStep[] = []
  const others = kinds.filter(({ comesFirst }) => comesFirst !== true)
  const remaining = [...firstOf(kinds), ...shuffled(prng, others)]
  for (let at = QUICK.first; remaining.length > 0;) {
    const holdMs = prng.below(QUICK.holdMax, QUICK.holdMin)
    steps.push({ at, holdMs, names: draw(prng, remaining) })
    at += holdMs + prng.below(QUICK.restMax, QUICK.restMin)
  }
  return steps
}

/** Takes the next kind from the deck, and sometimes a second one that may overlap with it. */
function draw(prng: Prng, remaining: Kind[]): string[] {
  const first = remaining.shift()
  if (first === undefined) return []
  const names = partsOf(first.name)
  if (first.group === EVERYTHING || !prng.chance(TWO_AT_A_TIME)) return names
  const at = remaining.findIndex(({ group }) => group !== first.group && group !== EVERYTHING)
  return [...names, ...remaining.splice(at, at < 0 ? 0 : 1).map(({ name }) => name)]
}

function firstOf(kinds: readonly Kind[]): Kind[] {
  return [...new Set(kinds.filter(({ comesFirst }) => comesFirst === true))]
}

function shuffled<T>(prng: Prng, list: readonly T[]): T[] {
  const left = [...list]
  return list.map(() => left.splice(prng.below(left.length), 1)[0] as T)
}
