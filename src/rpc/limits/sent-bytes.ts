/** Shows the progress of a large write, for which Node has no event. Node's own socket timeout also reads `writeQueueSize`. */
import type { Socket } from 'node:net'

interface Handle {
  /** The TCP handle under a TLS handle. */
  readonly _parent?: Handle
  readonly bytesWritten?: number
  readonly writeQueueSize?: number
}

/** The bytes that the kernel has accepted from the socket; 0 once the socket is closed. */
export function sentBytesOf(socket: (Socket & { readonly _handle?: Handle | null }) | undefined): number {
  const handle = socket?._handle?._parent ?? socket?._handle
  return (handle?.bytesWritten ?? 0) - (handle?.writeQueueSize ?? 0)
}
