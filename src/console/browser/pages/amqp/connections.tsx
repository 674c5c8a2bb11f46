/** The list of AMQP connections, and one connection with its consumers. */
import type { JSX } from 'preact'
import type { AmqpConnection, AmqpLink, AmqpMember } from '../../../../rpc/generated/amqp-types.ts'
import {
  Button,
  Card,
  type Column,
  common,
  confirm,
  Facts,
  formatNumber,
  href,
  Loaded,
  navigate,
  Page,
  param,
  rpc,
  SearchBox,
  Table,
  Text,
  TextLink,
  Time,
  toast,
  Toolbar,
  useRpc,
  visible,
} from '../../kit/index.ts'
import { countColumn, MemberSelect, PagedTable, pageRequest, textColumn } from '../home-lists/parts.tsx'
import { t } from './strings.ts'

export function ConnectionList({ members }: { readonly members: readonly AmqpMember[] }): JSX.Element {
  const request = { ...pageRequest(), contains: param('q'), member: param('member') }
  const query = useRpc('dledger.v1.Amqp/ListConnections', request, { keepsPrevious: true })
  const columns: Column<AmqpConnection>[] = [
    {
      key: 'id',
      title: t.clientId,
      render: (row) => (
        <TextLink href={href(['amqp', 'connections', String(row.id)])} value={nameOf(row)} mono />
      ),
    },
    textColumn('user', t.user),
    { key: 'since', title: t.since, render: ({ sinceMs }) => <Time ms={sinceMs} relative /> },
    textColumn('member', t.member),
    textColumn('address', t.address),
    countColumn('linkCount', t.consumers),
    countColumn('inFlight', t.inFlight),
  ]
  return (
    <>
      <Toolbar>
        <SearchBox label={t.searchConnections} />
        <MemberSelect members={members} />
      </Toolbar>
      <PagedTable
        label={t.connections}
        columns={columns}
        rowsOf={(page) => page.connections}
        rowKey={({ id }) => String(id)}
        query={query}
        emptyTitle={t.noConnections}
      />
    </>
  )
}

export function ConnectionPage({ id }: { readonly id: number }): JSX.Element {
  const query = useRpc('dledger.v1.Amqp/GetConnection', { id })
  const connection = query.data?.connection
  const modes: Readonly<Record<string, string>> = {
    queue: t.queue,
    browser: t.browser,
    topic: t.topic,
    subscription: t.subscription,
  }
  const columns: Column<AmqpLink>[] = [
    textColumn('address', t.destination),
    { key: 'mode', title: t.kind, render: ({ mode }) => modes[mode] ?? mode },
    textColumn('subscription', t.subscription),
    textColumn('selector', t.selector),
    { key: 'noLocal', title: 'noLocal', render: ({ noLocal }) => (noLocal ? common.yes : common.no) },
  ]
  return (
    <Page
      title={connection ? nameOf(connection) : t.connection}
      crumbs={[{ label: t.title, href: href(['amqp']) }]}
      actions={connection && <Button onClick={() => disconnect(connection)}>{t.disconnect}</Button>}
    >
      <Loaded query={query}>
        {({ links }) => (
          <>
            <Card title={t.connection}>{connection && <ConnectionFacts {...connection} />}</Card>
            <Card title={t.consumers}>
              <Table
                label={t.consumers}
                columns={columns}
                rows={links}
                rowKey={(link) => String(link.id)}
                empty={t.noConsumers}
              />
            </Card>
          </>
        )}
      </Loaded>
    </Page>
  )
}

function ConnectionFacts(connection: AmqpConnection): JSX.Element {
  return (
    <Facts
      items={[
        [t.id, String(connection.id)],
        connection.user !== '' && [t.user, <Text key="user" value={connection.user} />],
        [t.since, <Time key="since" ms={connection.sinceMs} />],
        [t.member, <Text key="member" value={connection.member} />],
        [t.address, <Text key="address" value={connection.address} mono />],
        [t.temporaries, formatNumber(connection.temporaryCount)],
        [t.inFlight, formatNumber(connection.inFlight)],
      ]}
    />
  )
}

/** A container id may be empty. */
function nameOf({ id, containerId }: AmqpConnection): string {
  return containerId || `#${id}`
}

async function disconnect(connection: AmqpConnection): Promise<void> {
  const isDone = await confirm({
    title: t.disconnectTitle,
    body: t.disconnectBody(visible(nameOf(connection))),
    confirmLabel: t.disconnect,
    action: () => rpc('dledger.v1.Amqp/Disconnect', { id: connection.id }),
  })
  if (!isDone) return
  toast(t.disconnected)
  navigate(href(['amqp']))
}
