/** One consumer group: its lag by topic and queue, its clients and its settings. */
import { MailX, Pencil, RotateCcw, Trash2, X } from 'lucide-preact'
import type { JSX } from 'preact'
import { useState } from 'preact/hooks'
import { GROUP_DELIVERY, GROUP_OPTIONS } from '../../../../base/attributes/group.ts'
import type { ViewResponse } from '../../../server/api.ts'
import type { groupView } from '../../../server/views/catalog/details.ts'
import type { GroupSummary } from '../../../../rpc/generated/admin-types.ts'
import {
  Badge,
  Button,
  Card,
  type Column,
  common,
  Facts,
  formatDuration,
  formatNumber,
  formatTime,
  href,
  Loaded,
  Notice,
  Page,
  param,
  selectedTab,
  Stat,
  Stats,
  Table,
  Tabs,
  tableState,
  Time,
  Toolbar,
} from '../../kit/index.ts'
import {
  brokerGroupColumn,
  countColumn,
  GapNotices,
  LagTime,
  lagColumns,
  NameLink,
  WrappingText,
} from '../catalog/parts.tsx'
import { attributeFacts } from '../catalog/attributes.tsx'
import { RateAndLag, useSamples } from '../catalog/rate-and-lag.tsx'
import type { Point } from '../catalog/samples.ts'
import { shared } from '../catalog/strings.ts'
import { useView } from '../catalog/use-view.ts'
import { ClientList } from '../clients/clients-page.tsx'
import { Subscriptions } from '../subscriptions/subscriptions.tsx'
import { Diagnosis } from './diagnosis.tsx'
import { deleteGroup, GroupDialog, startOptions } from './group-dialogs.tsx'
import { ResetDialog } from './reset-dialog.tsx'
import { t } from './strings.ts'

type Group = ViewResponse<typeof groupView>
type TopicRow = Group['topics']['rows'][number]
type QueueRow = Group['queues']['rows'][number]

/** `#/groups/NAME`. */
export function GroupPage({ name }: { readonly name: string }): JSX.Element {
  const [dialog, setDialog] = useState<'edit' | 'reset' | undefined>(undefined)
  const tab = selectedTab(['topics', 'queues', 'subscriptions', 'clients', 'why', 'settings'])
  const isPaged = tab === 'topics' || tab === 'queues'
  const query = useView<typeof groupView>('group', {
    ...(isPaged && tableState({ defaultSort: 'topic' })),
    name,
    topic: param('topic'),
  })
  const points = useSamples(`group ${name}`, query, ({ consumedPerSecond, summary }) => ({
    perSecond: consumedPerSecond ?? undefined,
    lag: summary.lag,
    createdMs: summary.createdMs,
  }))
  const group = query.data
  const topics =
    group?.topics.rows.map(({ topic }) => topic).filter((topic) => !topic.startsWith('%RETRY%')) ?? []
  const close = (): void => setDialog(undefined)
  const actions = group && (
    <>
      <Button icon={RotateCcw} onClick={() => setDialog('reset')}>
        {t.reset}
      </Button>
      <Button icon={MailX} href={href(['dead-letters', name])}>
        {t.deadLetters}
      </Button>
      <Button icon={Pencil} onClick={() => setDialog('edit')}>
        {common.edit}
      </Button>
      <Button icon={Trash2} onClick={() => deleteGroup(name)}>
        {common.delete}
      </Button>
    </>
  )
  return (
    <Page
      title={name}
      crumbs={[{ label: t.title, href: href(['groups']) }]}
      badges={group && <GroupBadges group={group.summary} />}
      actions={actions}
    >
      <Loaded query={query}>{(loaded) => <Details group={loaded} points={points} />}</Loaded>
      {group && dialog === 'edit' && (
        <GroupDialog group={group.summary} hasRead={group.topics.total > 0} onClose={close} />
      )}
      {group && dialog === 'reset' && (
        <ResetDialog
          group={name}
          topic={param('topic', topics[0])}
          topics={topics}
          brokerGroups={group.gaps.brokerGroups}
          onClose={close}
        />
      )}
    </Page>
  )
}

/** The delivery order, and the protocol of a classic group. */
export function GroupBadges({ group }: { readonly group: GroupSummary }): JSX.Element {
  return (
    <span class="row">
      {group.fifo ? <Badge tone="info">FIFO</Badge> : <Badge>{t.concurrent}</Badge>}
      {group.protocol === 'remoting' && <Badge>Remoting</Badge>}
    </span>
  )
}

function Details({
  group,
  points,
}: {
  readonly group: Group
  readonly points: readonly Point[]
}): JSX.Element {
  const { summary, total, dead, losses, unlisted } = group
  return (
    <>
      <GapNotices gaps={group.gaps} />
      {losses !== null && losses.lastAtMs > 0 && (
        <Notice tone="warn" title={t.lost}>
          {t.lostCounts(
            formatNumber(losses.undelivered),
            formatNumber(losses.unacknowledged),
            formatNumber(losses.deadLetters),
            formatTime(losses.lastAtMs),
          )}
        </Notice>
      )}
      {unlisted > 0 && <Notice>{t.unlisted(formatNumber(unlisted))}</Notice>}
      <Stats>
        <Stat label={shared.lag} value={formatNumber(summary.lag)} />
        <Stat label={shared.lagTime} value={<LagTime ms={total.lagMs} />} hint={t.oldestHint} />
        <Stat label={shared.waiting} value={formatNumber(total.ready)} />
        <Stat label={shared.firstDelivery} value={formatNumber(total.inFlight)} />
        <Stat
          label={shared.retrying}
          value={formatNumber(total.retrying)}
          tone={total.retrying ? 'warn' : undefined}
        />
        <Stat label={t.deadLetters} value={formatNumber(dead)} tone={dead ? 'bad' : undefined} />
      </Stats>
      {summary.protocol === 'remoting' && <p class="muted">{t.classicHint}</p>}
      <RateAndLag points={points} rateTitle={t.consumeRate} lagLabel={t.lagOfTopics} />
      <Tabs
        label={t.sections}
        tabs={[
          { id: 'topics', label: t.topics, render: () => <Topics group={group} /> },
          { id: 'queues', label: shared.queues, render: () => <Queues group={group} /> },
          {
            id: 'subscriptions',
            label: shared.subscriptions,
            render: () => <Subscriptions group={summary.name} />,
          },
          {
            id: 'clients',
            label: t.clients,
            render: () => <ClientList group={summary.name} role="consumer" />,
          },
          { id: 'why', label: t.diagnosis, render: () => <Diagnosis subject={summary.name} /> },
          { id: 'settings', label: shared.settings, render: () => <Settings group={summary} /> },
        ]}
      />
    </>
  )
}

function Topics({ group: { summary, topics } }: { readonly group: Group }): JSX.Element {
  const columns: Column<TopicRow>[] = [
    topicColumn(),
    {
      key: 'queues',
      title: shared.queues,
      align: 'right',
      render: ({ topic, queueCount }) => (
        <a href={href(['groups', summary.name], { tab: 'queues', topic })}>{formatNumber(queueCount)}</a>
      ),
    },
    ...lagColumns<TopicRow>((row) => row, true),
  ]
  return (
    <Card>
      <Table
        label={t.topics}
        defaultSort="topic"
        columns={columns}
        {...topics}
        rowKey={(row) => row.topic}
        empty={t.noTopics}
      />
    </Card>
  )
}

function Queues({ group: { summary, queues } }: { readonly group: Group }): JSX.Element {
  const columns: Column<QueueRow>[] = [
    topicColumn(),
    ...brokerGroupColumn(queues.rows),
    {
      key: 'queue',
      title: shared.queue,
      render: (row) => (row.liteTopic === undefined ? row.queueId : <WrappingText value={row.liteTopic} />),
    },
    countColumn('committed', t.committed, (row) => row.committed),
    countColumn('end', t.end, (row) => row.nextOffset),
    ...lagColumns<QueueRow>((row) => row, true),
  ]
  return (
    <>
      {param('topic') !== '' && (
        <Toolbar>
          <Button size="small" icon={X} href={href(['groups', summary.name], { tab: 'queues' })}>
            {t.allTopics}
          </Button>
        </Toolbar>
      )}
      <Card>
        <Table
          label={shared.queues}
          defaultSort="topic"
          columns={columns}
          {...queues}
          rowKey={(row) => `${row.topic}/${row.brokerGroup}/${row.queueId}`}
          empty={t.noTopics}
        />
      </Card>
    </>
  )
}

function topicColumn<Row extends { readonly topic: string }>(): Column<Row> {
  return {
    key: 'topic',
    title: shared.topic,
    sort: true,
    render: ({ topic }) => <NameLink page="topics" name={topic} />,
  }
}

function Settings({ group }: { readonly group: GroupSummary }): JSX.Element {
  const { attemptsMax, liteExclusive } = GROUP_DELIVERY
  const backoff =
    group.backoffMultiplier === 0
      ? group.backoffDelaysMs.map((ms) => formatDuration(ms)).join(', ')
      : `${formatDuration(group.backoffInitialMs)} – ${formatDuration(group.backoffMaxMs)}, ×${group.backoffMultiplier}`
  return (
    <Card>
      <Facts
        items={[
          [t.start, startOptions().find(({ value }) => value === group.start)?.label],
          [t.delivery, group.fifo ? 'FIFO' : t.concurrent],
          ...attributeFacts({ attemptsMax }, group),
          [t.backoff, backoff],
          ...attributeFacts({ ...GROUP_OPTIONS, liteExclusive }, group),
          ...(group.liteBindTopic === undefined ? [] : [[t.parentTopic, group.liteBindTopic] as const]),
          [shared.created, <Time key="created" ms={group.createdMs} />],
        ]}
      />
    </Card>
  )
}
