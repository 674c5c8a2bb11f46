/** The access rules of MessagingService. The messaging service authorizes every method that is one of its operations. */
import { onGroup, onTopic, type Permission } from '../../../auth/permission.ts'
import type { AccessRule, AccessRules } from '../../../auth/rule.ts'
import { accessErrorOf, MESSAGING_PATH } from '../../../messaging/access.ts'
import { OPERATIONS } from '../../../messaging/operations.ts'
import { statusOf } from '../../../messaging/status.ts'
import type { Settings } from '../../../rpc/generated/apache-definition.ts'
import { contactOf } from '../calls/client-calls.ts'
import { telemetryCommands } from '../codecs.ts'
import { publishedTopics } from '../session/client-sessions.ts'
import { METRICS_EXPORT_PATH } from '../session/metrics-export.ts'
import { statusReply } from '../status-reply.ts'

/** The rules for `Proxy.methods`, by path. */
export function messagingRules(): AccessRules {
  const telemetry: AccessRule = {
    requires: (request) => announces(telemetryCommands.decode(request).settings),
    refusal: (refusal) => statusReply(statusOf(accessErrorOf(refusal))),
  }
  return new Map<string, AccessRule>([
    ...OPERATIONS.flatMap(({ method }) =>
      method ? [[MESSAGING_PATH + method, { requires: 'operation' }] as const] : [],
    ),
    [`${MESSAGING_PATH}Telemetry`, telemetry],
    [METRICS_EXPORT_PATH, { requires: 'user' }],
  ])
}

/** Settings register a producer for transaction checks, or set a group's start position in each topic. */
function announces(settings: Settings | undefined): Permission[] {
  if (settings === undefined) return []
  if (settings.subscription === undefined)
    return publishedTopics(settings).map((topic) => onTopic(topic, 'Pub'))
  const { group, topics } = contactOf(settings.subscription)
  return [onGroup(group, 'Sub'), ...topics.map((topic) => onTopic(topic, 'Sub'))]
}
