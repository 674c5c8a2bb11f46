/** Enumerates the short sequences, draws longer ones by seed, and shrinks those that fail. */
import { Prng } from '../../../src/base/prng.ts'
import { choicesIn } from './choices.ts'
import { type Failure, Sequence } from './sequence.ts'
import type { Interruption } from './session.ts'
import { SITE_STARTS, siteChoicesIn } from './sites/choices.ts'
import { siteFingerprintOf } from './sites/fingerprint.ts'
import { isLinkCut } from './sites/link.ts'
import { interrupted } from './step.ts'
import { Workstation } from './workstation.ts'
import { fingerprintOf, type World } from './world.ts'

const DRAWN_STEPS_MIN = 3
const INTERRUPTION_CHANCE = 0.35

export class Search implements Disposable {
  readonly #workstation = new Workstation()
  readonly #starts = new Map<string, Sequence>()
  readonly #healed = new Set<string>()
  /** The sequences that have run. */
  count = 0
  /** The distinct states that the enumerations have reached. */
  stateCount = 0

  async at(start: string): Promise<Sequence> {
    const sequence = this.#starts.get(start) ?? (await Sequence.at(start, this.#workstation))
    this.#starts.set(start, sequence)
    return sequence.fork()
  }

  /** Takes `steps`, and then follows the advice. */
  async replay(start: string, steps: readonly string[]): Promise<Failure | undefined> {
    const sequence = await this.at(start)
    return (await sequence.attempt(steps)) ?? sequence.attemptRecovery(this.#healed)
  }

  /** Yields the failures among all sequences of up to `depth` steps, the shortest first. An interruption counts as a step. */
  async *enumerate(start: string, depth: number): AsyncGenerator<Failure> {
    const first = await this.at(start)
    const { choices, stateOf, interrupts } = spaceOf(start)
    const seen = new Set([stateOf(first.world)])
    const waiting: (readonly [Sequence, string])[][] = Array.from({ length: depth }, () => [])
    const extend = (from: Sequence, level: number): void =>
      void waiting[level]?.push(...choices(from.fork().world).map((step) => [from, step] as const))
    extend(first, 0)
    for (const [level, steps] of waiting.entries()) {
      for (const [from, step] of steps) {
        const sequence = from.fork()
        this.count++
        let failure = await sequence.attempt([step])
        const isNew = failure === undefined && seen.size < seen.add(stateOf(sequence.world)).size
        // Between two sites, only an error makes the advice depend on the way to a state.
        if (isNew || sequence.world.sites === undefined || sequence.outcome?.status === 'failed')
          failure ??= await sequence.attemptRecovery(this.#healed)
        if (isNew) this.stateCount++
        if (failure !== undefined) {
          yield failure
          continue
        }
        if (level + 1 === depth) continue
        if (interrupts && !step.includes(' before '))
          waiting[level + 1]?.push(
            ...interruptionsOf(sequence).map((one) => [from, interrupted(step, one)] as const),
          )
        if (isNew) extend(sequence, level + 1)
      }
    }
  }

  /** Resolves with the failure of the sequence that `seed` determines, from one of `starts`. */
  async draw(seed: number, starts: readonly string[]): Promise<Failure | undefined> {
    const random = new Prng(seed)
    const sequence = await this.at(random.pick(starts))
    const { choices, drawnStepsMax } = spaceOf(sequence.start)
    this.count++
    let failure: Failure | undefined
    for (let left = random.below(drawnStepsMax + 1, DRAWN_STEPS_MIN); left > 0 && !failure; left--) {
      let step = random.pick(choices(sequence.world))
      const trial = sequence.fork()
      if (random.chance(INTERRUPTION_CHANCE) && (await trial.attempt([step])) === undefined) {
        const interruptions = interruptionsOf(trial)
        if (interruptions.length > 0) step = interrupted(step, random.pick(interruptions))
      }
      failure = await sequence.attempt([step])
    }
    return failure ?? sequence.attemptRecovery(this.#healed)
  }

  [Symbol.dispose](): void {
    this.#workstation[Symbol.dispose]()
  }

  /** Leaves out the steps and interruptions that the violation does not need. */
  async shrink(failure: Failure): Promise<Failure> {
    const { start, steps } = failure
    const without = steps.map((_, at) => steps.toSpliced(at, 1))
    const whole = steps.flatMap((step, at) =>
      step.includes(' before ') ? [steps.with(at, step.replace(/; [\w ]+ before .*/, ''))] : [],
    )
    for (const shorter of [...without.toReversed(), ...whole]) {
      const other = await this.replay(start, shorter)
      if (other !== undefined && kindOf(other) === kindOf(failure)) return this.shrink(other)
    }
    return failure
  }
}

/** Failures are of one kind if their violations and last errors differ only in names and numbers. */
export function kindOf({ violation, story }: Failure): string {
  const error = story[story.findLastIndex((line) => !line.startsWith(' ')) + 1] ?? ''
  return `${violation} ${error}`.replace(/\S*\d\S*|\b(?:\w|conf|copy|east|west)\b|[ ,]/g, '')
}

interface Space {
  readonly choices: (world: World) => string[]
  readonly stateOf: (world: World) => string
  /** Whether an enumeration interrupts commands. */
  readonly interrupts: boolean
  readonly drawnStepsMax: number
}

function spaceOf(start: string): Space {
  const { hasRareEvents } = SITE_STARTS[start] ?? {}
  if (hasRareEvents === undefined)
    return { choices: choicesIn, stateOf: fingerprintOf, interrupts: true, drawnStepsMax: 8 }
  const choices = (world: World): string[] => siteChoicesIn(world, hasRareEvents)
  return { choices, stateOf: siteFingerprintOf, interrupts: hasRareEvents, drawnStepsMax: 16 }
}

function interruptionsOf({ outcome, world }: Sequence): Interruption[] {
  const hasLink = world.sites !== undefined && !isLinkCut(world)
  return (outcome?.points ?? []).flatMap((before): Interruption[] => [
    { kind: 'killed', before },
    ...(before.includes(': ') ? [{ kind: 'power cut', before } as const] : []),
    ...(hasLink ? [{ kind: 'link cut', before } as const] : []),
  ])
}
