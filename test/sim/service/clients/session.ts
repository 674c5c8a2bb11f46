/** The protocol-independent interface of a consumer's session in the service ring. */
import type { MessageFilter } from '../../../../src/broker/filter/message-filter.ts'
import type { GroupPlan } from './catalog.ts'
import { modeledFilter } from '../checks/filter-model.ts'

/** How long a receive or a pull waits for messages. */
export const POLL_MS = 400

/** One delivery. */
export interface Received {
  readonly key: string
  /** The offset in the original queue; `undefined` for a retry or a dead letter that has a different offset. */
  readonly offset: number | undefined
  /** Absent for a pulled message. */
  readonly attempt?: number
}

/** One client of a consumer group. */
export interface Session {
  /** Registers the client after a pause. Returns whether it can receive. */
  open(): Promise<boolean>
  /** Resolves to `undefined` if the call failed. */
  receive(messagesMax: number): Promise<readonly Received[] | undefined>
  /** Acknowledges or fails every message received since the last call. Returns whether the broker accepted that. */
  settle(processed: readonly Received[], failed: readonly Received[]): Promise<boolean>
  /** Leaves the group. */
  close(): Promise<void>
}

/** The expression of a group's subscription. */
export function expressionOf({ filter }: GroupPlan): string {
  if (filter === undefined) return '*'
  return filter === 'tag' ? 'even' : "half = 'even'"
}

/** The filter of a group's subscription. */
export function filterOf(plan: GroupPlan): MessageFilter {
  return modeledFilter(plan.filter ?? 'tag', expressionOf(plan))
}
