/** The names of a topic's type and permission. */
import type { JSX } from 'preact'
import type { MessageType, Permission } from '../../../rpc/generated/apache-enums.ts'
import type { TopicSummary } from '../../../rpc/generated/admin-types.ts'
import { Badge } from '../../kit/index.ts'
import { t } from './strings.ts'

/** The values of `messageType`. The page imports no server code, so the compiler compares the numbers. */
export const TYPE_NUMBERS = {
  NORMAL: 1,
  FIFO: 2,
  DELAY: 3,
  TRANSACTION: 4,
  PRIORITY: 6,
  LITE: 5,
  MIXED: 127,
} as const satisfies Omit<typeof MessageType, 'MESSAGE_TYPE_UNSPECIFIED'> & { MIXED: number }

export type TopicType = keyof typeof TYPE_NUMBERS

export const TYPES = Object.keys(TYPE_NUMBERS) as readonly TopicType[]

export const READ_WRITE: (typeof Permission)['READ_WRITE'] = 4

/** `undefined` for a type of a newer version. */
export function typeOf({ messageType }: TopicSummary): TopicType | undefined {
  return TYPES.find((type) => TYPE_NUMBERS[type] === messageType)
}

/** The labels of the permissions 1 to 4. */
export function permissionLabels(): readonly string[] {
  return [t.none, t.read, t.write, t.readWrite]
}

/** The type, and the permission if it is restricted. */
export function TopicBadges({ topic }: { readonly topic: TopicSummary }): JSX.Element {
  const type = typeOf(topic)
  return (
    <span class="row">
      <Badge tone={type === 'NORMAL' ? 'neutral' : 'info'}>{type ?? topic.messageType}</Badge>
      {topic.permission !== READ_WRITE && (
        <Badge tone="warn">{permissionLabels()[topic.permission - 1]}</Badge>
      )}
    </span>
  )
}
