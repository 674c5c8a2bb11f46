/** Selects the topic whose transactions are listed. A user with access to only some topics must select one. */
import type { JSX } from 'preact'
import { param, SelectField, setParams, useRpc } from '../../kit/index.ts'
import { t } from '../messages/strings.ts'

/** TRANSACTION of `apache.rocketmq.v2.MessageType`, and the type that accepts every kind of message. */
const TRANSACTIONAL_TYPES = [4, 127]

/** Edits the URL parameter `topic`. */
export function TopicFilter(): JSX.Element {
  const selected = param('topic')
  const listed = useRpc('dledger.v1.Admin/ListTopics', {}, { pollMs: 0 }).data
  const names = (listed?.topics ?? [])
    .filter(({ messageType }) => TRANSACTIONAL_TYPES.includes(messageType))
    .map(({ name }) => name)
  const options = [...new Set(['', ...names, selected])].map((value) => ({
    value,
    label: value || t.allTopics,
  }))
  return (
    <SelectField
      label={t.topic}
      hidesLabel
      value={selected}
      options={options}
      onChange={(topic) => setParams({ topic, cursor: '' })}
    />
  )
}
