/** Authorizes the messaging calls that a member of another broker group forwards on a client's behalf. */
import type { AccessControl } from '../../../auth/access-control.ts'
import { MethodGate } from '../../../auth/method-gate.ts'
import { onGroup, onTopic } from '../../../auth/permission.ts'
import { AccessRefusal } from '../../../auth/refusal.ts'
import type { AccessRule } from '../../../auth/rule.ts'
import { bufferOf } from '../../../base/bytes.ts'
import { BrokerError } from '../../../base/errors.ts'
import type { ForwardedCalls } from '../../../core/forwarded-calls.ts'
import type { LeaderMethod } from '../legacy/call-head.ts'
import type { RunHere } from '../../../routing/router.ts'
import { subscriptions } from '../codecs.ts'
import { leaderCallViolation } from '../request-checks.ts'
import { CallerAccess } from './caller-access.ts'
import { messagingRules } from './messaging-rules.ts'

const PREFIX = '/apache.rocketmq.v2.MessagingService/'

/** The client method whose rule applies. `null` marks a member's report on a call that was authorized before. */
const CLIENT_METHODS: Readonly<Record<Exclude<LeaderMethod, 'sendEach'>, string | null>> = {
  sendMessage: 'SendMessage',
  receiveMessage: 'ReceiveMessage',
  awaitMessages: 'ReceiveMessage',
  ackMessage: 'AckMessage',
  changeInvisible: 'ChangeInvisibleDuration',
  queryRoute: 'QueryRoute',
  queryAssignment: 'QueryAssignment',
  heartbeat: 'Heartbeat',
  notifyTermination: 'NotifyClientTermination',
  endTransaction: 'EndTransaction',
  recallMessage: 'RecallMessage',
  pullMessage: 'PullMessage',
  updateOffset: 'UpdateOffset',
  getOffset: 'GetOffset',
  queryOffset: 'QueryOffset',
  forwardDead: 'ForwardMessageToDeadLetterQueue',
  syncLite: 'SyncLiteSubscription',
  contact: 'Telemetry',
  release: null,
  clientSeen: null,
  handedOver: null,
}

/** The request of `contact` is only the subscription of a telemetry command. */
const CONTACT_RULE: AccessRule = {
  requires: (request) => {
    const { group, subscriptions: entries } = subscriptions.decode(request)
    return [
      onGroup(group?.name ?? '', 'Sub'),
      ...entries.map(({ topic }) => onTopic(topic?.name ?? '', 'Sub')),
    ]
  },
}

/** Runs an authorized call from a member of the broker group `from`. */
type RunForwarded = (...call: [...Parameters<RunHere>, from: string]) => ReturnType<RunHere>

/** Throws a refusal instead of encoding it: only the forwarding member knows if an earlier attempt took effect. */
export function serveForwarded(
  forwarded: ForwardedCalls,
  control: AccessControl,
  runHere: RunForwarded,
): void {
  const access = new CallerAccess(control)
  const gates = gatesOf(control)
  const refuse = (refusal: AccessRefusal): Promise<never> => Promise.reject(forwarded.errorOf(refusal))
  forwarded.serveClientCalls((group, caller, head, request, signal) => {
    // The rule and the quotas of a send look only at its first topic.
    if (head.method === 'sendEach')
      return Promise.reject(new BrokerError('FORBIDDEN', 'sendEach is served only within a broker group'))
    const gate = control.mode === 'off' ? undefined : gates.get(head.method)
    if (gate === undefined) return runHere(head, request, signal, group)
    const context = forwarded.contextOf(group, caller, signal)
    const principal = gate.caller(context)
    if (principal instanceof AccessRefusal) {
      return gate.refuses(context, principal) ? refuse(principal) : runHere(head, request, signal, group)
    }
    const violation = leaderCallViolation(head.method, request)
    if (violation !== undefined) return Promise.reject(violation)
    const refusal = gate.check(principal, gate.needs(principal, bufferOf(request)))
    if (refusal !== undefined && gate.refuses(context, refusal)) return refuse(refusal)
    const { clientId, language, clientVersion, userAgent } = head
    const client = { clientId, language, clientVersion, userAgent, principal }
    return runHere(access.confine(head, client, request), request, signal, group)
  })
}

function gatesOf(control: AccessControl): ReadonlyMap<string, MethodGate> {
  const gates = new Map<string, MethodGate>()
  const rules = messagingRules()
  for (const [method, name] of Object.entries(CLIENT_METHODS)) {
    if (name === null) continue
    const rule = method === 'contact' ? CONTACT_RULE : rules.get(PREFIX + name)
    gates.set(method, new MethodGate(control, PREFIX + name, rule))
  }
  return gates
}
