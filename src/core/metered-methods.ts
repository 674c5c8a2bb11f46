/** Measures the gRPC calls that have one request and one reply. Open-ended streams have no latency. */
import type { Clock } from '../base/ports.ts'
import type { Processor, RequestMeter, RequestTimer } from '../observe/request-meter.ts'
import { Code } from '../rpc/generated/apache-enums.ts'
import {
  type CallContext,
  GrpcCode,
  GrpcFailure,
  type Method,
  type NotTakenReply,
  type StreamReply,
} from '../rpc/service.ts'

const PROCESSORS: Readonly<Record<string, Processor>> = {
  SendMessage: 'send',
  RecallMessage: 'send',
  ForwardMessageToDeadLetterQueue: 'send',
  ReceiveMessage: 'pull',
  PullMessage: 'pull',
  AckMessage: 'ack',
  ChangeInvisibleDuration: 'ack',
  Heartbeat: 'heartbeat',
  EndTransaction: 'transaction',
  UpdateOffset: 'consumer_manager',
  GetOffset: 'consumer_manager',
  QueryOffset: 'consumer_manager',
  SyncLiteSubscription: 'consumer_manager',
}
const SERVICE_PROCESSORS: Readonly<Record<string, Processor>> = { Query: 'query_message', Ledger: 'ledger' }
const STATUS_NAMES = namesOf(Code)
const GRPC_NAMES = namesOf(GrpcCode)
/** The tags of a response's `Status` and of the code inside it. Both are field 1. */
const STATUS_TAG = 0x0a
const CODE_TAG = 0x08

/** Wraps the methods with request metrics, except health checks and reflection. */
export function metered(methods: readonly Method[], meter: RequestMeter, clock: Clock): Method[] {
  return methods.map((method) => {
    if (method.type === 'flow' || method.type === 'bidi' || method.path.startsWith('/grpc.')) return method
    const timer = methodTimer(meter, 'grpc', method.path)
    const responseOf = method.path.includes('.MessagingService/') ? statusOf : (): string => 'OK'
    const refusals = method.notTaken && { notTaken: counted(method.notTaken, timer, responseOf) }
    if (method.type === 'unary') {
      return { ...method, ...refusals, handle: timed(method.handle, timer, clock, responseOf) }
    }
    const ofStream = ({ items }: StreamReply): string => responseOf(items.find(hasStatus))
    return { ...method, ...refusals, handle: timed(method.handle, timer, clock, ofStream) }
  })
}

/** The timer of the gRPC method at `path`. The HTTP API reports its operations under the same names. */
export function methodTimer(meter: RequestMeter, protocol: 'grpc' | 'http', path: string): RequestTimer {
  const [service = '', call = ''] = path.slice(path.lastIndexOf('.') + 1).split('/')
  const isMessaging = service === 'MessagingService'
  const processor = isMessaging
    ? (PROCESSORS[call] ?? 'client_manager')
    : (SERVICE_PROCESSORS[service] ?? 'admin')
  const name = (isMessaging ? call : service + call).replaceAll(/(?<=[a-z])(?=[A-Z])/g, '_')
  return meter.timer({ protocol, name, processor, isLongPolling: processor === 'pull' })
}

/** The label of a `Code` of apache.rocketmq.v2. */
export function statusName(code: number): string {
  return STATUS_NAMES.get(code) ?? 'UNKNOWN'
}

function timed<Reply>(
  handle: (context: CallContext, request: Buffer) => Promise<Reply>,
  timer: RequestTimer,
  clock: Clock,
  responseOf: (reply: Reply) => string,
): typeof handle {
  return async (context, request) => {
    const startMono = clock.mono()
    timer.begin()
    try {
      const reply = await handle(context, request)
      timer.end('success', responseOf(reply), clock.mono() - startMono)
      return reply
    } catch (error) {
      const code = error instanceof GrpcFailure ? error.code : GrpcCode.INTERNAL
      const result = context.signal.aborted ? 'cancelled' : 'process_request_failed'
      timer.end(result, GRPC_NAMES.get(code) ?? 'UNKNOWN', clock.mono() - startMono)
      throw error
    }
  }
}

/** A request that the transport refuses never reaches its handler, but belongs in the error rate. */
function counted(
  notTaken: NotTakenReply,
  timer: RequestTimer,
  responseOf: (reply: Uint8Array) => string,
): NotTakenReply {
  return (reason, message) => {
    const reply = notTaken(reason, message)
    timer.begin()
    timer.end('success', responseOf(reply), 0)
    return reply
  }
}

function hasStatus(reply: Uint8Array): boolean {
  return reply[0] === STATUS_TAG
}

/** Reads the code without decoding. Every encoder in this server writes the status first, starting with its code. */
function statusOf(reply: Uint8Array | undefined): string {
  if (reply === undefined || !hasStatus(reply)) return 'UNKNOWN'
  let at = 1
  while ((reply[at] ?? 0) >= 0x80) at++
  if (reply[at + 1] !== CODE_TAG) return 'UNKNOWN'
  at += 2
  let code = 0
  for (let shift = 0, byte = 0x80; byte >= 0x80; shift += 7) {
    byte = reply[at++] ?? 0
    code |= (byte & 0x7f) << shift
  }
  return statusName(code)
}

function namesOf(codes: Readonly<Record<string, number>>): ReadonlyMap<number, string> {
  return new Map(Object.entries(codes).map(([name, code]) => [code, name]))
}
