/** One topic: its messages, charts, queues, consumer groups, producers, forwards and settings. */
import { Pencil, Search, Send, Trash2 } from 'lucide-preact'
import type { JSX } from 'preact'
import { useEffect, useState } from 'preact/hooks'
import { DESTINATION_KINDS, TOPIC_ATTRIBUTES, TOPIC_RULES } from '../../../../base/attributes/topic.ts'
import { extentOf, presentCount } from '../../../../base/gaps.ts'
import type { ViewResponse } from '../../../server/api.ts'
import type { topicGroupsView, topicView } from '../../../server/views/catalog/details.ts'
import type { LiteTopicStatus, QueueStatus } from '../../../../rpc/generated/admin-types.ts'
import {
  Button,
  Card,
  type Column,
  common,
  Facts,
  formatNumber,
  href,
  Loaded,
  Notice,
  Page,
  param,
  SearchBox,
  selectedTab,
  setParams,
  Stat,
  Stats,
  Table,
  Tabs,
  tableState,
  Time,
  Toolbar,
} from '../../kit/index.ts'
import {
  barColumn,
  brokerGroupColumn,
  countColumn,
  GapNotices,
  lagColumns,
  NameLink,
  WrappingText,
} from '../catalog/parts.tsx'
import { attributeFacts, labelOf, valueText } from '../catalog/attributes.tsx'
import { RateAndLag, useSamples } from '../catalog/rate-and-lag.tsx'
import type { Point } from '../catalog/samples.ts'
import { shared } from '../catalog/strings.ts'
import { useView } from '../catalog/use-view.ts'
import { ClientList } from '../clients/clients-page.tsx'
import { Tail } from '../messages/tail.tsx'
import { Subscriptions } from '../subscriptions/subscriptions.tsx'
import { Forwards } from './forwards.tsx'
import { retentionText } from './retention.ts'
import { SendDialog } from './send-dialog.tsx'
import { t } from './strings.ts'
import { deleteTopic, EditTopicDialog } from './topic-dialogs.tsx'
import { TopicBadges, typeOf } from './topic-kinds.tsx'

type Topic = ViewResponse<typeof topicView>
type Consumer = ViewResponse<typeof topicGroupsView>['rows'][number]

/** Each row costs one call. */
const GROUPS_PER_PAGE = 20

/** `#/topics/NAME`. */
export function TopicPage({ name }: { readonly name: string }): JSX.Element {
  const [dialog, setDialog] = useState<'edit' | 'send' | undefined>(undefined)
  const tab = selectedTab([
    'messages',
    'charts',
    'queues',
    'groups',
    'subscriptions',
    'producers',
    'forwards',
    'settings',
  ])
  // A link from a release that opened on the queues can select their page, or search lite topics, without naming the tab.
  const isQueuesLink = param('tab') === '' && (param('page') !== '' || param('q') !== '')
  useEffect(() => {
    if (isQueuesLink) setParams({ tab: 'queues' })
  }, [isQueuesLink])
  const query = useView<typeof topicView>('topic', { ...(tab === 'queues' && tableState()), name })
  const points = useSamples(`topic ${name}`, query, (topic) => ({
    perSecond: topic.summary.usage?.messagesPerSecond,
    lag: topic.lag ?? undefined,
    createdMs: topic.summary.createdMs,
  }))
  const summary = query.data?.summary
  const close = (): void => setDialog(undefined)
  const actions = summary && (
    <>
      <Button variant="primary" icon={Send} onClick={() => setDialog('send')}>
        {t.sendTitle}
      </Button>
      <Button icon={Search} href={href(['messages'], { topic: name, by: 'time' })}>
        {t.browse}
      </Button>
      <Button icon={Pencil} onClick={() => setDialog('edit')}>
        {common.edit}
      </Button>
      <Button icon={Trash2} onClick={() => deleteTopic(name)}>
        {common.delete}
      </Button>
    </>
  )
  return (
    <Page
      title={name}
      crumbs={[{ label: t.title, href: href(['topics']) }]}
      badges={summary && <TopicBadges topic={summary} />}
      actions={actions}
    >
      <Loaded query={query}>{(topic) => <Details topic={topic} points={points} />}</Loaded>
      {summary && dialog === 'edit' && <EditTopicDialog topic={summary} onClose={close} />}
      {summary && dialog === 'send' && <SendDialog topic={summary} onClose={close} />}
    </Page>
  )
}

function Details({
  topic,
  points,
}: {
  readonly topic: Topic
  readonly points: readonly Point[]
}): JSX.Element {
  const { name, messageCount, heldMessages = 0, keepUnconsumed, destination } = topic.summary
  const retention = retentionText(topic.summary)
  const keepsHint = destination === DESTINATION_KINDS.undecided ? t.undecidedHint : t.keepsHint
  const isLite = typeOf(topic.summary) === 'LITE'
  const queuesLabel = isLite ? t.liteTopics : shared.queues
  return (
    <>
      <GapNotices gaps={topic.gaps} />
      <Stats>
        <Stat label={t.messages} value={formatNumber(messageCount + heldMessages)} />
        <Stat label={queuesLabel} value={formatNumber(isLite ? topic.liteTopicCount : topic.queues.total)} />
        <Stat label={t.groups} value={formatNumber(topic.groupCount)} />
        <Stat label={labelOf(TOPIC_RULES.retentionMs)} value={retention.time} hint={retention.limit} />
        <Stat
          label={labelOf(TOPIC_RULES.keepUnconsumed)}
          value={valueText(TOPIC_RULES.keepUnconsumed, keepUnconsumed)}
          hint={keepUnconsumed ? keepsHint : undefined}
        />
        {topic.awaitingFirstReader > 0 && (
          <Stat label={t.awaitingFirstReader} value={formatNumber(topic.awaitingFirstReader)} />
        )}
        {topic.unmatchedMessages > 0 && (
          <Stat label={t.unmatched} value={formatNumber(topic.unmatchedMessages)} />
        )}
      </Stats>
      <Tabs
        label={t.sections}
        tabs={[
          { id: 'messages', label: t.latestMessages, render: () => <Tail topic={name} /> },
          {
            id: 'charts',
            label: t.charts,
            render: () => <RateAndLag points={points} rateTitle={t.sendRate} lagLabel={t.allGroups} />,
          },
          {
            id: 'queues',
            label: queuesLabel,
            render: () => (isLite ? <LiteTopics topic={topic} /> : <Queues topic={topic} />),
          },
          { id: 'groups', label: t.groups, render: () => <Consumers name={name} /> },
          { id: 'subscriptions', label: shared.subscriptions, render: () => <Subscriptions topic={name} /> },
          { id: 'producers', label: t.producers, render: () => <ClientList topic={name} role="producer" /> },
          { id: 'forwards', label: t.forwards, render: () => <Forwards name={name} /> },
          { id: 'settings', label: shared.settings, render: () => <Settings topic={topic} /> },
        ]}
      />
    </>
  )
}

function Queues({ topic: { summary, queues } }: { readonly topic: Topic }): JSX.Element {
  const columns: Column<QueueStatus>[] = [
    ...brokerGroupColumn(queues.rows),
    { key: 'queue', title: shared.queue, render: (one) => one.queueId },
    ...offsetColumns(summary.name, queues.rows),
  ]
  return (
    <Card>
      <Table label={shared.queues} columns={columns} {...queues} rowKey={queueKey} />
    </Card>
  )
}

function LiteTopics({ topic }: { readonly topic: Topic }): JSX.Element {
  const { summary, liteTopics, liteTopicsListed, liteTopicCount } = topic
  const columns: Column<LiteTopicStatus>[] = [
    { key: 'name', title: t.liteTopic, render: (one) => <WrappingText value={one.name} /> },
    ...brokerGroupColumn(liteTopics.rows),
    countColumn('subscribers', t.subscribers, (one) => one.subscribers),
    ...offsetColumns(summary.name, liteTopics.rows),
  ]
  return (
    <>
      <Toolbar>
        <SearchBox />
      </Toolbar>
      {liteTopicCount > liteTopicsListed && (
        <Notice>{t.liteLimit(formatNumber(liteTopicsListed), formatNumber(liteTopicCount))}</Notice>
      )}
      <Card>
        <Table
          label={t.liteTopics}
          columns={columns}
          {...liteTopics}
          rowKey={queueKey}
          empty={t.noLiteTopics}
        />
      </Card>
    </>
  )
}

function offsetColumns<Row extends QueueStatus>(topic: string, rows: readonly Row[]): Column<Row>[] {
  const link = ({ queueId, minOffset, brokerGroup }: Row): string =>
    href(['messages'], { topic, by: 'offset', queue: queueId, offset: minOffset, brokerGroup })
  return [
    countColumn('min', t.minOffset, (one) => one.minOffset),
    countColumn('next', t.nextOffset, (one) => one.nextOffset),
    barColumn('messages', t.messages, rows, (one) => presentCount(extentOf(one)) + (one.heldMessages ?? 0)),
    {
      key: 'browse',
      title: '',
      align: 'right',
      render: (one) => (
        <Button
          variant="ghost"
          size="small"
          icon={Search}
          label={`${t.browse}: ${shared.queue} ${one.queueId}`}
          href={link(one)}
        />
      ),
    },
  ]
}

function queueKey({ brokerGroup, queueId }: QueueStatus): string {
  return `${brokerGroup}/${queueId}`
}

function Consumers({ name }: { readonly name: string }): JSX.Element {
  const query = useView<typeof topicGroupsView>('topic-groups', {
    ...tableState({ pageSize: GROUPS_PER_PAGE }),
    name,
  })
  const columns: Column<Consumer>[] = [
    { key: 'name', title: shared.group, render: (one) => <NameLink page="groups" name={one.name} /> },
    ...lagColumns<Consumer>((one) => one.lag, false),
  ]
  return (
    <>
      <Toolbar>
        <SearchBox />
      </Toolbar>
      <Loaded query={query}>
        {({ rows, total }) => (
          <Card>
            <Table
              label={t.groups}
              pageSize={GROUPS_PER_PAGE}
              columns={columns}
              rows={rows}
              total={total}
              rowKey={(one) => one.name}
              empty={t.noGroups}
            />
          </Card>
        )}
      </Loaded>
    </>
  )
}

function Settings({ topic: { summary, placement } }: { readonly topic: Topic }): JSX.Element {
  const { heldBy } = summary
  const type = typeOf(summary)
  const { retentionMs, ...rules } = TOPIC_RULES
  const { time, limit } = retentionText(summary)
  return (
    <Card>
      <Facts
        items={[
          [labelOf(TOPIC_ATTRIBUTES.messageType), type && `${type} · ${t[type]}`],
          [labelOf(retentionMs), limit === undefined ? time : `${time} · ${limit}`],
          ...attributeFacts(rules, summary, type === 'LITE'),
          heldBy !== undefined && [shared.brokerGroups, heldBy.brokerGroups.join(', ')],
          placement !== undefined && [t.placement, placement.brokerGroups.join(', ')],
          placement !== undefined &&
            placement.nextBrokerGroups.length > 0 && [t.placementNext, placement.nextBrokerGroups.join(', ')],
          [shared.created, <Time key="created" ms={summary.createdMs} />],
        ]}
      />
    </Card>
  )
}
