/** Renders the table of write checks. `npm run generate` writes the page. */
import { type Cell, WRITE_CHECKS, type WriteCheck } from '../../../src/broker/write/write-checks.ts'
import { table, withGenerated } from '../../support/source/generated-tables.ts'

export const REFERENCE_PATH = 'src/broker/write/README.md'

const HEADINGS: Readonly<Record<WriteCheck, string>> = {
  diskSpace: 'Disk space',
  logBound: 'Log bound',
  memory: 'Memory',
  keptBytes: 'Kept bytes',
  dueTime: 'Due time',
  pendingBytes: 'Pending bytes',
  pacing: 'Pacing',
}

export function withCurrentTables(page: string): string {
  const reasons: string[] = []
  const textOf = (cell: Cell): string => {
    if (cell === 'applies') return 'yes'
    if (!reasons.includes(cell.reason)) reasons.push(cell.reason)
    return `${cell.type === 'inLog' ? 'later' : 'no'} (${reasons.indexOf(cell.reason) + 1})`
  }
  const checks = Object.keys(HEADINGS) as WriteCheck[]
  const rows = Object.entries(WRITE_CHECKS).map(([source, cells]) => [
    `\`${source}\``,
    ...checks.map((check) => textOf(cells[check])),
  ])
  const notes = reasons.map((reason, at) => `${at + 1}. ${reason}`).join('\n')
  return withGenerated(page, {
    'write checks': `${table(['Source', ...Object.values(HEADINGS)], rows)}\n\n${notes}`,
  })
}
