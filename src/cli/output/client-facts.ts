/** Lists of facts and tables whose values clients have chosen. Each value is kept on its line. */
import { escapeLineBreaks } from './control-characters.ts'
import { terminalWidth } from './terminal.ts'
import { type Column, tableText } from './text-table.ts'

export type Fact = readonly [label: string, value: string | number]

export function timeText(ms: number): string {
  return new Date(ms).toISOString()
}

/** Leaves out the empty values. */
export function factsText(facts: readonly Fact[]): string {
  const width = Math.max(...facts.map(([label]) => label.length))
  return facts
    .filter(([, value]) => value !== '')
    .map(([label, value]) => `${label.padEnd(width)}  ${escapeLineBreaks(String(value))}`)
    .join('\n')
}

export function count<Row>(head: string, worth: number, of: (row: Row) => number): Column<Row> {
  return { head, worth, right: true, cell: (row) => String(of(row)) }
}

export function table<Row>(rows: readonly Row[], columns: readonly Column<Row>[]): string {
  return tableText(columns, rows, terminalWidth())
}
