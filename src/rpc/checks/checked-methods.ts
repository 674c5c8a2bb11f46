/**
 * Wraps a server's methods with the request scan, so that no handler decodes unchecked bytes.
 *
 * A small request can claim millions of list items, and separate checks in each front end would drift apart. The member
 * that receives a request therefore checks it against shared limits (docs/reference/limits.md#requests) before it
 * decodes or forwards it. The cost is one more pass over the request.
 */
import { broken, unreachable } from '../../base/assert.ts'
import { BrokerError } from '../../base/errors.ts'
import { type CallDefinition, callsOf } from '../protos.ts'
import type { BidiStream, CallContext, Method } from '../service.ts'
import { failureOf } from '../status.ts'
import { RequestScan } from './request-scan.ts'

export interface CheckOptions {
  /** The paths of methods that never decode their requests: they slice them under their own limits, or ignore them. */
  readonly exempt?: ReadonlySet<string>
  /** The response that reports a refusal, for a call with a status in its body. Other calls end with a gRPC status. */
  readonly reply?: (call: CallDefinition, error: BrokerError) => Uint8Array | undefined
}

export function checkedMethods(methods: readonly Method[], options: CheckOptions = {}): readonly Method[] {
  return methods.map((method) =>
    options.exempt?.has(method.path) === true ? method : checked(method, options),
  )
}

/** The error for a request that violates a limit; `undefined` if it may be decoded. */
export function violationOf(scan: RequestScan, request: Uint8Array): BrokerError | undefined {
  try {
    scan.check(request)
    return undefined
  } catch (error) {
    if (error instanceof BrokerError) return error
    throw error
  }
}

function checked(method: Method, { reply }: CheckOptions): Method {
  const { limits } = method
  if (limits === 'undecoded') return method
  const [, service = '', name = ''] = method.path.split('/')
  const call = callsOf(service)[name] ?? broken('a method has a definition', { path: method.path })
  let compiled: RequestScan | undefined
  // The scan is compiled at the first call, because most methods are never called.
  const scan = (): RequestScan => (compiled ??= new RequestScan(call.requestShape(), limits))
  const refuse = async (error: BrokerError): Promise<Uint8Array> => {
    const response = reply?.(call, error)
    if (response === undefined) throw failureOf(error)
    return response
  }
  switch (method.type) {
    case 'unary':
      return {
        ...method,
        handle: (context: CallContext, request: Buffer) => {
          const error = violationOf(scan(), request)
          return error === undefined ? method.handle(context, request) : refuse(error)
        },
      }
    case 'serverStream':
      return {
        ...method,
        handle: (context: CallContext, request: Buffer) => {
          const error = violationOf(scan(), request)
          return error === undefined
            ? method.handle(context, request)
            : refuse(error).then((item) => ({ items: [item] }))
        },
      }
    case 'flow':
      return {
        ...method,
        handle: (context, request, flow) => {
          const error = violationOf(scan(), request)
          return error === undefined
            ? method.handle(context, request, flow)
            : Promise.reject(failureOf(error))
        },
      }
    case 'bidi':
      return {
        ...method,
        handle: (context: CallContext, stream: BidiStream) =>
          method.handle(context, checkedStream(scan(), stream)),
      }
    default:
      return unreachable(method)
  }
}

/** The first violation ends the stream. */
function checkedStream(scan: RequestScan, stream: BidiStream): BidiStream {
  return {
    send: (bytes) => stream.send(bytes),
    isCongested: () => stream.isCongested(),
    end: () => stream.end(),
    async *[Symbol.asyncIterator](): AsyncGenerator<Buffer> {
      for await (const request of stream) {
        const error = violationOf(scan, request)
        if (error !== undefined) throw failureOf(error)
        yield request
      }
    },
  }
}
