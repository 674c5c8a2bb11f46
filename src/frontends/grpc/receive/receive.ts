/**
 * ReceiveMessage on the client's member. An empty response arrives exactly at the polling time, whatever happens to the
 * leader, and messages that never reached the client are released immediately.
 */
import { hash } from 'node:crypto'
import type { Clock } from '../../../base/ports.ts'
import type { ReceiveMessageRequest } from '../../../rpc/generated/apache-service.ts'
import type { CallContext, ServerStreamMethod, StreamReply } from '../../../rpc/service.ts'
import type { Admission } from '../../../routing/admission.ts'
import { type CallHead, REQUEST_KEY_BYTES } from '../legacy/call-head.ts'
import type { CallerAccess } from '../access/caller-access.ts'
import { type Caller, headOf } from '../caller.ts'
import { ackRequests, receiveRequests } from '../codecs.ts'
import { receiptHandleOf } from './deliver-message.ts'
import { durationMs } from '../../../rpc/durations.ts'
import { refusalReply } from '../legacy/old-followers.ts'
import type { ParkedPolls } from './parked-polls.ts'
import { Deadline } from '../../../routing/deadline.ts'
import { pollingMs } from './polling.ts'
import { emptyItems, isEmpty, receiveParametersOf } from './receive-message.ts'
import type { RequestKeys } from '../../../routing/request-keys.ts'
import type { Router } from '../../../routing/router.ts'
import { statusOf } from '../../../messaging/status.ts'
import type { ClusterConsumers } from '../../../messaging/groups/cluster-consumers.ts'
import { clusterReceive, type ReceiveCall } from './cluster-receive.ts'
import { isRetryable } from '../../../routing/retry.ts'
import type { ChargeReceive } from '../access/receive-shares.ts'

/** If the leader has not responded this long after the polling time, the client's member responds itself. */
const BACKSTOP_MS = 30
/** A premature empty response is withheld, and the receive is retried after this delay. */
const RETRY_MS = 20

/** In a cluster, a claim that follows the end of a wait may take this long. */
const CLUSTER_BACKSTOP_MS = 350

export interface ReceiveOptions {
  readonly access: CallerAccess
  readonly router: Router
  /** `undefined` until the broker group joins a cluster. */
  readonly cluster?: () => ClusterConsumers | undefined
  readonly clock: Clock
  readonly admission: Admission
  /** Counts the calls that the receives of a cluster make. */
  readonly legs: Admission
  readonly charge: ChargeReceive
  readonly requestKeys: RequestKeys
  readonly parked: ParkedPolls
  /** Releases claims in the background. A retry is safe: a later claim of a message has another key and deadline. */
  release(head: CallHead, request: Uint8Array, brokerGroup?: string): void
  /** Reports that auto-renewed messages reached their client. */
  handedOver(handles: readonly string[]): void
}

/** Responds with messages as soon as there are any, or else with MESSAGE_NOT_FOUND after the polling time. */
export function receiveMethod(options: ReceiveOptions): ServerStreamMethod {
  return async (context, request) => {
    try {
      const caller = options.access.identify(context)
      context.onAuthorized?.(caller, request)
      const decoded = receiveRequests.decode(request)
      const unconfined = headOf(caller, 'receiveMessage', requestKeyOf(options, caller, decoded))
      const head = options.access.confine(unconfined, caller, request)
      const pollMs = pollMsOf(options, context, decoded, caller.clientVersion)
      const run = (): Promise<readonly Uint8Array[]> => receive(options, context, head, request, pollMs)
      const items = await options.charge(head, request, run, watchedGroups(options, decoded))
      return reply(options, head, items, decoded.autoRenew)
    } catch (error) {
      const items = refusalReply('receiveMessage', request, statusOf(error), options.clock.wall())
      return { items }
    }
  }
}

/** The number of broker groups at which a receive waits. A push consumer polls each group separately. */
function watchedGroups(
  { cluster }: ReceiveOptions,
  { autoRenew, messageQueue }: ReceiveMessageRequest,
): number {
  if (autoRenew) return 1
  return cluster?.()?.groups.routes.cached(messageQueue?.topic?.name ?? '')?.shards.length ?? 1
}

/** A retry with the same attempt id gets the same key, and therefore the messages of the lost response. */
function requestKeyOf(
  { requestKeys }: ReceiveOptions,
  caller: Caller,
  { attemptId, group, messageQueue }: ReceiveMessageRequest,
): Uint8Array {
  if (attemptId === undefined || attemptId === '') return requestKeys.next()
  const parts = [caller.clientId, group?.name ?? '', messageQueue?.topic?.name ?? '', attemptId]
  return hash('sha256', parts.join('\0'), 'buffer').subarray(0, REQUEST_KEY_BYTES)
}

/** Also validates the request, so that an invalid one throws `Refusal` before any wait. */
function pollMsOf(
  { clock }: ReceiveOptions,
  context: CallContext,
  decoded: ReceiveMessageRequest,
  clientVersion: string,
): number {
  const askedMs = durationMs(decoded.longPollingTimeout)
  const remainingMs = context.deadlineMono - clock.mono()
  const polling = pollingMs({ askedMs, remainingMs, clientVersion })
  receiveParametersOf(decoded)
  return polling
}

/** Returns the response items. Throws only errors that are unrelated to leadership. */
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
  const deadline = new Deadline(clock, pollUntilMono + backstopMs, context.signal)
  options.parked.enter(deadline)
  try {
    for (;;) {
      const items = await attempt(options, head, request, deadline, cluster, pollUntilMono)
      if (items !== undefined && !isEmpty(items)) return items
      const leftMs = pollUntilMono - clock.mono()
      if (leftMs > 0) await clock.sleep(Math.min(leftMs, RETRY_MS), context.signal)
      if (clock.mono() >= pollUntilMono) return emptyItems(clock.wall())
    }
  } catch (error) {
    // An interrupted receive ends with an empty response. One that cannot wait here fails instead,
    // because its client would retry immediately after an empty response.
    const isInterrupted = isRetryable(error) && deadline.over !== undefined
    if (isInterrupted || context.signal.aborted) return emptyItems(clock.wall())
    throw error
  } finally {
    options.parked.leave(deadline)
    deadline.close()
  }
}

function attempt(
  options: ReceiveOptions,
  head: CallHead,
  request: Uint8Array,
  deadline: Deadline,
  cluster: ClusterConsumers | undefined,
  pollUntilMono: number,
): Promise<readonly Uint8Array[] | undefined> {
  const { router, admission, legs } = options
  const call: ReceiveCall = {
    head,
    request,
    deadline,
    reserveMs: cluster === undefined ? BACKSTOP_MS : CLUSTER_BACKSTOP_MS,
    admission,
    repeatable: true,
    abortable: true,
    onReplyLost: (items, brokerGroup) => {
      if (items !== undefined) releaseClaims(options, head, handlesOf(items))
      else releaseUnseenClaims(options, head, request, brokerGroup)
    },
  }
  return cluster === undefined ? router.call(call) : clusterReceive(cluster, call, pollUntilMono, legs)
}

/** Messages that were certainly never sent are released. The others stay claimed for their invisible time. */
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
    onLost: (itemsWritten) => releaseClaims(options, head, handlesOf(items.slice(itemsWritten))),
    detachOnLost: () => releaserOf(options, head, items.map(receiptHandleOf)),
  }
}

/** `handles` has an entry for each item of a reply. */
function releaserOf(
  options: ReceiveOptions,
  head: CallHead,
  handles: readonly (string | undefined)[],
): (itemsWritten: number) => void {
  return (itemsWritten) =>
    releaseClaims(
      options,
      head,
      handles.slice(itemsWritten).filter((handle) => handle !== undefined),
    )
}

/** Makes the messages visible again immediately, because their client never received them. */
function releaseClaims(options: ReceiveOptions, head: CallHead, handles: readonly string[]): void {
  if (handles.length === 0) return
  const entries = handles.map((receiptHandle) => ({ receiptHandle }))
  const key = options.requestKeys.next()
  options.release({ ...head, method: 'release', requestKey: key }, ackRequests.encode({ entries }))
}

/**
 * Releases the claims of a lost response by request key. A receive with an attempt id is skipped, because its client
 * may retry under the same key and then hold the messages.
 */
function releaseUnseenClaims(
  options: ReceiveOptions,
  head: CallHead,
  request: Uint8Array,
  brokerGroup: string | undefined,
): void {
  const { attemptId = '', group } = receiveRequests.decode(request)
  if (attemptId !== '') return
  options.release({ ...head, method: 'release' }, ackRequests.encode({ group, entries: [] }), brokerGroup)
}

function handlesOf(items: readonly Uint8Array[]): string[] {
  return items.map(receiptHandleOf).filter((handle) => handle !== undefined)
}
