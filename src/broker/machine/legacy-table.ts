/**
 * Selects the rules of older format levels. Each feature declares them in one table, in its `legacy.ts`. The table has no
 * row for the newest level, so `LEGACY_X[level]?.rule ?? rule` reads as `rule` today, and costs no call.
 */
import { assert } from '../../base/assert.ts'
import { FIRST_LEVEL, NEWEST_LEVEL } from './levels.ts'

interface Superseded<Rule> {
  /** The first level that does not use the rule. */
  readonly levelEnd: number
  readonly rule: Rule
}

/** By format level, the superseded rules that are in force. */
export function legacyTable<Rules>(
  declared: {
    readonly [Name in keyof Rules]: Superseded<Rules[Name]>
  },
): readonly (Readonly<Partial<Rules>> | undefined)[] {
  return Array.from({ length: NEWEST_LEVEL + 1 }, (_, level) => {
    const row: Partial<Rules> = {}
    for (const name in declared) if (level < declared[name].levelEnd) row[name] = declared[name].rule
    return Object.keys(row).length === 0 ? undefined : row
  })
}

/** Declares a rule of the levels below `levelEnd`: an older function or value, or `true` for a step that they omit. */
export function below<const Rule>(levelEnd: number, rule: Rule): Superseded<Rule> {
  assert(levelEnd > FIRST_LEVEL, 'a superseded rule applies to some level')
  assert(levelEnd <= NEWEST_LEVEL, 'the newest level has no superseded rule')
  return { levelEnd, rule }
}
