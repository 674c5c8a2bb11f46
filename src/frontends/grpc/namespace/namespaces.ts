/**
 * Namespaces on the client port. With isolation, handlers and access rules see only qualified names, and clients see
 * only their own. Without it, requests pass unchanged and names that two namespaces share are reported.
 */
import { broken, unreachable } from '../../../base/assert.ts'
import { bufferOf } from '../../../base/bytes.ts'
import {
  type BidiStream,
  type CallContext,
  GrpcCode,
  GrpcFailure,
  type Method,
} from '../../../rpc/service.ts'
import { Refusal } from '../../../messaging/refusal.ts'
import { statusOf } from '../../../messaging/status.ts'
import { statusReply } from '../status-reply.ts'
import { type Layout, METHOD_LAYOUTS, type MethodLayout } from './layouts.ts'
import { forEachResource, qualifyRequest, restoreResponse, statedNamespace } from './rewrite.ts'
import type { SharedNames } from './shared-names.ts'

export const NAMESPACE_HEADER = 'x-mq-namespace'

/** Every client repeats these calls, so watching them finds its names at no cost to sends and receives. */
const WATCHED = /\.MessagingService\/(?:QueryRoute|QueryAssignment|Heartbeat)$/

/** Wraps the methods to confine each namespace to its own names. Calls without a namespace pass unchanged. */
export function isolateNamespaces(methods: readonly Method[]): Method[] {
  return methods.map((method) => {
    const layout = METHOD_LAYOUTS.get(method.path)
    return layout === undefined ? method : isolated(method, layout)
  })
}

/** Wraps the methods to report the names that clients use to `names`. Their behaviour is unchanged. */
export function watchNamespaces(methods: readonly Method[], names: SharedNames): Method[] {
  return methods.map((method) => {
    const layout = METHOD_LAYOUTS.get(method.path)?.request
    if (layout === undefined || method.type !== 'unary' || !WATCHED.test(method.path)) return method
    return {
      ...method,
      handle: (context: CallContext, request: Buffer) => {
        const namespace = namespaceOf(context, request, layout)
        forEachResource(request, layout, (kind, { name }) => names.used(kind, name, namespace))
        return method.handle(context, request)
      },
    }
  })
}

/** Some clients omit the header and others omit the namespace of some resources, so either one applies to the call. */
function namespaceOf(context: CallContext, request: Uint8Array, layout: Layout): string {
  return context.metadata(NAMESPACE_HEADER) || statedNamespace(request, layout)
}

function isolated(method: Method, layout: MethodLayout): Method {
  switch (method.type) {
    case 'unary':
      return {
        ...method,
        handle: isolatedCall(
          method.handle,
          layout,
          (response) => response,
          (response, restore) => restore(response),
        ),
      }
    case 'serverStream':
      return {
        ...method,
        handle: isolatedCall(
          method.handle,
          layout,
          (response) => ({ items: [response] }),
          (reply, restore) => ({ ...reply, items: reply.items.map(restore) }),
        ),
      }
    case 'bidi':
      return {
        ...method,
        handle: (context: CallContext, stream: BidiStream) =>
          method.handle(context, isolatedStream(stream, layout, context.metadata(NAMESPACE_HEADER) ?? '')),
      }
    case 'flow':
      return broken('no method of apache.rocketmq.v2 has the type flow', { path: method.path })
    default:
      return unreachable(method)
  }
}

type Handler<Reply> = (context: CallContext, request: Buffer) => Promise<Reply>

function isolatedCall<Reply>(
  handle: Handler<Reply>,
  layout: MethodLayout,
  replyOf: (response: Uint8Array) => Reply,
  mapReply: (reply: Reply, restore: (response: Uint8Array) => Uint8Array) => Reply,
): Handler<Reply> {
  const inNamespace = async (context: CallContext, request: Buffer, namespace: string): Promise<Reply> => {
    let qualified: Buffer
    try {
      qualified = bufferOf(qualifyRequest(request, layout.request, namespace))
    } catch (error) {
      return replyOf(statusReply(statusOf(error)))
    }
    const reply = await handle(context, qualified)
    return mapReply(reply, (response) => restoreResponse(response, layout.response, namespace))
  }
  return (context, request) => {
    const namespace = namespaceOf(context, request, layout.request)
    return namespace === '' ? handle(context, request) : inNamespace(context, request, namespace)
  }
}

/** A stream without the header takes the namespace of the first message that states one, and keeps it. */
function isolatedStream(stream: BidiStream, layout: MethodLayout, header: string): BidiStream {
  let namespace = header
  const qualified = (message: Buffer): Buffer => {
    try {
      return bufferOf(qualifyRequest(message, layout.request, namespace))
    } catch (error) {
      if (!(error instanceof Refusal)) throw error
      stream.send(statusReply(error))
      throw new GrpcFailure(GrpcCode.INVALID_ARGUMENT, error.message, { cause: error })
    }
  }
  return {
    send: (bytes) =>
      stream.send(namespace === '' ? bytes : restoreResponse(bytes, layout.response, namespace)),
    end: () => stream.end(),
    async *[Symbol.asyncIterator](): AsyncGenerator<Buffer> {
      for await (const message of stream) {
        namespace ||= statedNamespace(message, layout.request)
        yield namespace === '' ? message : qualified(message)
      }
    },
  }
}
