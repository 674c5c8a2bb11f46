/** The member's end of one simulated gRPC call: it runs the production method as the client port would. */
import { broken } from '../../../../src/base/assert.ts'
import { BrokerError } from '../../../../src/base/errors.ts'
import { type CallContext, GrpcCode, GrpcFailure, type Method } from '../../../../src/rpc/service.ts'
import type { Service } from '../member/member.ts'

export interface ArrivedCall extends Pick<CallContext, 'localAddress' | 'connection'> {
  readonly path: string
  readonly bytes: Buffer
  readonly metadata: Readonly<Record<string, string>>
  readonly timeoutMs: number
  readonly staysOpen: boolean
  /** Aborted when the client's cancellation arrives, and at the deadline. */
  readonly over: AbortController
  readonly send: (bytes: Uint8Array) => void
}

/** Resolves with the status, if that is not OK. Rejects on a defect. */
export async function serveCall(service: Service, call: ArrivedCall): Promise<GrpcFailure | undefined> {
  const { path, over, timeoutMs } = call
  const { clock, core } = service
  const method = core.methods.find((one) => one.path === path) ?? broken('a member has the method', { path })
  const cancelTimer = clock.timer(timeoutMs, () =>
    over.abort(new BrokerError('TIMEOUT', 'the deadline passed')),
  )
  try {
    await run(method, call, {
      metadata: (name) => call.metadata[name],
      peer: '10.0.1.1:1',
      localAddress: call.localAddress,
      connection: call.connection,
      deadlineMono: clock.mono() + timeoutMs,
      signal: over.signal,
    })
  } catch (error) {
    if (!over.signal.aborted && error instanceof GrpcFailure) return error
    if (!over.signal.aborted || !(error instanceof GrpcFailure || error instanceof BrokerError)) throw error
  } finally {
    cancelTimer()
  }
  return over.signal.aborted ? new GrpcFailure(GrpcCode.DEADLINE_EXCEEDED, 'the deadline passed') : undefined
}

async function run(method: Method, call: ArrivedCall, context: CallContext): Promise<void> {
  const { signal } = call.over
  const send = (bytes: Uint8Array): boolean => {
    if (!signal.aborted) call.send(bytes)
    return !signal.aborted
  }
  if (method.type === 'unary') return void send(await method.handle(context, call.bytes))
  if (method.type === 'flow')
    return method.handle(context, call.bytes, { over: signal, send: async (bytes) => send(bytes) })
  if (method.type === 'serverStream') {
    const reply = await method.handle(context, call.bytes)
    if (signal.aborted) return reply.onLost?.(0)
    for (const item of reply.items) send(item)
    return reply.onDelivered?.()
  }
  const { promise: ended, resolve: end } = Promise.withResolvers<void>()
  signal.addEventListener('abort', end)
  return method.handle(context, {
    send,
    end,
    isCongested: () => false,
    async *[Symbol.asyncIterator]() {
      yield call.bytes
      if (call.staysOpen) await ended
    },
  })
}
