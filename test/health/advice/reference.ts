/** Renders the runbook's table of refused commands from the table that refuses them. `npm run generate` writes it. */
import { TABLE } from '../../../src/health/advice/table.ts'
import { table, withGenerated } from '../../support/source/generated-tables.ts'
import { MEANINGS } from './meanings.ts'

export const REFERENCE_PATH = 'docs/operating/runbook.md'

/** The table has no options, because a refused command prints those that fit, with the real hosts and flags. */
export function withCurrentTables(page: string): string {
  const rows = TABLE.map(({ code }) => [`\`${code}\``, MEANINGS[code] ?? ''])
  return withGenerated(page, { refusals: table(['Code', 'Meaning'], rows) })
}
