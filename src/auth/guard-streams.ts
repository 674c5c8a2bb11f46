/** The guard around methods that stay open: response streams and bidirectional streams. */
import { asBrokerError } from '../base/health/defects.ts'
import { GrpcFailure } from '../rpc/service.ts'
import type { BidiMethod, BidiStream, FlowMethod } from '../rpc/service.ts'
import { failureOfRefusal, type MethodGate } from './method-gate.ts'
import { OpenCall, type OpenCalls } from './open-calls.ts'
import type { AccessRefusal } from './refusal.ts'

/** After a refusal, the handler of a bidirectional stream gets this long to answer the requests that were allowed. */
const DRAIN_MS = 2_000

/** A revocation ends the call even while the handler waits for a client that does not read. */
export function guardFlow(gate: MethodGate, open: OpenCalls, handle: FlowMethod): FlowMethod {
  return async (context, request, flow) => {
    const call = new OpenCall(gate, context)
    call.check(request)
    if (call.refusal !== undefined) throw failureOfRefusal(call.refusal)
    if (gate.control.mode !== 'off') gate.auditChange(context, call.userName, request, 'started')
    const running = handle(call.context, request, {
      over: flow.over,
      send: (bytes) => {
        call.review()
        return call.refusal === undefined ? flow.send(bytes) : Promise.resolve(false)
      },
    })
    await untilRefused(call, open, running)
    if (call.refusal === undefined) return running
    throw failureOfRefusal(call.refusal, true)
  }
}

/** Each request message is checked before the handler sees it. The first refusal ends the stream. */
export function guardBidi(gate: MethodGate, open: OpenCalls, handle: BidiMethod): BidiMethod {
  return async (context, stream) => {
    const call = new OpenCall(gate, context)
    call.check(undefined)
    if (call.refusal !== undefined) return void stream.send(gate.reply(call.refusal))
    const checked = new CheckedStream(call, stream)
    const running = handle(call.context, checked)
    const refusal = await untilRefused(call, open, running)
    if (refusal === undefined) return running
    checked.stopReading()
    const isDrained = await new Promise<boolean>((resolve) => {
      const cancel = gate.control.clock.timer(DRAIN_MS, () => resolve(false))
      void running.catch(reportDefect).finally(() => {
        cancel()
        resolve(true)
      })
    })
    // RocketMQ clients reopen a stream that ends with OK, as they do when a member stops.
    if (refusal.reason === 'unavailable' && gate.rule?.refusal !== undefined) return
    stream.send(gate.reply(refusal, checked.refusedRequest, !isDrained))
  }
}

/** Resolves when `running` has settled, or with the refusal that ends the call before. */
async function untilRefused(
  call: OpenCall,
  open: OpenCalls,
  running: Promise<unknown>,
): Promise<AccessRefusal | undefined> {
  open.add(call)
  await new Promise<void>((resolve) => {
    call.onRefused = resolve
    void running.catch(reportDefect).then(() => resolve())
    if (call.refusal !== undefined) resolve()
  })
  open.remove(call)
  return call.refusal
}

/** Nobody may await a refused call any more, so a defect in it is reported here. */
function reportDefect(error: unknown): void {
  if (!(error instanceof GrpcFailure)) asBrokerError(error)
}

/** To its handler, a refused stream looks like one whose client has stopped sending. */
class CheckedStream implements BidiStream {
  refusedRequest: Buffer | undefined
  readonly #call: OpenCall
  readonly #stream: BidiStream
  #interrupt: (() => void) | undefined

  constructor(call: OpenCall, stream: BidiStream) {
    this.#call = call
    this.#stream = stream
  }

  send(bytes: Uint8Array): boolean {
    return this.#stream.send(bytes)
  }

  isCongested(): boolean {
    return this.#stream.isCongested()
  }

  end(): void {
    if (this.#call.refusal === undefined) this.#stream.end()
  }

  stopReading(): void {
    this.#interrupt?.()
  }

  async *[Symbol.asyncIterator](): AsyncIterator<Buffer> {
    const requests = this.#stream[Symbol.asyncIterator]()
    while (this.#call.refusal === undefined) {
      const next = await new Promise<IteratorResult<Buffer>>((resolve, reject) => {
        this.#interrupt = () => resolve({ done: true, value: undefined })
        requests.next().then(resolve, reject)
      })
      if (next.done === true) return
      this.#call.check(next.value)
      if (this.#call.refusal === undefined) yield next.value
      else this.refusedRequest = next.value
    }
  }
}
