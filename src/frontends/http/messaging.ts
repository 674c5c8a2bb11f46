/** Calls the guarded methods of MessagingService in process, with the credentials and the connection of an HTTP request. */
import { HTTP_CLIENT_ID } from '../../base/access/client-id.ts'
import { broken } from '../../base/assert.ts'
import type { Draft } from '../../rpc/draft.ts'
import type * as Apache from '../../rpc/generated/apache-service.ts'
import { codecOf, type MessageCodec } from '../../rpc/protos.ts'
import type { CallContext, HttpRequest, Method, StreamReply } from '../../rpc/service.ts'
import { SERVICE_PATH } from './routes.ts'

/** A routed request, with decoded names. */
export interface RestCall {
  readonly methods: ReadonlyMap<string, Method>
  readonly context: CallContext
  readonly topic: { readonly name: string }
  readonly group: { readonly name: string }
  readonly forEachHeader: HttpRequest['forEachHeader']
  readonly query: string
  readonly body: Buffer
  readonly nowMs: number
}

export interface RestResult {
  readonly json: object
  /** Called if the caller cannot have read the result. */
  readonly onLost?: () => void
}

export const sendMessage = unary<Apache.SendMessageRequest, Apache.SendMessageResponse>('SendMessage')
export const queryRoute = unary<Apache.QueryRouteRequest, Apache.QueryRouteResponse>('QueryRoute')
export const ackMessage = unary<Apache.AckMessageRequest, Apache.AckMessageResponse>('AckMessage')
export const changeInvisible = unary<
  Apache.ChangeInvisibleDurationRequest,
  Apache.ChangeInvisibleDurationResponse
>('ChangeInvisibleDuration')

const receiveRequests = codec<Apache.ReceiveMessageRequest>('ReceiveMessageRequest')
export const receiveResponses = codec<Apache.ReceiveMessageResponse>('ReceiveMessageResponse')

export function receiveMessage(
  { methods, context }: RestCall,
  request: Draft<Apache.ReceiveMessageRequest>,
): Promise<StreamReply> {
  const method = methods.get(`${SERVICE_PATH}ReceiveMessage`)
  if (method?.type !== 'serverStream') return broken('the client port serves ReceiveMessage')
  return method.handle(asClient(context, HTTP_CLIENT_ID), receiveRequests.encode(request))
}

function unary<Request extends object, Response extends object>(
  name: string,
): (call: RestCall, request: Draft<Request>, clientId?: string) => Promise<Response> {
  const path = SERVICE_PATH + name
  const requests = codec<Request>(`${name}Request`)
  const responses = codec<Response>(`${name}Response`)
  return async ({ methods, context }, request, clientId = HTTP_CLIENT_ID) => {
    const method = methods.get(path)
    if (method?.type !== 'unary') return broken('the client port serves the method', { path })
    return responses.decode(await method.handle(asClient(context, clientId), requests.encode(request)))
  }
}

function codec<Message extends object>(name: string): MessageCodec<Message> {
  return codecOf<Message>(`apache.rocketmq.v2.${name}`)
}

function asClient(context: CallContext, clientId: string): CallContext {
  return { ...context, metadata: (name) => (name === 'x-mq-client-id' ? clientId : context.metadata(name)) }
}
