/** The requests that members exchange about classic clients. Their bodies are plain JSON. */
import type { Reply, Request } from '../api.ts'
import { bodyOf } from '../codec/command.ts'

/** Within the range that codes.ts keeps free. */
export const SessionCode = {
  LIST_CLIENTS: 31_400,
  RELAY: 31_401,
  LIST_CONSUMER_IDS: 31_402,
  DISCONNECTED: 31_403,
} as const

/** A request or reply with `value` as its body. */
export function withJson(code: number, value: unknown): Request {
  return { code, body: Buffer.from(JSON.stringify(value)) }
}

/** The value that another member passed to `withJson`. */
export function jsonOf(message: Pick<Reply, 'body'>): unknown {
  return JSON.parse(bodyOf(message).toString())
}
