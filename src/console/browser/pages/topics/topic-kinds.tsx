/** The names of a topic's type and permission. */
import type { JSX } from 'preact'
import { TOPIC_RULES, TOPIC_TYPES } from '../../../../base/attributes/topic.ts'
import type { TopicSummary } from '../../../../rpc/generated/admin-types.ts'
import { Badge } from '../../kit/index.ts'
import { valueText } from '../catalog/attributes.tsx'

export type TopicType = keyof typeof TOPIC_TYPES

export const TYPES = Object.keys(TOPIC_TYPES) as readonly TopicType[]

/** `undefined` for a type of a newer version. */
export function typeOf({ messageType }: TopicSummary): TopicType | undefined {
  return TYPES.find((type) => TOPIC_TYPES[type] === messageType)
}

/** The type, and the permission if it is restricted. */
export function TopicBadges({ topic }: { readonly topic: TopicSummary }): JSX.Element {
  const type = typeOf(topic)
  return (
    <span class="row">
      <Badge tone={type === 'NORMAL' ? 'neutral' : 'info'}>{type ?? topic.messageType}</Badge>
      {topic.permission !== TOPIC_RULES.permission.default && (
        <Badge tone="warn">{valueText(TOPIC_RULES.permission, topic.permission)}</Badge>
      )}
    </span>
  )
}
