/**
 * An estimate of the memory that the state of MQTT takes on each member. Only admission depends on it, so it is no part of
 * the format. The sizes are rounded up from the heap and buffers of Node 20 after a load of the rows.
 */
import type { Owner } from '../../../base/access/fair-share.ts'

const SESSION_BYTES = 1_000
const SUBSCRIPTION_BYTES = 480
/** A filter's estimate includes its queue and one full page of pointers. */
const FILTER_BYTES = 4_500
const HELD_BYTES = 320
/** One node of a `LevelTree`, including its parent's map of children and its entry in the index. */
const LEVEL_BYTES = 330
const CHARACTER_BYTES = 2
export const RECEIPT_BYTES = 160
const DELIVERY_BYTES = 100
/** The counters of one client in `MqttState.holdings`. */
const OWNER_BYTES = 160

type Counted = Readonly<
  Record<'sessions' | 'subscriptions' | 'filters' | 'held', { readonly size: number }> &
    Record<'filterTree' | 'retained', { readonly nodeCount: number }> &
    Record<'textLength' | 'receipts' | 'deliveries', number> &
    Record<'holdings', { readonly memoryBytes: { readonly ownerCount: number } }>
>

export function estimateMemoryBytes(mqtt: Counted): number {
  return (
    mqtt.sessions.size * SESSION_BYTES +
    mqtt.subscriptions.size * SUBSCRIPTION_BYTES +
    mqtt.filters.size * FILTER_BYTES +
    mqtt.held.size * HELD_BYTES +
    (mqtt.filterTree.nodeCount + mqtt.retained.nodeCount) * LEVEL_BYTES +
    mqtt.holdings.memoryBytes.ownerCount * OWNER_BYTES +
    mqtt.textLength * CHARACTER_BYTES +
    mqtt.receipts * RECEIPT_BYTES +
    mqtt.deliveries * DELIVERY_BYTES
  )
}

// This function and the following ones give the memory that is charged to a row's owner. Every level of a name is charged, even
// if other names share its tree node.

export function sessionBytes(clientId: string): number {
  return SESSION_BYTES + OWNER_BYTES + clientId.length * CHARACTER_BYTES
}

export function subscriptionBytes(text: string): number {
  return SUBSCRIPTION_BYTES + text.length * CHARACTER_BYTES
}

export function filterBytes(text: string): number {
  return FILTER_BYTES + nameBytes(text)
}

export function heldMessageBytes(name: string, { user, clientId }: Owner): number {
  return HELD_BYTES + nameBytes(name) + (user.length + clientId.length) * CHARACTER_BYTES
}

function nameBytes(name: string): number {
  return name.split('/').length * LEVEL_BYTES + name.length * CHARACTER_BYTES
}
