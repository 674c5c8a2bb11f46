/** The connected clients: all of them, or those of one topic or consumer group. */
import { Plug } from 'lucide-preact'
import type { JSX } from 'preact'
import type { clientsView } from '../../../server/views/catalog/clients.ts'
import type { ConnectedClient } from '../../../../rpc/generated/clients-types.ts'
import {
  Badge,
  Card,
  type Column,
  Empty,
  formatDuration,
  formatNumber,
  formatRelative,
  href,
  Loaded,
  Notice,
  Page,
  param,
  SearchBox,
  Table,
  tableState,
  Text,
  TextLink,
  Toolbar,
} from '../../kit/index.ts'
import { Filter, GapNotices, NameLink } from '../catalog/parts.tsx'
import { shared } from '../catalog/strings.ts'
import { useView } from '../catalog/use-view.ts'
import { t } from './strings.ts'

const TOPICS_SHOWN_MAX = 3
const PROTOCOLS: Readonly<Record<string, string>> = {
  grpc: 'gRPC',
  remoting: 'Remoting',
  http: 'HTTP',
  mqtt: 'MQTT',
  amqp: 'AMQP',
}

/** `#/clients`. */
export function ClientsPage(): JSX.Element {
  return (
    <Page title={t.title} description={t.description}>
      <ClientList />
    </Page>
  )
}

/** A searchable table of clients. A given `role` replaces the role filter. */
export function ClientList(scope: {
  readonly topic?: string
  readonly group?: string
  readonly role?: 'producer' | 'consumer'
}): JSX.Element {
  const state = tableState({ defaultSort: 'id' })
  const query = useView<typeof clientsView>('clients', {
    ...state,
    role: param('role'),
    protocol: param('protocol'),
    ...scope,
  })
  const roles = [
    { value: '', label: t.allRoles },
    { value: 'producer', label: t.producers },
    { value: 'consumer', label: t.consumers },
  ]
  const protocols = [
    { value: '', label: t.allProtocols },
    ...Object.entries(PROTOCOLS).map(([value, label]) => ({ value, label })),
  ]
  return (
    <>
      <Toolbar>
        <SearchBox label={t.search} />
        {scope.role === undefined && <Filter name="role" label={t.role} options={roles} />}
        <Filter name="protocol" label={t.protocol} options={protocols} />
      </Toolbar>
      <Loaded query={query}>
        {({ rows, total, gaps, unreachable, omitted }) => (
          <>
            {unreachable.length > 0 && (
              <Notice tone="warn" title={shared.partial}>
                {t.unreachable(unreachable.join(', '))}
              </Notice>
            )}
            {omitted > 0 && <Notice>{t.omitted(formatNumber(omitted))}</Notice>}
            <GapNotices gaps={gaps} />
            <Card>
              <Table
                label={t.title}
                defaultSort="id"
                columns={columns()}
                rows={rows}
                total={total}
                rowKey={(one) =>
                  JSON.stringify([
                    one.clientId,
                    one.kind,
                    one.group,
                    one.brokerGroup,
                    one.memberId,
                    one.address,
                  ])
                }
                empty={
                  <Empty icon={Plug} title={t.empty}>
                    {t.emptyHint}
                  </Empty>
                }
              />
            </Card>
          </>
        )}
      </Loaded>
    </>
  )
}

function columns(): Column<ConnectedClient>[] {
  return [
    {
      key: 'id',
      title: t.client,
      sort: true,
      render: (one) => (
        <div class="catalog-client">
          <Text value={one.clientId} mono />
        </div>
      ),
    },
    {
      key: 'kind',
      title: t.kind,
      sort: true,
      render: (one) => <Badge tone={one.kind === 'producer' ? 'info' : 'good'}>{one.kind}</Badge>,
    },
    {
      key: 'group',
      title: t.groupAndTopics,
      sort: true,
      render: (one) => (
        <>
          {one.group !== '' && <NameLink page="groups" name={one.group} />}
          <Topics client={one} />
        </>
      ),
    },
    {
      key: 'library',
      title: t.library,
      sort: true,
      render: (one) => (
        <>
          {PROTOCOLS[one.protocol ?? 'grpc']}
          <Detail text={`${one.language} ${one.version}`} />
        </>
      ),
    },
    {
      key: 'address',
      title: t.address,
      sort: true,
      render: (one) => (
        <>
          <span class="nowrap">
            <Text value={one.address} mono />
          </span>
          <Detail text={one.hostname} />
        </>
      ),
    },
    {
      key: 'member',
      title: t.member,
      sort: true,
      render: (one) => (
        <>
          {one.memberId}
          <Detail text={one.brokerGroup ?? ''} />
        </>
      ),
    },
    {
      key: 'seen',
      title: t.seen,
      sort: true,
      align: 'right',
      render: (one) => (
        <span class="nowrap" title={t.connected(formatDuration(one.connectedMs))}>
          {one.protocol === 'mqtt' || one.protocol === 'amqp' ? '–' : formatRelative(-one.silentMs, 0)}
        </span>
      ),
    },
  ]
}

function Detail({ text }: { readonly text: string }): JSX.Element | null {
  return text === '' ? null : (
    <div class="muted">
      <Text value={text} />
    </div>
  )
}

function Topics({ client }: { readonly client: ConnectedClient }): JSX.Element {
  const all = [...client.topics.map((topic) => ({ topic, expression: '' })), ...client.subscriptions]
  return (
    <>
      {all.slice(0, TOPICS_SHOWN_MAX).map(({ topic, expression }, at) => (
        <div key={at}>
          <span class="muted" aria-hidden="true">
            {client.kind === 'producer' ? '→ ' : '← '}
          </span>
          {topic === '' ? (
            <Text value={expression} mono />
          ) : (
            <TextLink href={href(['topics', topic])} value={topic} />
          )}
          {topic !== '' && expression !== '' && expression !== '*' && (
            <div class="muted">
              <Text value={expression} mono />
            </div>
          )}
        </div>
      ))}
      {all.length > TOPICS_SHOWN_MAX && <div class="muted">{t.more(all.length - TOPICS_SHOWN_MAX)}</div>}
      {client.liteTopicCount > 0 && (
        <div class="muted">{t.liteTopics(formatNumber(client.liteTopicCount))}</div>
      )}
    </>
  )
}
