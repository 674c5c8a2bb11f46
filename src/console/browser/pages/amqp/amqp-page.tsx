/** The totals of JMS and AMQP, with tabs for the connections, queues and subscriptions. */
import type { JSX } from 'preact'
import type { AmqpSummary } from '../../../../rpc/generated/amqp-types.ts'
import { formatNumber, Page, type PageProps, Stat, Stats, Tabs, useRpc } from '../../kit/index.ts'
import { LagStat } from '../home-lists/parts.tsx'
import { QueueList, SubscriptionList } from './backlogs.tsx'
import { ConnectionList, ConnectionPage } from './connections.tsx'
import { TopicList } from './destinations.tsx'
import { t } from './strings.ts'

/** `#/amqp` and `#/amqp/connections/ID`. */
export function AmqpPage({ path: [, id] }: PageProps): JSX.Element {
  return id === undefined ? <Overview /> : <ConnectionPage key={id} id={Number(id)} />
}

function Overview(): JSX.Element {
  const summary = useRpc('dledger.v1.Amqp/GetSummary', {}).data
  return (
    <Page title={t.title} description={t.description}>
      {summary && <Totals {...summary} />}
      <Tabs
        label={t.title}
        tabs={[
          {
            id: 'connections',
            label: t.connections,
            render: () => <ConnectionList members={summary?.members ?? []} />,
          },
          { id: 'queues', label: t.queues, render: () => <QueueList /> },
          { id: 'topics', label: t.topics, render: () => <TopicList /> },
          { id: 'subscriptions', label: t.subscriptions, render: () => <SubscriptionList /> },
        ]}
      />
    </Page>
  )
}

function Totals({
  connections,
  links,
  queues,
  subscriptions,
  temporaries,
  backlog,
  inFlight,
}: AmqpSummary): JSX.Element {
  return (
    <Stats>
      <Stat
        label={t.connections}
        value={formatNumber(connections)}
        hint={t.consumersHint(formatNumber(links))}
      />
      <Stat
        label={t.queues}
        value={formatNumber(queues)}
        hint={t.temporariesHint(formatNumber(temporaries))}
      />
      <Stat label={t.subscriptions} value={formatNumber(subscriptions)} hint={t.subscriptionsHint} />
      <LagStat backlog={backlog} inFlight={inFlight} />
    </Stats>
  )
}
