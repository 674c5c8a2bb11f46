/** The table over every combination of the fields' values. `test/sim/operator/small-scope.ts` runs the real commands. */
import { expect, test } from 'vitest'
import { FIELDS, VERBS } from '../../../src/health/advice/situation.ts'
import { adviceIn, ruling, TABLE } from '../../../src/health/advice/table.ts'

const ASKED = { directory: 'conf', absences: {} }

function situationOf(when) {
  return Object.fromEntries(Object.entries(when).map(([field, is]) => [field, { is, fact: '' }]))
}

test('the table stays small, and its codes are unique', () => {
  expect(TABLE.length).toBeLessThanOrEqual(60)
  expect(new Set(TABLE.map(({ code }) => code)).size).toBe(TABLE.length)
})

test('every value of every field has a row', () => {
  const values = Object.entries(FIELDS).flatMap(([field, all]) => all.map((value) => [field, value]))
  expect(values.filter(([field, value]) => !TABLE.some(({ when }) => when[field] === value))).toEqual([])
})

test('no row is hidden by an earlier one', () => {
  for (const { code, when, refuses } of TABLE) {
    const situation = situationOf(when)
    const codes = refuses.map((verb) => ruling({ ...ASKED, verb }, [situation])?.row.code)
    expect(refuses.length === 0 ? [adviceIn(situation)?.code] : [...new Set(codes)]).toEqual([code])
  }
})

test('every command may act where nothing is amiss, and has a row for a failure', () => {
  for (const verb of VERBS) {
    expect(ruling({ ...ASKED, verb }, [{}])).toBeUndefined()
    expect(ruling({ ...ASKED, verb }, [situationOf({ progress: 'failed' })])?.advice.options).not.toEqual([])
  }
})

test('the worst group decides, in whichever order the groups come', () => {
  const [better, worse] = [{ members: 'unlisted' }, { lineage: 'rivals' }].map(situationOf)
  for (const groups of [
    [better, worse],
    [worse, better],
  ])
    expect(ruling({ ...ASKED, verb: 'deploy' }, groups)?.row.code).toBe('two-clusters')
})
