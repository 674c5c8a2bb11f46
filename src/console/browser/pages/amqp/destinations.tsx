/** Creating, purging and deleting JMS destinations, and the list of JMS topics. */
import type { JSX } from 'preact'
import { useState } from 'preact/hooks'
import { destinationTopic } from '../../../../base/amqp/destination.ts'
import { addressOfTopic } from '../../../../base/amqp/names.ts'
import { DESTINATION_KINDS } from '../../../../base/attributes/topic.ts'
import type { TopicSummary } from '../../../../rpc/generated/admin-types.ts'
import {
  Button,
  type Column,
  common,
  confirm,
  FormDialog,
  href,
  Loaded,
  navigate,
  rpc,
  Table,
  Text,
  TextField,
  toast,
  Toolbar,
  useRpc,
  visible,
} from '../../kit/index.ts'
import { shared } from '../catalog/strings.ts'
import { withUnconsumedOfTopic } from '../catalog/unconsumed.ts'
import { t } from './strings.ts'

export function TopicList(): JSX.Element {
  const query = useRpc('dledger.v1.Admin/ListTopics', {})
  const columns: Column<TopicSummary>[] = [
    { key: 'name', title: t.topic, render: ({ name }) => <Text value={addressOfTopic(name)} mono /> },
    {
      key: 'actions',
      title: t.actions,
      align: 'right',
      render: ({ name }) => <DestinationActions topic={name} group="" />,
    },
  ]
  return (
    <>
      <Toolbar>
        <CreateDestination kind="topic" />
      </Toolbar>
      <Loaded query={query}>
        {({ topics }) => (
          <Table
            label={t.topics}
            columns={columns}
            rows={topics.filter(({ destination }) => destination === DESTINATION_KINDS.topic)}
            rowKey={({ name }) => name}
          />
        )}
      </Loaded>
    </>
  )
}

export function CreateDestination({ kind }: { readonly kind: 'queue' | 'topic' }): JSX.Element {
  const [address, setAddress] = useState<string>()
  const title = kind === 'queue' ? t.createQueue : t.createTopic
  const submit = async (name: string): Promise<void> => {
    await rpc('dledger.v1.Admin/CreateTopic', destinationTopic(name, kind))
    toast(shared.createdName(visible(name)))
  }
  return (
    <>
      <Button onClick={() => setAddress('')}>{title}</Button>
      {address !== undefined && (
        <FormDialog
          title={title}
          submitLabel={common.create}
          onSubmit={() => submit(address.trim())}
          onClose={() => setAddress(undefined)}
        >
          <TextField label={common.name} value={address} onChange={setAddress} required mono />
        </FormDialog>
      )}
    </>
  )
}

/** `group` is the consumer group of a queue, or empty. */
export function DestinationActions({
  topic: name,
  group,
}: {
  readonly topic: string
  readonly group: string
}): JSX.Element {
  const address = visible(addressOfTopic(name))
  const purge = async (): Promise<void> => {
    await rpc('dledger.v1.Storage/PurgeTopic', { name })
    toast(t.purged)
  }
  const remove = async (): Promise<void> => {
    await rpc('dledger.v1.Admin/DeleteTopic', { name })
    if (group !== '') await rpc('dledger.v1.Admin/DeleteGroup', { name: group })
    toast(shared.deleted(address))
  }
  const button = (label: string, body: string, action: () => Promise<void>): JSX.Element => (
    <Button
      size="small"
      onClick={async () =>
        confirm({
          title: `${label} ${address}`,
          body: await withUnconsumedOfTopic(body, name),
          confirmLabel: label,
          typeToConfirm: address,
          action,
        })
      }
    >
      {label}
    </Button>
  )
  return (
    <>
      <Button size="small" onClick={() => navigate(href(['topics', name]))}>
        {t.details}
      </Button>{' '}
      {button(t.purge, t.purgeBody, purge)} {button(common.delete, t.deleteDestinationBody, remove)}
    </>
  )
}
