/** The list of consumer groups. */
import { Plus, Users } from 'lucide-preact'
import type { JSX } from 'preact'
import { useState } from 'preact/hooks'
import type { GroupRow, groupsView } from '../../../server/views/catalog/lists.ts'
import {
  Badge,
  Button,
  Card,
  type Column,
  common,
  Empty,
  formatNumber,
  href,
  Loaded,
  Page,
  type PageProps,
  param,
  SearchBox,
  Table,
  tableState,
  Toolbar,
} from '../../kit/index.ts'
import {
  barColumn,
  countColumn,
  createdColumn,
  Filter,
  GapNotices,
  NameLink,
  rateColumn,
} from '../catalog/parts.tsx'
import { shared } from '../catalog/strings.ts'
import { useView } from '../catalog/use-view.ts'
import { GroupDialog } from './group-dialogs.tsx'
import { GroupBadges, GroupPage } from './group-page.tsx'
import { t } from './strings.ts'

/** `#/groups` and `#/groups/NAME`. */
export function GroupsPage({ path: [name] }: PageProps): JSX.Element {
  return name === undefined ? <GroupList /> : <GroupPage key={name} name={name} />
}

function GroupList(): JSX.Element {
  const [isCreating, setCreating] = useState(false)
  const filter = param('filter')
  const query = useView<typeof groupsView>('groups', {
    ...tableState({ defaultSort: 'name' }),
    filter,
    withConsumers: true,
  })
  const filters = [
    { value: '', label: t.all },
    { value: 'lagging', label: t.lagging },
    { value: 'fifo', label: 'FIFO' },
    { value: 'remoting', label: 'Remoting' },
  ]
  return (
    <Page
      title={t.title}
      badges={query.data && <Badge>{formatNumber(query.data.total)}</Badge>}
      actions={
        <Button variant="primary" icon={Plus} onClick={() => setCreating(true)}>
          {t.create}
        </Button>
      }
    >
      <Toolbar>
        <SearchBox label={t.search} />
        <Filter name="filter" label={t.filter} options={filters} />
        <span class="spacer" />
        {query.data && <span class="muted">{t.totalLag(formatNumber(query.data.lag))}</span>}
      </Toolbar>
      <Loaded query={query}>
        {({ rows, total, gaps }) => (
          <>
            <GapNotices gaps={gaps} />
            <Card>
              <Table
                label={t.title}
                defaultSort="name"
                columns={columns(rows)}
                rows={rows}
                total={total}
                rowKey={(group) => group.name}
                empty={
                  filter === '' ? (
                    <Empty icon={Users} title={t.empty}>
                      {t.emptyHint}
                    </Empty>
                  ) : (
                    common.noMatches
                  )
                }
              />
            </Card>
          </>
        )}
      </Loaded>
      {isCreating && (
        <GroupDialog brokerGroups={query.data?.gaps.brokerGroups ?? []} onClose={() => setCreating(false)} />
      )}
    </Page>
  )
}

function columns(rows: readonly GroupRow[]): Column<GroupRow>[] {
  return [
    {
      key: 'name',
      title: common.name,
      sort: true,
      render: ({ name }) => <NameLink page="groups" name={name} />,
    },
    { key: 'delivery', title: t.delivery, render: (group) => <GroupBadges group={group} /> },
    countColumn('consumers', t.consumerCount, (group) => group.consumers, true),
    rateColumn(t.rate),
    barColumn('lag', shared.lag, rows, (group) => group.lag, true),
    countColumn('inFlight', shared.inFlight, (group) => group.inFlight, true),
    {
      key: 'dead',
      title: t.deadLetters,
      sort: true,
      align: 'right',
      render: ({ name, usage }) =>
        usage?.deadLetters ? (
          <a href={href(['dead-letters', name])}>{formatNumber(usage.deadLetters)}</a>
        ) : (
          <span class="muted">{formatNumber(usage?.deadLetters)}</span>
        ),
    },
    countColumn('attempts', t.attempts, (group) => group.attemptsMax),
    createdColumn(),
  ]
}
