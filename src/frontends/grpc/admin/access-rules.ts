/** The access rules of `apache.rocketmq.v2.Admin`. As in RocketMQ, a refusal is the response status UNAUTHORIZED. */
import { onCluster, onEvery, onGroup, onSome, onTopic, type Permission } from '../../../auth/permission.ts'
import type { Principal } from '../../../auth/principal.ts'
import type { AccessRefusal, RefusalReason } from '../../../auth/refusal.ts'
import { type AccessRules, typedRules } from '../../../auth/rule.ts'
import type { ApacheAdminCalls, SubscriptionInfo } from '../../../rpc/generated/apache-admin-types.ts'
import type { Resource, Status } from '../../../rpc/generated/apache-definition.ts'
import { Code } from '../../../rpc/generated/apache-enums.ts'
import { nameOf } from '../calls/call-codec.ts'
import { statusReply } from '../status-reply.ts'

type Named = Resource | null | undefined

interface Subscription {
  readonly topic?: Named
  readonly group?: Named
}

const CODES: Readonly<Record<RefusalReason, number>> = {
  unauthenticated: Code.UNAUTHORIZED,
  denied: Code.UNAUTHORIZED,
  malformed: Code.BAD_REQUEST,
  unavailable: Code.INTERNAL_SERVER_ERROR,
}

export function apacheAdminRules(): AccessRules {
  const describesTopic = { requires: ({ topic }: Subscription) => [onTopic(nameOf(topic), 'Get')], refusal }
  const describesGroup = { requires: ({ group }: Subscription) => [onGroup(nameOf(group), 'Get')], refusal }
  const changesSubscription = {
    requires: ({ group, topic }: Subscription) => [onGroup(nameOf(group), 'Update'), reads(topic)],
    change: ({ group, topic }: Subscription) => `Group:${nameOf(group)} on Topic:${nameOf(topic)}`,
    result,
    refusal,
  }
  const commandsClient = {
    change: ({ clientId }: { readonly clientId: string }) => `Client:${clientId}`,
    result,
    refusal,
  }
  return typedRules<ApacheAdminCalls>('apache.rocketmq.v2.Admin', {
    // Its response has no status. The level also decides whether the ordinary log keeps audit records.
    ChangeLogLevel: { requires: 'superUser', change: ({ level }) => `log level ${level}` },
    DescribeTopicStatus: describesTopic,
    GetTopicRoute: { requires: ({ topic }) => [onTopic(nameOf(topic), 'Pub', 'Sub', 'Get')], refusal },
    ListSubscription: {
      requires: listsSubscriptions,
      filter: (response, caller, request) => ({
        ...response,
        subscriptionInfo: response.subscriptionInfo.filter((one) => sees(caller, request, one)),
      }),
      refusal,
    },
    DescribeSubscription: {
      requires: listsSubscriptions,
      filter: (response, caller, request) => ({
        ...response,
        clientSubscriptionInfo: response.clientSubscriptionInfo.filter((one) =>
          sees(caller, request, one.subscriptionInfo),
        ),
      }),
      refusal,
    },
    DeleteSubscription: changesSubscription,
    ResetGroupOffset: changesSubscription,
    DescribeGroupAccumulation: describesGroup,
    QueryTimeSpan: describesGroup,
    ListConsumerConnection: describesGroup,
    GetConsumerRunningInfo: describesGroup,
    QueryMessage: {
      // Without a topic, an id is looked up in all topics and in the dead letters of all groups.
      requires: ({ topic }) =>
        nameOf(topic) === ''
          ? [onEvery('Topic', 'Sub', 'Get'), onEvery('Group', 'Sub', 'Get')]
          : [reads(topic)],
      refusal,
    },
    // The handlers find the client by its id alone, so the group in the request proves nothing.
    PrintThreadStackTrace: { requires: () => [onCluster('Update')], ...commandsClient },
    VerifyMessage: { requires: ({ topic }) => [onCluster('Update'), reads(topic)], ...commandsClient },
    AdminSendMessage: { requires: ({ topic }) => [onTopic(nameOf(topic), 'Pub')], refusal },
    GetProxyRuntimeStats: { requires: () => [onCluster('Get')], refusal },
  })
}

function listsSubscriptions({ topic, group }: Subscription): readonly Permission[] {
  if (group !== undefined) return [onGroup(nameOf(group), 'Get')]
  return [topic === undefined ? onSome('Group', 'Get') : onTopic(nameOf(topic), 'Get')]
}

/** A listing by topic includes only the groups that the caller may describe. */
function sees(caller: Principal, request: Subscription, subscription: SubscriptionInfo | null): boolean {
  return request.group !== undefined || caller.may(onGroup(nameOf(subscription?.group), 'Get'))
}

function reads(topic: Named): Permission {
  return onTopic(nameOf(topic), 'Sub', 'Get')
}

function refusal({ reason, message }: AccessRefusal): Uint8Array {
  return statusReply({ code: CODES[reason], message })
}

function result({ status }: { readonly status: Status | null }): string {
  return status?.code === Code.OK ? 'ok' : `status ${status?.code}`
}
