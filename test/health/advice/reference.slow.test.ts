/** The runbook lists the rows of the table that refuses commands, and leaves their options to the commands. */
import { expect, test } from 'vitest'
import { optionTexts } from '../../../src/health/advice/next-step.ts'
import type { Evidence } from '../../../src/health/advice/situation.ts'
import { type Row, TABLE } from '../../../src/health/advice/table.ts'
import { MEANINGS } from './meanings.ts'
import { textOf } from '../../support/tree.ts'
import { REFERENCE_PATH, withCurrentTables } from './reference.ts'

/** Has every field, so that a new one needs a placeholder. The table has its own for `id`. */
const PLACEHOLDERS: Required<Evidence> = {
  fact: '',
  group: 'GROUP',
  hosts: ['HOSTS'],
  member: { unit: 'UNIT', config: 'FILE', data: 'DATA' },
  units: ['UNIT'],
  id: undefined,
  site: 'SITE',
  flags: { FLAG: true },
  absent: ['ABSENT_HOSTS'],
  empty: ['EMPTY_HOSTS'],
  addedHosts: ['NEW_HOSTS'],
  droppedHosts: ['OLD_HOSTS'],
  addedGroups: ['GROUP'],
  failovers: [{ to: 'SITE' }, { to: 'SITE' }],
  survivors: ['SURVIVOR'],
  restore: { from: 'BACKUPS' },
}

/** Some options appear only where evidence is missing. The site stays, because a condition may quote it. */
const ALWAYS: Evidence = { fact: '', site: PLACEHOLDERS.site }
const EVIDENCE: readonly Evidence[] = [
  PLACEHOLDERS,
  ...Object.keys(PLACEHOLDERS).map((field) => ({ ...PLACEHOLDERS, [field]: undefined, ...ALWAYS })),
  ALWAYS,
]

const page = textOf(REFERENCE_PATH)

test('the table is up to date', () => {
  expect(page, 'run: npm run generate').toBe(withCurrentTables(page))
})

test('the placeholders bring out an option of every row', () => {
  expect(TABLE.filter((row) => optionsOf(row).length === 0).map(({ code }) => code)).toEqual([])
})

test('no option quotes evidence that is missing', () => {
  expect(TABLE.flatMap(optionsOf).filter((text) => text.includes('undefined'))).toEqual([])
})

test('every row has a meaning, and every meaning a row', () => {
  expect(Object.keys(MEANINGS)).toEqual(TABLE.map(({ code }) => code))
})

/** The sentences of a row, for each command that it refuses and for complete and incomplete evidence. */
function optionsOf(row: Row): string[] {
  const verbs = row.refuses.length === 0 ? [undefined] : row.refuses
  const options = verbs.flatMap((verb) =>
    EVIDENCE.flatMap((evidence) =>
      row
        .next(evidence, { ...(verb && { verb }), directory: 'DIR', absences: { 'without-*': true } })
        .filter((one) => one !== undefined),
    ),
  )
  return optionTexts(options, { cli: 'dledger-cli' })
}
