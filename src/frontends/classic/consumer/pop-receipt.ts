/**
 * The receipt of a popped message: the property POP_CK, which clients return as `extraInfo`. It has eight parts, joined by
 * spaces: offset, pop time, invisible time, revive queue id, retry mark, broker name, queue id, offset.
 *
 * Clients rebuild a receipt from the answer to a change of invisibility, and take it apart for a batch of acknowledgements.
 * The revive queue id survives both, so it carries the delivery number, as an i32.
 *
 * Java 5.0.0 discards POP_CK, and builds every receipt of an answer from the header and the topic of the record. Pure.
 */
import { BrokerError } from '../../../base/errors.ts'
import type { PopReceipt } from '../../../messaging/classic/pop-receipts.ts'
import type { Command } from '../api.ts'

/** The retry mark of `%RETRY%group+topic`. That of the topic itself is 0. */
const RETRY_MARK = '2'
/** The only retry mark that Java 5.0.0 knows, which stands for `%RETRY%group_topic`. */
const REBUILT_RETRY_MARK = '1'
/** The ordinal of Java 5.1.0. */
const KEEPS_RECEIPTS_VERSION_FIRST = 433
const RECEIPT = /^\d{1,16} (\d{1,15}) (\d{1,15}) (-?\d{1,10}) ([012]) .+ (\d{1,9}) (\d{1,15})$/

/** Whether the client discards POP_CK, so that all messages of an answer must share the delivery number in its header. */
export function rebuildsReceipts({ language, version }: Command): boolean {
  return language === 'JAVA' && version < KEEPS_RECEIPTS_VERSION_FIRST
}

export function writePopReceipt(receipt: PopReceipt, brokerName: string): string {
  const { popTime, invisibleMs, delivery, queueId, offset } = receipt
  return `${offset} ${popTime} ${invisibleMs} ${delivery | 0} ${markOf(receipt)} ${brokerName} ${queueId} ${offset}`
}

/** Throws BAD_REQUEST. */
export function readPopReceipt(text: string): PopReceipt {
  const [, popTime, invisibleMs, delivery, mark, queueId, offset] = RECEIPT.exec(text) ?? []
  if (offset === undefined) {
    throw new BrokerError('BAD_REQUEST', 'the header field "extraInfo" is not the POP_CK of a popped message')
  }
  return {
    popTime: Number(popTime),
    invisibleMs: Number(invisibleMs),
    delivery: Number(delivery) >>> 0,
    isRetry: mark !== '0',
    queueId: Number(queueId),
    offset: Number(offset),
  }
}

/** The header fields that list the offsets of an answer by queue. Without them, Java replaces the receipts with its own. */
export function offsetInfoOf(
  receipts: readonly PopReceipt[],
  isRebuilt: boolean,
): Record<'startOffsetInfo' | 'msgOffsetInfo', string> {
  const byQueue = new Map<string, number[]>()
  for (const receipt of receipts) {
    const queue = `${isRebuilt && receipt.isRetry ? REBUILT_RETRY_MARK : markOf(receipt)} ${receipt.queueId}`
    byQueue.set(queue, [...(byQueue.get(queue) ?? []), receipt.offset])
  }
  return {
    startOffsetInfo: Array.from(byQueue, ([queue, offsets]) => `${queue} ${Math.min(...offsets)}`).join(';'),
    msgOffsetInfo: Array.from(byQueue, ([queue, offsets]) => `${queue} ${offsets.join(',')}`).join(';'),
  }
}

function markOf({ isRetry }: PopReceipt): string {
  return isRetry ? RETRY_MARK : '0'
}
