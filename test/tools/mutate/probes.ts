/**
 * Compiles all mutants of a sample into their source file as probes, of which one at a time can be switched on. A
 * process can therefore test many mutants without loading the sources again.
 */
import { unreachable } from '../../../src/base/assert.ts'
import type { Mutant, Operator } from './mutants.ts'

/** The name of the global `Probes` object that instrumented code calls. */
export const PROBES = '__probes'

const OPERATIONS: Readonly<Record<Operator, (left: number, right: number) => number | boolean>> = {
  '<': (left, right) => left < right,
  '<=': (left, right) => left <= right,
  '>': (left, right) => left > right,
  '>=': (left, right) => left >= right,
  '+': (left, right) => left + right,
  '-': (left, right) => left - right,
  '*': (left, right) => left * right,
  '/': (left, right) => left / right,
}

/** `mutants` are those of this text, in the order of `mutantsOf`: an enclosing one comes before those within it. */
export function instrumented(text: string, mutants: readonly Mutant[]): string {
  const edits = mutants.flatMap((mutant, depth) => {
    const [before, after] = wrapperOf(mutant)
    const { start, end, change } = mutant
    const comma =
      change.type === 'operator' ? [{ at: change.at, rank: 0, text: ',', cut: change.from.length }] : []
    return [
      { at: start, rank: depth + 1, text: before, cut: 0 },
      ...comma,
      { at: end, rank: -depth - 1, text: after, cut: 0 },
    ]
  })
  edits.sort((one, other) => other.at - one.at || other.rank - one.rank)
  return edits.reduce(
    (code, edit) => code.slice(0, edit.at) + edit.text + code.slice(edit.at + edit.cut),
    text,
  )
}

export class Probes {
  /** The id of the mutant that is switched on. */
  active: string | null = null
  /** The mutants whose code ran. */
  readonly reached = new Set<string>()
  /** The mutants that would have changed a value or skipped a statement. No other mutant can make the test fail. */
  readonly effective = new Set<string>()

  constant(id: string, constant: boolean, value: unknown): unknown {
    this.#record(id, Boolean(value) !== constant)
    return value
  }

  operator(id: string, from: Operator, to: Operator, left: number, right: number): number | boolean {
    return this.#choose(id, OPERATIONS[from](left, right), OPERATIONS[to](left, right))
  }

  extreme(id: string, to: 'min' | 'max', original: typeof Math.min): typeof Math.min {
    return (...values) => this.#choose(id, original(...values), Math[to](...values))
  }

  keeps(id: string): boolean {
    this.#record(id, true)
    return this.active !== id
  }

  #choose<T>(id: string, original: T, mutated: T): T {
    this.#record(id, original !== mutated)
    return this.active === id ? mutated : original
  }

  #record(id: string, isEffective: boolean): void {
    this.reached.add(id)
    if (isEffective) this.effective.add(id)
  }
}

/** No wrapper starts with a parenthesis, which would continue a previous line that has no semicolon. */
function wrapperOf({ id, change }: Mutant): [before: string, after: string] {
  switch (change.type) {
    case 'constant':
      return [
        `${PROBES}.constant('${id}', ${change.value}, ${PROBES}.active === '${id}' ? ${change.value} : (`,
        '))',
      ]
    case 'operator':
      return [`${PROBES}.operator('${id}', '${change.from}', '${change.to}', `, ')']
    case 'extreme':
      return [`${PROBES}.extreme('${id}', '${change.to}', `, ')']
    case 'removal':
      return [`{ if (${PROBES}.keeps('${id}')) `, ' }']
    default:
      return unreachable(change)
  }
}
