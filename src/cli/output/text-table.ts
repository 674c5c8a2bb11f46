/** Tables without lines, for terminals and for `grep`. Columns that do not fit are left out, never wrapped. */
import { stripVTControlCharacters } from 'node:util'
import Table from 'cli-table3'
import { escapeCell, shownText } from './terminal.ts'

/** One column: its head, the cells of all rows, and how dear it is when room is short (1 goes first). */
export interface Column<Row> {
  readonly head: string
  readonly cell: (row: Row) => string
  readonly worth: number
  readonly right?: boolean
}

/** What stands in a row instead of cells, from the column `from` on. */
export interface RowNote {
  readonly from: number
  readonly text: string
}

const NO_LINES = {
  top: '',
  'top-mid': '',
  'top-left': '',
  'top-right': '',
  bottom: '',
  'bottom-mid': '',
  'bottom-left': '',
  'bottom-right': '',
  left: '',
  'left-mid': '',
  mid: '',
  'mid-mid': '',
  right: '',
  'right-mid': '',
  middle: '  ',
}

/** The table as lines without trailing spaces. `width` is the room of the terminal, `undefined` any. */
export function tableText<Row>(
  columns: readonly Column<Row>[],
  rows: readonly Row[],
  width?: number,
  noteOf: (row: Row) => RowNote | undefined = () => undefined,
): string {
  const shown = fitting(columns.map(escaped), rows, width)
  const grid = [
    shown.map((column) => column.head),
    ...rows.map((row) => shown.map((column) => shownText(column.cell(row))).slice(0, noteOf(row)?.from)),
  ]
  const layout = {
    colWidths: shown.map((_, at) =>
      grid.reduce((max, cells) => Math.max(max, cellWidth(cells[at] ?? '')), 0),
    ),
    colAligns: shown.map((column): Table.HorizontalAlignment => (column.right === true ? 'right' : 'left')),
  }
  // The library's layout takes quadratic time in the rows of a table, so each row is a table of its own.
  const lines = grid
    .flatMap((cells) => tableOf(cells, layout).toString().split('\n'))
    .map((line) => line.trimEnd())
  return lines.map((line, at) => withNote(line, rows[at - 1], noteOf)).join('\n')
}

function tableOf(cells: string[], layout: Table.TableConstructorOptions = {}): Table.Table {
  const table = new Table({
    chars: NO_LINES,
    style: { compact: true, head: [], border: [], 'padding-left': 0, 'padding-right': 0 },
    ...layout,
  })
  table.push(cells)
  return table
}

/** In terminal columns, as the library counts them: it pads an empty first line to the width of its cell. */
function cellWidth(cell: string): number {
  return /^[ -~]*$/.test(cell) ? cell.length : tableOf([`\n${cell}`]).width
}

function escaped<Row>(column: Column<Row>): Column<Row> {
  return { ...column, cell: (row) => escapeCell(column.cell(row)) }
}

function withNote<Row>(
  line: string,
  row: Row | undefined,
  noteOf: (row: Row) => RowNote | undefined,
): string {
  const note = row === undefined ? undefined : noteOf(row)
  return note === undefined ? line : `${line}  ${escapeCell(note.text)}`
}

/** Leaves out the least worthy columns until the rest fits. */
function fitting<Row>(
  columns: readonly Column<Row>[],
  rows: readonly Row[],
  width?: number,
): readonly Column<Row>[] {
  const room = width ?? Number.POSITIVE_INFINITY
  let shown = columns
  while (shown.length > 1 && widthOf(shown, rows) > room) {
    const least = Math.min(...shown.map((column) => column.worth))
    shown = shown.filter((column) => column.worth !== least)
  }
  return shown
}

function widthOf<Row>(columns: readonly Column<Row>[], rows: readonly Row[]): number {
  const widths = columns.map((column) =>
    Math.max(column.head.length, ...rows.map((row) => stripVTControlCharacters(column.cell(row)).length)),
  )
  return widths.reduce((sum, one) => sum + one, 2 * (columns.length - 1))
}
