/** Renders the tables of docs/reference/findings.md from the declarations. `npm run generate` writes them. */
import { PROBLEMS } from '../../../src/base/health/problems.ts'
import type { Field } from '../../../src/health/findings/declaration.ts'
import { FINDINGS } from '../../../src/health/findings/finding.ts'
import { table, withGenerated } from '../../support/source/generated-tables.ts'

export const REFERENCE_PATH = 'docs/reference/findings.md'

export function withCurrentTables(page: string): string {
  const findings = Object.entries(FINDINGS).map(([code, { meaning, fields }]) => [
    `\`${code}\``,
    meaning,
    Object.entries<Field<unknown>>(fields).map(fieldText).join(', '),
  ])
  const problems = Object.entries(PROBLEMS).map(([code, meaning]) => [`\`${code}\``, meaning])
  return withGenerated(page, {
    findings: table(['Code', 'Meaning', 'Fields'], findings),
    problems: table(['Code', 'Meaning'], problems),
  })
}

function fieldText([name, { values }]: [string, Field<unknown>]): string {
  return values === undefined ? `\`${name}\`` : `\`${name}\` (${values.join(', ')})`
}
