/** Charges the console's large replies to the member's budget for clients until their connection has taken them. */
import type { ServerResponse } from 'node:http'
import type { Socket } from 'node:net'
import {
  BUDGET_EXHAUSTED,
  type ByteBudget,
  ClientBytes,
  SMALL_CALL_BYTES_MAX,
} from '../../rpc/limits/byte-budget.ts'
import { sentBytesOf } from '../../rpc/limits/sent-bytes.ts'
import { ApiError } from './api-error.ts'

/** By connection, because a pipelined response that never got its turn does not report the connection's close. */
const unread = new WeakMap<Socket, ClientBytes>()

/** Throws BUSY if the reply does not fit. The limits on connections and pipelining bound the small replies. */
export function holdReply(budget: ByteBudget, response: ServerResponse, bytes: number): void {
  const { socket } = response.req
  if (bytes <= SMALL_CALL_BYTES_MAX || socket.destroyed) return
  const held = unread.get(socket) ?? open(budget, socket)
  if (!held.resize(held.bytes + bytes)) throw new ApiError(429, 'BUSY', BUDGET_EXHAUSTED, 'unknown')
  response.once('finish', () => socket.destroyed || held.resize(held.bytes - bytes))
}

function open(budget: ByteBudget, socket: Socket): ClientBytes {
  const held = new ClientBytes(budget, {
    evict: () => socket.destroy(),
    sentBytes: () => sentBytesOf(socket),
  })
  unread.set(socket, held)
  socket.once('close', () => held.resize(0))
  return held.asReply()
}
