/** Which messages may share the reply to one receive or pull. Pure. */
import { MESSAGE_BODY_BYTES_MAX, RECEIVE_BYTES_MAX } from '../../../base/limits.ts'

/**
 * A stored message of this size can exceed 4 MiB on the wire, the default receive limit of gRPC clients. Such a client
 * fails the whole call, so every other message in the reply would lose a delivery attempt with it.
 */
export const DELIVERED_ALONE_BYTES_MIN = MESSAGE_BODY_BYTES_MAX - 64 * 1024

/** Whether a stored message of `size` bytes may join a reply that holds `replyBytes`. The first one always may. */
export function fitsReply(replyBytes: number, size: number): boolean {
  if (replyBytes === 0) return true
  return size < DELIVERED_ALONE_BYTES_MIN && replyBytes + size <= RECEIVE_BYTES_MAX
}

/** Whether a reply is complete once it holds a stored message of `size` bytes. */
export function endsReply(size: number): boolean {
  return size >= DELIVERED_ALONE_BYTES_MIN
}
