/** Pending delayed messages: their counts by topic, and the list of one topic. */
import { Clock } from 'lucide-preact'
import type { JSX } from 'preact'
import type { DelayedPage as Delayed, delayedMessagesView } from '../../../server/views/messages/pending.ts'
import type { DelayedCount } from '../../../../rpc/generated/query-types.ts'
import {
  Card,
  type Column,
  Empty,
  formatBytes,
  formatNumber,
  formatRelative,
  href,
  Loaded,
  matches,
  Notice,
  numberColumn,
  Page,
  type PageProps,
  param,
  SearchBox,
  Stat,
  Stats,
  Table,
  tableState,
  TextLink,
  Time,
  Toolbar,
  useQuery,
  useRpc,
  view,
} from '../../kit/index.ts'
import { CoverageNotice, CursorPager, messageColumns } from '../messages/parts.tsx'
import { t } from './strings.ts'

/** Each request scans up to 100,000 timers in every broker group. */
const SCAN_POLL_MS = 30_000

/** `#/delayed` and `#/delayed/TOPIC`. */
export function DelayedPage({ path: [topic] }: PageProps): JSX.Element {
  return topic === undefined ? <Counts /> : <TopicMessages key={topic} topic={topic} />
}

function Counts(): JSX.Element {
  const query = useRpc('dledger.v1.Query/CountDelayedMessages', {}, { pollMs: SCAN_POLL_MS })
  const bound = query.data?.truncated ? '≥ ' : ''
  const columns: Column<DelayedCount>[] = [
    {
      key: 'topic',
      title: t.topic,
      sort: ({ topic }) => topic,
      render: ({ topic }) => <TextLink href={href(['delayed', topic])} value={topic} />,
    },
    {
      key: 'due',
      title: t.nextDue,
      sort: (row) => row.nextDueMs,
      render: (row) => <Due ms={row.nextDueMs} />,
    },
    numberColumn(
      'messages',
      t.pending,
      (row) => row.messages,
      (value) => bound + formatNumber(value),
    ),
    numberColumn(
      'bytes',
      t.size,
      (row) => row.bytes,
      (value) => bound + formatBytes(value),
    ),
  ]
  return (
    <Page title={t.title} description={t.description}>
      <Loaded query={query}>
        {({ topics, truncated, coverage }) => (
          <>
            <CoverageNotice coverage={coverage} />
            {truncated && <Notice tone="warn">{t.truncated}</Notice>}
            <Stats>
              <Stat
                label={t.pending}
                value={bound + formatNumber(topics.reduce((sum, row) => sum + row.messages, 0))}
              />
              <Stat
                label={t.size}
                value={bound + formatBytes(topics.reduce((sum, row) => sum + row.bytes, 0))}
              />
              <Stat
                label={t.nextDue}
                value={
                  topics.length === 0 ? '–' : formatRelative(Math.min(...topics.map((row) => row.nextDueMs)))
                }
              />
            </Stats>
            <Toolbar>
              <SearchBox label={t.searchTopics} />
            </Toolbar>
            <Card>
              <Table
                label={t.topics}
                columns={columns}
                rows={topics.filter(({ topic }) => matches(tableState().search, topic))}
                rowKey={({ topic }) => topic}
                defaultSort="due"
                empty={<Empty icon={Clock} title={t.none} />}
              />
            </Card>
          </>
        )}
      </Loaded>
    </Page>
  )
}

function TopicMessages({ topic }: { readonly topic: string }): JSX.Element {
  const cursor = param('cursor')
  const query = useQuery(
    (signal) => view<typeof delayedMessagesView>('delayed-messages', { topic, cursor }, signal),
    [cursor],
    { pollMs: SCAN_POLL_MS },
  )
  const { id, labels, body, size } = messageColumns(true)
  const due: Column<Delayed['rows'][number]> = {
    key: 'due',
    title: t.due,
    render: (row) => <Due ms={row.dueMs} />,
  }
  return (
    <Page
      title={topic}
      description={t.topicDescription}
      crumbs={[{ label: t.title, href: href(['delayed']) }]}
    >
      <Loaded query={query}>
        {({ rows, next, coverage }) => (
          <>
            <CoverageNotice coverage={coverage} />
            <Card>
              <Table
                label={t.title}
                columns={[id, due, labels, body, size]}
                rows={rows}
                rowKey={({ brokerGroup, timerId }) => `${brokerGroup} ${timerId}`}
                empty={<Empty icon={Clock} title={next === '' ? t.none : t.noneSoFar} />}
              />
            </Card>
            <CursorPager next={next} />
          </>
        )}
      </Loaded>
    </Page>
  )
}

function Due({ ms }: { readonly ms: number }): JSX.Element {
  return (
    <span class="nowrap">
      <Time ms={ms} /> <span class="muted">· {formatRelative(ms)}</span>
    </span>
  )
}
