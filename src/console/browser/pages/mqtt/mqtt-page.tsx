/** The totals of MQTT, with tabs for its sessions, filters and retained messages. */
import type { JSX } from 'preact'
import type { MqttFilter, MqttSummary } from '../../../../rpc/generated/mqtt-types.ts'
import {
  type Column,
  formatBytes,
  formatNumber,
  href,
  Page,
  type PageProps,
  param,
  SearchBox,
  Stat,
  Stats,
  Tabs,
  TextLink,
  Time,
  Toolbar,
  useRpc,
} from '../../kit/index.ts'
import {
  countColumn,
  isByBacklog,
  LagStat,
  OrderSwitch,
  PagedTable,
  pageRequest,
  waitingColumn,
} from '../home-lists/parts.tsx'
import { RetainedList, RetainedPage } from './retained.tsx'
import { SessionList, SessionPage } from './sessions.tsx'
import { t } from './strings.ts'

/** `#/mqtt`, `#/mqtt/sessions/CLIENT_ID` and `#/mqtt/retained/NAME`. */
export function MqttPage({ path: [kind, id] }: PageProps): JSX.Element {
  if (id === undefined) return <Overview />
  return kind === 'retained' ? <RetainedPage key={id} name={id} /> : <SessionPage key={id} clientId={id} />
}

/** A user who may see only retained messages gets no totals. */
function Overview(): JSX.Element {
  const summary = useRpc('dledger.v1.Mqtt/GetSummary', {}).data
  return (
    <Page title={t.title} description={t.description}>
      {summary && <Totals {...summary} />}
      <Tabs
        label={t.title}
        tabs={[
          {
            id: 'sessions',
            label: t.sessions,
            render: () => <SessionList members={summary?.members ?? []} />,
          },
          { id: 'filters', label: t.filters, render: () => <FilterList /> },
          { id: 'retained', label: t.retained, render: () => <RetainedList /> },
        ]}
      />
    </Page>
  )
}

function Totals(summary: MqttSummary): JSX.Element {
  const { sessions, connected, subscriptions, filters, shares, backlog, inFlight, retained, lost } = summary
  return (
    <Stats>
      <Stat
        label={t.sessions}
        value={formatNumber(sessions)}
        hint={t.sessionsHint(formatNumber(connected))}
      />
      <Stat
        label={t.subscriptions}
        value={formatNumber(subscriptions)}
        hint={t.subscriptionsHint(formatNumber(filters), formatNumber(shares))}
      />
      <LagStat backlog={backlog} inFlight={inFlight} />
      <Stat label={t.retained} value={formatNumber(retained)} hint={formatBytes(summary.retainedBytes)} />
      <Stat
        label={t.lost}
        value={formatNumber(lost)}
        hint={lost > 0 ? <Time ms={summary.lostAtMs} /> : t.lostHint}
        tone={lost > 0 ? 'warn' : undefined}
      />
    </Stats>
  )
}

function FilterList(): JSX.Element {
  const request = { ...pageRequest(), contains: param('q'), largestBacklogFirst: isByBacklog() }
  const query = useRpc('dledger.v1.Mqtt/ListFilters', request, { keepsPrevious: true })
  const columns: Column<MqttFilter>[] = [
    {
      key: 'filter',
      title: t.filter,
      render: ({ filter }) => (
        <TextLink href={href(['mqtt'], { subscription: filter })} value={filter} mono />
      ),
    },
    countColumn('subscriptions', t.subscriptions),
    countColumn('connected', t.connected),
    waitingColumn(),
  ]
  return (
    <>
      <Toolbar>
        <SearchBox label={t.searchFilters} />
        <OrderSwitch />
      </Toolbar>
      <PagedTable
        label={t.filters}
        columns={columns}
        rowsOf={(page) => page.filters}
        rowKey={({ filter }) => filter}
        query={query}
        emptyTitle={t.noSubscriptions}
      />
    </>
  )
}
