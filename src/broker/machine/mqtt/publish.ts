/** Publishing: a message is stored once, and its topic, the matching filters and the retained messages point to it. */
import { assert } from '../../../base/assert.ts'
import { overShare, type Owner } from '../../../base/access/fair-share.ts'
import { MQTT_RECEIPTS_MAX, MQTT_RETAINED_MAX } from '../../../base/mqtt/mqtt-limits.ts'
import { nameFault } from '../../../base/mqtt/names.ts'
import { MESSAGE_TYPE_FIFO, MESSAGE_TYPE_LITE } from '../catalog/topics.ts'
import { closureOf } from '../cluster/send-fence.ts'
import { chargedOwner } from '../lease/owners.ts'
import { MQTT_BRIDGE_STATE_LEVEL, MQTT_REPEATS_LEVEL } from '../levels.ts'
import { orderHashOf, readStoredHeader } from '../queue/stored-message.ts'
import { NumberedRow } from '../rows/numbered-row.ts'
import type { MachineState } from '../state.ts'
import { HELD, type HeldFields, type Session } from './mqtt-rows.ts'
import {
  DONE,
  type Publish,
  refusedAs,
  type Release,
  type Result,
  type StoredPublication,
} from './operations.ts'
import { assignWaiting } from './shares.ts'

const PACKET_ID_MAX = 0xffff

export function publish(
  state: MachineState,
  session: Session,
  operation: Publish<StoredPublication>,
  origin: number,
): Result {
  const { mqtt } = state
  const { receipt } = operation
  const { receipts } = session.fields
  if (receipts.has(receipt)) return DONE
  const message = describe(state, operation.message, origin, session.fields)
  if (message === undefined || receipt > PACKET_ID_MAX) return refusedAs('malformed')
  if (closureOf(state, false) !== undefined) return refusedAs('groupClosed')
  if (receipt !== 0 && exceedsReceiptLimit(state, message)) return refusedAs('receiptLimit')
  if (exceedsRetainedLimit(state, message)) return refusedAs('retainedLimit')
  distribute(state, message)
  if (receipt === 0) return DONE
  const header = state.level >= MQTT_REPEATS_LEVEL ? readStoredHeader(operation.message.stored) : undefined
  receipts.set(receipt, header && { identityA: header.identityA, identityB: header.identityB })
  mqtt.countReceipts(session, 1)
  state.rows.touch(session)
  return DONE
}

export function release(state: MachineState, session: Session, { receipt }: Release): Result {
  if (!session.fields.receipts.delete(receipt)) return refusedAs('noReceipt')
  state.mqtt.countReceipts(session, -1)
  state.rows.touch(session)
  return DONE
}

/** Extracts the fields needed to distribute or hold a message of the current entry; `undefined` if the message is malformed. */
export function describe(
  state: MachineState,
  publication: StoredPublication,
  origin: number,
  publisher: Owner,
): HeldFields | undefined {
  const { name, stored } = publication
  const header = readStoredHeader(stored)
  if (header === undefined || header.headerBytes + header.rawLength !== stored.byteLength) return undefined
  if (nameFault(name, state.level >= MQTT_BRIDGE_STATE_LEVEL) !== undefined) return undefined
  const { user, clientId } = chargedOwner(state, publisher)
  return {
    isWill: false,
    name,
    isRetained: publication.isRetained,
    expiryMs: publication.expiryMs,
    topicId: publication.topicId,
    queueHash: publication.queueHash,
    publishedAt: state.now,
    position: origin + stored.byteOffset,
    size: stored.byteLength,
    tagHash: header.tagHash,
    messageType: header.messageType,
    orderHash: header.messageType === MESSAGE_TYPE_FIFO ? orderHashOf(Number(header.hash >> 32n)) : 0,
    isEmpty: header.bodyLength === 0,
    user,
    clientId,
  }
}

/**
 * Appends a message to its topic, if the topic still exists, and to the matching filters, and updates the retained message of
 * its name. A will was stored earlier, so its pointers carry the time of publication.
 */
export function distribute(state: MachineState, message: HeldFields): void {
  const { mqtt, rows, now } = state
  const { name, position, size } = message
  const sinceSeconds = message.isWill ? Math.max(1, Math.floor(now / 1000)) : 0
  const topic = state.topics.byId.get(message.topicId)
  if (topic !== undefined && topic.messageType !== MESSAGE_TYPE_LITE) {
    topic
      .queueOf(message.queueHash)
      .append(rows, position, size, message.tagHash, sinceSeconds, message.orderHash)
    topic.sent.add(now, 1, size)
    state.observer?.stored(topic.id, message.messageType, size)
    if (!message.isWill)
      state.observer?.accepted?.(topic.id, topic.queueOf(message.queueHash).queueId, position, size)
    state.arrived.add(topic.id)
  }
  fanOut(state, name, position, size, sinceSeconds)
  if (!message.isRetained) return
  const previous = mqtt.retained.get(name)
  if (previous !== undefined) mqtt.removeHeld(previous)
  if (!message.isEmpty) hold(state, { ...message, isWill: false })
}

/** Appends a pointer to the queue of each filter that matches a valid name. */
export function fanOut(
  state: MachineState,
  name: string,
  position: number,
  size: number,
  sinceSeconds = 0,
): void {
  const { mqtt, rows } = state
  const filters = mqtt.filterTree.filtersOf(name)
  if (filters.length === 0) return
  const counters = mqtt.counters.fields
  counters.order = (counters.order + 1) >>> 0
  rows.touch(mqtt.counters)
  for (const filter of filters) {
    const offset = filter.queue.append(rows, position, size, counters.order, sinceSeconds)
    if (filter.subscriptions.size > 0) mqtt.markChanged(filter.id)
    // A share that already had a backlog is skipped, because none of its members has room.
    for (const share of filter.shares) if (share.fields.cursor === offset) assignWaiting(state, share)
  }
}

/** Returns the id of the held message. */
export function hold(state: MachineState, fields: HeldFields): number {
  assert(fields.isWill || !state.mqtt.retained.get(fields.name), 'a name has one retained message')
  const message = new NumberedRow(HELD, state.mqtt.takeId(), fields)
  state.mqtt.addHeld(message)
  state.rows.touch(message)
  return message.id
}

/**
 * Whether retaining the message would exceed the limit on retained messages. A will is checked only at its CONNECT, so wills
 * can exceed the limit by one for each session.
 */
export function exceedsRetainedLimit(
  { mqtt: { retained, holdings } }: MachineState,
  message: HeldFields,
): boolean {
  const { isRetained, isEmpty, name } = message
  if (!isRetained || isEmpty || retained.get(name) !== undefined) return false
  return (
    overShare({ capacity: MQTT_RETAINED_MAX, total: retained.size }, message, holdings.retained) !== undefined
  )
}

function exceedsReceiptLimit({ mqtt: { receipts, holdings } }: MachineState, owner: Owner): boolean {
  return overShare({ capacity: MQTT_RECEIPTS_MAX, total: receipts }, owner, holdings.receipts) !== undefined
}
