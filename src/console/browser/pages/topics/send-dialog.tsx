/** Sends a test message with the fields that the topic's type needs. */
import type { JSX } from 'preact'
import { useState } from 'preact/hooks'
import { unreachable } from '../../../../base/assert.ts'
import type { ViewRequest } from '../../../server/api.ts'
import type { sendView } from '../../../server/views/catalog/send.ts'
import type { TopicSummary } from '../../../../rpc/generated/admin-types.ts'
import { ApiError, FormDialog, href, Notice, SelectField, Text, TextField, view } from '../../kit/index.ts'
import { durationIn, wholeIn } from '../catalog/input.ts'
import { type Bind, useForm } from '../catalog/parts.tsx'
import { t } from './strings.ts'
import { typeOf } from './topic-kinds.tsx'

type Delivery = ViewRequest<typeof sendView>['delivery']

interface Form
  extends Record<
    'body' | 'tag' | 'keys' | 'properties' | 'messageGroup' | 'delay' | 'priority' | 'liteTopic',
    string
  > {
  readonly type: Delivery['type']
  readonly end: 'commit' | 'rollback' | 'open'
}

const MIXED_TYPES = ['NORMAL', 'FIFO', 'DELAY', 'TRANSACTION'] as const

/** The dialog stays open after a send, with a link to the message, so that the user can send another. */
export function SendDialog({
  topic,
  onClose,
}: {
  readonly topic: TopicSummary
  readonly onClose: () => void
}): JSX.Element {
  const topicType = typeOf(topic)
  const type = topicType === undefined || topicType === 'MIXED' ? 'NORMAL' : topicType
  const [form, bind] = useForm<Form>({
    type,
    body: '',
    tag: '',
    keys: '',
    properties: '',
    messageGroup: '',
    delay: '30s',
    priority: '0',
    liteTopic: '',
    end: 'commit',
  })
  const [sent, setSent] = useState<
    { readonly messageId: string; readonly isRolledBack: boolean } | undefined
  >(undefined)
  const submit = async (): Promise<false> => {
    setSent(undefined)
    const { messageId } = await view<typeof sendView>('send', {
      topic: topic.name,
      body: form.body,
      tag: form.tag === '' ? undefined : form.tag,
      keys: form.keys
        .split(',')
        .map((key) => key.trim())
        .filter((key) => key !== ''),
      properties: form.properties
        .split('\n')
        .filter((line) => line.trim() !== '')
        .map(propertyOf),
      delivery: deliveryOf(form),
    })
    setSent({ messageId, isRolledBack: form.type === 'TRANSACTION' && form.end === 'rollback' })
    return false
  }
  return (
    <FormDialog title={t.sendTitle} size="wide" submitLabel={t.send} onSubmit={submit} onClose={onClose}>
      <TextField label={t.body} {...bind('body')} rows={5} required mono />
      <div class="form-grid">
        {topicType === 'MIXED' && (
          <SelectField
            label={t.messageType}
            {...bind('type')}
            options={MIXED_TYPES.map((value) => ({ value, label: value }))}
          />
        )}
        <DeliveryField key={form.type} type={form.type} bind={bind} />
        <TextField label={t.tag} {...bind('tag')} />
        <TextField label={t.keys} {...bind('keys')} hint={t.keysHint} />
      </div>
      <TextField label={t.properties} {...bind('properties')} rows={2} mono hint={t.propertiesHint} />
      <div role="status">
        {sent && (
          <Notice
            tone="good"
            title={sent.isRolledBack ? t.rolledBack : t.sent}
            action={
              !sent.isRolledBack && (
                <a href={href(['messages', topic.name, sent.messageId])}>{t.viewMessage}</a>
              )
            }
          >
            <Text value={sent.messageId} mono />
          </Notice>
        )}
      </div>
    </FormDialog>
  )
}

function DeliveryField({
  type,
  bind,
}: {
  readonly type: Delivery['type']
  readonly bind: Bind<Form>
}): JSX.Element | null {
  switch (type) {
    case 'NORMAL':
      return null
    case 'FIFO':
      return <TextField label={t.messageGroup} {...bind('messageGroup')} required />
    case 'DELAY':
      return <TextField label={t.delay} {...bind('delay')} required hint={t.delayHint} />
    case 'PRIORITY':
      return (
        <TextField
          label={t.priority}
          {...bind('priority')}
          type="number"
          min={0}
          required
          hint={t.priorityHint}
        />
      )
    case 'LITE':
      return <TextField label={t.liteTopic} {...bind('liteTopic')} required />
    case 'TRANSACTION':
      return (
        <SelectField
          label={t.transaction}
          {...bind('end')}
          options={(['commit', 'rollback', 'open'] as const).map((value) => ({ value, label: t[value] }))}
        />
      )
    default:
      return unreachable(type)
  }
}

function deliveryOf({ type, messageGroup, delay, priority, liteTopic, end }: Form): Delivery {
  switch (type) {
    case 'NORMAL':
      return { type }
    case 'FIFO':
      return { type, messageGroup }
    case 'DELAY':
      return { type, delayMs: durationIn(t.delay, delay) }
    case 'PRIORITY':
      return { type, priority: wholeIn(t.priority, priority) }
    case 'LITE':
      return { type, liteTopic }
    case 'TRANSACTION':
      return { type, end }
    default:
      return unreachable(type)
  }
}

function propertyOf(line: string): [string, string] {
  const equals = line.indexOf('=')
  if (equals < 1) throw new ApiError('BAD_REQUEST', t.badProperty(line))
  return [line.slice(0, equals), line.slice(equals + 1)]
}
