/**
 * The gRPC front end: serves every method of apache.rocketmq.v2.MessagingService on one member. A method decodes its request,
 * calls the messaging service and encodes the result. It needs no prior contact with a client.
 */
import type { AccessControl } from '../../auth/access-control.ts'
import { NAME_BYTES_MAX } from '../../base/limits.ts'
import { bufferPool } from '../../base/memory/buffer-pool.ts'
import { emptyList } from '../../base/memory/empty-list.ts'
import type { Clock } from '../../base/ports.ts'
import { readsLite } from '../../broker/api/catalog.ts'
import type { MachineView } from '../../broker/api/state.ts'
import type { EndRequest, ReceiptChange } from '../../core/worker-table.ts'
import { MESSAGING_PATH, AccessError } from '../../messaging/access.ts'
import type { Client, Names } from '../../messaging/caller.ts'
import { CONTACT, FILTERED_CONTACT } from '../../messaging/clients/client-life.ts'
import { PULL } from '../../messaging/consume/pull.ts'
import { handlesOf } from '../../messaging/consume/receive-request.ts'
import { RECEIVE, RECEIVE_FOR_HANDLERS } from '../../messaging/consume/receive.ts'
import { PortCaller } from '../../messaging/port-caller.ts'
import { SEND } from '../../messaging/send/send.ts'
import type { Messaging } from '../../messaging/service.ts'
import { notTaken, statusOf } from '../../messaging/status.ts'
import { BACKUP_HEADER } from '../../rpc/backup-header.ts'
import { durationMs } from '../../rpc/durations.ts'
import type { CallContext, Method, NotTakenReply, StreamReply } from '../../rpc/service.ts'
import { CallerAccess } from './access/caller-access.ts'
import { clientIdOf, clientOfSession, isOwnClient } from './caller.ts'
import type { CallCodec } from './calls/call-codec.ts'
import { contactOf, HEARTBEAT_CODEC, SYNC_LITE_CODEC, TERMINATION_CODEC } from './calls/client-calls.ts'
import {
  freeHandlersOf,
  pulledItems,
  pullOf,
  receivedItems,
  receiveOf,
  receiveRefusal,
} from './calls/delivery-calls.ts'
import { GET_OFFSET_CODEC, QUERY_OFFSET_CODEC, UPDATE_OFFSET_CODEC } from './calls/offset-calls.ts'
import { END_TRANSACTION_CODEC, RECALL_CODEC, sendResponse } from './calls/producer-calls.ts'
import { ACK_CODEC, CHANGE_CODEC, DEAD_LETTER_CODEC } from './calls/receipt-calls.ts'
import { type Advertised, assignmentCodec, routeCodec } from './calls/route-calls.ts'
import { pullRequests, receiveRequests, subscriptions } from './codecs.ts'
import { type NamespacedHandler, streamInNamespace, unaryInNamespace } from './namespace/namespaces.ts'
import { pollingMs } from './receive/polling.ts'
import type { ClientCommands } from './session/client-commands.ts'
import type { ClientSessions } from './session/client-sessions.ts'
import { metricsExportMethod } from './session/metrics-export.ts'
import { counted, StreamlessConsumers } from './session/streamless-consumers.ts'
import { Telemetry } from './session/telemetry.ts'
import { statusReply } from './status-reply.ts'

const refuseUntaken: NotTakenReply = (reason, message) => statusReply(notTaken(reason, message))

export interface ProxyOptions {
  readonly messaging: Messaging
  readonly view: MachineView
  readonly clock: Clock
  /** The id that client lists show for this member. */
  readonly memberId: number
  /** This member's client address, as `host:port`. */
  readonly storeHost: string
  readonly advertised: Advertised
  /** The body limit that producers are told. Absent means the default. */
  readonly bodyLimits?: { readonly bodyBytesMax: number } | undefined
  readonly access?: AccessControl
}

/** Rule: a call has at most one of these. */
interface CallHooks<Request> {
  readonly onAuthorized?: (client: Client, names: Names) => void
  /** For a call that shows a consumer: the effect on the messages that the consumer holds. */
  readonly heldChange?: (request: Request) => ReceiptChange
}

/** One for each member. */
export class Proxy {
  /** For the server of `src/rpc`. */
  readonly methods: readonly Method[]
  readonly streamless: StreamlessConsumers
  readonly #options: ProxyOptions
  readonly #telemetry: Telemetry

  constructor(options: ProxyOptions) {
    const { messaging, view, clock, storeHost, advertised } = options
    this.#options = options
    this.streamless = new StreamlessConsumers(options.memberId, clock)
    this.#telemetry = new Telemetry({
      access: new CallerAccess(options.access),
      clock,
      storeHost,
      bodyLimits: options.bodyLimits,
      group: (name) => view.group(name),
      remote: () => messaging.cluster,
      readsLite: (name) => readsLite(view, name),
      seen: (caller) => messaging.seen(clientOfSession(caller)),
      announced: (caller, subscription, context) => {
        const client = clientOfSession(caller)
        if (!client.hasSession) this.streamless.announced(context, client, subscription)
        const contact = contactOf(subscription)
        const options = { bytes: subscriptions.encode(subscription).byteLength }
        const hasFilter = contact.filters.some(({ expression }) => expression !== '' && expression !== '*')
        if (hasFilter) messaging.notify(FILTERED_CONTACT, client, contact, options)
        else messaging.notify(CONTACT, client, contact, options)
      },
    })
    this.methods = [
      this.#unary(SEND, this.#send),
      this.#served(ACK_CODEC, { heldChange: ({ handles }) => counted(-handles.length) }),
      this.#served(CHANGE_CODEC, { heldChange: ({ invisibleMs }) => counted(0, invisibleMs) }),
      this.#served(RECALL_CODEC),
      this.#served(END_TRANSACTION_CODEC, {
        onAuthorized: ({ clientId }, { topic = '' }) => {
          if (topic.length <= NAME_BYTES_MAX) this.sessions.addProducer(clientId, topic)
        },
      }),
      this.#served(routeCodec(advertised)),
      this.#served(assignmentCodec(advertised)),
      this.#served(DEAD_LETTER_CODEC, { heldChange: () => counted(-1) }),
      this.#served(UPDATE_OFFSET_CODEC, { heldChange: () => counted(0) }),
      this.#served(GET_OFFSET_CODEC),
      this.#served(QUERY_OFFSET_CODEC),
      this.#served(SYNC_LITE_CODEC),
      this.#served(HEARTBEAT_CODEC, {
        onAuthorized: ({ clientId }) => this.sessions.heard(clientId, clock.mono()),
      }),
      this.#served(TERMINATION_CODEC),
      this.#stream(RECEIVE, this.#receive),
      this.#stream(PULL, this.#pull),
      { type: 'bidi', path: `${MESSAGING_PATH}Telemetry`, handle: this.#telemetry.handle },
      metricsExportMethod(),
    ]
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

  readonly #send: NamespacedHandler<Uint8Array> = async (context, payload, namespace) => {
    const { messaging } = this.#options
    try {
      const isJoined = messaging.cluster !== undefined
      const request = {
        payload,
        isKeyed: false,
        isBackup: isJoined && context.metadata(BACKUP_HEADER) !== undefined,
      }
      // The transport joins a multi-frame request in pooled memory. An answered send has been copied into the log.
      if (!isJoined) bufferPool.hold(payload)
      const response = await messaging.call(
        SEND,
        this.#callerOf(context, payload, namespace),
        request,
        sendResponse,
      )
      if (!isJoined) bufferPool.release(payload)
      return response
    } catch (error) {
      return statusReply(statusOf(error))
    }
  }

  readonly #receive: NamespacedHandler<StreamReply> = async (context, bytes, namespace) => {
    const { messaging, clock } = this.#options
    let endListed: EndRequest | undefined
    try {
      const caller = this.#callerOf(context, bytes, namespace)
      const isOwn = isOwnClient(context)
      caller.wantsGrace = isOwn
      const decoded = receiveRequests.decode(bytes)
      const pollMs = pollingMs({
        askedMs: durationMs(decoded.longPollingTimeout),
        remainingMs: context.deadlineMono - clock.mono(),
        clientVersion: context.metadata('x-mq-client-version') ?? '',
      })
      const asked = receiveOf(decoded, pollMs)
      caller.hasSession = asked.autoRenew || !isOwn
      if (this.#isStreamless(context, caller))
        caller.onAuthorized = (names) => {
          endListed = this.streamless.begin(context, caller, names, decoded.filterExpression)
        }
      const freeHandlers = freeHandlersOf(context, asked)
      const operation = freeHandlers === undefined ? RECEIVE : RECEIVE_FOR_HANDLERS
      const request = freeHandlers === undefined ? asked : { ...asked, messagesMax: freeHandlers }
      let messages: readonly unknown[] = []
      const reply = await messaging.call(operation, caller, request, (received, { autoRenew }) => {
        messages = received.messages
        const handles = handlesOf(received)
        const items = receivedItems(received, clock.wall())
        return {
          items,
          discard: () => [items, handles].forEach(emptyList),
          onDelivered: () => {
            if (autoRenew && handles.length > 0) messaging.handedOver(handles)
          },
          // The first item is the status. A message that may have been sent stays claimed for its invisible time.
          onLost: (itemsWritten: number) =>
            messaging.release(caller, handles.slice(Math.max(0, itemsWritten - 1))),
        }
      })
      endListed?.(counted(messages.length, messages.length === 0 ? 0 : (asked.invisibleMs ?? 0)))
      emptyList(messages)
      return reply
    } catch (error) {
      endListed?.(undefined)
      const status = statusOf(error)
      return {
        items: error instanceof AccessError ? [statusReply(status)] : receiveRefusal(status, clock.wall()),
      }
    }
  }

  readonly #pull: NamespacedHandler<StreamReply> = async (context, bytes, namespace) => {
    let endListed: EndRequest | undefined
    try {
      const caller = this.#callerOf(context, bytes, namespace)
      const decoded = pullRequests.decode(bytes)
      if (this.#isStreamless(context, caller))
        caller.onAuthorized = (names) => {
          endListed = this.streamless.begin(context, caller, names, decoded.filterExpression)
        }
      const items = await this.#options.messaging.call(PULL, caller, pullOf(decoded), pulledItems)
      endListed?.(counted(0))
      return { items }
    } catch (error) {
      endListed?.(undefined)
      return { items: [statusReply(statusOf(error))] }
    }
  }

  #served<Request extends object, Result>(
    codec: CallCodec<Request, Result>,
    { onAuthorized, heldChange }: CallHooks<Request> = {},
  ): Method {
    return this.#unary(codec.operation, async (context, bytes, namespace) => {
      let endListed: EndRequest | undefined
      try {
        const caller = this.#callerOf(context, bytes, namespace)
        if (onAuthorized !== undefined) caller.onAuthorized = (names) => onAuthorized(caller, names)
        else if (heldChange !== undefined && this.#isStreamless(context, caller))
          caller.onAuthorized = (names) => {
            endListed = this.streamless.begin(context, caller, names)
          }
        const { request, encode } = codec.decode(
          bytes,
          this.#telemetry.sessions.ofClient(caller.clientId)?.settings,
        )
        const { ownClientOperation: own } = codec
        const operation = own !== undefined && isOwnClient(context) ? own : codec.operation
        const change = heldChange?.(request)
        const response = await this.#options.messaging.call(operation, caller, request, encode)
        endListed?.(change)
        return response
      } catch (error) {
        endListed?.(undefined)
        const status = statusOf(error)
        return codec.refusal?.(bytes, status) ?? statusReply(status)
      }
    })
  }

  #unary({ method }: { readonly method?: string }, handler: NamespacedHandler<Uint8Array>): Method {
    const path = `${MESSAGING_PATH}${method}`
    const handle = unaryInNamespace(this.#options.messaging.isolation, path, handler)
    return { type: 'unary', path, handle, notTaken: refuseUntaken }
  }

  #stream({ method }: { readonly method?: string }, handler: NamespacedHandler<StreamReply>): Method {
    const path = `${MESSAGING_PATH}${method}`
    const handle = streamInNamespace(this.#options.messaging.isolation, path, handler)
    return { type: 'serverStream', path, handle, notTaken: refuseUntaken }
  }

  /** A client that has only a producer's stream, for its transactions, can consume too. */
  #isStreamless(context: CallContext, { clientId }: Client): boolean {
    return isOwnClient(context) || this.sessions.ofClient(clientId)?.settings.subscription === undefined
  }

  #callerOf(context: CallContext, request: Uint8Array, namespace = ''): PortCaller {
    const caller = new PortCaller(this.#options.access, context, clientIdOf(context), request.byteLength)
    caller.namespace = namespace
    return caller
  }
}
