/**
 * The gRPC front end: serves every method of apache.rocketmq.v2.MessagingService on one member. It needs no prior
 * contact with a client, because all required state comes from the request, the group and the log.
 */
import type { AccessControl } from '../../auth/access-control.ts'
import { RECEIVERS_PARKED_MAX, REQUEST_BYTES_WAITING_MAX, REQUESTS_WAITING_MAX } from '../../base/limits.ts'
import { broken } from '../../base/assert.ts'
import { bufferPool } from '../../base/memory/buffer-pool.ts'
import type { Logger } from '../../base/ports.ts'
import type { WriteQuotas } from '../../core/quotas/quotas.ts'
import { BACKUP_HEADER } from '../../rpc/backup-header.ts'
import type {
  CallContext,
  Method,
  NotTakenReply,
  ServerStreamMethod,
  UnaryMethod,
} from '../../rpc/service.ts'
import { readsLite } from '../../broker/api/catalog.ts'
import type { ConsumerGroupPeers } from '../../broker/api/delivery.ts'
import { MULTI_TOPIC_SENDS_LEVEL } from '../../broker/machine/levels.ts'
import { Admission } from '../../routing/admission.ts'
import type { CallHead, LeaderMethod } from './legacy/call-head.ts'
import { CallerAccess } from './access/caller-access.ts'
import { type Caller, headOf } from './caller.ts'
import type { ClientCommands } from './session/client-commands.ts'
import type { ClientSessions } from './session/client-sessions.ts'
import type { Cluster } from '../../routing/cluster.ts'
import { clusterRoute } from './cluster-route.ts'
import { handlesRequest } from './receive/ack-codec.ts'
import { subscriptions } from './codecs.ts'
import { routeProducerCall } from './send/producer-routing.ts'
import { SendOrder } from '../../messaging/send/send-order.ts'
import { DeliveryReports } from '../../messaging/consume/delivery-reports.ts'
import { refusalReply, runLeaderCall } from './legacy/old-followers.ts'
import type { LeaderContext } from '../../messaging/leader-context.ts'
import { metricsExportMethod } from './session/metrics-export.ts'
import { ParkedPolls } from './receive/parked-polls.ts'
import { Deadline, dueMonoOf } from '../../routing/deadline.ts'
import { pullMethod } from './receive/pull.ts'
import { ClusterConsumers } from '../../messaging/groups/cluster-consumers.ts'
import { routeConsumerCall } from './receive/consumer-routing.ts'
import { assignmentHere, clusterAssignment } from './query-assignment.ts'
import { routeHere } from './query-route.ts'
import { receiveMethod } from './receive/receive.ts'
import { NO_REQUEST_KEY, RequestKeys } from '../../routing/request-keys.ts'
import { type ClusterAccess, GroupRouters } from '../../messaging/groups/group-paths.ts'
import { routeSend } from '../../messaging/groups/send-routing.ts'
import { type RoutedCall, Router } from '../../routing/router.ts'
import { SendCombiner } from '../../messaging/send/send-combiner.ts'
import { messageGroupsOf, SEND_FORMAT } from './send/send-format.ts'
import { writeOf } from './send/send-quotas.ts'
import { sendTargetOf } from '../../messaging/send/send-target.ts'
import { Heartbeats } from '../../messaging/clients/heartbeats.ts'
import { notTaken, statusOf } from '../../messaging/status.ts'
import { OK_REPLY, statusReply } from './status-reply.ts'
import { Tasks } from '../../messaging/tasks.ts'
import { Telemetry } from './session/telemetry.ts'
import { isRetryable } from '../../routing/retry.ts'
import type { WaitingReceives } from '../../rpc/limits/waiting-receives.ts'
import { receiveCharger } from './access/receive-shares.ts'

const PREFIX = '/apache.rocketmq.v2.MessagingService'
/** The timeout of background calls to the leader, for which no client waits. */
const BACKGROUND_MS = 30_000
const BACKGROUND_CALLS_MAX = 10_000
/** How long a stopping member waits for the responses to its ended polls, and for the release of their claims. */
const RELEASE_MS_MAX = 2_000
const NOTHING = new Uint8Array(0)
/** The caller of calls that the member itself originates. */
const INTERNAL_CALLER: Caller = { clientId: '', language: '', clientVersion: '', userAgent: '' }
const refuseUntaken: NotTakenReply = (reason, message) => statusReply(notTaken(reason, message))

/** The limits default to those of `base/limits.ts`. Only tests override them. */
export interface ProxyOptions {
  readonly cluster: Cluster
  /** This member's context, used while it is the leader and to answer from local state. */
  readonly context: LeaderContext
  readonly logger: Logger
  /** Must be the instance that guards `methods` with `messagingRules`. */
  readonly access?: AccessControl
  /** The other broker groups. Without it, the proxy serves only the local group. */
  readonly groups?: ClusterAccess
  readonly consumerGroupPeers?: ConsumerGroupPeers | undefined
  readonly quotas?: WriteQuotas
  readonly waitingReceives?: WaitingReceives
  readonly requestsMax?: number
  readonly requestBytesMax?: number
  readonly receiversMax?: number
}

/** Answers from local state, or returns `undefined` if only the leader can answer. Throws `Refusal`. */
type AnswerHere = (context: LeaderContext, request: Uint8Array) => Uint8Array | undefined

interface UnaryOptions {
  /** Tried before the leader is asked. */
  readonly answerHere?: AnswerHere
  /** The response when no leader is reachable in time. Default: a refusal. */
  readonly unreached?: Uint8Array
}

/** One for each member. Its creator closes it after closing the server that calls its methods. */
export class Proxy {
  /** For the server of `src/rpc`. */
  readonly methods: readonly Method[]
  readonly #options: ProxyOptions
  readonly #access: CallerAccess
  readonly #router: Router
  readonly #groups: GroupRouters | undefined
  readonly #consumers: ClusterConsumers | undefined
  readonly #telemetry: Telemetry
  readonly #heartbeats: Heartbeats
  readonly #tasks: Tasks
  readonly #handedOver: DeliveryReports
  readonly #requestKeys = new RequestKeys()
  readonly #sends = new SendOrder(SEND_FORMAT)
  readonly #combiners = new WeakMap<Router, SendCombiner>()
  readonly #calls: Admission
  readonly #receives: Admission
  readonly #parked: ParkedPolls
  /** The deadlines of the background calls in progress. */
  readonly #pendingNotifications = new Set<Deadline>()
  readonly #background = new Admission(BACKGROUND_CALLS_MAX, REQUEST_BYTES_WAITING_MAX)
  readonly #releases = new Admission(BACKGROUND_CALLS_MAX, REQUEST_BYTES_WAITING_MAX)
  readonly #receiveLegs = new Admission(Number.POSITIVE_INFINITY, Number.POSITIVE_INFINITY)
  #isClosed = false

  constructor(options: ProxyOptions) {
    const { cluster, context, logger } = options
    this.#options = options
    this.#access = new CallerAccess(options.access, options.groups?.links)
    this.#tasks = new Tasks(logger)
    this.#parked = new ParkedPolls()
    this.#calls = new Admission(
      options.requestsMax ?? REQUESTS_WAITING_MAX,
      options.requestBytesMax ?? REQUEST_BYTES_WAITING_MAX,
    )
    this.#receives = new Admission(options.receiversMax ?? RECEIVERS_PARKED_MAX, REQUEST_BYTES_WAITING_MAX)
    this.#router = new Router({
      cluster,
      clock: context.clock,
      runHere: (head, request, signal) => runLeaderCall(context, head, request, signal),
    })
    this.#groups = options.groups && new GroupRouters(options.groups, this.#router, context.clock)
    this.#consumers =
      this.#groups && new ClusterConsumers(this.#groups, context.clock, options.consumerGroupPeers)
    this.#heartbeats = new Heartbeats(context.clock, (caller) => {
      this.#notifyLeader(headOf(caller, 'clientSeen', this.#requestKeys.next()), NOTHING)
    })
    this.#handedOver = new DeliveryReports(context.clock, (handles) => {
      const head = headOf(INTERNAL_CALLER, 'handedOver', this.#requestKeys.next())
      this.#notifyLeader(head, handlesRequest(handles))
    })
    this.#telemetry = new Telemetry({
      access: this.#access,
      clock: context.clock,
      storeHost: context.storeHost,
      group: (name) => context.view.group(name),
      remote: () => this.#cluster(),
      readsLite: (name) => readsLite(context.view, name),
      seen: (caller) => this.#heartbeats.seen(caller),
      announced: (caller, subscription) => {
        const head = headOf(caller, 'contact', this.#requestKeys.next())
        const request = subscriptions.encode(subscription)
        this.#notifyLeader(this.#access.confine(head, caller, request), request)
      },
    })
    this.methods = this.#methods()
  }

  /** The current load, for metrics and tests. */
  get load(): { readonly calls: number; readonly receives: number; readonly telemetrySessions: number } {
    return {
      calls: this.#calls.count,
      receives: this.#receives.count,
      telemetrySessions: this.#telemetry.sessions.count,
    }
  }

  /** The routers of all broker groups; `undefined` until the group joins a cluster. */
  get joined(): GroupRouters | undefined {
    return this.#groups?.isJoined === true ? this.#groups : undefined
  }

  /** The clients with a telemetry stream on this member. */
  get sessions(): ClientSessions {
    return this.#telemetry.sessions
  }

  /** The commands that can be sent to those clients. */
  get commands(): ClientCommands {
    return this.#telemetry.commands
  }

  /** Pushes new settings to the clients that a change of topics or groups affects. */
  catalogChanged(): void {
    this.#telemetry.groupsChanged()
  }

  /** Releases, in the background, claims of this broker group that a receive could not pass to its client. */
  release(head: CallHead, handles: readonly string[]): void {
    const request = handlesRequest(handles)
    const requestKey = this.#requestKeys.next()
    this.#notifyLeader({ ...head, method: 'release', requestKey }, request, this.#options.context.brokerName)
  }

  /** Ends all waiting long polls without messages. Called on shutdown. */
  endPolls(): void {
    this.#parked.end()
  }

  /** Releases the claims that reached no client, cancels the other background calls and waits until they have ended. */
  async close(): Promise<void> {
    this.#handedOver.flush()
    await this.#releaseClaims()
    this.#isClosed = true
    for (const deadline of this.#pendingNotifications) deadline.abandon()
    await this.#tasks.idle()
  }

  /** The leader may have claimed messages for a poll that `endPolls` ended. They would stay invisible until they expire. */
  async #releaseClaims(): Promise<void> {
    const { clock } = this.#options.context
    const deadline = new Deadline(clock, clock.mono() + RELEASE_MS_MAX)
    // An ended receive is counted until its late response has started the release.
    const released = Promise.all([this.#receives.idle(), this.#receiveLegs.idle()]).then(() =>
      this.#releases.idle(),
    )
    await deadline.wait(released).catch(() => undefined)
    deadline.close()
  }

  #methods(): readonly Method[] {
    const unary = (name: string, handle: UnaryMethod): Method => ({
      type: 'unary',
      path: `${PREFIX}/${name}`,
      handle,
      notTaken: refuseUntaken,
    })
    const stream = (name: string, handle: ServerStreamMethod): Method => ({
      type: 'serverStream',
      path: `${PREFIX}/${name}`,
      handle,
      notTaken: refuseUntaken,
    })
    return [
      unary('SendMessage', this.#atLeader('sendMessage')),
      unary('AckMessage', this.#atLeader('ackMessage')),
      unary('ChangeInvisibleDuration', this.#atLeader('changeInvisible')),
      unary('RecallMessage', this.#atLeader('recallMessage')),
      unary('EndTransaction', this.#atLeader('endTransaction')),
      unary('QueryRoute', this.#queryRoute()),
      unary('QueryAssignment', this.#atLeader('queryAssignment', { answerHere: assignmentHere })),
      unary('ForwardMessageToDeadLetterQueue', this.#atLeader('forwardDead')),
      unary('UpdateOffset', this.#atLeader('updateOffset')),
      unary('GetOffset', this.#atLeader('getOffset')),
      unary('QueryOffset', this.#atLeader('queryOffset')),
      unary('SyncLiteSubscription', this.#atLeader('syncLite')),
      // An error here helps no client, and some clients abandon a member that returns one.
      unary('Heartbeat', this.#atLeader('heartbeat', { unreached: OK_REPLY })),
      unary('NotifyClientTermination', this.#atLeader('notifyTermination', { unreached: OK_REPLY })),
      stream('ReceiveMessage', this.#receive()),
      stream('PullMessage', this.#pull()),
      { type: 'bidi', path: `${PREFIX}/Telemetry`, handle: this.#telemetry.handle },
      metricsExportMethod(),
    ]
  }

  #receive(): ServerStreamMethod {
    return receiveMethod({
      cluster: () => this.#cluster(),
      access: this.#access,
      router: this.#router,
      clock: this.#options.context.clock,
      admission: this.#receives,
      legs: this.#receiveLegs,
      charge: receiveCharger(this.#options.waitingReceives, this.#options.access),
      requestKeys: this.#requestKeys,
      parked: this.#parked,
      release: (head, request, brokerGroup) => this.#notifyLeader(head, request, brokerGroup),
      handedOver: (handles) => this.#handedOver.add(handles),
    })
  }

  #pull(): ServerStreamMethod {
    const charge = receiveCharger(this.#options.waitingReceives, this.#options.access)
    return pullMethod({
      access: this.#access,
      router: { call: (call) => charge(call.head, call.request, () => this.#route(call)) },
      clock: this.#options.context.clock,
      admission: this.#receives,
      requestKeys: this.#requestKeys,
      parked: this.#parked,
    })
  }

  /** Serves a unary call through the leader. It is one async function, because each further one costs every send. */
  #atLeader(method: LeaderMethod, { answerHere, unreached }: UnaryOptions = {}): UnaryMethod {
    const { clock } = this.#options.context
    const isSend = method === 'sendMessage'
    const quotas = isSend ? this.#options.quotas : undefined
    return async (context, request) => {
      let deadline: Deadline | undefined
      try {
        const caller = this.#access.identify(context)
        context.onAuthorized?.(caller, request)
        if (method === 'heartbeat') this.#recordHeartbeat(caller)
        const localReply = answerHere && this.#replyHere(answerHere, caller, request)
        if (localReply !== undefined) return localReply
        if (quotas?.isAnySet === true) {
          const exceeded = quotas.tryAdmit(writeOf(request, caller.principal?.name, context.connection))
          if (exceeded !== undefined) {
            await quotas.pacer.delay(request.length, context.deadlineMono)
            return this.#refusal(method, request, exceeded)
          }
        }
        const requestKey = isSend ? NO_REQUEST_KEY : this.#requestKeys.next()
        const head = this.#access.confine(headOf(caller, method, requestKey), caller, request)
        deadline = new Deadline(clock, dueMonoOf(context.deadlineMono, clock.mono()), undefined, 'lazy')
        const groups = isSend ? messageGroupsOf(request, caller.clientId) : []
        if (groups.length > 0) return await this.#inOrder(groups, head, request, deadline)
        // The transport joins a multi-frame request in pooled memory. An answered send has been copied into the log.
        const isRecycled = isSend && this.joined === undefined
        if (isRecycled) bufferPool.hold(request)
        const isBackup = this.joined !== undefined && context.metadata(BACKUP_HEADER) !== undefined
        const reply = firstOf(await this.#ask(head, request, deadline, isBackup))
        if (isRecycled) bufferPool.release(request)
        return reply
      } catch (error) {
        if (unreached !== undefined && isRetryable(error)) return unreached
        return this.#refusal(method, request, error)
      } finally {
        deadline?.close()
      }
    }
  }

  #queryRoute(): UnaryMethod {
    const alone = this.#atLeader('queryRoute', { answerHere: routeHere })
    return (context, request) => {
      const groups = this.joined
      return groups === undefined ? alone(context, request) : this.#clusterRoute(groups, context, request)
    }
  }

  async #clusterRoute(groups: GroupRouters, call: CallContext, request: Uint8Array): Promise<Uint8Array> {
    const { context } = this.#options
    const deadline = new Deadline(context.clock, dueMonoOf(call.deadlineMono, context.clock.mono()))
    try {
      const caller = this.#access.identify(call)
      const head = this.#access.confine(
        headOf(caller, 'queryRoute', this.#requestKeys.next()),
        caller,
        request,
      )
      this.#heartbeats.seen(caller)
      const how = { admission: this.#calls, reserveMs: 0, repeatable: true, abortable: false }
      return await clusterRoute(groups, context, { head, request, deadline, ...how })
    } catch (error) {
      return this.#refusal('queryRoute', request, error)
    } finally {
      deadline.close()
    }
  }

  #replyHere(answer: AnswerHere, caller: Caller, request: Uint8Array): Uint8Array | undefined {
    const reply = this.joined ? undefined : answer(this.#options.context, request)
    if (reply !== undefined) this.#heartbeats.seen(caller)
    return reply
  }

  #ask(
    head: CallHead,
    request: Uint8Array,
    deadline: Deadline,
    isBackup = false,
  ): Promise<readonly Uint8Array[]> {
    const admission = this.#calls
    return this.#route(
      { head, request, deadline, admission, reserveMs: 0, repeatable: true, abortable: false },
      isBackup,
    )
  }

  /** Sends after the earlier sends of the same message groups. Waiting sends count against the admission limits. */
  async #inOrder(
    groups: readonly string[],
    head: CallHead,
    request: Uint8Array,
    deadline: Deadline,
  ): Promise<Uint8Array> {
    const bytes = request.byteLength
    let isWaiting = true
    const leave = (): void => {
      if (isWaiting) this.#calls.leave(bytes)
      isWaiting = false
    }
    this.#calls.enter(bytes)
    try {
      const start = async (all: Uint8Array): Promise<Uint8Array> => {
        leave()
        return firstOf(await this.#ask(head, all, deadline))
      }
      return await this.#sends.run(groups, request, deadline, start, this.joined === undefined)
    } finally {
      leave()
    }
  }

  #cluster(): ClusterConsumers | undefined {
    return this.joined && this.#consumers
  }

  /** Routes a call to the leader of each broker group that it concerns. */
  #route(call: RoutedCall, isBackup = false): Promise<readonly Uint8Array[]> {
    const { joined } = this
    const cluster = this.#consumers
    if (call.head.method === 'sendMessage') {
      if (joined === undefined) return this.#combinerOf(this.#router).call(call)
      const target = sendTargetOf(call.request)
      return routeSend(joined, isBackup ? { ...target, isBackup } : target, call, (group) =>
        this.#combinerOf(joined.routerOf(group)),
      )
    }
    if (joined === undefined || cluster === undefined) return this.#router.call(call)
    if (call.head.method === 'queryAssignment') return clusterAssignment(cluster, this.#options.context, call)
    return routeConsumerCall(cluster, call) ?? routeProducerCall(joined, call)
  }

  #combinerOf(router: Router): SendCombiner {
    let combiner = this.#combiners.get(router)
    if (combiner === undefined) {
      // The leader of another group checks access and quotas for one topic in each call.
      combiner = new SendCombiner(
        SEND_FORMAT,
        router,
        () => router === this.#router && this.#options.context.view.level >= MULTI_TOPIC_SENDS_LEVEL,
      )
      this.#combiners.set(router, combiner)
    }
    return combiner
  }

  /** Rejects if the group has left the cluster. */
  async #routeTo(brokerGroup: string, call: RoutedCall): Promise<readonly Uint8Array[]> {
    return (this.#groups?.routerOf(brokerGroup) ?? this.#router).call(call)
  }

  #recordHeartbeat({ clientId }: Caller): void {
    this.#telemetry.sessions.heard(clientId, this.#options.context.clock.mono())
  }

  #refusal(method: LeaderMethod, request: Uint8Array, error: unknown): Uint8Array {
    return firstOf(refusalReply(method, request, statusOf(error), this.#options.context.clock.wall()))
  }

  /** Sends a background call to the leader of `brokerGroup`, or of each group that it concerns. No client waits for it. */
  #notifyLeader(head: CallHead, request: Uint8Array, brokerGroup?: string): void {
    if (this.#isClosed) return
    const { clock } = this.#options.context
    const deadline = new Deadline(clock, clock.mono() + BACKGROUND_MS)
    this.#pendingNotifications.add(deadline)
    const admission = head.method === 'release' ? this.#releases : this.#background
    const call = { head, request, deadline, admission, reserveMs: 0, repeatable: true, abortable: false }
    const notified = (
      brokerGroup === undefined ? this.#route(call) : this.#routeTo(brokerGroup, call)
    ).finally(() => {
      deadline.close()
      this.#pendingNotifications.delete(deadline)
    })
    this.#tasks.add(notified, 'could not notify the leader')
  }
}

/** A unary call has one response message. */
function firstOf(messages: readonly Uint8Array[]): Uint8Array {
  return messages[0] ?? broken('the leader returns one message for a unary call')
}
