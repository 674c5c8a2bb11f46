/**
 * ReceiveMessage at the client's node: how long it waits, that an empty answer comes neither early nor late
 * whatever happens to the leader, and that messages which no client got go back at once.
 */
import { hash } from 'node:crypto'
import type { Clock } from '../../base/ports.ts'
import type { ReceiveMessageRequest } from '../../rpc/generated/apache-service.ts'
import type { CallContext, ServerStreamMethod, StreamReply } from '../../rpc/service.ts'
import type { Admission } from '../../routing/admission.ts'
import { type CallHead, REQUEST_KEY_BYTES } from '../../routing/call-head.ts'
import type { CallerAccess } from '../access/caller-access.ts'
import { type Caller, headOf } from '../caller.ts'
import { ackRequests, receiveRequests } from '../codecs.ts'
import { receiptHandleOf } from './deliver-message.ts'
import { durationMs } from '../../rpc/durations.ts'
import { refusalReply } from '../leader-calls.ts'
import type { ParkedPolls } from './parked-polls.ts'
import { Deadline } from '../../routing/deadline.ts'
import { pollingMs } from './polling.ts'
import { emptyItems, isEmpty, wishOf } from './receive-message.ts'
import type { RequestKeys } from '../../routing/request-keys.ts'
import type { RoutedCall, Router } from '../../routing/router.ts'
import { statusOf } from '../status.ts'
import type { ClusterConsumers } from './groups/cluster-consumers.ts'
import { isPassing } from '../../routing/retry.ts'

/** The leader answers when the polling time is over; this much later the client's node does it itself. */
const BACKSTOP_MS = 30
/** An empty answer that comes too early is held back, and after this time asked for again. */
const AGAIN_MS = 20

/** In a cluster, a claim that follows the end of a wait may take this long. */
const CLUSTER_BACKSTOP_MS = 350

/** What receives work with. */
export interface ReceiveOptions {
  readonly access: CallerAccess
  readonly router: Router
  /** `undefined` until the broker group joins a cluster. */
  readonly cluster?: () => ClusterConsumers | undefined
  readonly clock: Clock
  readonly admission: Admission
  readonly requestKeys: RequestKeys
  readonly parked: ParkedPolls
  /** Gives claims back. Nothing waits for it. */
  release(head: CallHead, request: Uint8Array): void
  /** Messages that the leader renews were handed to their client. */
  handedOver(handles: readonly string[]): void
}

/** Answers with messages as soon as there are some, and otherwise with MESSAGE_NOT_FOUND at the polling time. */
export function receiveMethod(options: ReceiveOptions): ServerStreamMethod {
  return async (context, request) => {
    let head: CallHead | undefined
    try {
      const caller = options.access.identify(context)
      const wish = receiveRequests.decode(request)
      head = headOf(caller, 'receiveMessage', requestKeyOf(options, caller, wish))
      head = options.access.confine(head, caller, request)
      const pollMs = pollMsOf(options, context, wish, caller.clientVersion)
      const items = await receive(options, context, head, request, pollMs)
      return reply(options, head, items, wish.autoRenew)
    } catch (error) {
      const items = refusalReply('receiveMessage', request, statusOf(error), options.clock.wall())
      return { items }
    }
  }
}

/**
 * A receive that is tried again under the attempt id of one whose answer was lost has the same key, so that it gets the
 * same messages.
 */
function requestKeyOf(
  { requestKeys }: ReceiveOptions,
  caller: Caller,
  { attemptId, group, messageQueue }: ReceiveMessageRequest,
): Uint8Array {
  if (attemptId === undefined || attemptId === '') return requestKeys.next()
  const parts = [caller.clientId, group?.name ?? '', messageQueue?.topic?.name ?? '', attemptId]
  return hash('sha256', parts.join('\0'), 'buffer').subarray(0, REQUEST_KEY_BYTES)
}

/** Throws `Refusal` for what no receive may ask, before anything waits. */
function pollMsOf(
  { clock }: ReceiveOptions,
  context: CallContext,
  wish: ReceiveMessageRequest,
  clientVersion: string,
): number {
  const askedMs = durationMs(wish.longPollingTimeout)
  const remainingMs = context.deadlineMono - clock.mono()
  const polling = pollingMs({ askedMs, remainingMs, clientVersion })
  wishOf(wish)
  return polling
}

/** The items of the answer. Throws what is no matter of leadership. */
async function receive(
  options: ReceiveOptions,
  context: CallContext,
  head: CallHead,
  request: Uint8Array,
  pollMs: number,
): Promise<readonly Uint8Array[]> {
  const { clock } = options
  const pollUntilMono = clock.mono() + pollMs
  const cluster = options.cluster?.()
  const backstopMs = cluster === undefined ? BACKSTOP_MS : CLUSTER_BACKSTOP_MS
  const patience = new Deadline(clock, pollUntilMono + backstopMs, context.signal)
  options.parked.enter(patience)
  try {
    for (;;) {
      const items = await attempt(options, head, request, patience, cluster, pollUntilMono)
      if (!isEmpty(items)) return items
      const leftMs = pollUntilMono - clock.mono()
      if (leftMs > 0) await clock.sleep(Math.min(leftMs, AGAIN_MS), context.signal)
      if (clock.mono() >= pollUntilMono) return emptyItems(clock.wall())
    }
  } catch (error) {
    // An interrupted receive ends empty, not with an error. One that cannot wait here is an error:
    // after an empty answer its client would ask again at once.
    const isInterrupted = isPassing(error) && patience.over !== undefined
    if (isInterrupted || context.signal.aborted) return emptyItems(clock.wall())
    throw error
  } finally {
    options.parked.leave(patience)
    patience.close()
  }
}

function attempt(
  options: ReceiveOptions,
  head: CallHead,
  request: Uint8Array,
  patience: Deadline,
  cluster: ClusterConsumers | undefined,
  pollUntilMono: number,
): Promise<readonly Uint8Array[]> {
  const { router, admission } = options
  const call: RoutedCall = {
    head,
    request,
    patience,
    reserveMs: cluster === undefined ? BACKSTOP_MS : CLUSTER_BACKSTOP_MS,
    admission,
    repeatable: true,
    abortable: true,
    unheard: (items) => {
      if (items !== undefined) giveBack(options, head, items)
      else giveBackUnseen(options, head, request)
    },
  }
  if (cluster === undefined) return router.call(call)
  const wish = receiveRequests.decode(request)
  cluster.routing.reads(head.clientId, wish.messageQueue?.topic?.name ?? '')
  return cluster.fanIn.receive(call, wish, pollUntilMono)
}

/** Messages that surely never left for the client are given back; the others wait for their invisible time. */
function reply(
  options: ReceiveOptions,
  head: CallHead,
  items: readonly Uint8Array[],
  autoRenew: boolean,
): StreamReply {
  if (items.length <= 2) return { items }
  return {
    items,
    onDelivered: () => {
      if (autoRenew) options.handedOver(handlesOf(items))
    },
    onLost: (itemsWritten) => giveBack(options, head, items.slice(itemsWritten)),
  }
}

/** Makes the messages among the items visible again at once: their client never got them. */
function giveBack(options: ReceiveOptions, head: CallHead, items: readonly Uint8Array[]): void {
  const handles = handlesOf(items)
  if (handles.length === 0) return
  const entries = handles.map((receiptHandle) => ({ receiptHandle }))
  const key = options.requestKeys.next()
  options.release({ ...head, method: 'release', requestKey: key }, ackRequests.encode({ entries }))
}

/**
 * The same for an answer that was lost. A receive with an attempt id may be tried again under the same key, and its client
 * has the messages then.
 */
function giveBackUnseen(options: ReceiveOptions, head: CallHead, request: Uint8Array): void {
  const { attemptId = '', group } = receiveRequests.decode(request)
  if (attemptId !== '') return
  options.release({ ...head, method: 'release' }, ackRequests.encode({ group, entries: [] }))
}

function handlesOf(items: readonly Uint8Array[]): string[] {
  return items.map(receiptHandleOf).filter((handle) => handle !== undefined)
}
