/** A table that sorts and pages through the URL, and never renders more than one page of rows. */
import {
  ArrowDown,
  ArrowUp,
  ChevronLeft,
  ChevronRight,
  ChevronsLeft,
  ChevronsRight,
  ChevronsUpDown,
  SearchX,
} from 'lucide-preact'
import type { ComponentChildren, JSX } from 'preact'
import { useEffect } from 'preact/hooks'
import { formatNumber } from '../core/format.ts'
import { setParams } from '../core/router.ts'
import {
  sortRows,
  type SortValue,
  type TableOptions,
  type TableState,
  tableState,
} from '../core/table-state.ts'
import { Button } from './button.tsx'
import { Empty } from './states.tsx'
import { common } from './strings.ts'

export interface Column<Row> {
  readonly key: string
  readonly title: string
  readonly render: (row: Row) => ComponentChildren
  /** The value to sort by, or `true` if the server sorts by this column's key. */
  readonly sort?: ((row: Row) => SortValue) | true
  /** Use `right` for numbers and row actions. Such a column sorts in descending order first. */
  readonly align?: 'left' | 'right'
}

export interface TableProps<Row> extends TableOptions {
  /** The accessible name. */
  readonly label: string
  readonly columns: readonly Column<Row>[]
  readonly rows: readonly Row[]
  readonly rowKey: (row: Row) => string | number
  /** If set, `rows` is the page that the server selected for `tableState()`, out of this many. */
  readonly total?: number | undefined
  /** Shown if there are no rows and no search text. */
  readonly empty?: ComponentChildren
}

/** The caller filters the rows, usually by `tableState().search`. */
export function Table<Row>(props: TableProps<Row>): JSX.Element {
  const { columns, prefix = '' } = props
  const state = tableState(props)
  const total = props.total ?? props.rows.length
  const pageCount = Math.max(1, Math.ceil(total / state.limit))
  const wantedPage = state.offset / state.limit + 1
  const page = Math.min(wantedPage, pageCount)
  const offset = (page - 1) * state.limit
  const goTo = (next: number): void => setParams({ [`${prefix}page`]: next === 1 ? undefined : next })
  useEffect(() => {
    if (props.total !== undefined && wantedPage > pageCount) goTo(pageCount)
  }, [wantedPage, pageCount])

  if (total === 0) {
    if (state.search !== '')
      return (
        <Empty icon={SearchX} title={common.noMatches}>
          {common.noMatchesHint}
        </Empty>
      )
    return (
      <>
        {typeof props.empty === 'string' ? (
          <Empty title={props.empty} />
        ) : (
          (props.empty ?? <Empty title={common.empty} />)
        )}
      </>
    )
  }
  const rows =
    props.total === undefined ? sorted(props, state).slice(offset, offset + state.limit) : props.rows
  return (
    <div class="table">
      <div class="table-scroll" role="group" aria-label={props.label} tabIndex={0}>
        <table aria-label={props.label}>
          <thead>
            <tr>
              {columns.map((column) => (
                <Heading key={column.key} column={column} state={state} prefix={prefix} />
              ))}
            </tr>
          </thead>
          <tbody>
            {rows.map((row) => (
              <tr key={props.rowKey(row)}>
                {columns.map((column) => (
                  <td key={column.key} class={column.align === 'right' ? 'right' : undefined}>
                    {column.render(row)}
                  </td>
                ))}
              </tr>
            ))}
          </tbody>
        </table>
      </div>
      {pageCount > 1 && (
        <div class="pager">
          <span class="muted">
            {common.range(
              formatNumber(offset + 1),
              formatNumber(Math.min(total, offset + state.limit)),
              formatNumber(total),
            )}
          </span>
          <Button
            size="small"
            icon={ChevronsLeft}
            label={common.first}
            disabled={page === 1}
            onClick={() => goTo(1)}
          />
          <Button
            size="small"
            icon={ChevronLeft}
            label={common.previous}
            disabled={page === 1}
            onClick={() => goTo(page - 1)}
          />
          <Button
            size="small"
            icon={ChevronRight}
            label={common.next}
            disabled={page === pageCount}
            onClick={() => goTo(page + 1)}
          />
          <Button
            size="small"
            icon={ChevronsRight}
            label={common.last}
            disabled={page === pageCount}
            onClick={() => goTo(pageCount)}
          />
        </div>
      )}
    </div>
  )
}

function Heading<Row>(props: {
  readonly column: Column<Row>
  readonly state: TableState
  readonly prefix: string
}): JSX.Element {
  const { column, state, prefix } = props
  const align = column.align === 'right' ? 'right' : undefined
  if (column.sort === undefined) {
    return (
      <th scope="col" class={align}>
        {column.title === '' ? <span class="sr-only">{common.actions}</span> : column.title}
      </th>
    )
  }
  const isSorted = state.sort === column.key
  const descendsNext = isSorted ? !state.isDescending : column.align === 'right'
  const Icon = isSorted ? (state.isDescending ? ArrowDown : ArrowUp) : ChevronsUpDown
  const sort = (): void =>
    setParams({ [`${prefix}sort`]: `${descendsNext ? '-' : ''}${column.key}`, [`${prefix}page`]: undefined })
  return (
    <th
      scope="col"
      class={align}
      aria-sort={isSorted ? (state.isDescending ? 'descending' : 'ascending') : undefined}
    >
      <button type="button" onClick={sort}>
        {column.title}
        <Icon size={12} aria-hidden="true" />
      </button>
    </th>
  )
}

function sorted<Row>({ rows, columns }: TableProps<Row>, state: TableState): readonly Row[] {
  const valueOf = columns.find((column) => column.key === state.sort)?.sort
  return typeof valueOf === 'function' ? sortRows(rows, valueOf, state.isDescending) : rows
}

/** A right-aligned column that sorts by the number that it shows. */
export function numberColumn<Row>(
  key: string,
  title: string,
  valueOf: (row: Row) => number,
  show: (value: number) => ComponentChildren = formatNumber,
): Column<Row> {
  return { key, title, align: 'right', sort: valueOf, render: (row) => show(valueOf(row)) }
}
