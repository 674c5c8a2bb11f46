/** The verdict on a message that has been read for a consumer, in every protocol that reads queues. Pure. */
import { expiresAtOf } from '../consume/settle/time-to-live.ts'
import { isDeadLetterTopic, isRetryTopic } from '../machine/catalog/topics.ts'
import type { Pointer, QueueNumber } from '../machine/commands.ts'
import type { MachineView } from '../machine/machine-view.ts'

export const NEVER = Number.POSITIVE_INFINITY

/** Why a message is consumed without a delivery. */
export const DROP_REASONS = ['expired', 'filtered', 'unreadable'] as const
export type DropReason = (typeof DROP_REASONS)[number]

/** `leave`: the message stays for another consumer or a later request. */
export type Verdict = 'deliver' | 'leave' | DropReason

/** The messages that one consumer asks for. */
export interface Selection<Mismatch = 'leave' | 'filtered'> {
  matches(stored: Uint8Array, pointer: Pointer | undefined): boolean
  /** The verdict on any other message. */
  readonly mismatch: Mismatch
}

/** A message counts as expired only if a consumer could otherwise have received it. */
export function verdictOf<Mismatch extends Verdict>(
  view: MachineView,
  selection: Selection<Mismatch>,
  queue: QueueNumber,
  pointer: Pointer | undefined,
  stored: Uint8Array | undefined,
  now: number,
): 'deliver' | DropReason | Mismatch {
  if (stored === undefined) return 'unreadable'
  const isExpired = now >= expiryIn(view, queue, stored)
  if (isExpired && selection.mismatch === 'leave') return 'expired'
  if (!selection.matches(stored, pointer)) return selection.mismatch
  return isExpired ? 'expired' : 'deliver'
}

/** The log time at which a message of the queue expires, or `NEVER`. */
export function expiryIn(view: MachineView, queue: QueueNumber, stored: Uint8Array): number {
  const expiresAtMs = expiresAtOf(stored)
  return expiresAtMs > 0 && canExpireIn(view, queue) ? expiresAtMs : NEVER
}

/** As `expiryIn`, for a topic that is known by name. */
export function expiryInTopic(name: string, stored: Uint8Array): number {
  return (canExpireInTopic(name) && expiresAtOf(stored)) || NEVER
}

export function canExpireIn(view: MachineView, queue: QueueNumber): boolean {
  return canExpireInTopic(view.topicById(view.queue(queue)?.topicId ?? 0)?.name ?? '')
}

/** Dead letters and redriven messages (`%RETRY%group+topic`) do not expire. Classic retries (`%RETRY%group`) do. */
function canExpireInTopic(name: string): boolean {
  return !isDeadLetterTopic(name) && !(isRetryTopic(name) && name.includes('+'))
}
