/**
 * The call that forwards a gRPC client's request to the leader.
 *
 *   request  u32 length of the head, head (call-head.ts), the client's request bytes
 *   reply    for each response message u32 length, bytes
 */
import { Reader, Writer } from '../../../base/bytes.ts'
import { POLLING_MS_MAX } from '../../../base/limits.ts'
import { type CallHead, decodeCallHead, encodeCallHead } from './call-head.ts'
import type { Call } from '../../../routing/calls/call.ts'

/** A forwarded call carries its own deadline. This limit only frees calls that have been abandoned. */
export const CLIENT_CALL_MS_MAX = POLLING_MS_MAX + 60_000
/** How long a cancelled receive still waits for messages in flight, so that their claims can be released. */
const RECEIVE_LINGER_MS = 1_000

export interface ClientRequest {
  readonly head: CallHead
  readonly request: Uint8Array
}

/** Its `Router` decides for each request whether it may be repeated. */
export const CLIENT_CALL: Call<ClientRequest, readonly Uint8Array[]> = {
  name: 'client',
  address: { envelope: 'peer', id: 1 },
  request: {
    encode: ({ head, request }) => {
      const headBytes = encodeCallHead(head)
      return [new Writer(4).uint32(headBytes.byteLength).done(), headBytes, request]
    },
    decode: (bytes) => {
      const reader = new Reader(bytes)
      return { head: decodeCallHead(reader.bytes32()), request: reader.take(reader.left) }
    },
  },
  reply: {
    encode: (messages) => messages.flatMap((one) => [new Writer(4).uint32(one.byteLength).done(), one]),
    decode: (bytes) => {
      const reader = new Reader(bytes)
      const messages: Uint8Array[] = []
      while (reader.left > 0) messages.push(reader.bytes32())
      return messages
    },
  },
  target: 'leader',
  permission: 'peer',
  repeatable: false,
  timeoutMs: CLIENT_CALL_MS_MAX,
  lingerMs: ({ head }) => (head.method === 'receiveMessage' ? RECEIVE_LINGER_MS : 0),
  charges: 'request',
}

/** A receive or pull that the leader may answer with references into the log (`follower-deliveries.ts`). */
export const REFERENCES_CALL: typeof CLIENT_CALL = {
  ...CLIENT_CALL,
  name: 'clientByReference',
  address: { envelope: 'peer', id: 19 },
}
