/**
 * Runs the calls that a member forwards on a caller's behalf. The caller is authenticated, authorized and audited here
 * under this group's `auth.mode`, users and policies, whatever the forwarding member decided.
 */
import type { AccessControl } from '../auth/access-control.ts'
import { MethodGate } from '../auth/method-gate.ts'
import { onGroup, onTopic } from '../auth/permission.ts'
import { AccessRefusal } from '../auth/refusal.ts'
import type { AccessRule } from '../auth/rule.ts'
import { BrokerError } from '../base/errors.ts'
import type { Signal } from '../base/signal.ts'
import { CallerAccess } from '../proxy/access/caller-access.ts'
import { messagingRules } from '../proxy/access/messaging-rules.ts'
import { subscriptions } from '../proxy/codecs.ts'
import { leaderCallViolation } from '../proxy/request-checks.ts'
import type { CallHead, LeaderMethod } from '../routing/call-head.ts'
import type { WireCaller } from '../routing/groups/link-codec.ts'
import type { LinkServices } from '../routing/groups/link-server.ts'
import { METHOD_MS_MAX } from '../routing/groups/links.ts'
import type { RunHere } from '../routing/router.ts'
import { type CallContext, GrpcFailure, type Method, type UnaryMethod } from '../rpc/service.ts'
import { brokerErrorOf } from '../rpc/status.ts'

const PREFIX = '/apache.rocketmq.v2.MessagingService/'

/** The client method whose rule applies. `null` marks a member's report on a call that was authorized before. */
const CLIENT_METHODS: Readonly<Record<LeaderMethod, string | null>> = {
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

export class ForwardedCalls implements LinkServices {
  readonly #ownGroup: string
  readonly #control: AccessControl
  readonly #access: CallerAccess
  readonly #runHere: RunHere
  readonly #gates = new Map<string, MethodGate>()
  #methods: ReadonlyMap<string, UnaryMethod> | undefined

  constructor(ownGroup: string, control: AccessControl, runHere: RunHere) {
    this.#ownGroup = ownGroup
    this.#control = control
    this.#access = new CallerAccess(control)
    this.#runHere = runHere
    const rules = messagingRules()
    for (const [method, name] of Object.entries(CLIENT_METHODS)) {
      if (name === null) continue
      const rule = method === 'contact' ? CONTACT_RULE : rules.get(PREFIX + name)
      this.#gates.set(method, new MethodGate(control, PREFIX + name, rule))
    }
  }

  /** Sets the methods that `methodCall` dispatches to. They must already be wrapped by `guard`. */
  serve(guarded: readonly Method[]): void {
    this.#methods = new Map(guarded.flatMap((one) => (one.type === 'unary' ? [[one.path, one.handle]] : [])))
  }

  /** Throws a refusal instead of encoding it: only the forwarding member knows if an earlier attempt took effect. */
  clientCall(
    group: string,
    caller: WireCaller,
    head: CallHead,
    request: Uint8Array,
    signal: Signal,
  ): Promise<readonly Uint8Array[]> {
    const gate = this.#control.mode === 'off' ? undefined : this.#gates.get(head.method)
    if (gate === undefined) return this.#runHere(head, request, signal)
    const context = this.#contextOf(group, caller, signal)
    const principal = gate.caller(context)
    if (principal instanceof AccessRefusal) {
      return gate.refuses(context, principal) ? this.#refuse(principal) : this.#runHere(head, request, signal)
    }
    const violation = leaderCallViolation(head.method, request)
    if (violation !== undefined) return Promise.reject(violation)
    const refusal = gate.check(principal, gate.needs(principal, bufferOf(request)))
    if (refusal !== undefined && gate.refuses(context, refusal)) return this.#refuse(refusal)
    const { clientId, language, clientVersion, userAgent } = head
    const client = { clientId, language, clientVersion, userAgent, principal }
    return this.#runHere(this.#access.confine(head, client, request), request, signal)
  }

  async methodCall(
    group: string,
    caller: WireCaller,
    path: string,
    request: Uint8Array,
    signal: Signal,
  ): Promise<Uint8Array> {
    if (this.#methods === undefined) throw new BrokerError('NO_LEADER', 'this member is still starting')
    // Messaging calls must use `clientCall`, because the client port's methods would route the request again.
    const handle = path.startsWith(PREFIX) ? undefined : this.#methods.get(path)
    if (handle === undefined) {
      throw new BrokerError(
        'NOT_IMPLEMENTED',
        `broker group "${this.#ownGroup}" does not serve ${path} to other members`,
      )
    }
    try {
      return await handle(this.#contextOf(group, caller, signal), bufferOf(request))
    } catch (error) {
      if (!(error instanceof GrpcFailure)) throw error
      throw brokerErrorOf(error.code, error.message, (name) => error.metadata[name], error)
    }
  }

  /** Members of the same group trust each other, even during a rolling change of `auth.mode`. */
  authorizeMember(group: string, caller: WireCaller, kind: number): void {
    const control = this.#control
    if (control.mode !== 'enforce' || group === this.#ownGroup) return
    const principal = control.recognize({ group, ...caller })
    const refusal = principal instanceof AccessRefusal ? principal : control.authorize(principal, 'superUser')
    if (refusal === undefined) return
    control.audit.refused(
      { address: caller.address, method: `cluster call ${kind}`, via: group },
      refusal,
      true,
    )
    throw this.#errorOf(refusal)
  }

  #refuse(refusal: AccessRefusal): Promise<never> {
    return Promise.reject(this.#errorOf(refusal))
  }

  #errorOf({ reason, message }: AccessRefusal): BrokerError {
    const code = reason === 'unavailable' ? 'NO_LEADER' : reason === 'malformed' ? 'BAD_REQUEST' : 'FORBIDDEN'
    return new BrokerError(code, `broker group "${this.#ownGroup}" refuses the call: ${message}`)
  }

  #contextOf(group: string, { user, address, proof }: WireCaller, signal: Signal): CallContext {
    return {
      metadata: noMetadata,
      peer: `[${address}]:0`,
      localAddress: '',
      deadlineMono: this.#control.clock.mono() + METHOD_MS_MAX,
      signal,
      forwarded: { group, user, address, proof },
    }
  }
}

function noMetadata(): undefined {
  return undefined
}

function bufferOf(bytes: Uint8Array): Buffer {
  return Buffer.from(bytes.buffer, bytes.byteOffset, bytes.byteLength)
}
