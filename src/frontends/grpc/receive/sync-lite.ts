/** SyncLiteSubscription at the leader: updates the set of lite topics that a client subscribes to. */
import {
  checkGroup,
  checkInteger,
  checkLiteTopic,
  checkMillis,
  checkTopic,
} from '../../../base/text/request-rules.ts'
import { wouldCreateGroup } from '../../../broker/api/catalog.ts'
import type { LiteAction, SyncLiteRequest } from '../../../broker/api/delivery.ts'
import type { OffsetOption } from '../../../rpc/generated/apache-definition.ts'
import { Code, LiteSubscriptionAction, OffsetOptionPolicy } from '../../../rpc/generated/apache-enums.ts'
import { syncLiteRequests } from '../codecs.ts'
import { requireGroup } from '../access/confinement.ts'
import type { LeaderPart } from '../../../messaging/leader-context.ts'
import { refuse } from '../../../messaging/refusal.ts'
import { OK_REPLY } from '../status-reply.ts'

const ACTIONS: ReadonlyMap<number, LiteAction> = new Map([
  [LiteSubscriptionAction.PARTIAL_ADD, 'add'],
  [LiteSubscriptionAction.PARTIAL_REMOVE, 'remove'],
  [LiteSubscriptionAction.COMPLETE_ADD, 'replace'],
  [LiteSubscriptionAction.COMPLETE_REMOVE, 'leave'],
])

/** Throws ILLEGAL_LITE_TOPIC, LITE_SUBSCRIPTION_QUOTA_EXCEEDED and others. */
export const syncLite: LeaderPart = async (context, head, request) => {
  const decoded = syncLiteRequests.decode(request)
  const { liteTopicSet, version = 0, offsetOption } = decoded
  const topic = checkTopic(decoded.topic?.name)
  const group = checkGroup(decoded.group?.name)
  const action =
    ACTIONS.get(decoded.action) ?? refuse(Code.BAD_REQUEST, `there is no action ${decoded.action}`)
  const names = [...new Set(liteTopicSet.map(checkLiteTopic))]
  if (wouldCreateGroup(context.view, head, group)) await requireGroup(context, group)
  const { requestKey, clientId } = head
  await context.lite.sync({
    requestKey,
    clientId,
    group,
    topic,
    action,
    names,
    version: checkInteger('a version', version),
    start: startOf(offsetOption),
  })
  return [OK_REPLY]
}

/** The policy LAST maps to `null`, because a group resumes from its last offset by default. */
function startOf(option: OffsetOption | undefined): SyncLiteRequest['start'] {
  switch (option?.offsetType) {
    case 'policy':
      if (option?.policy === OffsetOptionPolicy.MIN) return { from: 'min' }
      return option?.policy === OffsetOptionPolicy.MAX ? { from: 'max' } : null
    case 'offset':
      return { from: 'offset', value: checkInteger('an offset', option?.offset ?? -1) }
    case 'tailN':
      return { from: 'tail', value: checkInteger('a number of messages', option?.tailN ?? -1) }
    case 'timestamp':
      return { from: 'time', time: checkMillis('a time', option?.timestamp ?? -1) }
    case undefined:
    default:
      return null
  }
}
