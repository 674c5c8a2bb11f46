/**
 * The access rule of every method of MessagingService. A rule reads names with the codec or scan that its handler uses,
 * so that no encoding of a request makes the two disagree.
 */
import { onGroup, onTopic, type Permission } from '../../../auth/permission.ts'
import type { AccessRefusal, RefusalReason } from '../../../auth/refusal.ts'
import type { AccessRule, AccessRules } from '../../../auth/rule.ts'
import type { MessageQueue, Resource, Settings } from '../../../rpc/generated/apache-definition.ts'
import { Code } from '../../../rpc/generated/apache-enums.ts'
import type { MessageCodec } from '../../../rpc/protos.ts'
import {
  assignmentRequests,
  changeRequests,
  endTransactionRequests,
  forwardRequests,
  getOffsetRequests,
  heartbeatRequests,
  pullRequests,
  queryOffsetRequests,
  recallRequests,
  receiveRequests,
  routeRequests,
  syncLiteRequests,
  telemetryCommands,
  terminationRequests,
  updateOffsetRequests,
} from '../codecs.ts'
import { readAckRequest } from '../receive/ack-codec.ts'
import { ackRefusal } from '../receive/ack-message.ts'
import { changeRefusal } from '../receive/change-invisible.ts'
import { sendTopicOf } from '../../../messaging/send/send-outline.ts'
import { publishedTopics } from '../session/client-sessions.ts'
import { METRICS_EXPORT_PATH } from '../session/metrics-export.ts'
import { type ClientStatus, statusOf } from '../../../messaging/status.ts'
import { statusReply } from '../status-reply.ts'

const PREFIX = '/apache.rocketmq.v2.MessagingService'

/** RocketMQ answers UNAUTHORIZED to failed authentication and to a missing permission alike. */
const CODES: Readonly<Record<RefusalReason, number>> = {
  unauthenticated: Code.UNAUTHORIZED,
  denied: Code.UNAUTHORIZED,
  malformed: Code.BAD_REQUEST,
  unavailable: Code.INTERNAL_SERVER_ERROR,
}

/** The rules for `Proxy.methods`, by path. */
export function messagingRules(): AccessRules {
  const rules: Readonly<Record<string, AccessRule>> = {
    QueryRoute: rule(routeRequests, ({ topic }) => [onTopic(nameOf(topic), 'Pub', 'Sub', 'Get')]),
    SendMessage: { requires: (request) => [onTopic(sendTopicOf(request), 'Pub')], refusal: sendRefusal },
    RecallMessage: rule(recallRequests, publishes),
    EndTransaction: rule(endTransactionRequests, publishes),
    QueryAssignment: rule(assignmentRequests, consumes),
    ReceiveMessage: rule(receiveRequests, consumesQueue),
    AckMessage: rule(
      { decode: readAckRequest },
      ({ topic, group }) => consumes({ topic: { name: topic }, group: { name: group } }),
      ackRefusal,
    ),
    ChangeInvisibleDuration: rule(changeRequests, consumes, changeRefusal),
    ForwardMessageToDeadLetterQueue: rule(forwardRequests, consumes),
    SyncLiteSubscription: rule(syncLiteRequests, consumes),
    PullMessage: rule(pullRequests, consumesQueue),
    UpdateOffset: rule(updateOffsetRequests, consumesQueue),
    GetOffset: rule(getOffsetRequests, ({ group, messageQueue }) => [
      onTopic(nameOf(messageQueue?.topic), 'Sub', 'Get'),
      onGroup(nameOf(group), 'Sub', 'Get'),
    ]),
    QueryOffset: rule(queryOffsetRequests, ({ messageQueue }) => [
      onTopic(nameOf(messageQueue?.topic), 'Sub', 'Get'),
    ]),
    Heartbeat: rule(heartbeatRequests, joins),
    NotifyClientTermination: rule(terminationRequests, joins),
    Telemetry: rule(telemetryCommands, ({ settings }) => (settings === undefined ? [] : announces(settings))),
  }
  return new Map<string, AccessRule>([
    ...Object.entries(rules).map(([name, one]) => [`${PREFIX}/${name}`, one] as const),
    [METRICS_EXPORT_PATH, { requires: 'user' }],
  ])
}

/** `reply` is for responses that echo the request. All others, including TelemetryCommand, need only status field 1. */
function rule<Request extends object>(
  requests: Pick<MessageCodec<Request>, 'decode'>,
  needs: (request: Request) => readonly Permission[],
  reply?: (request: Uint8Array, status: ClientStatus) => Uint8Array,
): AccessRule {
  return {
    requires: (request) => needs(requests.decode(request)),
    refusal: (refusal, request) => {
      const status = refusalStatus(refusal)
      return reply === undefined || request === undefined ? statusReply(status) : reply(request, status)
    },
  }
}

export function refusalStatus({ reason, message }: AccessRefusal): ClientStatus {
  return { code: CODES[reason], message }
}

/** A malformed send keeps the specific code that it has without access control. */
function sendRefusal(refusal: AccessRefusal, request?: Buffer): Uint8Array {
  try {
    if (refusal.reason === 'malformed' && request !== undefined) sendTopicOf(request)
  } catch (error) {
    return statusReply(statusOf(error))
  }
  return statusReply(refusalStatus(refusal))
}

type Named = Pick<Resource, 'name'> | null | undefined

export function nameOf(resource: Named): string {
  return resource?.name ?? ''
}

export function publishes({ topic }: { readonly topic?: Named }): Permission[] {
  return [onTopic(nameOf(topic), 'Pub')]
}

export function consumes({ topic, group }: { readonly topic?: Named; readonly group?: Named }): Permission[] {
  return [onTopic(nameOf(topic), 'Sub'), onGroup(nameOf(group), 'Sub')]
}

function consumesQueue(request: {
  readonly group?: Named
  readonly messageQueue: MessageQueue | null
}): Permission[] {
  return consumes({ topic: request.messageQueue?.topic, group: request.group })
}

/** A producer names no group. Its call affects only its own client id, which belongs to its user. */
function joins({ group }: { readonly group?: Named }): Permission[] {
  return nameOf(group) === '' ? [] : [onGroup(nameOf(group), 'Sub')]
}

/** Settings register a producer for transaction checks, or set a group's start position in each topic. */
function announces(settings: Settings): Permission[] {
  const { subscription } = settings
  if (subscription === undefined) return publishedTopics(settings).map((topic) => onTopic(topic, 'Pub'))
  const topics = subscription.subscriptions.map(({ topic }) => onTopic(nameOf(topic), 'Sub'))
  return [onGroup(nameOf(subscription.group), 'Sub'), ...topics]
}
