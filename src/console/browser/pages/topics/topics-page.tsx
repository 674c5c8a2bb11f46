/** The list of topics. */
import { Layers, Plus } from 'lucide-preact'
import type { JSX } from 'preact'
import { useState } from 'preact/hooks'
import { TOPIC_ATTRIBUTES, TOPIC_TYPES } from '../../../../base/attributes/topic.ts'
import type { topicsView } from '../../../server/views/catalog/lists.ts'
import type { TopicSummary } from '../../../../rpc/generated/admin-types.ts'
import {
  Badge,
  Button,
  Card,
  Checkbox,
  type Column,
  common,
  Empty,
  formatBytes,
  formatNumber,
  Loaded,
  Page,
  type PageProps,
  param,
  SearchBox,
  setParams,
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
import { labelOf } from '../catalog/attributes.tsx'
import { shared } from '../catalog/strings.ts'
import { useView } from '../catalog/use-view.ts'
import { retentionText } from './retention.ts'
import { t } from './strings.ts'
import { CreateTopicDialog } from './topic-dialogs.tsx'
import { TopicBadges, TYPES } from './topic-kinds.tsx'
import { TopicPage } from './topic-page.tsx'

const { messageType: TYPE, retentionMs: RETENTION } = TOPIC_ATTRIBUTES

/** `#/topics` and `#/topics/NAME`. */
export function TopicsPage({ path: [name] }: PageProps): JSX.Element {
  return name === undefined ? <TopicList /> : <TopicPage key={name} name={name} />
}

function TopicList(): JSX.Element {
  const [isCreating, setCreating] = useState(false)
  const type = TYPES.find((one) => one === param('type'))
  const internal = param('internal') === '1'
  const query = useView<typeof topicsView>('topics', {
    ...tableState({ defaultSort: 'name' }),
    type: type && TOPIC_TYPES[type],
    internal,
  })
  const types = [{ value: '', label: t.allTypes }, ...TYPES.map((value) => ({ value, label: value }))]
  const hidden = query.data?.hidden ? ` (${formatNumber(query.data.hidden)})` : ''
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
        <Filter name="type" label={labelOf(TYPE)} options={types} />
        <Checkbox
          label={`${t.internal}${hidden}`}
          value={internal}
          onChange={(isOn) => setParams({ internal: isOn ? 1 : undefined, page: undefined })}
        />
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
                rowKey={(topic) => topic.name}
                empty={
                  type === undefined ? (
                    <Empty icon={Layers} title={t.empty}>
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
        <CreateTopicDialog
          brokerGroups={query.data?.gaps.brokerGroups ?? []}
          onClose={() => setCreating(false)}
        />
      )}
    </Page>
  )
}

function columns(rows: readonly TopicSummary[]): Column<TopicSummary>[] {
  const holders: Column<TopicSummary> = {
    key: 'heldBy',
    title: shared.brokerGroups,
    render: (topic) => topic.heldBy?.brokerGroups.join(', '),
  }
  return [
    {
      key: 'name',
      title: common.name,
      sort: true,
      render: ({ name }) => <NameLink page="topics" name={name} />,
    },
    { key: 'type', title: labelOf(TYPE), sort: true, render: (topic) => <TopicBadges topic={topic} /> },
    ...(rows.some((topic) => topic.heldBy) ? [holders] : []),
    countColumn('queues', shared.queues, (topic) => topic.queueCount, true),
    barColumn('messages', t.messages, rows, (topic) => topic.messageCount + (topic.heldMessages ?? 0), true),
    {
      key: 'size',
      title: t.size,
      sort: true,
      align: 'right',
      render: ({ usage }) => (
        <span class={usage?.storedBytes ? 'nowrap' : 'muted nowrap'}>{formatBytes(usage?.storedBytes)}</span>
      ),
    },
    rateColumn(t.sendRate),
    {
      key: 'retention',
      title: labelOf(RETENTION),
      render: (topic) => <Retention topic={topic} />,
    },
    createdColumn(),
  ]
}

function Retention({ topic }: { readonly topic: TopicSummary }): JSX.Element {
  const { time, limit } = retentionText(topic)
  return (
    <>
      <span class="nowrap">{time}</span> {topic.keepUnconsumed && <Badge tone="good">{t.keeps}</Badge>}
      <div class="catalog-note">{limit}</div>
    </>
  )
}
