/** What a command reports to the trace of one message. The log holds no results, so `apply` may have refused any step. */
import type { QueueOffset } from '../../base/brand.ts'
import type { Batch, Settlement } from './amqp/operations.ts'
import type { RepeatedIdentity } from './dedupe/note-repeats.ts'
import type { ClientHash, GroupId, QueueNumber, RequestKey, TopicId } from './primitives.ts'

/** Follows one location of a message through the log. */
export interface Tracer {
  readonly queue: QueueNumber
  readonly offset: QueueOffset
  /** Whether a receipt or an item names the traced location. */
  isAt(location: { readonly queue: number; readonly offset: number }): boolean
  /** Whether the scan has met this AMQP batch before. `apply` ignores a repeated batch. */
  isRepeat(batch: Batch<unknown>): boolean
  add(step: TraceStep): void
}

/** A step that acts only on the current delivery. `attempt` is a delivery number (`delivery-number.ts`). */
interface OfDelivery {
  readonly groupId: GroupId
  readonly attempt: number
  /** The step also acts after the invisible time has ended. */
  readonly acceptsLate?: boolean | undefined
}

export type TraceStep =
  | {
      readonly type: 'claimed'
      readonly groupId: GroupId
      readonly request: RequestKey
      readonly client: ClientHash
      readonly invisibleMs: number
      /** `null` for an ordered claim, which can redeliver acked messages that follow an unacked one. */
      readonly isNew: boolean | null
    }
  | { readonly type: 'repeated'; readonly request: RequestKey; readonly invisibleMs: number }
  | (OfDelivery & { readonly type: 'acked' | 'expired' | 'forwardedDead' })
  | (OfDelivery & { readonly type: 'changed' | 'renewed'; readonly invisibleMs: number })
  | (OfDelivery & { readonly type: 'released'; readonly deadline?: number; readonly isCounted: boolean })
  | { readonly type: 'clientLeft'; readonly client: ClientHash; readonly groupId: GroupId | null }
  | { readonly type: 'dead' | 'reset'; readonly groupId: GroupId }
  | { readonly type: 'offsetStored'; readonly groupId: GroupId; readonly isPast: boolean }
  /** The group has passed between pulls and claims, in one topic or in all. */
  | {
      readonly type: 'handedOver'
      readonly groupId: GroupId
      readonly topicId: TopicId | null
      readonly isToPulls: boolean
    }
  /** The message `stored`, which need not be the traced one, was copied for a retry or as a dead letter. */
  | {
      readonly type: 'requeued'
      readonly groupId: GroupId
      /** The request of a classic consumer that sent it back. `null`: the leader moved it to the group's other protocol. */
      readonly sentBackBy: RequestKey | null
      readonly isDead: boolean
      readonly dueMs: number
      readonly stored: Uint8Array
    }
  | { readonly type: 'deduplicated'; readonly original: RepeatedIdentity }
  /** An AMQP link got the message, or dropped it because of its expiry or a selector. The log does not name the link's group. */
  | {
      readonly type: 'granted' | 'dropped'
      readonly connection: number
      readonly link: number
      readonly isNew: boolean
    }
  | (OfDelivery & {
      readonly type: 'settled'
      readonly connection: number
      readonly outcome: Settlement['outcome']
      readonly isTransacted: boolean
    })
  | { readonly type: 'disconnected'; readonly connection: number; readonly isLost: boolean }
  /** A queue browser attached. Its deliveries are not in the log. */
  | { readonly type: 'browsed'; readonly topic: string }
