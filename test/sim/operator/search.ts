/** Enumerates the short sequences, draws longer ones by seed, and shrinks those that fail. */
import { Prng } from '../../../src/base/prng.ts'
import { choicesIn, STARTS } from './choices.ts'
import { type Failure, Sequence } from './sequence.ts'
import type { Interruption } from './session.ts'
import { interrupted } from './step.ts'
import { Workstation } from './workstation.ts'
import { fingerprintOf } from './world.ts'

const DRAWN_STEPS_MIN = 3
const DRAWN_STEPS_MAX = 8
const INTERRUPTION_CHANCE = 0.35

export class Search implements Disposable {
  readonly #workstation = new Workstation()
  readonly #starts = new Map<string, Sequence>()
  readonly #healed = new Set<string>()
  /** The sequences that have run. */
  count = 0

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
    const seen = new Set([fingerprintOf(first.world)])
    const waiting: (readonly [Sequence, string])[][] = Array.from({ length: depth }, () => [])
    const extend = (from: Sequence, level: number): void =>
      void waiting[level]?.push(...choicesIn(from.fork().world).map((step) => [from, step] as const))
    extend(first, 0)
    for (const [level, steps] of waiting.entries()) {
      for (const [from, step] of steps) {
        const sequence = from.fork()
        this.count++
        const failure = (await sequence.attempt([step])) ?? (await sequence.attemptRecovery(this.#healed))
        if (failure !== undefined) {
          yield failure
          continue
        }
        if (level + 1 === depth) continue
        if (!step.includes(' before '))
          waiting[level + 1]?.push(
            ...interruptionsOf(sequence).map((one) => [from, interrupted(step, one)] as const),
          )
        if (seen.size < seen.add(fingerprintOf(sequence.world)).size) extend(sequence, level + 1)
      }
    }
  }

  /** Resolves with the failure of the sequence that `seed` determines. */
  async draw(seed: number): Promise<Failure | undefined> {
    const random = new Prng(seed)
    const sequence = await this.at(random.pick(Object.keys(STARTS)))
    this.count++
    let failure: Failure | undefined
    for (let left = random.below(DRAWN_STEPS_MAX + 1, DRAWN_STEPS_MIN); left > 0 && !failure; left--) {
      let step = random.pick(choicesIn(sequence.world))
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

function interruptionsOf({ outcome }: Sequence): Interruption[] {
  return (outcome?.points ?? []).flatMap((before): Interruption[] => [
    { kind: 'killed', before },
    ...(before.includes(': ') ? [{ kind: 'power cut', before } as const] : []),
  ])
}
