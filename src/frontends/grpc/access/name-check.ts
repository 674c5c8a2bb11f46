/** Applies the rules of MessagingService to a call whose names are known before its request, as those in a URL are. */
import type { AccessControl } from '../../../auth/access-control.ts'
import { MethodGate } from '../../../auth/method-gate.ts'
import type { Permission } from '../../../auth/permission.ts'
import { AccessRefusal } from '../../../auth/refusal.ts'
import { broken } from '../../../base/assert.ts'
import { NAME_BYTES_MAX } from '../../../base/limits.ts'
import { checkText, checkTopic } from '../../../base/text/request-rules.ts'
import type { NameCheck } from '../../../core/front-end.ts'
import { NAMESPACE_HEADER } from '../namespace/namespaces.ts'
import { checkNamespace, qualify } from '../../../messaging/namespace/qualified-name.ts'
import { statusOf } from '../../../messaging/status.ts'
import { consumes, messagingRules, publishes, refusalStatus } from './messaging-rules.ts'

export function nameCheck(control: AccessControl, isolatesNamespaces: boolean): NameCheck {
  const gates = new Map(
    [...messagingRules()].map(([path, rule]) => [path, new MethodGate(control, path, rule)]),
  )
  return (context, path, topic, group) => {
    // A member that is behind may lack a grant, so its guard waits before it decides.
    if (control.mode !== 'enforce' || control.isBehind) return undefined
    const gate = gates.get(path) ?? broken('the method belongs to MessagingService', { path })
    const caller = gate.caller(context)
    if (caller instanceof AccessRefusal || caller.isSuper) return undefined
    let needs: Permission[]
    try {
      needs = needsOf(isolatesNamespaces ? (context.metadata(NAMESPACE_HEADER) ?? '') : '', topic, group)
    } catch (error) {
      const status = statusOf(error)
      gate.refuses(context, new AccessRefusal('malformed', status.message, caller.name))
      return status
    }
    const refusal = gate.check(caller, needs)
    return refusal !== undefined && gate.refuses(context, refusal) ? refusalStatus(refusal) : undefined
  }
}

function needsOf(namespace: string, topic: string, group: string | undefined): Permission[] {
  if (namespace !== '') checkNamespace(namespace)
  const stored = (name: string): string => (namespace === '' ? name : qualify(namespace, name))
  if (group === undefined) return publishes({ topic: { name: checkTopic(stored(topic)) } })
  return consumes({
    topic: { name: stored(checkText('a topic name', topic, NAME_BYTES_MAX, 'ILLEGAL_TOPIC')) },
    group: { name: stored(checkText('a group name', group, NAME_BYTES_MAX, 'ILLEGAL_GROUP')) },
  })
}
