/** Waits at the leader for messages without claiming them. Takes a `ReceiveMessageRequest` and returns one byte. */
import { rethrowInvariant } from '../../../base/assert.ts'
import { BrokerError } from '../../../base/errors.ts'
import { splitClientId } from '../../../base/access/client-id.ts'
import { isReadable, wouldCreateGroup } from '../../../broker/api/catalog.ts'
import type { Readiness } from '../../../broker/api/delivery.ts'
import type { CallHead } from '../legacy/call-head.ts'
import { receiveRequests } from '../codecs.ts'
import type { LeaderContext, LeaderPart } from '../../../messaging/leader-context.ts'
import { type ReceiveParameters, receiveParametersOf } from './receive-message.ts'

/** Indexed by wire value. */
const READINESS: readonly Readiness[] = ['idle', 'ready', 'held']

/** Answers when a receive with the same request would find work, or when the deadline expires. */
export const awaitMessages: LeaderPart = async (context, head, request, signal) => {
  const { watchers, clock } = context
  if (watchers === undefined) throw new BrokerError('NOT_IMPLEMENTED', 'this member serves no cluster')
  const parameters = receiveParametersOf(receiveRequests.decode(request))
  becomeReader(context, head, parameters)
  const readiness = await watchers.watch({
    requestKey: head.requestKey,
    clientId: head.clientId,
    user: splitClientId(head.clientId).user,
    pollUntilMono: clock.mono() + head.remainingMs,
    signal,
    ...parameters,
  })
  return [Uint8Array.of(READINESS.indexOf(readiness))]
}

/**
 * Starts the consumer group's first contact with the topic. The receive may claim only in another broker group, and this
 * one keeps messages only for the readers that it knows. The probe has little time, so it does not wait for the contact.
 * After a failure, a claim reports the error or the next probe repeats the contact.
 */
function becomeReader({ view, operations }: LeaderContext, head: CallHead, names: ReceiveParameters): void {
  const [group, topic] = [view.group(names.group), view.topic(names.topic)]
  if (topic === undefined || !isReadable(topic) || wouldCreateGroup(view, head, names.group)) return
  // Only a receive takes a group over from classic consumers.
  if (group?.topics.includes(topic.id) === true || group?.classic?.isClassic === true) return
  operations.contact(names.group, [names.topic], head.clientId).catch(rethrowInvariant)
}

/** Decodes the reply. A refusal counts as `ready`, so that the next receive reports it in the form clients expect. */
export function readinessOf([reply]: readonly Uint8Array[]): Readiness {
  return (reply?.byteLength === 1 ? READINESS[reply[0] ?? 0] : undefined) ?? 'ready'
}
