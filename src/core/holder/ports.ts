/** What a connection needs of its listener and of the member's memory budget. The simulator supplies its own. */
import type { ClientStream, StreamPeer } from '../../rpc/streams/client-stream.ts'

/** A byte stream to one client: TCP, TLS or WebSocket. */
export type Transport = ClientStream

export type Peer = StreamPeer

/** The member's budget for the memory of all clients. */
export interface ClientMemory {
  readonly limitBytes: number
  /** Charges bytes that the server will release without waiting for the client. Returns false if they do not fit. */
  acquire(bytes: number): boolean
  overdraw(bytes: number): void
  release(bytes: number): void
  /** Whether a client that holds this much is not the cause of a shortage. */
  isMinor(bytes: number): boolean
  /** Opens an account for bytes that wait for a client. `evict` is called if the client has stalled and the memory is needed. */
  waiting(evict: () => void): WaitingBytes
  /** As `waiting`, for output that the client has to read from `transport`. */
  unread(transport: Transport, evict: () => void): WaitingBytes
}

export interface WaitingBytes {
  readonly bytes: number
  /** Sets the charged total. Returns false, without a change, if the growth does not fit. */
  resize(bytes: number): boolean
  overdraw(bytes: number): void
  /** Restarts the stall timer, because the client has made progress. */
  progressed(): void
}
