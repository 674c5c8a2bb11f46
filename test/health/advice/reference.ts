/** Renders the runbook's table of refused commands from the table that refuses them. `npm run generate` writes it. */
import { type Option, optionTexts } from '../../../src/health/advice/next-step.ts'
import { type Evidence, type Verb, VERBS } from '../../../src/health/advice/situation.ts'
import { type Row, TABLE } from '../../../src/health/advice/table.ts'
import { table, withGenerated } from '../../support/generated-tables.ts'
import { MEANINGS } from './meanings.ts'

export const REFERENCE_PATH = 'docs/operating/runbook.md'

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

const COMMANDS: Readonly<Record<Verb, string>> = {
  deploy: 'deploy',
  restore: 'restore',
  pull: 'pull',
  failover: 'site failover',
  return: 'site return',
  switch: 'site switch',
}

/** A row refers to another one instead of repeating at least this many of its options. */
const SHARED_OPTIONS_MIN = 3

interface Entry {
  readonly row: Row
  readonly options: readonly string[]
}

export function withCurrentTables(page: string): string {
  const entries = TABLE.map((row) => ({ row, options: optionsOf(row) }))
  const rows = entries.map((entry) => [
    `\`${entry.row.code}\``,
    commandsText(entry.row),
    MEANINGS[entry.row.code] ?? '',
    compactOptions(entry, entries).join('<br>'),
  ])
  return withGenerated(page, { refusals: table(['Code', 'Refuses', 'Meaning', 'Options'], rows) })
}

function commandsText({ refuses }: Row): string {
  if (refuses.length === 0) return 'None; `status` reports it'
  if (refuses.length === VERBS.length) return 'All'
  return refuses.map((verb) => `\`${COMMANDS[verb]}\``).join(', ')
}

/** The options for complete evidence, followed by those that only other evidence or another command brings out. */
function optionsOf(row: Row): string[] {
  const verbs = row.refuses.length === 0 ? [undefined] : row.refuses
  const [options = [], ...variants] = verbs.flatMap((verb) =>
    EVIDENCE.map((evidence) =>
      row
        .next(evidence, { ...(verb && { verb }), directory: 'DIR', absences: { 'without-*': true } })
        .filter((one) => one !== undefined),
    ),
  )
  for (const variant of variants.flat())
    if (!options.some((one) => shapeOf(one) === shapeOf(variant))) options.push(variant)
  return [...new Set(optionTexts(options, { cli: 'dledger-cli' }).map(asMarkdown))]
}

/** Equal for options that differ only in their hosts and flags. */
function shapeOf({ condition, steps }: Option): string {
  const kinds = steps.map((step) => ('command' in step ? step.command : 'what' in step ? step.what : ''))
  return JSON.stringify([condition, kinds])
}

function asMarkdown(text: string): string {
  const marked = text.replace(/"([^"]+)"|(--[\w*-]+(?: [A-Z_]+\b)?|deployment\.yaml)/g, '`$1$2`')
  return `${marked.charAt(0).toUpperCase()}${marked.slice(1)}.`
}

/** Refers to the longest list that the entry includes. Of equal lists, the first is written out. */
function compactOptions(entry: Entry, entries: readonly Entry[]): readonly string[] {
  const [shared] = entries
    .filter(({ options }, at) => options.length < entry.options.length || at < entries.indexOf(entry))
    .filter(({ options }) => options.every((one) => entry.options.includes(one)))
    .toSorted((a, b) => b.options.length - a.options.length)
  if (shared === undefined || shared.options.length < SHARED_OPTIONS_MIN) return entry.options
  const own = entry.options.filter((one) => !shared.options.includes(one))
  return [...own, `The options of \`${shared.row.code}\`.`]
}
