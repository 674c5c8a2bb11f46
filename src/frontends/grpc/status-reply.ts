/**
 * Encodes status-only responses. Every unary response of apache.rocketmq.v2 has its status in field 1, so one encoder
 * serves them all. A streaming response consists of items. Pure.
 */
import { type ClientStatus, OK } from '../../messaging/status.ts'
import { WireWriter, writeMillis } from '../../base/encoding/wire-writer.ts'

/** Encodes a `Status`. */
export function statusBytes(status: ClientStatus): Uint8Array {
  return new WireWriter(16 + status.message.length).number(1, status.code).text(2, status.message).done()
}

/** Encodes a status alone as any unary response, `ReceiveMessageResponse` or `PullMessageResponse`. */
export function statusReply(status: ClientStatus): Uint8Array {
  return new WireWriter(32 + status.message.length).bytes(1, statusBytes(status)).done()
}

/** Encodes `ReceiveMessageResponse{delivery_timestamp}` from Unix time in milliseconds. */
export function deliveryTimestampItem(ms: number): Uint8Array {
  const content = writeMillis(new WireWriter(16), ms).view()
  return new WireWriter(32).bytes(3, content).done()
}

export const OK_REPLY: Uint8Array = statusReply(OK)
