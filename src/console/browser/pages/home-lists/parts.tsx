/** What the lists of the MQTT and AMQP pages share. */
import { Radio } from 'lucide-preact'
import type { JSX } from 'preact'
import {
  Card,
  type Column,
  Empty,
  formatNumber,
  Loaded,
  PAGE_SIZE,
  param,
  type Query,
  Segmented,
  SelectField,
  setParams,
  Stat,
  Table,
  Text,
} from '../../kit/index.ts'
import { CursorPager } from '../messages/parts.tsx'
import { t } from './strings.ts'

/** The request fields of the page that the URL selects. */
export function pageRequest(): { readonly limit: number; readonly cursor: string } {
  return { limit: PAGE_SIZE, cursor: param('cursor') }
}

export function isByBacklog(): boolean {
  return param('order') === 'backlog'
}

export function OrderSwitch(): JSX.Element {
  return (
    <Segmented
      label={t.order}
      value={isByBacklog() ? 'backlog' : ''}
      options={[
        { value: '', label: t.byName },
        { value: 'backlog', label: t.byBacklog },
      ]}
      onChange={(order) => setParams({ order, cursor: '' })}
    />
  )
}

export function MemberSelect({
  members,
}: {
  readonly members: readonly { readonly member: string; readonly connections: number }[]
}): JSX.Element {
  const selected = param('member')
  const options = [...new Set(['', ...members.map(({ member }) => member), selected])].map((value) => {
    const connections = members.find(({ member }) => member === value)?.connections ?? 0
    return { value, label: value === '' ? t.allMembers : `${value} (${formatNumber(connections)})` }
  })
  return (
    <SelectField
      label={t.member}
      hidesLabel
      value={selected}
      options={options}
      onChange={(member) => setParams({ member, cursor: '' })}
    />
  )
}

/** One page of a list that the server has selected. */
export function PagedTable<Row, Page extends { readonly total: number; readonly next: string }>(props: {
  readonly label: string
  readonly columns: readonly Column<Row>[]
  readonly rowsOf: (page: Page) => readonly Row[]
  readonly rowKey: (row: Row) => string
  readonly query: Query<Page>
  readonly emptyTitle: string
}): JSX.Element {
  const { query, rowsOf, emptyTitle, ...table } = props
  return (
    <Loaded query={query}>
      {(page) => (
        <>
          <Card>
            <Table {...table} rows={rowsOf(page)} empty={<Empty icon={Radio} title={emptyTitle} />} />
          </Card>
          {page.total > rowsOf(page).length && <p class="muted">{t.matches(formatNumber(page.total))}</p>}
          <CursorPager next={page.next} />
        </>
      )}
    </Loaded>
  )
}

/** The messages that a reader has yet to finish. `backlog` counts those that are not yet delivered. */
interface Unfinished {
  readonly backlog: number
  readonly inFlight: number
}

export function LagStat({ backlog, inFlight }: Unfinished): JSX.Element {
  return (
    <Stat
      label={t.lag}
      value={formatNumber(backlog + inFlight)}
      hint={t.lagParts(formatNumber(backlog), formatNumber(inFlight))}
    />
  )
}

export function lagColumns(): Column<Unfinished>[] {
  return [
    {
      key: 'lag',
      title: t.lag,
      align: 'right',
      render: ({ backlog, inFlight }) => formatNumber(backlog + inFlight),
    },
    waitingColumn(),
    countColumn('inFlight', t.inFlight),
  ]
}

export function waitingColumn(): Column<Pick<Unfinished, 'backlog'>> {
  return countColumn('backlog', t.waiting)
}

export function countColumn<Key extends string>(
  key: Key,
  title: string,
): Column<Readonly<Record<Key, number>>> {
  return { key, title, align: 'right', render: (row) => formatNumber(row[key]) }
}

export function textColumn<Key extends string>(
  key: Key,
  title: string,
): Column<Readonly<Record<Key, string>>> {
  return { key, title, render: (row) => <Text value={row[key]} mono /> }
}
