/** Routes the requests of the HTTP API, and encodes results and errors as JSON. */
import type { Clock } from '../../base/ports.ts'
import { metered } from '../../core/metered-methods.ts'
import type { RequestMeter } from '../../observe/request-meter.ts'
import {
  GrpcFailure,
  type HttpReply,
  type HttpRequest,
  type HttpService,
  type Method,
} from '../../rpc/service.ts'
import { RequestRefused } from '../../rpc/transport/request-refused.ts'
import { acknowledge, extend, receive } from './consume.ts'
import { badRequest, HttpError, httpErrorOf } from './errors.ts'
import { percentDecoded } from './input.ts'
import type { RestCall, RestResult } from './messaging.ts'
import { OPENAPI } from './openapi.ts'
import { type Action, grpcPathOf, OPENAPI_PATH, routeOf, SERVICE_PATH } from './routes.ts'
import { sendBatch, sendOne } from './send.ts'
import { StartGate } from './start-gate.ts'

const ACTIONS: Readonly<Record<Action, (call: RestCall) => Promise<RestResult>>> = {
  messages: sendOne,
  batch: sendBatch,
  receive,
  ack: acknowledge,
  extend,
}

export function restHandler(
  guarded: readonly Method[],
  meter: RequestMeter,
  clock: Clock,
): HttpService['handle'] {
  const messaging = guarded.filter(({ path }) => path.startsWith(SERVICE_PATH))
  const methods = new Map(metered(messaging, meter, clock, 'http').map((method) => [method.path, method]))
  const gate = new StartGate()
  return async (request, body) => {
    try {
      if (body instanceof RequestRefused) countRefusal(methods.get(grpcPathOf(request.target)), body)
      // Without access control, any web page could otherwise post to a port that its visitor can reach.
      if (request.context.metadata('origin') !== undefined) {
        throw new HttpError(403, 'FORBIDDEN', 'requests from web pages (with an Origin header) are refused')
      }
      if (body instanceof GrpcFailure) throw body
      await gate.wait()
      return replyOf(request, 200, await run(methods, request, body, clock.wall()))
    } catch (thrown) {
      const error = httpErrorOf(thrown)
      return replyOf(request, error.status, { json: { error } })
    }
  }
}

function run(
  methods: RestCall['methods'],
  { method, target, context }: HttpRequest,
  body: Buffer,
  nowMs: number,
): RestResult | Promise<RestResult> {
  const route = routeOf(target)
  if (route === undefined && target !== OPENAPI_PATH) {
    throw new HttpError(404, 'NOT_FOUND', `there is no such path; GET ${OPENAPI_PATH} describes the API`)
  }
  if (!methodsOf(target).includes(method)) {
    throw new HttpError(405, 'METHOD_NOT_ALLOWED', `this path takes only ${methodsOf(target).join(' or ')}`)
  }
  if (route === undefined) return { json: OPENAPI }
  if ((context.metadata('content-encoding') ?? 'identity') !== 'identity') {
    throw badRequest('Content-Encoding is not supported')
  }
  const topic = { name: percentDecoded(route.topic) }
  const group = { name: percentDecoded(route.group) }
  return ACTIONS[route.action]({ methods, context, topic, group, query: route.query, body, nowMs })
}

/** A receive changes state, and proxies repeat and prefetch a GET. */
function methodsOf(target: string): string[] {
  return target === OPENAPI_PATH ? ['GET', 'HEAD'] : ['POST']
}

function countRefusal(method: Method | undefined, { reason, message }: RequestRefused): void {
  if (method !== undefined && 'notTaken' in method) method.notTaken?.(reason, message)
}

function replyOf({ method, target }: HttpRequest, status: number, { json, onLost }: RestResult): HttpReply {
  const body = Buffer.from(`${JSON.stringify(json)}\n`)
  const headers: Record<string, string> = {
    'content-type': 'application/json',
    'content-length': String(body.length),
  }
  if (status === 401) headers['www-authenticate'] = 'Basic realm="dledger", charset="UTF-8"'
  if (status === 405) headers['allow'] = methodsOf(target).join(', ')
  if (status === 429 || status === 503) headers['retry-after'] = '1'
  return { status, headers, body: method === 'HEAD' ? Buffer.alloc(0) : body, onLost }
}
