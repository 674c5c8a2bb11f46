/** The limits of an HTTP/2 connection, and the callbacks that serve its requests. */
import type { Turns } from '../../base/turns.ts'
import type { HeaderList } from './header-field.ts'
import type { Stream } from './stream.ts'

export interface ConnectionOptions {
  /** The limit on concurrent streams. Further streams are refused. */
  readonly streamsMax: number
  /** The receive windows of one stream and of the whole connection. */
  readonly streamWindowBytes: number
  readonly connectionWindowBytes: number
  /** The limit on a request's headers (RFC 9113 section 6.5.2). It is advertised; a larger list is `tooLarge`. */
  readonly headersBytesMax: number
  /** A monotonic clock in milliseconds. */
  readonly mono: () => number
  readonly turns: Turns
}

/** Receives the requests and events of a connection. */
export interface ConnectionUser {
  /** A request has begun. Must set `stream.user` or end the stream. */
  request(stream: Stream, headers: HeaderList): void
  /** The client has sent its settings. */
  ready(): void
  /** Bytes have arrived from the client. */
  onActivity(): void
  /** The connection has closed. Called once, after all streams have closed. `reason` is set for an abnormal close. */
  closed(reason: string | undefined): void
}
