/** Heartbeat, NotifyClientTermination and SyncLiteSubscription. */
import type { Subscription } from '../../../rpc/generated/apache-definition.ts'
import { type FilteredContact, HEARTBEAT, TERMINATE } from '../../../messaging/clients/client-life.ts'
import { type LiteSync, SYNC_LITE } from '../../../messaging/consume/sync-lite.ts'
import { refuse } from '../../../messaging/refusal.ts'
import type { OffsetOption } from '../../../rpc/generated/apache-definition.ts'
import { Code, OffsetOptionPolicy } from '../../../rpc/generated/apache-enums.ts'
import { heartbeatRequests, syncLiteRequests, terminationRequests } from '../codecs.ts'
import { nameOf, statusCall, writtenFilterOf } from './call-codec.ts'

/** By `LiteSubscriptionAction`. */
const SYNC_ACTIONS = ['add', 'remove', 'replace', 'leave'] as const

export const HEARTBEAT_CODEC = statusCall(HEARTBEAT, (bytes) => ({
  group: heartbeatRequests.decode(bytes).group?.name,
}))

export const TERMINATION_CODEC = statusCall(TERMINATE, (bytes) => ({
  group: terminationRequests.decode(bytes).group?.name,
}))

export const SYNC_LITE_CODEC = statusCall(SYNC_LITE, (bytes) => {
  const { topic, group, action, liteTopicSet, version = 0, offsetOption } = syncLiteRequests.decode(bytes)
  return {
    topic: nameOf(topic),
    group: nameOf(group),
    action: SYNC_ACTIONS[action] ?? refuse(Code.BAD_REQUEST, `there is no action ${action}`),
    names: liteTopicSet,
    version,
    ...startOf(offsetOption),
  }
})

/** What the settings of a consumer announce. */
export function contactOf({ group, subscriptions: entries }: Subscription): FilteredContact {
  return {
    group: nameOf(group),
    topics: entries.map(({ topic }) => nameOf(topic)),
    filters: entries.map(({ expression }) => writtenFilterOf(expression)),
  }
}

function startOf(option: OffsetOption | undefined): Pick<LiteSync, 'from' | 'value'> {
  if (option?.offsetType === 'offset') return { from: 'offset', value: option.offset ?? -1 }
  if (option?.offsetType === 'tailN') return { from: 'tail', value: option.tailN ?? -1 }
  if (option?.offsetType === 'timestamp') return { from: 'time', value: option.timestamp ?? -1 }
  if (option?.policy === OffsetOptionPolicy.MIN) return { from: 'min', value: 0 }
  return { from: option?.policy === OffsetOptionPolicy.MAX ? 'max' : 'last', value: 0 }
}
