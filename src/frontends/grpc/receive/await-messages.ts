/** Waits at the leader for messages without claiming them. Takes a `ReceiveMessageRequest` and returns one byte. */
import { BrokerError } from '../../../base/errors.ts'
import { splitClientId } from '../../../base/access/client-id.ts'
import type { Readiness } from '../../../broker/api/delivery.ts'
import { receiveRequests } from '../codecs.ts'
import type { LeaderPart } from '../leader-context.ts'
import { receiveParametersOf } from './receive-message.ts'

/** Indexed by wire value. */
const READINESS: readonly Readiness[] = ['idle', 'ready', 'held']

/** Answers when a receive with the same request would find work, or when the deadline expires. */
export const awaitMessages: LeaderPart = async ({ watchers, clock }, head, request, signal) => {
  if (watchers === undefined) throw new BrokerError('NOT_IMPLEMENTED', 'this member serves no cluster')
  const readiness = await watchers.watch({
    requestKey: head.requestKey,
    clientId: head.clientId,
    user: splitClientId(head.clientId).user,
    pollUntilMono: clock.mono() + head.remainingMs,
    signal,
    ...receiveParametersOf(receiveRequests.decode(request)),
  })
  return [Uint8Array.of(READINESS.indexOf(readiness))]
}

/** Decodes the reply. A refusal counts as `ready`, so that the next receive reports it in the form clients expect. */
export function readinessOf([reply]: readonly Uint8Array[]): Readiness {
  return (reply?.byteLength === 1 ? READINESS[reply[0] ?? 0] : undefined) ?? 'ready'
}
