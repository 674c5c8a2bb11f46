/**
 * The states of a waiting receive and of its wait list (`receivers.ts`). Each table maps an event and the current state to
 * the next state. A transition is written `TABLE.event[state] ?? illegal('event', state)`, which costs no function call.
 */
import { broken } from '../../base/assert.ts'

type Transitions<Event extends string, State extends string> = Readonly<
  Record<Event, Readonly<Partial<Record<State, State>>>>
>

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

export const RECEIVER: Transitions<'claim' | 'repeat' | 'deliver' | 'finishStep' | 'end', ReceiverState> = {
  claim: { idle: 'claiming' },
  repeat: { idle: 'repeating', claiming: 'repeating' },
  deliver: { claiming: 'delivering', repeating: 'delivering' },
  finishStep: { claiming: 'idle', repeating: 'idle', delivering: 'idle' },
  end: { idle: 'ended' },
}

/**
 * - `ready`: the list may be planned.
 * - `loading`: the data that the last plan missed is being read.
 * - `paused`: consecutive rounds claimed nothing, and a timer will resume the list.
 * - `pausedLoading`: such a round ended during a read.
 *
 * Rule: only a ready list is planned, so it has at most one read in progress.
 */
export type WaitListState = 'ready' | 'loading' | 'paused' | 'pausedLoading'

export const WAIT_LIST: Transitions<'load' | 'loaded' | 'pause' | 'resume', WaitListState> = {
  load: { ready: 'loading' },
  loaded: { loading: 'ready', pausedLoading: 'paused' },
  pause: { ready: 'paused', loading: 'pausedLoading' },
  resume: { paused: 'ready', pausedLoading: 'loading' },
}

export function illegal(
  event: keyof typeof RECEIVER | keyof typeof WAIT_LIST,
  state: ReceiverState | WaitListState,
): never {
  return broken('the state of a receive or wait list allows the event', { event, state })
}
