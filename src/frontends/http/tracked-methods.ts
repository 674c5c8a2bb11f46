/** Gives the consuming calls of the HTTP API the client id of their worker, and reports the authorized ones to `HttpWorkers`. */
import { hostOf } from '../../auth/source-address.ts'
import { HTTP_CLIENT_ID } from '../../base/access/client-id.ts'
import { bufferOf } from '../../base/bytes.ts'
import { WireReader } from '../../base/encoding/wire.ts'
import { durationMs } from '../../rpc/durations.ts'
import { Code } from '../../rpc/generated/apache-enums.ts'
import type * as Apache from '../../rpc/generated/apache-service.ts'
import { codecOf } from '../../rpc/protos.ts'
import type { CallContext, Method, StreamReply } from '../../rpc/service.ts'
import { headerText } from './kept-headers.ts'
import { SERVICE_PATH } from './routes.ts'
import type { EndRequest, HttpWorkers, ReceiptChange, WorkerRequest } from './workers.ts'

const PACKAGE = 'apache.rocketmq.v2'
const receives = codecOf<Apache.ReceiveMessageRequest>(`${PACKAGE}.ReceiveMessageRequest`)
const received = codecOf<Apache.ReceiveMessageResponse>(`${PACKAGE}.ReceiveMessageResponse`)
const acks = codecOf<Apache.AckMessageRequest>(`${PACKAGE}.AckMessageRequest`)
const acked = codecOf<Apache.AckMessageResponse>(`${PACKAGE}.AckMessageResponse`)
const changes = codecOf<Apache.ChangeInvisibleDurationRequest>(`${PACKAGE}.ChangeInvisibleDurationRequest`)
const changed = codecOf<Apache.ChangeInvisibleDurationResponse>(`${PACKAGE}.ChangeInvisibleDurationResponse`)
/** Field numbers: `ReceiveMessageResponse.message`, its `system_properties`, and their `receipt_handle`. */
const RECEIPT_PATH = [2, 3, 12]

type Handler<Reply> = (context: CallContext, request: Buffer) => Promise<Reply>

interface TrackedCall<Reply> extends Pick<WorkerRequest, 'group' | 'topic' | 'filter'> {
  /** `undefined` if the call has failed. */
  changeOf(reply: Reply): ReceiptChange | undefined
}

export function trackWorkers(methods: readonly Method[], workers: HttpWorkers): Method[] {
  return methods.map((method) => {
    if (method.type === 'serverStream' && method.path === `${SERVICE_PATH}ReceiveMessage`)
      return { ...method, handle: tracked(workers, method.handle, readReceive) }
    if (method.type === 'unary' && method.path === `${SERVICE_PATH}AckMessage`)
      return { ...method, handle: tracked(workers, method.handle, readAck) }
    if (method.type === 'unary' && method.path === `${SERVICE_PATH}ChangeInvisibleDuration`)
      return { ...method, handle: tracked(workers, method.handle, readChange) }
    return method
  })
}

function tracked<Reply>(
  workers: HttpWorkers,
  handle: Handler<Reply>,
  read: (request: Buffer) => TrackedCall<Reply>,
): Handler<Reply> {
  return async (context, request) => {
    // The port is no part of a worker's identity, because each request may use a new connection.
    const workerId =
      (headerText(context.metadata('x-mq-worker') ?? '') || hostOf(context.peer)) + HTTP_CLIENT_ID
    const metadata: CallContext['metadata'] = (name) =>
      name === 'x-mq-client-id' ? workerId : context.metadata(name)
    let call: TrackedCall<Reply> | undefined
    let end: EndRequest | undefined
    let change: ReceiptChange | undefined
    const onAuthorized: CallContext['onAuthorized'] = ({ clientId, userAgent, principal }, qualified) => {
      call = read(qualified)
      end = workers.begin({
        ...call,
        clientId,
        userAgent,
        user: principal?.name ?? '',
        address: context.peer,
      })
    }
    try {
      const reply = await handle({ ...context, metadata, onAuthorized }, request)
      change = call?.changeOf(reply)
      return reply
    } finally {
      end?.(change)
    }
  }
}

function readReceive(request: Buffer): TrackedCall<StreamReply> {
  const { group, messageQueue, filterExpression, invisibleDuration } = receives.decode(request)
  return {
    group: group?.name ?? '',
    topic: messageQueue?.topic?.name ?? '',
    filter: { expressionType: filterExpression?.type ?? 0, expression: filterExpression?.expression ?? '' },
    changeOf: ({ items }) => {
      const code = items[0] && received.decode(items[0]).status?.code
      if (code !== Code.OK && code !== Code.MESSAGE_NOT_FOUND) return undefined
      const held = items.flatMap((item) => receiptIn(item) ?? [])
      return { ended: [], held, heldMs: durationMs(invisibleDuration) ?? 0 }
    },
  }
}

/** Skips to the receipt handle, because decoding a message costs far more. */
function receiptIn(response: Uint8Array): string | undefined {
  const reader = new WireReader(response)
  let depth = 0
  while (reader.next()) {
    if (reader.field !== RECEIPT_PATH[depth]) continue
    if (++depth === RECEIPT_PATH.length)
      return bufferOf(response).toString('utf8', reader.valueStart, reader.valueEnd)
    reader.reset(reader.valueStart, reader.valueEnd)
  }
  return undefined
}

function readAck(request: Buffer): TrackedCall<Uint8Array> {
  const { group, topic, entries } = acks.decode(request)
  return {
    group: group?.name ?? '',
    topic: topic?.name ?? '',
    changeOf: (reply) => {
      const results = acked.decode(reply).entries
      const ended = entries
        .filter((_, at) => results[at]?.status?.code === Code.OK)
        .map((one) => one.receiptHandle)
      return ended.length === 0 ? undefined : { ended, held: [], heldMs: 0 }
    },
  }
}

function readChange(request: Buffer): TrackedCall<Uint8Array> {
  const { group, topic, receiptHandle: before, invisibleDuration } = changes.decode(request)
  return {
    group: group?.name ?? '',
    topic: topic?.name ?? '',
    changeOf: (reply) => {
      const { status, receiptHandle } = changed.decode(reply)
      if (status?.code !== Code.OK) return undefined
      return { ended: [before], held: [receiptHandle], heldMs: durationMs(invisibleDuration) ?? 0 }
    },
  }
}
