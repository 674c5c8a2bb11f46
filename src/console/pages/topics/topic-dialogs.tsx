/** Creating, editing and deleting a topic. */
import type { JSX } from 'preact'
import {
  QUEUES_PER_TOPIC_DEFAULT,
  QUEUES_PER_TOPIC_MAX,
  TOPIC_NAME_LENGTH_MAX,
} from '../../../base/limits.ts'
import type { CreateTopicResponse, TopicSummary } from '../../../rpc/generated/admin-types.ts'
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
import { durationIn, durationText, wholeIn } from '../catalog/input.ts'
import { BrokerGroupsField, useForm } from '../catalog/parts.tsx'
import { shared } from '../catalog/strings.ts'
import { t } from './strings.ts'
import { permissionLabels, type TopicType, TYPE_NUMBERS, TYPES, typeOf } from './topic-kinds.tsx'

interface NewTopic {
  readonly name: string
  readonly type: TopicType
  readonly queues: string
  readonly expiration: string
  readonly brokerGroups: readonly string[]
}

/** Opens the new topic's page when it exists. */
export function CreateTopicDialog(props: {
  readonly brokerGroups: readonly string[]
  readonly onClose: () => void
}): JSX.Element {
  const [form, bind] = useForm<NewTopic>({
    name: '',
    type: 'NORMAL',
    queues: String(QUEUES_PER_TOPIC_DEFAULT),
    expiration: '',
    brokerGroups: [],
  })
  const isLite = form.type === 'LITE'
  const submit = async (): Promise<void> => {
    const name = form.name.trim()
    const created = await rpc('dledger.v1.Admin/CreateTopic', {
      name,
      messageType: TYPE_NUMBERS[form.type],
      queueCount: isLite ? 1 : wholeIn(shared.queues, form.queues),
      liteExpirationMs: isLite ? durationIn(t.liteExpiration, form.expiration) : 0,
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
        label={t.type}
        {...bind('type')}
        options={TYPES.map((value) => ({ value, label: value }))}
        hint={t[form.type]}
      />
      {isLite ? (
        <TextField label={t.liteExpiration} {...bind('expiration')} hint={t.liteExpirationHint} />
      ) : (
        <TextField
          label={shared.queues}
          {...bind('queues')}
          type="number"
          min={1}
          max={QUEUES_PER_TOPIC_MAX}
          required
          hint={t.queuesHint}
        />
      )}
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
  const [before] = useForm({
    queues: String(topic.queueCount),
    permission: String(topic.permission),
    retention: durationText(topic.retentionMs),
    expiration: durationText(topic.liteExpirationMs),
  })
  const [form, bind] = useForm(before)
  const submit = async (): Promise<void> => {
    const updated = await rpc('dledger.v1.Admin/UpdateTopic', {
      name: topic.name,
      ...(form.queues !== before.queues && { queueCount: wholeIn(shared.queues, form.queues) }),
      ...(form.permission !== before.permission && { permission: Number(form.permission) }),
      ...(form.retention !== before.retention && { retentionMs: durationIn(t.retention, form.retention) }),
      ...(form.expiration !== before.expiration && {
        liteExpirationMs: durationIn(t.liteExpiration, form.expiration),
      }),
    })
    report(shared.saved(topic.name), updated)
  }
  const permissions = permissionLabels()
    .map((label, at) => ({ value: String(at + 1), label }))
    .reverse()
  return (
    <FormDialog
      title={t.edit(topic.name)}
      submitLabel={common.save}
      canSubmit={JSON.stringify(form) !== JSON.stringify(before)}
      onSubmit={submit}
      onClose={onClose}
    >
      {typeOf(topic) === 'LITE' ? (
        <TextField label={t.liteExpiration} {...bind('expiration')} hint={t.liteExpirationHint} />
      ) : (
        <TextField
          label={shared.queues}
          {...bind('queues')}
          type="number"
          min={topic.queueCount}
          max={QUEUES_PER_TOPIC_MAX}
          required
          hint={t.queuesHint}
        />
      )}
      <SelectField label={t.permission} {...bind('permission')} options={permissions} />
      <TextField label={t.retention} {...bind('retention')} hint={t.retentionHint} />
    </FormDialog>
  )
}

/** Asks for the topic's name, deletes the topic and returns to the list. */
export function deleteTopic(name: string): Promise<boolean> {
  const action = async (): Promise<void> => {
    await rpc('dledger.v1.Admin/DeleteTopic', { name })
    toast(shared.deleted(name))
    navigate(href(['topics']))
  }
  return confirm({
    title: t.deleteTitle(name),
    body: t.deleteBody,
    confirmLabel: t.deleteTopic,
    typeToConfirm: name,
    action,
  })
}

function report(text: string, { unreachable, coverage }: CreateTopicResponse): void {
  toast(text)
  if (unreachable.length > 0) toast(t.lateMembers(unreachable.join(', ')), 'warn')
  for (const warning of coverage?.warnings ?? []) toast(warning, 'warn')
}
