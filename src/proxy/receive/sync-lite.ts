/** SyncLiteSubscription at the leader: which lite topics of a topic a client reads. */
import { wouldCreateGroup } from '../../broker/catalog/auto-creation.ts'
import { millis } from '../../base/brand.ts'
import { LITE_SUBSCRIPTION_QUOTA_MAX, LITE_SUBSCRIPTION_SLACK } from '../../base/limits.ts'
import { checkGroup, checkLiteTopic, checkTopic } from '../../base/request-rules.ts'
import type { SyncLiteRequest } from '../../broker/lite/lite-operations.ts'
import type { LiteAction } from '../../broker/machine/lite/lite-commands.ts'
import type { OffsetOption } from '../../rpc/generated/apache-definition.ts'
import { Code, LiteSubscriptionAction, OffsetOptionPolicy } from '../../rpc/generated/apache-enums.ts'
import { syncLiteRequests } from '../codecs.ts'
import { requireGroup } from '../access/confinement.ts'
import type { LeaderPart } from '../leader-context.ts'
import { refuse } from '../refusal.ts'
import { OK } from '../status.ts'
import { statusReply } from '../status-reply.ts'

const OK_REPLY = statusReply(OK)

const ACTIONS: ReadonlyMap<number, LiteAction> = new Map([
  [LiteSubscriptionAction.PARTIAL_ADD, 'add'],
  [LiteSubscriptionAction.PARTIAL_REMOVE, 'remove'],
  [LiteSubscriptionAction.COMPLETE_ADD, 'replace'],
  [LiteSubscriptionAction.COMPLETE_REMOVE, 'leave'],
])

/** Throws ILLEGAL_LITE_TOPIC, LITE_SUBSCRIPTION_QUOTA_EXCEEDED and others. */
export const syncLite: LeaderPart = async (context, head, request) => {
  const wish = syncLiteRequests.decode(request)
  const { liteTopicSet, version = 0, offsetOption } = wish
  const topic = checkTopic(wish.topic?.name)
  const group = checkGroup(wish.group?.name)
  const action = ACTIONS.get(wish.action) ?? refuse(Code.BAD_REQUEST, `there is no action ${wish.action}`)
  if (liteTopicSet.length > LITE_SUBSCRIPTION_QUOTA_MAX + LITE_SUBSCRIPTION_SLACK) {
    const text = `no group lets a client read more than ${LITE_SUBSCRIPTION_QUOTA_MAX} lite topics`
    refuse(Code.LITE_SUBSCRIPTION_QUOTA_EXCEEDED, text)
  }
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
    version: checkNumber(version, 'a version'),
    start: startOf(offsetOption),
  })
  return [OK_REPLY]
}

/** The last offset that a group had is where it is anyway. */
function startOf(option: OffsetOption | undefined): SyncLiteRequest['start'] {
  switch (option?.offsetType) {
    case 'policy':
      if (option?.policy === OffsetOptionPolicy.MIN) return { from: 'min' }
      return option?.policy === OffsetOptionPolicy.MAX ? { from: 'max' } : null
    case 'offset':
      return { from: 'offset', value: checkNumber(option?.offset, 'an offset') }
    case 'tailN':
      return { from: 'tail', value: checkNumber(option?.tailN, 'a number of messages') }
    case 'timestamp':
      return { from: 'time', time: millis(checkNumber(option?.timestamp, 'a time')) }
    case undefined:
    default:
      return null
  }
}

function checkNumber(value: number | undefined, what: string): number {
  if (value === undefined || !Number.isSafeInteger(value) || value < 0) {
    return refuse(Code.BAD_REQUEST, `${what} is a whole number from 0 on`)
  }
  return value
}
