/** What to change when a topic refuses the messages of `produce`. */
import { TOPIC_TYPES } from '../../base/attributes/topic-types.ts'
import type { BrokerError } from '../../base/errors.ts'
import { unless } from '../../base/tasks/unless.ts'
import type { AdminClient } from '../../ops/clients/admin-client.ts'
import { Code } from '../../rpc/generated/apache-enums.ts'
import { closedTopicRemedy } from './closed-topic.ts'

/** The options that give a message its type. */
const TYPE_FLAGS = [
  { type: 'FIFO', key: 'messageGroup', flag: '--message-group', value: 'NAME' },
  { type: 'DELAY', key: 'delay', flag: '--delay', value: 'SECONDS' },
  { type: 'PRIORITY', key: 'priority', flag: '--priority', value: 'N' },
] as const

type TypeFlag = (typeof TYPE_FLAGS)[number]
type TypeOptions = { readonly [Key in TypeFlag['key']]?: unknown }

/** The type of a topic that takes these messages. */
export function topicTypeFor(options: TypeOptions): keyof typeof TOPIC_TYPES {
  return givenFlag(options)?.type ?? 'NORMAL'
}

export async function sendRemedy(
  admin: AdminClient,
  name: string,
  options: TypeOptions,
  { code, cause }: BrokerError,
): Promise<string | undefined> {
  const isWrongType =
    cause instanceof Object && 'code' in cause && cause.code === Code.MESSAGE_PROPERTY_CONFLICT_WITH_TYPE
  if (!isWrongType && code !== 'FORBIDDEN') return undefined
  const { summary = null } = (await unless(['FORBIDDEN'], admin.call('DescribeTopic', { name }))) ?? {}
  if (!isWrongType) return closedTopicRemedy(summary, 'write')
  if (summary === null) return TYPE_FLAGS.map(({ type, flag }) => `${flag} is for ${type} topics`).join(', ')
  if (summary.messageType === TOPIC_TYPES.TRANSACTION)
    return 'produce cannot send transactions: use a client (docs/using/topics.md#transaction), or a topic of another --type'
  if (summary.messageType === TOPIC_TYPES.LITE)
    return 'produce cannot send to lite topics: use a gRPC client (docs/using/clients.md), or a topic of another --type'
  const given = givenFlag(options)
  const needed = TYPE_FLAGS.find(({ type }) => TOPIC_TYPES[type] === summary.messageType)
  if (needed !== undefined)
    return `${given === undefined ? 'add' : `replace ${given.flag} with`} ${needed.flag} ${needed.value}`
  return given && `omit ${given.flag}, or use a topic that is created with --type ${given.type}`
}

function givenFlag(options: TypeOptions): TypeFlag | undefined {
  return TYPE_FLAGS.find(({ key }) => options[key] !== undefined)
}
