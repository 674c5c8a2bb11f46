/** The list of MQTT sessions, and one session with its subscriptions. */
import type { JSX } from 'preact'
import type { MqttMember, MqttSession, MqttSubscription } from '../../../../rpc/generated/mqtt-types.ts'
import {
  Badge,
  Button,
  Card,
  type Column,
  common,
  confirm,
  Facts,
  formatDuration,
  formatNumber,
  href,
  Loaded,
  navigate,
  Page,
  param,
  rpc,
  SearchBox,
  Segmented,
  setParams,
  Table,
  Text,
  TextLink,
  Time,
  toast,
  Toolbar,
  useRpc,
  visible,
} from '../../kit/index.ts'
import {
  countColumn,
  isByBacklog,
  lagColumns,
  MemberSelect,
  OrderSwitch,
  PagedTable,
  pageRequest,
} from '../home-lists/parts.tsx'
import { Diagnosis } from '../groups/diagnosis.tsx'
import { t } from './strings.ts'

export function SessionList({ members }: { readonly members: readonly MqttMember[] }): JSX.Element {
  const state = param('state')
  const request = {
    ...pageRequest(),
    contains: param('q'),
    member: param('member'),
    subscription: param('subscription'),
    state: state === 'lost' ? '' : state,
    lostOnly: state === 'lost',
    largestBacklogFirst: isByBacklog(),
  }
  const query = useRpc('dledger.v1.Mqtt/ListSessions', request, { keepsPrevious: true })
  const states = [
    { value: '', label: t.all },
    { value: 'connected', label: t.connected },
    { value: 'offline', label: t.offline },
    { value: 'lost', label: t.withLosses },
  ]
  return (
    <>
      <Toolbar>
        <SearchBox label={t.searchSessions} />
        <Segmented
          label={t.state}
          value={state}
          options={states}
          onChange={(next) => setParams({ state: next, cursor: '' })}
        />
        <MemberSelect members={members} />
        <OrderSwitch />
      </Toolbar>
      {request.subscription !== '' && (
        <div class="row">
          {t.subscribersOf} <Text value={request.subscription} mono />
          <Button size="small" onClick={() => setParams({ subscription: '', cursor: '' })}>
            {t.showAll}
          </Button>
        </div>
      )}
      <PagedTable
        label={t.sessions}
        columns={sessionColumns()}
        rowsOf={(page) => page.sessions}
        rowKey={({ clientId }) => clientId}
        query={query}
        emptyTitle={t.noSessions}
      />
    </>
  )
}

export function SessionPage({ clientId }: { readonly clientId: string }): JSX.Element {
  const query = useRpc('dledger.v1.Mqtt/GetSession', { clientId })
  const session = query.data?.session
  return (
    <Page
      title={clientId}
      crumbs={[{ label: t.title, href: href(['mqtt']) }]}
      badges={session && <State {...session} />}
      actions={session && <Actions {...session} />}
    >
      <Loaded query={query}>
        {({ subscriptions }) => (
          <>
            <Card title={t.session}>{session && <SessionFacts {...session} />}</Card>
            {session && session.backlog > 0 && <Diagnosis subject={clientId} isSession />}
            <Card title={t.subscriptions}>
              <Table
                label={t.subscriptions}
                columns={subscriptionColumns()}
                rows={subscriptions}
                rowKey={({ filter }) => filter}
                empty={t.noSubscriptions}
              />
            </Card>
          </>
        )}
      </Loaded>
    </Page>
  )
}

function sessionColumns(): Column<MqttSession>[] {
  return [
    {
      key: 'id',
      title: t.clientId,
      render: ({ clientId }) => (
        <TextLink href={href(['mqtt', 'sessions', clientId])} value={clientId} mono />
      ),
    },
    { key: 'user', title: t.user, render: ({ user }) => <Text value={user} /> },
    {
      key: 'state',
      title: t.state,
      render: (row) => (
        <>
          <State {...row} />
          <div class="muted" title={t.since}>
            <Time ms={row.sinceMs} relative />
          </div>
        </>
      ),
    },
    {
      key: 'address',
      title: `${t.address} / ${t.member}`,
      render: ({ address, member }) => (
        <>
          <Text value={address} mono />
          <div class="muted">
            <Text value={member} />
          </div>
        </>
      ),
    },
    { key: 'version', title: t.version, render: ({ version }) => version },
    countColumn('subscriptionCount', t.subscriptions),
    ...lagColumns(),
    countColumn('lost', t.lost),
  ]
}

/** The options keep the names that the standard gives them. */
function subscriptionColumns(): Column<MqttSubscription>[] {
  const options = ({ noLocal, retainAsPublished, identifier }: MqttSubscription): string =>
    [
      noLocal && 'No Local',
      retainAsPublished && 'Retain As Published',
      identifier > 0 && `Identifier ${identifier}`,
    ]
      .filter(Boolean)
      .join(', ')
  return [
    { key: 'filter', title: t.filter, render: ({ filter }) => <Text value={filter} mono /> },
    { key: 'options', title: t.options, render: options },
    { key: 'suspension', title: t.suspended, render: ({ suspension }) => <Text value={suspension} /> },
    countColumn('qos', t.qos),
    ...lagColumns(),
  ]
}

function State({ connected, suspendedCount }: MqttSession): JSX.Element {
  return (
    <>
      <Badge hasDot tone={connected ? 'good' : 'neutral'}>
        {connected ? t.connected : t.offline}
      </Badge>
      {suspendedCount > 0 && <Badge tone="warn">{t.suspended}</Badge>}
    </>
  )
}

function SessionFacts(session: MqttSession): JSX.Element {
  const { connected, user, will } = session
  return (
    <Facts
      items={[
        user !== '' && [t.user, <Text key="user" value={user} />],
        [t.since, <Time key="since" ms={session.sinceMs} />],
        connected && [t.member, <Text key="member" value={session.member} />],
        [t.address, <Text key="address" value={session.address} mono />],
        [t.version, session.version],
        [t.expiry, formatDuration(session.expiryMs)],
        !connected && [t.expires, <Time key="expires" ms={session.expiresAtMs} />],
        [t.will, will === null ? common.none : <Text value={will.name} mono />],
        will !== null && [t.willDelay, formatDuration(will.delayMs)],
        will !== null && [t.willRetained, will.retained ? common.yes : common.no],
        ...lagColumns().map(({ title, render }) => [title, render(session)] as const),
        [t.lost, formatNumber(session.lost)],
      ]}
    />
  )
}

function Actions({ clientId, connected, backlog, inFlight }: MqttSession): JSX.Element {
  const disconnect = async (): Promise<void> => {
    const isDone = await confirm({
      title: t.disconnectTitle,
      body: t.disconnectBody(visible(clientId)),
      confirmLabel: t.disconnect,
      action: () => rpc('dledger.v1.Mqtt/Disconnect', { clientId }),
    })
    if (isDone) toast(t.disconnected)
  }
  const remove = async (): Promise<void> => {
    const isDone = await confirm({
      title: t.deleteSessionTitle,
      body: t.deleteSessionBody(visible(clientId), formatNumber(backlog + inFlight)),
      confirmLabel: common.delete,
      action: () => rpc('dledger.v1.Mqtt/DeleteSession', { clientId }),
    })
    if (!isDone) return
    toast(t.sessionDeleted)
    navigate(href(['mqtt']))
  }
  return (
    <>
      <Button disabled={!connected} onClick={disconnect}>
        {t.disconnect}
      </Button>
      <Button variant="danger" onClick={remove}>
        {common.delete}
      </Button>
    </>
  )
}
