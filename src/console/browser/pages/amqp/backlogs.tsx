/** The lists of JMS queues and subscriptions. */
import type { JSX } from 'preact'
import type {
  AmqpQueue,
  AmqpSubscription,
  ListAmqpBacklogsRequest,
} from '../../../../rpc/generated/amqp-types.ts'
import {
  Button,
  type Column,
  common,
  confirm,
  formatNumber,
  href,
  param,
  rpc,
  SearchBox,
  Text,
  toast,
  Toolbar,
  useRpc,
  visible,
} from '../../kit/index.ts'
import {
  countColumn,
  isByBacklog,
  lagColumns,
  OrderSwitch,
  PagedTable,
  pageRequest,
  textColumn,
} from '../home-lists/parts.tsx'
import { CreateDestination, DestinationActions } from './destinations.tsx'
import { t } from './strings.ts'

export function QueueList(): JSX.Element {
  const request = backlogRequest()
  const query = useRpc('dledger.v1.Amqp/ListQueues', request, { keepsPrevious: true })
  const columns: Column<AmqpQueue>[] = [
    {
      key: 'address',
      title: t.queue,
      render: ({ address, group }) => <GroupLink name={address} group={group} />,
    },
    ...backlogColumns(),
    {
      key: 'actions',
      title: t.actions,
      align: 'right',
      render: (row) => row.topic !== '' && <DestinationActions {...row} />,
    },
  ]
  return (
    <>
      <Toolbar>
        <SearchBox label={t.searchQueues} />
        <OrderSwitch />
        <CreateDestination kind="queue" />
      </Toolbar>
      <PagedTable
        label={t.queues}
        columns={columns}
        rowsOf={(page) => page.queues}
        rowKey={({ address }) => address}
        query={query}
        emptyTitle={t.noQueues}
      />
    </>
  )
}

export function SubscriptionList(): JSX.Element {
  const request = backlogRequest()
  const query = useRpc('dledger.v1.Amqp/ListSubscriptions', request, { keepsPrevious: true })
  const columns: Column<AmqpSubscription>[] = [
    {
      key: 'name',
      title: t.subscription,
      render: ({ name, group }) => <GroupLink name={name} group={group} />,
    },
    textColumn('containerId', t.clientId),
    textColumn('address', t.topic),
    {
      key: 'kind',
      title: t.kind,
      render: ({ shared, durable, noLocal }) =>
        [shared && t.shared, durable && t.durable, noLocal && 'noLocal'].filter(Boolean).join(', '),
    },
    textColumn('selector', t.selector),
    ...backlogColumns(),
    {
      key: 'actions',
      title: t.actions,
      align: 'right',
      render: (row) => (
        <Button size="small" onClick={() => remove(row)}>
          {common.delete}
        </Button>
      ),
    },
  ]
  return (
    <>
      <Toolbar>
        <SearchBox label={t.searchSubscriptions} />
        <OrderSwitch />
      </Toolbar>
      <PagedTable
        label={t.subscriptions}
        columns={columns}
        rowsOf={(page) => page.subscriptions}
        rowKey={({ id }) => String(id)}
        query={query}
        emptyTitle={t.noSubscriptions}
      />
    </>
  )
}

function backlogRequest(): ListAmqpBacklogsRequest {
  return { ...pageRequest(), contains: param('q'), largestBacklogFirst: isByBacklog() }
}

function backlogColumns(): Column<AmqpQueue | AmqpSubscription>[] {
  return [countColumn('consumers', t.consumers), ...lagColumns()]
}

/** The page of the consumer group has its offsets, retries and dead letters. A temporary queue has no group. */
function GroupLink({ name, group }: { readonly name: string; readonly group: string }): JSX.Element {
  const text = <Text value={name} mono />
  return group === '' ? text : <a href={href(['groups', group])}>{text}</a>
}

async function remove({ id, name, backlog, inFlight }: AmqpSubscription): Promise<void> {
  const isDone = await confirm({
    title: t.deleteTitle,
    body: t.deleteBody(visible(name), formatNumber(backlog + inFlight)),
    confirmLabel: common.delete,
    action: () => rpc('dledger.v1.Amqp/DeleteSubscription', { id }),
  })
  if (isDone) toast(t.deleted)
}
