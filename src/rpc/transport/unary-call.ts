/** A call with one request and one response. */
import type { HeaderList } from '../http2/header-field.ts'
import type { Stream } from '../http2/stream.ts'
import { type CallHost, type Ends, SingleRequestCall } from './call.ts'
import type { SingleRequestMethod, UnaryMethod } from '../service.ts'

/** Runs a unary method on a stream. */
export class UnaryCall extends SingleRequestCall {
  readonly #handle: UnaryMethod

  constructor(
    method: SingleRequestMethod<'unary', UnaryMethod>,
    host: CallHost,
    ends: Ends,
    stream: Stream,
    headers: HeaderList,
  ) {
    super(host, ends, stream, headers, method.notTaken)
    this.#handle = method.handle
  }

  protected run(request: Buffer): void {
    void this.#handle(this, request).then(
      (response) => this.#answer(response),
      (error: unknown) => this.#refuse(error),
    )
  }

  #answer(response: Uint8Array): void {
    this.handled()
    if (this.ended) return
    this.respond()
    this.finish(response)
    // Usually the connection has taken all of it, and the stream is closed.
    if (!this.gone && !this.holdResponse(response.length)) this.evict()
  }

  #refuse(error: unknown): void {
    this.handled()
    this.fail(error)
  }
}
