/**
 * The states of a waiting receive (`receivers.ts`). The table maps an event and the current state to the next state. A
 * transition is written `RECEIVER.event[state] ?? illegal('event', state)`, which costs no function call.
 */
import { broken } from '../../../base/assert.ts'

/**
 * - `idle`: the receive waits for messages, and may be planned.
 * - `claiming`: its claim is proposed.
 * - `repeating`: an earlier attempt holds messages under its key, and their repeat is proposed.
 * - `delivering`: its claimed messages are being read.
 * - `ended`: its caller has the result.
 *
 * Rule: only an idle receive ends. An abort, the polling deadline and a loss of leadership leave the others to their step in
 * progress, which must deliver or release the claimed messages.
 */
export type ReceiverState = 'idle' | 'claiming' | 'repeating' | 'delivering' | 'ended'

type ReceiverEvent = 'claim' | 'repeat' | 'deliver' | 'finishStep' | 'end'
type Transitions = Readonly<Partial<Record<ReceiverState, ReceiverState>>>

export const RECEIVER: Readonly<Record<ReceiverEvent, Transitions>> = {
  claim: { idle: 'claiming' },
  repeat: { idle: 'repeating', claiming: 'repeating' },
  deliver: { claiming: 'delivering', repeating: 'delivering' },
  finishStep: { claiming: 'idle', repeating: 'idle', delivering: 'idle' },
  end: { idle: 'ended' },
}

export function illegal(event: ReceiverEvent, state: ReceiverState): never {
  return broken('the state of a receive allows the event', { event, state })
}
