/** Creating, editing and deleting a topic. */
import type { JSX } from 'preact'
import { entriesOf } from '../../../../base/attributes/attribute.ts'
import { TOPIC_ATTRIBUTES, TOPIC_TYPES, type TopicSettings } from '../../../../base/attributes/topic.ts'
import { TOPIC_NAME_LENGTH_MAX } from '../../../../base/limits.ts'
import type { CreateTopicResponse, TopicSummary } from '../../../../rpc/generated/admin-types.ts'
import {
  common,
  confirm,
  FormDialog,
  href,
  navigate,
  rpc,
  SelectField,
  TextField,
  toast,
} from '../../kit/index.ts'
import { labelOf, useAttributes } from '../catalog/attributes.tsx'
import { BrokerGroupsField, useForm } from '../catalog/parts.tsx'
import { shared } from '../catalog/strings.ts'
import { withUnconsumedOfTopic } from '../catalog/unconsumed.ts'
import { t } from './strings.ts'
import { type TopicType, TYPES, typeOf } from './topic-kinds.tsx'

interface NewTopic {
  readonly name: string
  readonly type: TopicType
  readonly brokerGroups: readonly string[]
}

/** Opens the new topic's page when it exists. */
export function CreateTopicDialog(props: {
  readonly brokerGroups: readonly string[]
  readonly onClose: () => void
}): JSX.Element {
  const [form, bind] = useForm<NewTopic>({ name: '', type: 'NORMAL', brokerGroups: [] })
  const { field, values } = useAttributes(TOPIC_ATTRIBUTES)
  const keys = fieldsOf('create', form.type === 'LITE')
  const submit = async (): Promise<void> => {
    const name = form.name.trim()
    const created = await rpc('dledger.v1.Admin/CreateTopic', {
      name,
      messageType: TOPIC_TYPES[form.type],
      ...values(keys),
      brokerGroups: form.brokerGroups,
    })
    report(shared.createdName(name), created)
    navigate(href(['topics', name]))
  }
  return (
    <FormDialog title={t.create} submitLabel={common.create} onSubmit={submit} onClose={props.onClose}>
      <TextField
        label={common.name}
        {...bind('name')}
        required
        mono
        hint={shared.nameHint(TOPIC_NAME_LENGTH_MAX)}
      />
      <SelectField
        label={labelOf(TOPIC_ATTRIBUTES.messageType)}
        {...bind('type')}
        options={TYPES.map((value) => ({ value, label: value }))}
        hint={t[form.type]}
      />
      {keys.map((key) => field(key))}
      <BrokerGroupsField all={props.brokerGroups} {...bind('brokerGroups')} />
    </FormDialog>
  )
}

/** Sends only the fields that the user changed, because the others can differ between broker groups. */
export function EditTopicDialog({
  topic,
  onClose,
}: {
  readonly topic: TopicSummary
  readonly onClose: () => void
}): JSX.Element {
  const { edited, field, values } = useAttributes(TOPIC_ATTRIBUTES, topic)
  const submit = async (): Promise<void> => {
    const updated = await rpc('dledger.v1.Admin/UpdateTopic', { name: topic.name, ...values(edited) })
    report(shared.saved(topic.name), updated)
  }
  return (
    <FormDialog
      title={t.edit(topic.name)}
      submitLabel={common.save}
      canSubmit={edited.length > 0}
      onSubmit={submit}
      onClose={onClose}
    >
      {fieldsOf('update', typeOf(topic) === 'LITE').map((key) =>
        field(key, key === 'queueCount' ? { min: topic.queueCount } : {}),
      )}
    </FormDialog>
  )
}

/** Asks for the topic's name, deletes the topic and returns to the list. */
export async function deleteTopic(name: string): Promise<boolean> {
  const action = async (): Promise<void> => {
    await rpc('dledger.v1.Admin/DeleteTopic', { name })
    toast(shared.deleted(name))
    navigate(href(['topics']))
  }
  return confirm({
    title: t.deleteTitle(name),
    body: await withUnconsumedOfTopic(t.deleteBody, name),
    confirmLabel: t.deleteTopic,
    typeToConfirm: name,
    action,
  })
}

const QUEUE_COUNTS: readonly string[] = ['queueCount', 'writeQueueCount', 'readQueueCount']

/** The attributes that a form offers, except the type of a new topic. The queue counts of a LITE topic do not matter. */
function fieldsOf(verb: 'create' | 'update', isLite: boolean): (keyof TopicSettings)[] {
  return entriesOf(TOPIC_ATTRIBUTES)
    .filter(([key, { help }]) => verb in help && (key !== 'messageType' || (verb === 'update' && !isLite)))
    .filter(([key, { isLiteOnly }]) => (isLite ? !QUEUE_COUNTS.includes(key) : !isLiteOnly))
    .map(([key]) => key)
}

function report(text: string, { unreachable, coverage }: CreateTopicResponse): void {
  toast(text)
  if (unreachable.length > 0) toast(t.lateMembers(unreachable.join(', ')), 'warn')
  for (const warning of coverage?.warnings ?? []) toast(warning, 'warn')
}
