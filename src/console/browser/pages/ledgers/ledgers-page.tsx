/** The list of ledgers, and the status of one. */
import { BookOpen } from 'lucide-preact'
import type { JSX } from 'preact'
import type { LedgerSnapshot, LedgerStatus, LedgerWriter } from '../../../../rpc/generated/ledger-types.ts'
import {
  Card,
  type Column,
  common,
  Empty,
  Facts,
  formatBytes,
  formatDuration,
  formatNumber,
  href,
  Loaded,
  matches,
  numberColumn,
  Page,
  type PageProps,
  SearchBox,
  Stat,
  Stats,
  Table,
  tableState,
  Text,
  TextLink,
  Time,
  Toolbar,
  useRpc,
} from '../../kit/index.ts'
import { Entries } from './entries.tsx'
import { t } from './strings.ts'

/** `WhenFull.WHEN_FULL_DROP_OLDEST`. */
const DROP_OLDEST = 1

/** `#/ledgers` and `#/ledgers/NAME`. */
export function LedgersPage({ path: [ledger] }: PageProps): JSX.Element {
  return ledger === undefined ? <List /> : <Detail key={ledger} ledger={ledger} />
}

function List(): JSX.Element {
  const query = useRpc('dledger.v1.Ledger/ListLedgers', {})
  const isCluster = query.data?.ledgers.some(({ brokerGroup }) => brokerGroup !== undefined) === true
  const group: Column<LedgerStatus> = {
    key: 'group',
    title: t.brokerGroup,
    sort: (row) => row.brokerGroup,
    render: (row) => row.brokerGroup,
  }
  const writers: Column<LedgerStatus> = {
    key: 'writer',
    title: t.writer,
    sort: ({ writer }) => writer?.label,
    render: ({ writer }) => (writer ? labelOf(writer) : '–'),
  }
  const snapshots: Column<LedgerStatus> = {
    key: 'snapshot',
    title: t.snapshotIndex,
    align: 'right',
    sort: ({ snapshot }) => snapshot?.index,
    render: ({ snapshot }) => (snapshot ? formatNumber(snapshot.index) : '–'),
  }
  const columns: Column<LedgerStatus>[] = [
    {
      key: 'name',
      title: common.name,
      sort: ({ name }) => name,
      render: ({ name }) => <TextLink href={href(['ledgers', name])} value={name} />,
    },
    ...(isCluster ? [group] : []),
    ...(query.data?.ledgers.some(({ writer }) => writer) ? [writers] : []),
    numberColumn('entries', t.entries, (row) => row.entries),
    { key: 'indexes', title: t.indexes, align: 'right', render: indexRange },
    ...(query.data?.ledgers.some(({ snapshot }) => snapshot) ? [snapshots] : []),
    numberColumn('bytes', t.size, (row) => row.bytes, formatBytes),
    {
      key: 'appended',
      title: t.lastAppend,
      align: 'right',
      sort: (row) => row.lastAppendedAtMs,
      render: lastAppend,
    },
  ]
  return (
    <Page title={t.title} description={t.description}>
      <Toolbar>
        <SearchBox label={t.search} />
      </Toolbar>
      <Loaded query={query}>
        {({ ledgers }) => (
          <Card>
            <Table
              label={t.title}
              columns={columns}
              rows={ledgers.filter(({ name }) => matches(tableState().search, name))}
              rowKey={({ name, brokerGroup }) => `${name} ${brokerGroup}`}
              defaultSort="name"
              empty={
                <Empty icon={BookOpen} title={t.none}>
                  {t.noneHint} <code>dledger-cli ledger create NAME</code>
                </Empty>
              }
            />
          </Card>
        )}
      </Loaded>
    </Page>
  )
}

function Detail({ ledger }: { readonly ledger: string }): JSX.Element {
  const query = useRpc('dledger.v1.Ledger/Status', { ledger })
  return (
    <Page title={ledger} crumbs={[{ label: t.title, href: href(['ledgers']) }]}>
      <Loaded query={query}>
        {(status) => (
          <>
            <Stats>
              <Stat
                label={t.entries}
                value={formatNumber(status.entries)}
                hint={t.limit(formatNumber(status.retention?.entriesMax))}
              />
              <Stat
                label={t.size}
                value={formatBytes(status.bytes)}
                hint={t.limit(formatBytes(status.retention?.bytesMax))}
              />
              <Stat label={t.indexes} value={indexRange(status)} />
              <Stat label={t.lastAppend} value={lastAppend(status)} />
            </Stats>
            {(status.writer || status.waitingCandidates > 0) && <Writer {...status} />}
            {status.snapshot && <Snapshot {...status.snapshot} />}
            <Entries ledger={ledger} />
            <Card title={t.settings}>
              <Settings {...status} />
            </Card>
          </>
        )}
      </Loaded>
    </Page>
  )
}

function Writer({ writer, waitingCandidates }: LedgerStatus): JSX.Element {
  return (
    <Card title={t.writer}>
      <Facts
        items={[
          writer ? [t.label, labelOf(writer)] : [t.writer, common.none],
          writer ? [t.token, String(writer.token)] : false,
          writer ? [t.elected, <Time key="elected" ms={writer.electedAtMs} />] : false,
          [t.waiting, formatNumber(waitingCandidates)],
        ]}
      />
    </Card>
  )
}

function labelOf({ label }: LedgerWriter): JSX.Element {
  return label === '' ? <span class="muted">{t.noLabel}</span> : <Text value={label} />
}

function Snapshot({ index, bytes, savedAtMs }: LedgerSnapshot): JSX.Element {
  return (
    <Card title={t.snapshot}>
      <Facts
        items={[
          [t.index, formatNumber(index)],
          [t.size, formatBytes(bytes)],
          [t.saved, <Time key="saved" ms={savedAtMs} />],
        ]}
      />
    </Card>
  )
}

function Settings({ retention, createdAtMs, brokerGroup }: LedgerStatus): JSX.Element {
  return (
    <Facts
      items={[
        [t.created, <Time key="created" ms={createdAtMs} />],
        brokerGroup !== undefined && [t.brokerGroup, brokerGroup],
        [t.ageLimit, retention?.ageMsMax === 0 ? common.none : formatDuration(retention?.ageMsMax)],
        [t.whenFull, retention && (retention.whenFull === DROP_OLDEST ? t.dropOldest : t.refuse)],
      ]}
    />
  )
}

function indexRange({ entries, firstIndex, lastIndex }: LedgerStatus): string {
  return entries === 0 ? '–' : `${formatNumber(firstIndex)}–${formatNumber(lastIndex)}`
}

function lastAppend({ lastIndex, lastAppendedAtMs }: LedgerStatus): JSX.Element | string {
  return lastIndex === 0 ? t.never : <Time ms={lastAppendedAtMs} relative />
}
