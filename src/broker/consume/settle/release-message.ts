/**
 * Ends the invisible time of one message on an operator's request, on the leader, so that it is delivered again.
 *
 * The leader cannot do this by itself. After a proxy has dropped the response to a receive, a push consumer that does not repeat
 * its attempt id makes the same calls as one whose handler is slow.
 *
 * The delivery counts as an attempt. The next one therefore has another number, and a holder that does exist can neither settle
 * nor renew it.
 */
import { BrokerError } from '../../../base/errors.ts'
import type { Broker } from '../../broker.ts'
import type { Delivery } from '../../machine/commands.ts'
import { hasDeadline } from '../../machine/consume/consumer.ts'
import { encodeCommand } from '../../machine/index.ts'
import type { ClaimDetail, GroupView } from '../../machine/view.ts'
import { type MessagePlace, openClaimOf, resolvePlace } from './named-message.ts'

/** A step misses the deliveries that are renewed at the same time. */
const STEPS_MAX = 8

/**
 * Also releases the later messages of its lane, which delivers nothing while one of them is held. Returns the number of released
 * messages: 0 if the message is finished or already visible. Throws BAD_REQUEST for a message that cannot be released.
 */
export async function releaseMessage(broker: Broker, request: MessagePlace): Promise<number> {
  const { machine, log } = broker
  const place = await resolvePlace(broker, request)
  const { group, topic, queue, offset } = place
  if (group.isPulled(topic.id))
    throw new BrokerError('BAD_REQUEST', 'a classic group that commits offsets has no messages in flight')
  const claim = openClaimOf(machine, place)
  if (claim === undefined) return 0
  const refusal = releaseRefusal(group, claim)
  if (refusal !== undefined) throw new BrokerError('BAD_REQUEST', refusal)
  const held = machine.heldInLaneOf(group.id, queue, offset)
  const wanted = new Set(held.map(keyOf))
  for (let step = 0, deliveries = held; deliveries.length > 0; step++) {
    if (step === STEPS_MAX)
      throw new BrokerError('BUSY', 'the consumer keeps renewing the message; try again', {
        outcome: 'unknown',
      })
    await log.propose(encodeCommand({ type: 'release', deliveries, counts: true }))
    deliveries = machine.heldInLaneOf(group.id, queue, offset).filter((one) => wanted.has(keyOf(one)))
  }
  return held.length
}

/** Why an operator may not release the claim, if there is a reason. */
export function releaseRefusal({ attemptsMax }: GroupView, claim: ClaimDetail): string | undefined {
  if (!hasDeadline(claim.visibleAt))
    return 'a JMS consumer holds the message until it settles it or its connection closes'
  if (claim.countedAttempts >= attemptsMax)
    return 'the message is in its last attempt, so a release would make it a dead letter; first raise the attempts with "group update --attempts"'
  return undefined
}

function keyOf({ queue, offset, attempt }: Delivery): string {
  return `${queue}/${offset}/${attempt}`
}
