/** The list of retained MQTT messages, and one message with its payload. */
import type { JSX } from 'preact'
import type { MqttRetained, MqttUserProperty } from '../../../../rpc/generated/mqtt-types.ts'
import {
  Button,
  Card,
  type Column,
  common,
  confirm,
  Empty,
  Facts,
  formatBytes,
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
import { BodyViewer } from '../messages/body-viewer.tsx'
import { t as messageText } from '../messages/strings.ts'
import { PagedTable, pageRequest } from '../home-lists/parts.tsx'
import { t } from './strings.ts'

export function RetainedList(): JSX.Element {
  const filter = param('q')
  const request = { ...pageRequest(), filter }
  const query = useRpc('dledger.v1.Mqtt/ListRetained', request)
  const total = query.data?.total ?? 0
  const columns: Column<MqttRetained>[] = [
    {
      key: 'name',
      title: common.name,
      render: ({ name }) => <TextLink href={href(['mqtt', 'retained', name])} value={name} mono />,
    },
    { key: 'published', title: t.published, render: (row) => <Time ms={row.publishedAtMs} /> },
    { key: 'expires', title: t.expires, render: expires },
    { key: 'size', title: t.stored, align: 'right', render: (row) => formatBytes(row.storedBytes) },
  ]
  return (
    <>
      <Toolbar>
        <SearchBox label={t.searchRetained} />
        <Button disabled={filter === '' || total === 0} onClick={() => deleteRetained(filter, total)}>
          {t.deleteMatches}
        </Button>
      </Toolbar>
      <PagedTable
        label={t.retained}
        columns={columns}
        rowsOf={(page) => page.messages}
        rowKey={({ name }) => name}
        query={query}
        emptyTitle={t.noRetained}
      />
    </>
  )
}

export function RetainedPage({ name }: { readonly name: string }): JSX.Element {
  const query = useRpc('dledger.v1.Mqtt/GetRetained', { name }, { pollMs: 0 })
  const list = href(['mqtt'], { tab: 'retained' })
  const remove = async (): Promise<void> => {
    if (await deleteRetained(name, 1)) navigate(list)
  }
  return (
    <Page
      title={name}
      crumbs={[{ label: t.retained, href: list }]}
      actions={
        query.data?.message && (
          <Button variant="danger" onClick={remove}>
            {common.delete}
          </Button>
        )
      }
    >
      <Loaded query={query}>
        {({ message, payload, clientId, qos, contentType, userProperties }) =>
          message === null ? (
            <Empty title={t.notRetained} />
          ) : (
            <div class="message-layout">
              <Card title={t.payload}>
                <BodyViewer bytes={payload} name="payload" />
              </Card>
              <div class="stack">
                <Card title={messageText.attributes}>
                  <Facts
                    items={[
                      [t.published, <Time key="published" ms={message.publishedAtMs} />],
                      [t.publisher, <Text key="publisher" value={clientId} mono />],
                      [t.expires, expires(message)],
                      [t.qos, qos],
                      contentType !== '' && [t.contentType, <Text key="type" value={contentType} mono />],
                    ]}
                  />
                </Card>
                <Card title={messageText.properties}>
                  <UserProperties properties={userProperties} />
                </Card>
              </div>
            </div>
          )
        }
      </Loaded>
    </Page>
  )
}

/** They keep their order, and a name can occur more than once. */
function UserProperties({ properties }: { readonly properties: readonly MqttUserProperty[] }): JSX.Element {
  const columns: Column<[number, MqttUserProperty]>[] = [
    { key: 'name', title: common.name, render: ([, { name }]) => <Text value={name} mono /> },
    { key: 'value', title: messageText.value, render: ([, { value }]) => <Text value={value} mono /> },
  ]
  return (
    <Table
      label={messageText.properties}
      columns={columns}
      rows={[...properties.entries()]}
      rowKey={([at]) => at}
      empty={<p class="muted">{messageText.noProperties}</p>}
    />
  )
}

function expires({ expiresAtMs }: MqttRetained): JSX.Element | string {
  return expiresAtMs === 0 ? t.never : <Time ms={expiresAtMs} />
}

/** A filter with a wildcard must be typed again. */
async function deleteRetained(filter: string, count: number): Promise<boolean> {
  const isDone = await confirm({
    title: t.deleteRetainedTitle,
    body: t.deleteRetainedBody(visible(filter), formatNumber(count)),
    confirmLabel: common.delete,
    ...(/[+#]/.test(filter) && { typeToConfirm: filter }),
    action: () => rpc('dledger.v1.Mqtt/DeleteRetained', { filter }),
  })
  if (isDone) toast(t.retainedDeleted)
  return isDone
}
